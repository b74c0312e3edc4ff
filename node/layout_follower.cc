#include "node/layout_follower.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/database_properties.h"
#include "node/features/leaders/write_router.h"
#include "node/features/log/database_logs.h"
#include "ring/machine.h"

namespace eddy::node {

namespace {

// Whether the voters can decide on the removal of one of them, and are still a majority without it.
bool LeavesMajority(const ring::Layout& layout, std::set<NodeId> voters, NodeId leaver) {
  if (!layout.IsMajority(voters)) return false;
  voters.erase(leaver);
  std::vector<ring::Member> rest(layout.members().begin(), layout.members().end());
  std::erase_if(rest, [&](const ring::Member& each) { return each.id == leaver; });
  if (!ring::IsMajorityOfMachines(rest, voters)) return false;
  // Each region votes by its own majority.
  const std::string& region = layout.Find(leaver)->region;
  std::erase_if(rest, [&](const ring::Member& each) { return each.region != region; });
  return rest.empty() || ring::IsMajorityOfMachines(rest, voters);
}

}  // namespace

LayoutFollower::LayoutFollower(const Services& services, const Parts& parts)
    : node_(services),
      view_(parts.view),
      topology_(parts.topology),
      buckets_(parts.buckets),
      peers_(parts.peers),
      health_(parts.health),
      leases_(parts.leases),
      background_(parts.background),
      commands_(parts.commands),
      regions_(parts.regions) {}

void LayoutFollower::Follow(OpContext& context, BucketTable table) {
  const bool owners_change = table.ReplicasDigest() != buckets_.ReplicasDigest();
  node_.logs.BeginConversions(context.now.monotonic, table, context.router.leadership());
  for (const std::string& database : ColocatedDatabases()) {
    if (buckets_.Find(database).log && !table.Find(database).log) {
      commands_.executor().chunks().NoteEndOfLog(database);
    }
  }
  buckets_ = std::move(table);
  topology_.Follow(buckets_);
  health_.FollowLeaderSettings();
  regions_.Follow(context);
  background_.FollowLimits(context);
  if (!owners_change) return;
  background_.FollowBuckets(context);
  if (view_.layouts) mover_.Follow(context.now.monotonic);
}

void LayoutFollower::Follow(OpContext& context, cluster::View view) {
  Believe(context.now.monotonic, view);
  view_ = std::move(view);
  background_.reaper().DoubtClock(view_.doubts_time);
  commands_.blocking().NoteNewLeaders();
  if (view_.layouts) FollowLayouts(context);
  health_.FollowLeaderSettings();
}

void LayoutFollower::Believe(MonotonicTime now, const cluster::View& view) {
  const auto believe = [&](NodeId id) {
    const auto peer = peers_.Find(id);
    if (!peer || view.LivenessOf(id) == view_.LivenessOf(id)) return;
    // When a link heals, the other region reports all members of this one as dead.
    if (gossip::IsDoubt(view.LivenessOf(id)) && regions_.HasJustAnswered(now, *peer)) return;
    peers_.Believe(*peer, view.LivenessOf(id));
  };
  for (const auto& [id, liveness] : view.doubted) believe(id);
  for (const auto& [id, liveness] : view_.doubted) believe(id);
}

void LayoutFollower::BelieveSilentNeighbours(MonotonicTime now) {
  if (!topology_.spans_regions()) return;
  for (const auto& [id, liveness] : view_.doubted) {
    const auto peer = peers_.Find(id);
    const bool is_neighbour = peer && std::ranges::count(topology_.neighbours(), *peer) > 0;
    if (is_neighbour && gossip::IsDoubt(liveness) && !regions_.HasJustAnswered(now, *peer)) {
      if (peers_.Reachable(*peer)) commands_.blocking().NoteNewLeaders();
      peers_.Believe(*peer, liveness);
    }
  }
}

void LayoutFollower::FollowLayouts(OpContext& context) {
  const ring::LayoutHistory& history = *view_.layouts;
  if (followed_ && followed_->first == history.table() && followed_->second == view_.member) return;
  followed_.emplace(history.table(), view_.member);
  health_.ReadBy(history.epoch());
  topology_.Follow(history);
  commands_.blocking().NoteNewLeaders();
  leases_.FollowMembers(context);
  background_.Follow(context);
  regions_.Follow(context);
  mover_.Follow(context.now.monotonic);
}

std::optional<NodeMoves> LayoutFollower::Moves() const {
  if (topology_.settled()) return std::nullopt;
  return mover_.Describe(peers_);
}

void LayoutFollower::ReportProgress(OpContext& context, bool is_idle) {
  report_.emptied_by = 0;
  if (!view_.member) return;
  mover_.Tick(context, &report_);
  const uint64_t newest = topology_.newest().version();
  const bool emptied = topology_.IsLeaving(kSelf) && mover_.HasGivenUpAll() &&
                       leases_.confirmed() && background_.handover().done() &&
                       context.hints.empty() && regions_.all_sent();
  if (!emptied) return;
  const MonotonicTime now = context.now.monotonic;
  if (!closing_ || closing_->version != newest) closing_ = {newest, now};
  // The removal ends its connections, which would leave a client's write without an outcome.
  if (is_idle || now >= closing_->since + node_.options.deadline_default) {
    report_.emptied_by = newest;
  }
}

bool LayoutFollower::RefuseIfAboutToLeave(OpContext& context, const Origin& origin) const {
  // If the members cannot decide on the removal, its clients are better served than refused.
  constexpr int kDeadlinesMax = 5;
  std::set<NodeId> voters = {peers_.IdOf(kSelf)};
  for (const PeerIndex member : topology_.others()) {
    if (peers_.Reachable(member)) voters.insert(peers_.IdOf(member));
  }
  if (!view_.member || view_.is_kept ||
      !LeavesMajority(topology_.newest(), voters, peers_.IdOf(kSelf)) ||
      closing_->version != view_.layouts->newest().version() ||
      context.now.monotonic >= closing_->since + kDeadlinesMax * node_.options.deadline_default) {
    return false;
  }
  AnswerError(context, origin,
              {Code::kUnavailable,
               "nothing done: this node is being removed from the cluster; use another node"},
              0, 0);
  return true;
}

}  // namespace eddy::node
