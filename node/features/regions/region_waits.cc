#include "node/features/regions/region_waits.h"

#include <bit>
#include <chrono>
#include <utility>

#include <fmt/core.h>

namespace eddy::node {

namespace {

// For regions that the write does not need.
constexpr Duration kOptionalRegionWait = std::chrono::milliseconds(500);

}  // namespace

void RegionWaits::TakeInbox(OpContext& context) {
  for (LocalAnswer& answer : std::exchange(context.inbox.await_regions, {})) {
    // A little less than the forwarder waits, which would not know why.
    Duration patience = context.options.deadline_default * 7 / 8;
    if (answer.origin.regions_needed == 0) patience = kOptionalRegionWait;
    // The other replicas first have to notice that the coordinator is gone.
    if (answer.stored_in) patience = 2 * context.options.deadline_default;
    const uint64_t life = !answer.stored_in && answer.origin.since > life_began_at_ ? life_ : 0;
    Wait wait{.answer = std::move(answer),
              .life = life,
              .page = outbox_.next_page(),
              .stored_at = context.now.monotonic,
              .until = context.now.monotonic + patience};
    if (waits_.size() >= context.options.operations_max) wait.until = context.now.monotonic;
    if (!Settle(context, &wait)) waits_.push_back(std::move(wait));
  }
}

void RegionWaits::Review(OpContext& context) {
  for (Wait& wait : std::exchange(waits_, {})) {
    if (!Settle(context, &wait)) waits_.push_back(std::move(wait));
  }
}

ring::RegionMask RegionWaits::RegionsWithWrite(MonotonicTime now, const Wait& wait) const {
  if (wait.life == outbox_.life()) {
    return arrived_at_(wait.page, wait.answer.origin.regions_needed > 0);
  }
  // The other replicas send it, and only the lag of the whole region says when it has arrived.
  const ring::RegionId from = wait.answer.stored_in.value_or(topology_.region());
  // A region that is being drained gets no catch-up after an overflow, so its lag proves nothing.
  const ring::RegionMask awaited =
      wait.answer.origin.awaited_regions & topology_.NewestRegionsOf(ReplicaCount());
  ring::RegionMask arrived = 0;
  for (ring::RegionId to; to.value < ring::kRegionsMax; ++to.value) {
    if (ring::HasRegion(awaited, to) && lag_.ArrivedUntil(now, from, to) > wait.stored_at) {
      arrived |= ring::RegionBit(to);
    }
  }
  return arrived;
}

bool RegionWaits::Settle(OpContext& context, Wait* wait) const {
  Origin& origin = wait->answer.origin;
  const auto arrived = static_cast<ring::RegionMask>(
      RegionsWithWrite(context.now.monotonic, *wait) & origin.awaited_regions);
  const bool has_enough = std::popcount(arrived) >= origin.regions_needed;
  const bool is_done = origin.regions_needed == 0 ? arrived == origin.awaited_regions : has_enough;
  if (!is_done && context.now.monotonic < wait->until) return false;
  origin.awaited_regions = 0;
  if (has_enough) {
    Answer(context, origin, std::move(wait->answer.reply));
    return true;
  }
  AnswerError(context, origin,
              {Code::kUnknownOutcome,
               fmt::format("the write is stored in {} of w_regions = {} regions, and reaches the "
                           "others when they can be reached: 'eddyctl region list' shows the lag",
                           std::popcount(arrived) + 1, origin.regions_needed + 1)},
              wait->answer.reply.needed, wait->answer.reply.answered);
  return true;
}

}  // namespace eddy::node
