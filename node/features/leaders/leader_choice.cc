#include "node/features/leaders/leader_choice.h"

#include <algorithm>

namespace eddy::node {

namespace {

// A fault that is over weighs less than one that lasts, and the operator's word most.
unsigned WeightOfPenalty(wire::Penalty penalty) {
  if (penalty == wire::Penalty::kNone) return 0;
  if (penalty == wire::Penalty::kAvoided) return 3;
  return penalty == wire::Penalty::kSlow ? 2 : 1;
}

bool AreLinked(const wire::MemberReport& one, const wire::MemberReport& other) {
  return std::ranges::count(one.lacks, other.node) == 0 &&
         std::ranges::count(other.lacks, one.node) == 0;
}

}  // namespace

unsigned EventualLeaderRank(wire::Fitness fitness, wire::Penalty penalty) {
  const unsigned unfitness =
      static_cast<unsigned>(wire::Fitness::kFit) - static_cast<unsigned>(fitness);
  return (unfitness << 2U) | WeightOfPenalty(penalty);
}

unsigned LeaderRank(const wire::MemberReport& replica, const Placement& placement) {
  const bool is_first = placement.log_slot &&
                        std::ranges::count(replica.candidacy.moved_here, *placement.log_slot) > 0;
  const wire::Penalty penalty =
      placement.ranks_as_eventual ? replica.candidacy.eventual_penalty : replica.candidacy.penalty;
  return (EventualLeaderRank(replica.fitness, penalty) << 1U) | (is_first ? 0U : 1U);
}

LeaderChoice::LeaderChoice(const Placement& placement,
                           std::span<const wire::MemberReport* const> reports,
                           PlaceMask passed_over)
    : placement_(placement), reports_(reports) {
  for (size_t place = 0; place < reports.size(); ++place) {
    if (reports[place] == nullptr || reports[place]->candidacy.store_failed) continue;
    voters_ |= PlaceBit(place);
    for (size_t other = 0; other <= place; ++other) {
      if ((voters_ & PlaceBit(other)) == 0 || !AreLinked(*reports[place], *reports[other]))
        continue;
      links_[place] |= PlaceBit(other);
      links_[other] |= PlaceBit(place);
    }
  }
  for (size_t place = 0; place < reports.size(); ++place) {
    if (IsMajority(links_[place]) && reports[place]->fitness != wire::Fitness::kAbsent) {
      candidates_ |= PlaceBit(place) & ~passed_over;
    }
  }
}

bool LeaderChoice::IsMajority(PlaceMask places) const {
  const PlaceMask all = PlaceBit(reports_.size()) - 1;
  return 2 * CountPlaces(places) > CountPlaces(all) &&
         2 * placement_.MachinesOf(places) > placement_.MachinesOf(all);
}

std::optional<size_t> LeaderChoice::BestOf(PlaceMask places) const {
  std::optional<size_t> best;
  unsigned best_rank = 0;
  for (size_t place = 0; place < reports_.size(); ++place) {
    if ((places & candidates_ & PlaceBit(place)) == 0) continue;
    const unsigned rank = LeaderRank(*reports_[place], placement_);
    if (best && rank >= best_rank) continue;
    best = place;
    best_rank = rank;
  }
  return best;
}

PlaceMask LeaderChoice::VotersFor(size_t place) const {
  PlaceMask voters = 0;
  for (size_t voter = 0; voter < reports_.size(); ++voter) {
    if (BestOf(links_[voter]) == place) voters |= PlaceBit(voter);
  }
  return voters;
}

// The best candidate of all is linked to a majority, and each of those chooses it.
std::optional<size_t> LeaderChoice::Elected() const { return BestOf(candidates_); }

}  // namespace eddy::node
