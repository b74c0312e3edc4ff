#include "node/regions/region_waits.h"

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
    const Duration patience = answer.origin.regions_needed == 0
                                  ? kOptionalRegionWait
                                  : context.options.deadline_default * 7 / 8;
    const uint64_t life = answer.origin.since > life_began_at_ ? life_ : 0;
    Wait wait{.answer = std::move(answer),
              .life = life,
              .page = outbox_.next_page(),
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

bool RegionWaits::Settle(OpContext& context, Wait* wait) const {
  Origin& origin = wait->answer.origin;
  // In a later life the other replicas send the write, and do not say when it has arrived.
  const bool is_known = wait->life == outbox_.life();
  const auto arrived = static_cast<ring::RegionMask>(
      is_known ? arrived_at_(wait->page, origin.regions_needed > 0) & origin.awaited_regions : 0);
  const bool has_enough = std::popcount(arrived) >= origin.regions_needed;
  const bool is_done = origin.regions_needed == 0 ? arrived == origin.awaited_regions : has_enough;
  if (!is_done && is_known && context.now.monotonic < wait->until) return false;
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
