#include "node/features/regions/vote_lease.h"

#include <algorithm>

namespace eddy::node {

bool VoteLease::HasVotes(MonotonicTime now) const {
  ring::RegionMask voters = ring::RegionBit(topology_.region());
  for (ring::RegionId region; region.value < ring::kRegionsMax; ++region.value) {
    const std::optional<MonotonicTime>& asked_at = asked_at_[region.value];
    if (asked_at && now < *asked_at + kLeaseTime) voters |= ring::RegionBit(region);
  }
  return SpeaksForRegion(now) && now <= ticked_at_ + kStallMax &&
         topology_.newest().IsMajorityOfRegions(voters);
}

void VoteLease::Review(MonotonicTime now) {
  held_since_ = HasVotes(now) ? std::optional(held_since_.value_or(now)) : std::nullopt;
}

void VoteLease::Tick(MonotonicTime now, MonotonicTime hears_most_until) {
  if (!started_at_) started_at_ = now;
  // New answers must not hide that the lease had ended before they came.
  Review(now);
  ticked_at_ = now;
  speaks_until_ =
      topology_.ReachesMostOf(topology_.region()) ? hears_most_until : MonotonicTime::min();
  Review(now);
  // Not at once, so that the buckets which run here go on under the new lease.
  if (is_promoted_ && IsHeldSince(now, now - kLeaseTime) && IsInReach()) is_promoted_ = false;
}

MonotonicTime VoteLease::LastAnswerTo(MonotonicTime now,
                                      const std::vector<NodeId>& neighbours) const {
  MonotonicTime last = StartedAt(now);
  for (const NodeId neighbour : neighbours) {
    const auto answered = answered_at_.find(neighbour);
    if (answered != answered_at_.end()) last = std::max(last, answered->second);
  }
  return last;
}

MonotonicTime VoteLease::LastVoteFor(MonotonicTime now, ring::RegionMask regions) const {
  MonotonicTime last = StartedAt(now);
  for (ring::RegionId region; region.value < ring::kRegionsMax; ++region.value) {
    if (ring::HasRegion(regions, region))
      last = std::max(last, given_at_[region.value].value_or(last));
  }
  return last;
}

void VoteLease::GiveVote(MonotonicTime now, ring::RegionId to) {
  given_at_[to.value] = std::max(given_at_[to.value], std::optional(now));
}

void VoteLease::AssumeVotesUntil(MonotonicTime until) {
  for (ring::RegionId region; region.value < ring::kRegionsMax; ++region.value) {
    GiveVote(until, region);
  }
}

void VoteLease::TakeVote(MonotonicTime now, MonotonicTime asked_at, ring::RegionId from) {
  // The vote must not hide that the lease had ended before it came.
  Review(now);
  asked_at_[from.value] = std::max(asked_at_[from.value], std::optional(asked_at));
  Review(now);
}

bool VoteLease::IsHeldSince(MonotonicTime now, MonotonicTime since) const {
  return held_since_ && *held_since_ <= since && HasVotes(now);
}

bool VoteLease::IsInReach() const {
  ring::RegionMask reached = 0;
  for (const ring::Layout::Region& region : topology_.newest().regions()) {
    if (topology_.ReachesMostOf(region.id())) reached |= ring::RegionBit(region.id());
  }
  return ring::HasRegion(reached, topology_.region()) &&
         topology_.newest().IsMajorityOfRegions(reached);
}

ring::RegionMask VoteLease::SilentRegions(MonotonicTime now) const {
  ring::RegionMask silent = 0;
  for (ring::RegionId region; started_at_ && region.value < ring::kRegionsMax; ++region.value) {
    if (now >= given_at_[region.value].value_or(*started_at_) + kSilenceTime) {
      silent |= ring::RegionBit(region);
    }
  }
  return ring::WithoutRegion(silent, topology_.region());
}

}  // namespace eddy::node
