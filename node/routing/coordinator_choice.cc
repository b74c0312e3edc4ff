#include "node/routing/coordinator_choice.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <ranges>
#include <vector>

#include "node/leader_hooks.h"
#include "node/routing/forward_op.h"

namespace eddy::node {

namespace {

// Whether this node's store takes longer to begin a write than another replica takes to end it.
bool OwnStoreIsSlow(OpContext& context, const Placement& placement) {
  Peers& peers = context.peers;
  const Duration own = peers.TimeOf(kSelf, Work::kWrite).usual();
  if (own <= AnswerTime::SlowFrom({}, context.options.slack) && !peers.Silent(kSelf)) return false;
  Duration quickest = Duration::max();
  for (size_t place = 0; place < placement.readers; ++place) {
    const PeerIndex peer = placement.replicas[place];
    const Duration usual = peers.TimeOf(peer, Work::kWrite).usual();
    if (peer == kSelf || usual == Duration{} || !peers.Reachable(peer) || peers.Silent(peer)) {
      continue;
    }
    quickest = std::min(quickest, usual);
  }
  if (quickest == Duration::max()) return false;
  if (own <= AnswerTime::SlowFrom(quickest, context.options.slack) && !peers.Silent(kSelf)) {
    return false;
  }
  return !peers.TakeTest(kSelf, Work::kWrite, context.now.monotonic, std::chrono::seconds(1));
}

// The replicas that reads do not use are of no help, because they refuse to coordinate.
bool IsAlone(const OpContext& context, const Placement& placement) {
  const auto readers = std::views::take(placement.replicas, placement.readers);
  return std::ranges::none_of(
      readers, [&](PeerIndex peer) { return peer != kSelf && context.peers.Reachable(peer); });
}

}  // namespace

Error NotAReplica() { return {Code::kUnavailable, "nothing done: not a replica of this key"}; }

Result<bool> ReadsHere(const OpContext& context, const Origin& origin, const Placement& placement,
                       bool sloppy, bool damaged) {
  if (IsReader(placement)) return !damaged || origin.forwarder() || IsAlone(context, placement);
  const bool is_fallback = MayActAsFallback(placement, sloppy);
  if (origin.forwarder() && !is_fallback) return std::unexpected(NotAReplica());
  return origin.forwarder() || (is_fallback && IsAlone(context, placement));
}

std::optional<PeerIndex> ChooseReplica(OpContext& context, const Placement& placement,
                                       WriteTerms terms, std::span<const PeerIndex> refused_by) {
  const bool is_reader = IsReader(placement);
  if (is_reader && !terms.avoids_self && refused_by.empty() && !OwnStoreIsSlow(context, placement))
    return kSelf;
  if ((is_reader || MayActAsFallback(placement, terms.sloppy)) && IsAlone(context, placement))
    return kSelf;

  const Candidates candidates(placement, terms.sloppy);
  std::vector<PeerIndex> excluded(refused_by.begin(), refused_by.end());
  const auto is_unfit = [&](PeerIndex peer) { return !leaders::IsFit(context, peer); };
  if (std::ranges::any_of(candidates.readers(), [&](PeerIndex peer) {
        return !is_unfit(peer) && MayTry(context, peer, excluded);
      })) {
    std::ranges::copy_if(candidates.readers(), std::back_inserter(excluded), is_unfit);
  }
  const Candidates::Choice choice = candidates.Choose(context, Work::kForwardedWrite, excluded);
  return choice.test ? choice.test : choice.best;
}

}  // namespace eddy::node
