#include "server/memory/admission_stage.h"

#include <algorithm>
#include <chrono>

namespace eddy::server {

AdmissionStage::AdmissionStage(const Options& options, const storage::RecordSizes* sizes,
                               Host* host)
    : deadline_(options.deadline),
      host_(*host),
      clients_(options.request_bytes, options.deadline / 4, sizes),
      forwarded_(options.forwarded_bytes, patience(), sizes),
      large_reads_(options.large_read_bytes),
      replies_(options.large_read_bytes, [host] { return host->HasRoomForReply({}); }) {}

// --- Requests of this node's clients

void AdmissionStage::Submit(MonotonicTime now, wire::ClientRequest&& request, ReplyCallback&& done,
                            Door door, bool has_log) {
  const auto limit = node::TimeLimit::Of(now, request.deadline, deadline_);
  const uint64_t order = has_log ? request.connection : 0;
  PendingRequest asked{std::move(request), std::move(done), limit, door, order};
  if (clients_.Admit(&asked)) Begin(now, &asked);
}

void AdmissionStage::Begin(MonotonicTime now, PendingRequest* begun) {
  if (free_tickets_.empty()) {
    free_tickets_.push_back(static_cast<uint32_t>(tickets_.size()));
    tickets_.emplace_back();
  }
  const uint32_t ticket = free_tickets_.back();
  free_tickets_.pop_back();
  tickets_[ticket] = {.charge = clients_.Began(*begun), .limit = begun->limit, .admitted_at = now};
  host_.Admitted(ticket, begun);
  if (begun->charge.is_write()) {
    NoteWrite(begun->charge.cost.bytes());
  } else if (const size_t bytes = clients_.LargeReadBytesOf(begun->request); bytes > 0) {
    const node::Requester requester{.forwarder = {}, .id = ticket};
    if (begun->order != 0) {
      clients_.HoldOrder(begun->order);
      ordered_reads_.emplace(requester, OrderedRead{begun->order});
    }
    return HandBack(now, {requester, std::move(begun->request), begun->limit.until, bytes});
  }
  host_.Run(ticket, std::move(begun->request), read_bytes_max());
}

void AdmissionStage::Ended(MonotonicTime now, uint32_t ticket, std::optional<size_t> reply_bytes) {
  const Ticket& ended = tickets_[ticket];
  clients_.Ended(ended.charge);
  if (ended.charge.is_write()) {
    NoteWrite(ended.charge.cost.bytes());
    if (reply_bytes) clients_.Wrote(ended.charge, ended.admitted_at, now);
  } else {
    EndLargeRead({.forwarder = {}, .id = ticket});
    if (reply_bytes) clients_.Found(*reply_bytes);
  }
  free_tickets_.push_back(ticket);
}

// --- Forwarded requests

bool AdmissionStage::AdmitForwarded(MonotonicTime now, NodeId from, wire::ForwardRequest* message,
                                    bool has_log) {
  if (message->request.IsWrite() || forwarded_.FollowsWaiting(from, *message)) {
    const node::Requester requester{from, message->op};
    const bool patient = message->patient;
    if (forwarded_.Admit(from, message, now, has_log)) return true;
    if (patient) host_.ReportQueued(requester, 2 * patience());
    return false;
  }
  const size_t bytes = clients_.LargeReadBytesOf(message->request);
  if (bytes == 0) return true;
  const uint64_t order = has_log ? ForwardedWrites::OrderOf(from, *message) : 0;
  ParkForwardedRead(now, {from, std::move(*message), now, order}, bytes);
  return false;
}

void AdmissionStage::ParkForwardedRead(MonotonicTime now, Admission::Envelope read, size_t bytes) {
  const node::Requester requester{read.from, read.message.op};
  const MonotonicTime until = now + read.message.request.deadline;
  ParkLargeRead(read.arrival, {requester, std::exchange(read.message.request, {}), until, bytes,
                               read.message.patient});
  if (read.order == 0) return;
  forwarded_.HoldOrder(read.order);
  ordered_reads_.emplace(requester, OrderedRead{read.order, std::move(read.message)});
}

void AdmissionStage::NoteReply(MonotonicTime now, NodeId forwarder,
                               const wire::ForwardReply& reply) {
  // A request that only asks for more time still holds its memory.
  if (reply.queued_for > Duration{}) return;
  const node::Requester requester{forwarder, reply.op};
  EndLargeRead(requester);
  const size_t bytes = forwarded_.Ended(requester);
  NoteWrite(bytes);
  NoteWriteOfPeer(now, bytes);
}

void AdmissionStage::PeerDown(MonotonicTime now, NodeId peer) {
  forwarded_.PeerDown(peer);
  // Its large reads leave their rounds, whose numbers it uses again if it restarts.
  auto read = ordered_reads_.lower_bound({peer, 0});
  while (read != ordered_reads_.end() && read->first.forwarder == peer) {
    forwarded_.ReleaseOrder(read->second.order, now);
    read = ordered_reads_.erase(read);
  }
}

// --- Large reads

void AdmissionStage::HandBack(MonotonicTime now, node::OversizedRead&& read) {
  if (!read.requester.forwarder.IsNone()) return ParkLargeRead(now, std::move(read));
  Ticket& ticket = tickets_[read.requester.id];
  clients_.Ended(std::exchange(ticket.charge, {}));
  read.patient = ticket.limit.patient;
  ParkLargeRead(ticket.limit.since, std::move(read));
}

void AdmissionStage::ParkLargeRead(MonotonicTime since, node::OversizedRead&& read) {
  clients_.Found(read.bytes);
  if (!read.requester.forwarder.IsNone()) {
    forwarded_.Ended(read.requester);
    if (read.patient) host_.ReportQueued(read.requester, 2 * patience());
  }
  if (read.patient) read.deadline = since + patience();
  large_reads_.Add(std::move(read));
  large_reads_changed_ = true;
}

void AdmissionStage::BeginLargeReads(MonotonicTime now) {
  large_reads_changed_ = false;
  if (large_reads_.waiting() == 0 || !allows_large_) return;
  const auto has_room = [this](NodeId forwarder) { return host_.HasRoomForReply(forwarder); };
  while (auto read = large_reads_.Next(has_room)) {
    host_.NoteLargeRead(read->bytes);
    // It is handed back again only if it turns out to be far larger still.
    const auto bytes_max = static_cast<uint32_t>(std::min<size_t>(2 * read->bytes, UINT32_MAX));
    // If its time has just run out, the node refuses it.
    const Duration left = std::max<Duration>(read->deadline - now, std::chrono::milliseconds(1));
    // A large record takes as long to read as to write, so it gets as much time.
    read->request.deadline = read->patient ? patience() : left;
    wire::ForwardRequest message = ReleaseFollowers(now, read->requester);
    const auto [forwarder, id] = read->requester;
    if (forwarder.IsNone()) {
      host_.Run(static_cast<uint32_t>(id), std::move(read->request), bytes_max);
    } else {
      message.request = std::move(read->request);
      message.patient = read->patient;
      host_.RunForwarded(forwarder, std::move(message), bytes_max);
    }
  }
}

wire::ForwardRequest AdmissionStage::ReleaseFollowers(MonotonicTime now,
                                                      node::Requester requester) {
  const auto read = ordered_reads_.extract(requester);
  if (!read) return {.op = requester.id, .request = {}};
  if (requester.forwarder.IsNone()) {
    clients_.ReleaseOrder(read.mapped().order, now);
  } else {
    forwarded_.ReleaseOrder(read.mapped().order, now);
  }
  return std::move(read.mapped().message);
}

void AdmissionStage::EndLargeRead(const node::Requester& requester) {
  if (!large_reads_.any_running()) return;
  large_reads_.Ended(requester);
  large_reads_changed_ = true;
}

// --- All queues

void AdmissionStage::BeginWaiting(MonotonicTime now) {
  if (waiting() == 0) return;
  while (auto next = clients_.Next(now)) {
    const node::TimeLimit limit = next->limit;
    if (now >= limit.until ||
        (!limit.patient && next->request.IsWrite() && now > limit.LatestWriteStart())) {
      host_.RefuseUnadmitted(*std::move(next));
      continue;
    }
    // The default deadline starts when the request does.
    if (!limit.patient) next->request.deadline = limit.until - now;
    Begin(now, &*next);
  }
  while (auto next = forwarded_.Next(now)) {
    if (const size_t bytes = clients_.LargeReadBytesOf(next->message.request); bytes > 0) {
      ParkForwardedRead(now, *std::move(next), bytes);
    } else {
      host_.RunForwarded(next->from, std::move(next->message), read_bytes_max());
    }
  }
  BeginLargeReads(now);
  replies_.BeginWaiting();
}

void AdmissionStage::RefuseExpired(MonotonicTime now) {
  for (PendingRequest& late : clients_.TakeExpired(now)) host_.RefuseUnadmitted(std::move(late));
  for (const Admission::Envelope& late : forwarded_.TakeExpired(now)) {
    host_.Refuse({late.from, late.message.op}, late.message.request.id);
  }
  for (const node::OversizedRead& late : large_reads_.TakeExpired(now)) {
    ReleaseFollowers(now, late.requester);
    host_.Refuse(late.requester, late.request.id);
  }
  replies_.RefuseExpired(now);
}

void AdmissionStage::HoldWrites(bool held, MonotonicTime now) {
  clients_.HoldWrites(held, now);
  forwarded_.HoldWrites(held, now);
}

void AdmissionStage::AllowLarge(bool allowed) {
  allows_large_ = allowed;
  clients_.AllowLargeWrites(allowed);
  forwarded_.AllowLargeWrites(allowed);
}

void AdmissionStage::NoteWrite(size_t bytes) {
  if (bytes >= Admission::kLargeRecordBytes) host_.NoteLargeWrite(bytes);
}

}  // namespace eddy::server
