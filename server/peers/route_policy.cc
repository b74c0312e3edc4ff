#include "server/peers/route_policy.h"

#include <algorithm>
#include <utility>

namespace eddy::server {

void RoutePolicy::SetRoute(Route route) {
  if (route_ == Route::kDirect) ++breaks_;
  if (route == Route::kTunnel) {
    // From now on, the probes judge the direct link.
    slow_ = false;
    breaks_ = 0;
  }
  Advise({});
  // A silent connection that is given up continues its outage.
  if (route != Route::kNone) NoteHeard();
  route_ = route;
  probes_ = {};
  heard_ = false;
  connected_at_.reset();
}

void RoutePolicy::Advise(Advice advice) {
  wants_detour_ = advice.wants_detour;
  returns_early_ = advice.is_slow;
}

void RoutePolicy::NotePingAnswered(Duration round_trip) {
  slow_ = route_ == Route::kDirect && round_trip > kRoundTripMax;
  NoteHeard();
}

bool RoutePolicy::IsReached(MonotonicTime now) const {
  return outage_ && outage_->reached && now - outage_->reached->last < kReachedFor;
}

bool RoutePolicy::NoteReached(MonotonicTime now, NodeId relay) {
  if (!outage_) return false;
  const MonotonicTime first = IsReached(now) ? outage_->reached->first : now;
  outage_->reached = {.relay = relay, .first = first, .last = now};
  if (now - first < kReachedFor) return false;
  if (route_ != Route::kNone && now - outage_->since < kSilentFor) return false;
  // If this tunnel fails, the next relay gets its turn.
  outage_->reached.reset();
  return true;
}

void RoutePolicy::NoteProbeAnswered(MonotonicTime now) {
  probes_.unanswered = false;
  if (!probes_.good_since) probes_.good_since = now;
}

RoutePolicy::Steps RoutePolicy::Tick(MonotonicTime now) {
  Steps steps;
  if (route_ == Route::kNone || unanswered_ || IsPoor() || wants_detour_) TickOutage(now, &steps);
  if (route_ == Route::kDirect) TickQuality(now, &steps);
  if (route_ == Route::kTunnel) TickProbes(now, &steps);
  return steps;
}

void RoutePolicy::TickOutage(MonotonicTime now, Steps* steps) {
  if (!outage_) outage_ = Outage{.since = now, .asked_at = now};
  if (now - outage_->asked_at < kAskEvery) return;
  outage_->asked_at = now;
  steps->ping = route_ != Route::kNone;
  // Many messages need no answer, so silence means nothing until a ping has had its time.
  steps->search = !steps->ping || now - outage_->since >= 3 * kAskEvery;
}

void RoutePolicy::TickQuality(MonotonicTime now, Steps* steps) {
  if (!connected_at_) connected_at_ = measured_at_ = now;
  if (now - *connected_at_ >= kStableAfter && std::exchange(breaks_, 0U) > kBreaksMax)
    outage_.reset();
  if (!used_ || now - measured_at_ < kMeasureEvery) return;
  used_ = false;
  measured_at_ = now;
  steps->ping = true;
}

void RoutePolicy::TickProbes(MonotonicTime now, Steps* steps) {
  if (now < probes_.next_at) return;
  probes_.next_at = now + kProbeEvery;
  if (std::exchange(probes_.unanswered, true)) probes_.good_since.reset();
  const Duration proof = returns_early_ ? kProbeEvery * 3 / 2 : kReturnAfter;
  steps->leave = probes_.good_since && now - *probes_.good_since >= proof;
  steps->probe = !steps->leave;
}

NodeId RoutePolicy::ChooseRelay(MonotonicTime now, std::span<const NodeId> candidates,
                                uint64_t spread) {
  if (IsReached(now) && std::ranges::count(candidates, outage_->reached->relay) > 0) {
    return outage_->reached->relay;
  }
  return candidates[(spread + relays_tried_++) % candidates.size()];
}

}  // namespace eddy::server
