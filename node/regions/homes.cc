#include "node/regions/homes.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace eddy::node {

namespace {

// Requests are held only once the lag is this small, and for no longer than that.
constexpr Duration kReturnLagMax = std::chrono::seconds(1);
constexpr Duration kHoldMax = std::chrono::milliseconds(1500);
constexpr Duration kReturnRetryPause = std::chrono::seconds(5);
// For the commands that were on their way when the hold began.
constexpr Duration kCommandsInFlightTime = std::chrono::milliseconds(250);

}  // namespace

bool Homes::Holds(OpContext& context, const Order& order) {
  auto choice = std::ranges::find(choices_, order, &Choice::order);
  if (choice == choices_.end()) {
    choice = choices_.insert(choice, {.order = order, .held_since = context.now.monotonic});
    Review(context.now.monotonic, &*choice);
  } else if (choice->region && !node_.topology.IsAvailable(*choice->region)) {
    has_changed_ |= Review(context.now.monotonic, &*choice);
  }
  return choice->held_since.has_value();
}

ring::RegionId Homes::RegionFor(const Order& order) const {
  const auto choice = std::ranges::find(choices_, order, &Choice::order);
  return choice != choices_.end() && choice->region ? *choice->region : order[0];
}

std::optional<ring::RegionId> Homes::ChooseFirst(MonotonicTime now, const Choice& choice,
                                                 ring::RegionId best) const {
  const Order& order = choice.order;
  const auto* const next = std::ranges::find_if(order, [&](ring::RegionId region) {
    return region != order[0] && node_.topology.IsAvailable(region);
  });
  if (best != order[0] || next == order.end()) return best;
  const std::optional<ring::RegionMask> replaced = lag_.ReplacedBy(now, *next);
  if (replaced) return ring::HasRegion(*replaced, best) ? *next : best;
  return now < *choice.held_since + kHoldMax ? std::nullopt : std::optional(best);
}

bool Homes::MayReturn(MonotonicTime now, ring::RegionId best, Choice* choice) const {
  const std::optional<MonotonicTime> arrived = lag_.ArrivedUntil(now, *choice->region, best);
  if (!choice->held_since) {
    const bool is_close = arrived && now <= *arrived + kReturnLagMax;
    if (is_close && now >= choice->return_at) choice->held_since = now;
    return false;
  }
  if (arrived && *arrived >= *choice->held_since + kCommandsInFlightTime) return true;
  if (now >= *choice->held_since + kHoldMax) {
    choice->held_since.reset();
    choice->return_at = now + kReturnRetryPause;
  }
  return false;
}

bool Homes::Review(MonotonicTime now, Choice* choice) const {
  const Topology& topology = node_.topology;
  const Order& order = choice->order;
  const auto* const available = std::ranges::find_if(
      order, [&](ring::RegionId region) { return topology.IsAvailable(region); });
  const ring::RegionId best =
      available != order.end() ? *available : choice->region.value_or(order[0]);
  std::optional<ring::RegionId> next = best;
  if (!choice->region) {
    next = ChooseFirst(now, *choice, best);
  } else if (*choice->region != best && topology.IsAvailable(*choice->region) &&
             !MayReturn(now, best, choice)) {
    next.reset();
  }
  if (!next) return false;
  choice->held_since.reset();
  return std::exchange(choice->region, next).value_or(*next) != *next;
}

bool Homes::Tick(OpContext& context) {
  for (Choice& choice : choices_) has_changed_ |= Review(context.now.monotonic, &choice);
  if (has_changed_) context.counters.Add(Count::kHomeChanges);
  return std::exchange(has_changed_, false);
}

void Homes::Follow() {
  has_changed_ |= std::erase_if(choices_, [&](const Choice& choice) {
                    return !std::ranges::all_of(choice.order, [&](ring::RegionId region) {
                      return node_.topology.Serves(region);
                    });
                  }) > 0;
}

ring::RegionMask Homes::replaced() const {
  ring::RegionMask homes = 0;
  for (const Choice& choice : choices_) {
    const ring::RegionId home = choice.order[0];
    if (choice.region.value_or(home) != home) homes |= ring::RegionBit(home);
  }
  return homes;
}

}  // namespace eddy::node
