#include "tests/simulator/node/sim_admission.h"

#include <chrono>
#include <optional>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/hash.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::sim {

SimAdmission::SimAdmission(Setting setting)
    : setting_(std::move(setting)),
      node_(*setting_.node),
      stage_({.deadline = setting_.plan->node.deadline_default,
              .request_bytes = setting_.plan->admission->request_bytes,
              .forwarded_bytes = setting_.plan->admission->request_bytes,
              .large_read_bytes = setting_.plan->admission->request_bytes},
             &sizes_, this),
      checker_(setting_.plan->node.deadline_default, setting_.fail) {}

void SimAdmission::InventSize(const wire::ClientRequest& request) {
  if (!setting_.buckets->Find(request.bucket).log) return;
  if (Hash64(request.key, setting_.plan->seed) % 4 != 0) return;
  const ring::Token token = ring::TokenOf(request.bucket, request.key);
  sizes_.Note(storage::EncodeKey({token.value, request.bucket, request.key}),
              server::Admission::kLargeRecordBytes);
}

bool SimAdmission::KeepsOrder(const wire::ClientRequest& request) const {
  return setting_.buckets->Find(request.bucket).log;
}

void SimAdmission::Submit(wire::ClientRequest&& request, server::Front::Done done) {
  InventSize(request);
  const bool keeps_order = KeepsOrder(request);
  stage_.Submit(clock(), std::move(request), std::move(done), server::Door::kRedis, keeps_order);
}

void SimAdmission::Receive(NodeId from, wire::ForwardRequest&& message) {
  InventSize(message.request);
  forwarded_[{from, message.op}] = checker_.ToWait(clock(), message);
  if (stage_.AdmitForwarded(clock(), from, &message, KeepsOrder(message.request))) {
    RunForwarded(from, std::move(message), stage_.read_bytes_max());
  } else {
    ++counters_["admission_forwarded_waits"];
  }
}

void SimAdmission::Exchange(node::Effects* effects) {
  for (const wire::Send& send : effects->sends) {
    if (const auto* reply = std::get_if<wire::ForwardReply>(&send.message)) {
      stage_.NoteReply(clock(), send.to, *reply);
    }
  }
  for (node::OversizedRead& read : std::exchange(effects->oversized, {})) {
    if (read.requester.forwarder.IsNone()) read.requester.id -= setting_.first_ticket;
    stage_.HandBack(clock(), std::move(read));
  }
  for (wire::Send& send : std::exchange(sends_, {})) effects->sends.push_back(std::move(send));
}

void SimAdmission::Answer(uint64_t node_ticket, wire::ClientReply reply) {
  const auto asked = tickets_.extract(static_cast<uint32_t>(node_ticket - setting_.first_ticket));
  CHECK(!asked.empty());
  checker_.Check(clock(), asked.mapped().allowed);
  stage_.Ended(clock(), asked.key(),
               reply.error ? std::nullopt : std::optional(reply.result.size()));
  asked.mapped().done(std::move(reply));
}

bool SimAdmission::Serve() {
  if (!stage_.HasNext() && refused_.empty() && sends_.empty()) return false;
  stage_.BeginWaiting(clock());
  for (server::PendingRequest& late : std::exchange(refused_, {})) {
    late.done(NoteRefusal(late.request.id));
  }
  return true;
}

void SimAdmission::Tick() {
  const MonotonicTime now = clock();
  const Duration uptime = now.time_since_epoch();
  const auto period = static_cast<uint64_t>(uptime / std::chrono::milliseconds(50));
  const uint64_t drawn = Hash64({}, period ^ node_.id().low << 16 ^ setting_.plan->seed << 32) % 16;
  const Span& stall = setting_.plan->admission->stall;
  stage_.HoldWrites(drawn == 0 || (uptime >= stall.least && uptime < stall.most), now);
  stage_.AllowLarge(drawn != 1);
  node_.NoteLoad(setting_.now(), stage_.IsLoaded(now));
  checker_.NoteAwake(now);
  if (setting_.bug != PlantedBug::kWaitsExpireLate || period % 100 == 0) stage_.RefuseExpired(now);
  stage_.BeginWaiting(now);
}

std::vector<wire::Counter> SimAdmission::Counters() const {
  std::vector<wire::Counter> counters;
  for (const auto& [name, value] : counters_) counters.push_back({name, value});
  return counters;
}

// --- The stage's host

WaitChecker::Allowance SimAdmission::AllowedWait(const server::PendingRequest& request) const {
  const bool is_large = costs_.Of(request.request).bytes() >= server::Admission::kLargeRecordBytes;
  return checker_.ToWait(request.limit, is_large && request.request.IsWrite());
}

void SimAdmission::Admitted(uint32_t ticket, server::PendingRequest* request) {
  if (request->limit.since < clock()) ++counters_["admission_waits"];
  CHECK(!tickets_.contains(ticket));
  tickets_[ticket] = {std::move(request->done), request->limit, AllowedWait(*request)};
}

void SimAdmission::Run(uint32_t ticket, wire::ClientRequest&& request, uint32_t read_bytes_max) {
  Ticket& begun = tickets_.at(ticket);
  checker_.Check(clock(), begun.allowed);
  begun.allowed = checker_.ToRun(clock(), begun.limit, request.IsWrite());
  node_.LimitReads(read_bytes_max);
  node_.Submit(setting_.now(), setting_.first_ticket + ticket, std::move(request));
  // Native clients call the node directly, so their reads must not be handed back.
  node_.LimitReads(0);
}

void SimAdmission::RunForwarded(NodeId from, wire::ForwardRequest&& message,
                                uint32_t read_bytes_max) {
  EndForwardedWait({from, message.op});
  node_.LimitReads(read_bytes_max);
  node_.Receive(setting_.now(), from, std::move(message));
  node_.LimitReads(0);
}

void SimAdmission::EndForwardedWait(const node::Requester& requester) {
  if (const auto wait = forwarded_.extract(requester)) checker_.Check(clock(), wait.mapped());
}

void SimAdmission::RefuseUnadmitted(server::PendingRequest&& request) {
  checker_.Check(clock(), AllowedWait(request));
  refused_.push_back(std::move(request));
}

void SimAdmission::Refuse(const node::Requester& requester, RequestId id) {
  if (requester.forwarder.IsNone()) {
    return Answer(setting_.first_ticket + requester.id, NoteRefusal(id));
  }
  EndForwardedWait(requester);
  sends_.push_back(
      {requester.forwarder, wire::ForwardReply{.op = requester.id, .reply = NoteRefusal(id)}});
}

void SimAdmission::ReportQueued(const node::Requester& requester, Duration reply_within) {
  sends_.push_back(
      {requester.forwarder, wire::ForwardReply{.op = requester.id, .queued_for = reply_within}});
}

wire::ClientReply SimAdmission::NoteRefusal(RequestId id) {
  ++counters_["admission_refusals"];
  return {.id = id, .error = Error{Code::kBusy, "not done: it waited too long"}};
}

}  // namespace eddy::sim
