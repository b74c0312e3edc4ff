#include "server/metrics/key_tracer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/limits.h"
#include "ring/token.h"
#include "server/metrics/latencies.h"
#include "storage/records/key.h"

namespace eddy::server {

namespace {

template <class... Cases>
struct Match : Cases... {
  using Cases::operator()...;
};

// Empty for what the node is about to refuse.
std::string KeyOf(std::string_view bucket, std::string_view key) {
  if (!CheckKey(bucket, key)) return {};
  return storage::EncodeKey(
      {.token = ring::TokenOf(bucket, key).value, .bucket = bucket, .key = key});
}

// What a verb does for those who look at a trace, and whether it is taken first and durable later;
// nothing: it is not about one record.
std::optional<std::pair<std::string_view, bool>> WorkOf(const storage::StoreVerb& verb) {
  using Work = std::optional<std::pair<std::string_view, bool>>;
  return std::visit(Match{[](const storage::ReadVerb&) { return Work({"read", false}); },
                          [](const storage::PutVerb&) { return Work({"write", true}); },
                          [](const storage::DeleteVerb&) { return Work({"write", true}); },
                          [](const storage::EditVerb&) { return Work({"write", true}); },
                          [](const storage::PromiseVerb&) { return Work({"promise", true}); },
                          [&](const storage::JoinVerb& join) {
                            // It continues the step of its draft.
                            if (join.of_draft) return Work();
                            return Work({verb.hint_owner ? "hint" : "write", false});
                          },
                          [](const auto&) { return Work(); }},
                    verb.action);
}

}  // namespace

bool KeyTrace::IsMine(std::string_view key) const {
  return key == key_ || storage::IsChunkOf(key, key_);
}

void KeyTrace::Open(MonotonicTime moment, TracedRequest request) {
  if (requests_.size() == kRequestsMax) return;
  request.at = moment;
  current_ = requests_.size();
  requests_.push_back(std::move(request));
}

void KeyTrace::Close(TracedRequest* request, MonotonicTime moment,
                     const std::optional<Error>& error) {
  request->took = moment - request->at;
  request->ending = kEndingNames[static_cast<size_t>(EndingOf(error))];
}

void KeyTrace::Before(MonotonicTime moment, TracedRequest request, std::string_view bucket,
                      std::string_view key) {
  if (KeyOf(bucket, key) == key_) Open(moment - request.queued, std::move(request));
}

void KeyTrace::Before(MonotonicTime moment, NodeId from, const wire::PeerMessage& message) {
  const auto serve = [&](std::string_view what, const std::string& key, uint64_t op) {
    if (IsMine(key)) Open(moment, {.what = what, .from = from, .from_op = op, .at = moment});
  };
  const auto hear = [&](uint64_t op, const std::optional<Error>& error) {
    EndStep(moment, op, from, error);
  };
  std::visit(Match{[&](const wire::ReadRequest& read) { serve("read", read.key, read.op); },
                   [&](const wire::WriteRequest& write) {
                     serve(write.hint_for.IsNone() ? "write" : "hint", write.key, write.op);
                   },
                   [&](const wire::ForwardRequest& forward) {
                     if (KeyOf(forward.request.bucket, forward.request.key) != key_) return;
                     Open(moment, {.what = "request",
                                   .request = forward.request.id,
                                   .from = from,
                                   .from_op = forward.op,
                                   .at = moment});
                   },
                   [&](const wire::ReadReply& reply) { hear(reply.op, reply.error); },
                   [&](const wire::WriteReply& reply) {
                     if (!reply.is_arrival) hear(reply.op, reply.error);
                   },
                   [&](const wire::ForwardReply& reply) { hear(reply.op, reply.reply.error); },
                   [](const auto&) {}},
             message);
}

void KeyTrace::Before(MonotonicTime moment, MonotonicTime turn,
                      const storage::StoreResult& result) {
  TracedRequest* const owner = OwnerOf(result.id);
  if (owner == nullptr) return;
  current_ = static_cast<size_t>(owner - requests_.data());
  for (TraceStep& step : owner->steps) {
    if (step.op != result.id || !step.node.IsNone() || step.took) continue;
    const Duration passed = moment - step.at;
    if (result.stage == storage::Stage::kApplied) {
      step.from_disk = turn != step.turn;
      step.taken = passed;
    }
    if (result.record && result.stage == storage::Stage::kApplied && step.twice) break;
    step.took = passed;
    if (!result.record) step.error = result.record.error().text;
    break;
  }
}

void KeyTrace::After(MonotonicTime moment, MonotonicTime turn, const node::Effects& effects,
                     const Seen& before) {
  for (size_t i = before.verbs; i < effects.verbs.size(); ++i) {
    const storage::StoreVerb& verb = effects.verbs[i];
    const auto work = IsMine(verb.key) ? WorkOf(verb) : std::nullopt;
    if (!work) continue;
    AddStep(OwnerOf(verb.id), {.node = {},
                               .what = work->first,
                               .hint_for = verb.hint_owner.value_or(NodeId{}),
                               .op = verb.id,
                               .at = moment,
                               .turn = turn,
                               .twice = work->second});
  }
  for (size_t i = before.sends; i < effects.sends.size(); ++i) {
    const wire::Send& send = effects.sends[i];
    AddSend(moment, send.to, send.message);
    for (const NodeId other : send.also_to) AddSend(moment, other, send.message);
  }
  current_.reset();
}

void KeyTrace::AddSend(MonotonicTime moment, NodeId to, const wire::PeerMessage& message) {
  const auto ask = [&](std::string_view what, uint64_t op, NodeId hint_for = {}) {
    AddStep(OwnerOf(op),
            {.node = to, .what = what, .hint_for = hint_for, .op = op, .at = moment, .turn = {}});
  };
  const auto answer = [&](uint64_t op, const std::optional<Error>& error) {
    for (TracedRequest& request : requests_) {
      const bool is_it = !request.took && request.from == to && request.from_op == op;
      if (is_it && !request.ticket) return Close(&request, moment, error);
    }
  };
  std::visit(Match{[&](const wire::ReadRequest& read) {
                     if (IsMine(read.key)) ask("read", read.op);
                   },
                   [&](const wire::WriteRequest& write) {
                     if (!IsMine(write.key)) return;
                     ask(write.hint_for.IsNone() ? "write" : "hint", write.op, write.hint_for);
                   },
                   [&](const wire::ForwardRequest& forward) {
                     if (KeyOf(forward.request.bucket, forward.request.key) == key_) {
                       ask("request", forward.op);
                     }
                   },
                   [&](const wire::ReadReply& reply) { answer(reply.op, reply.error); },
                   [&](const wire::WriteReply& reply) {
                     if (!reply.is_arrival) answer(reply.op, reply.error);
                   },
                   [&](const wire::ForwardReply& reply) { answer(reply.op, reply.reply.error); },
                   [](const auto&) {}},
             message);
}

TracedRequest* KeyTrace::OwnerOf(uint64_t op) {
  if (const auto known = of_op_.find(op); known != of_op_.end()) return &requests_[known->second];
  return nullptr;
}

void KeyTrace::AddStep(TracedRequest* owner, TraceStep step) {
  if (owner == nullptr && current_) owner = &requests_[*current_];
  if (owner == nullptr) {
    if (requests_.size() == kRequestsMax) return;  // it may be of one that is not here
    const auto waits = std::ranges::find_if(requests_, [](const TracedRequest& request) {
      return !request.took && request.steps.empty();
    });
    if (waits == requests_.end()) return;
    owner = &*waits;
  }
  if (owner->steps.size() == kStepsMax) return;
  if (step.op != 0) of_op_.emplace(step.op, owner - requests_.data());
  owner->steps.push_back(std::move(step));
}

void KeyTrace::EndStep(MonotonicTime moment, uint64_t op, NodeId node,
                       const std::optional<Error>& error) {
  TracedRequest* const owner = OwnerOf(op);
  if (owner == nullptr) return;
  current_ = static_cast<size_t>(owner - requests_.data());
  for (TraceStep& step : owner->steps) {
    if (step.op != op || step.node != node || step.took) continue;
    step.took = moment - step.at;
    if (error) step.error = error->text;
    return;
  }
}

void KeyTrace::Answered(MonotonicTime moment, uint64_t ticket, const std::optional<Error>& error) {
  for (TracedRequest& request : requests_) {
    if (request.ticket == ticket && !request.took) return Close(&request, moment, error);
  }
}

Result<const KeyTrace*> KeyTracer::Find(const std::string& name, const std::string& key,
                                        MonotonicTime now) {
  if (const auto known = traces_.find(name); known != traces_.end()) return &known->second;
  if (traces_.size() == kTracesMax) {
    return Fail(Code::kBusy,
                "too many keys are being traced on this node: try again in two minutes");
  }
  traces_.emplace(name, KeyTrace(key, now + kTraceMax));
  return nullptr;
}

void KeyTracer::Tick(MonotonicTime now) {
  std::erase_if(traces_, [&](const auto& each) { return now >= each.second.until(); });
}

}  // namespace eddy::server
