#include "server/memory/forwarded_writes.h"

#include <memory>
#include <utility>

#include "base/hash.h"

namespace eddy::server {

namespace {

Admission::Envelope Unwrap(Admission::Request write) {
  write.envelope->message.request = std::move(write.request);
  return std::move(*write.envelope);
}

// A round holds the requests of one connection that keep their order (node/requests/write_lanes.h).
uint64_t OrderOfRound(NodeId from, const wire::ForwardRequest& request) {
  return request.round == 0 ? 0 : Hash64({}, request.round) ^ from.low;
}

}  // namespace

bool ForwardedWrites::FollowsWaiting(NodeId from, const wire::ForwardRequest& request) const {
  return waiting() > 0 && admission_.HasWaiting(OrderOfRound(from, request));
}

bool ForwardedWrites::Admit(NodeId from, wire::ForwardRequest* write, MonotonicTime now,
                            bool has_log) {
  const wire::ClientRequest& request = write->request;
  if (waiting() == 0) {
    // The coordinator has charged as much.
    if (admission_.costs().Of(request).bytes() < storage::RecordSizes::kListedBytesMin) return true;
  }
  // A blocked client would keep its charge for as long as it likes.
  if (write->waited || request.deadline <= Duration::zero() || IsTransactionStep(request))
    return true;
  const MonotonicTime until = now + request.deadline * 3 / 4;
  Admission::Request asked{std::move(write->request), nullptr, now, until};
  if (has_log) asked.order = OrderOfRound(from, *write);
  asked.envelope =
      std::make_unique<Admission::Envelope>(Admission::Envelope{from, std::move(*write)});
  if (!admission_.Admit(&asked)) return false;
  *write = Begin(std::move(asked), now).message;
  return true;
}

Admission::Envelope ForwardedWrites::Begin(Admission::Request write, MonotonicTime now) {
  write.request.deadline -= now - write.since;
  running_.emplace(node::Requester{write.envelope->from, write.envelope->message.op},
                   Running{admission_.Began(write), now + write.request.deadline});
  return Unwrap(std::move(write));
}

std::optional<Admission::Envelope> ForwardedWrites::Next(MonotonicTime now) {
  while (auto write = admission_.Next(now)) {
    if (write->until > now) return Begin(*std::move(write), now);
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
