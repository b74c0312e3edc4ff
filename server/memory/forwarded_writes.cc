#include "server/memory/forwarded_writes.h"

#include <memory>
#include <utility>

#include "base/hash.h"
#include "node/time_limit.h"

namespace eddy::server {

namespace {

Admission::Envelope Unwrap(Admission::Request write) {
  write.envelope->message.request = std::move(write.request);
  return std::move(*write.envelope);
}

}  // namespace

// A round holds the requests of one connection that keep their order
// (node/features/leaders/write_lanes.h).
uint64_t ForwardedWrites::OrderOf(NodeId from, const wire::ForwardRequest& request) {
  return request.round == 0 ? 0 : Hash64({}, request.round) ^ from.low;
}

bool ForwardedWrites::FollowsWaiting(NodeId from, const wire::ForwardRequest& request) const {
  return admission_.holds_orders() && admission_.HasWaiting(OrderOf(from, request));
}

bool ForwardedWrites::Admit(NodeId from, wire::ForwardRequest* write, MonotonicTime now,
                            bool has_log) {
  const wire::ClientRequest& request = write->request;
  if (waiting() == 0 && !FollowsWaiting(from, *write)) {
    // The coordinator has charged as much.
    if (admission_.costs().Of(request).bytes() < storage::RecordSizes::kListedBytesMin) return true;
  }
  // A blocked client would keep its charge for as long as it likes.
  if (write->waited || request.deadline <= Duration::zero() || IsTransactionStep(request))
    return true;
  const MonotonicTime until = write->patient
                                  ? now + patience_
                                  : node::TimeLimit{now, now + request.deadline}.LatestWriteStart();
  Admission::Request asked{std::move(write->request), nullptr, {now, until}};
  if (has_log) asked.order = OrderOf(from, *write);
  asked.envelope = std::make_unique<Admission::Envelope>(
      Admission::Envelope{from, std::move(*write), now, asked.order});
  if (!admission_.Admit(&asked)) return false;
  *write = Begin(std::move(asked), now).message;
  return true;
}

Admission::Envelope ForwardedWrites::Begin(Admission::Request write, MonotonicTime now) {
  if (!write.envelope->message.patient) write.request.deadline -= now - write.limit.since;
  // A command that may be resent must not pass for newer than a connection (node/quorum/put_op.h).
  if (write.envelope->message.command) write.request.age = now - write.limit.since;
  running_.emplace(node::Requester{write.envelope->from, write.envelope->message.op},
                   Running{admission_.Began(write), now + write.request.deadline});
  return Unwrap(std::move(write));
}

std::optional<Admission::Envelope> ForwardedWrites::Next(MonotonicTime now) {
  while (auto write = admission_.Next(now)) {
    if (write->limit.until > now) return Begin(*std::move(write), now);
    expired_.push_back(Unwrap(*std::move(write)));
  }
  return std::nullopt;
}

size_t ForwardedWrites::Ended(const node::Requester& requester) {
  const auto ended = running_.extract(requester);
  if (!ended) return 0;
  admission_.Ended(ended.mapped().charge);
  return ended.mapped().charge.cost.bytes();
}

std::vector<Admission::Envelope> ForwardedWrites::TakeExpired(MonotonicTime now) {
  std::erase_if(running_, [&](const auto& write) {
    if (write.second.until <= now) admission_.Ended(write.second.charge);
    return write.second.until <= now;
  });
  for (Admission::Request& write : admission_.TakeExpired(now)) {
    expired_.push_back(Unwrap(std::move(write)));
  }
  return std::exchange(expired_, {});
}

}  // namespace eddy::server
