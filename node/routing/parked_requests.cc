#include "node/routing/parked_requests.h"

#include <utility>

#include "node/routing/router.h"

namespace eddy::node {

namespace {

Error WaitedTooLong(Awaited::Kind kind) {
  switch (kind) {
    case Awaited::Kind::kHome:
      return {Code::kBusy, "nothing done: the bucket is changing its home region; try again"};
    case Awaited::Kind::kConversion:
      return {Code::kBusy, "nothing done: the database is getting its replicated log; try again"};
    case Awaited::Kind::kVote:
      return {Code::kTimeout,
              "the deadline passed before a majority of the replicas agreed on the key's value; "
              "try again, or run 'eddyctl status'"};
    case Awaited::Kind::kMove:
      return {Code::kBusy, "nothing done: the key is moving to another database; try again"};
    case Awaited::Kind::kLock:
      break;
  }
  return {Code::kTimeout, "the deadline passed while a transaction held the key; try again"};
}

}  // namespace

void ParkedRequests::Park(OpContext& context, Awaited awaited, Parked&& parked) {
  if (size_ >= context.options.operations_max) {
    return AnswerError(context, parked.origin, TooManyOperations(), 0, 0);
  }
  ++size_;
  queues_[std::move(awaited)].push_back({std::move(parked), context.now.monotonic});
}

void ParkedRequests::Tick(OpContext& context, Router* router,
                          const std::function<bool(const Awaited&)>& lasts) {
  const MonotonicTime now = context.now.monotonic;
  for (auto& [awaited, entries] : std::exchange(queues_, {})) {
    const bool waits = lasts(awaited);
    for (Entry& entry : entries) {
      auto& [origin, request, deadline, not_before] = entry.parked;
      // A write that began in its last quarter, or whose forwarder gave up, would end unknown.
      const bool needs_margin = request.IsWrite() && request.deadline > Duration{};
      const Duration margin = needs_margin ? (deadline - entry.since) / 4 : Duration{};
      const MonotonicTime until = context.DeadlineOf(origin, deadline);
      const bool is_late = now >= (waits ? until - margin : until);
      if (!is_late && (waits || now < not_before)) {
        queues_[awaited].push_back(std::move(entry));
        continue;
      }
      --size_;
      if (is_late) {
        AnswerError(context, origin, WaitedTooLong(awaited.kind), 0, 0);
        continue;
      }
      if (request.sent_ago > Duration{}) request.sent_ago += now - entry.since;
      if (request.deadline > Duration{}) request.deadline = until - now;
      router->Coordinate(context.now, origin, std::move(request));
    }
  }
}

}  // namespace eddy::node
