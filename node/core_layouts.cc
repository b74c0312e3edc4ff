// How a node goes by the layouts of the view that it follows: it places requests by them, and says
// how far it has come with them.
#include <algorithm>
#include <tuple>
#include <utility>

#include "base/database_properties.h"
#include "node/core.h"

namespace eddy::node {

void Node::Core::Follow(Now now, BucketTable table) {
  const bool owners_change = table.ReplicasDigest() != buckets.ReplicasDigest();
  logs_.BeginConversions(now.monotonic, table, router.leadership());
  for (const std::string& database : ColocatedDatabases()) {
    if (buckets.Find(database).log && !table.Find(database).log) {
      commands_.executor().chunks().NoteEndOfLog(database);
    }
  }
  buckets = std::move(table);
  topology.Follow(buckets);
  FollowLeaderSettings();
  OpContext context = Context(now);
  regions_.Follow(context);
  background.FollowLimits(context);
  if (!owners_change) return;
  // Anti-entropy makes its tasks anew, and forgets that a fill has begun.
  filling_.reset();
  background.FollowBuckets(context);
}

void Node::Core::Follow(Now now, cluster::View view) {
  OpContext context = Context(now);
  Believe(now.monotonic, view);
  view_ = std::move(view);
  background.reaper().DoubtClock(view_.doubts_time);
  commands_.blocking().NoteNewLeaders();
  if (view_.layouts) FollowLayouts(context);
  FollowLeaderSettings();
}

void Node::Core::Believe(MonotonicTime now, const cluster::View& view) {
  const auto believe = [&](NodeId id) {
    const auto peer = peers.Find(id);
    if (!peer || view.LivenessOf(id) == view_.LivenessOf(id)) return;
    // When a link heals, the other region reports all members of this one as dead.
    if (gossip::IsDoubt(view.LivenessOf(id)) && regions_.HasJustAnswered(now, *peer)) return;
    peers.Believe(*peer, view.LivenessOf(id));
  };
  for (const auto& [id, liveness] : view.doubted) believe(id);
  for (const auto& [id, liveness] : view_.doubted) believe(id);
}

void Node::Core::BelieveSilentNeighbours(MonotonicTime now) {
  if (!topology.spans_regions()) return;
  for (const auto& [id, liveness] : view_.doubted) {
    const auto peer = peers.Find(id);
    const bool is_neighbour = peer && std::ranges::count(topology.neighbours(), *peer) > 0;
    if (is_neighbour && gossip::IsDoubt(liveness) && !regions_.HasJustAnswered(now, *peer)) {
      if (peers.Reachable(*peer)) commands_.blocking().NoteNewLeaders();
      peers.Believe(*peer, liveness);
    }
  }
}

uint64_t Node::Core::ReadingNow() const {
  const ring::LayoutHistory& history = *view_.layouts;
  // What this node read by once it reads by for ever; it may be ahead of those that it has not
  // heard of yet.
  const uint64_t before = std::min(std::max(reading_, read_elsewhere_), history.newest().version());
  return std::max({history.SyncedByAll(), history.ReadBySome(), before});
}

void Node::Core::FollowLayouts(OpContext& context) {
  const ring::LayoutHistory& history = *view_.layouts;
  const uint64_t reading = ReadingNow();
  const std::tuple going_by(history.oldest().version(), history.newest().version(), reading,
                            view_.member);
  if (going_by_ == going_by) return;
  going_by_ = going_by;
  reading_ = reading;
  UpdateStanding();
  topology.Follow(history, reading);
  draining_ = true;
  commands_.blocking().NoteNewLeaders();
  filling_.reset();
  leases_.FollowMembers(context);
  background.Follow(context);
  regions_.Follow(context);
}

void Node::Core::ReportProgress(OpContext& context) {
  report_.emptied_by = 0;
  if (!view_.member) return;
  const ring::LayoutHistory& history = *view_.layouts;
  const uint64_t newest = history.newest().version();
  const ring::LayoutProgress told = history.ProgressOf(id());
  ring::LayoutProgress& reached = report_.progress;
  draining_ = draining_ && (operations_.AnyPlacedBefore(topology.epoch()) ||
                            commands_.executor().AnyPlacedBefore(topology.epoch()));
  // Data does not move away from the only node that knows that another region may lack it.
  if (!draining_ && !regions_.has_gap()) {
    reached.acked = newest;
    reached.reading = reading_;
  }
  // Copies that are to count are made when nobody writes past this node any more.
  if (told.synced < newest && history.AckedByAll() == newest) {
    if (filling_ != newest) {
      if (background.handover().removing()) return;
      filling_ = newest;
      background.BeginFill(context);
    } else if (leases_.confirmed() && background.Filled()) {
      reached.synced = newest;
    }
  }
  const bool emptied = history.newest().Find(id())->leaving && topology.settled() &&
                       told.reading == newest && leases_.confirmed() &&
                       background.handover().done() && hints.empty() && regions_.all_sent();
  if (!emptied) return;
  const MonotonicTime now = context.now.monotonic;
  if (!closing_ || closing_->version != newest) closing_ = {newest, now};
  // The removal ends its connections, which would leave a client's write without an outcome.
  if (operations() == 0 || now >= closing_->since + options_.deadline_default) {
    report_.emptied_by = newest;
  }
}

bool Node::Core::RefuseIfAboutToLeave(Now now, const Origin& origin) {
  // If the members cannot decide on the removal, its clients are better served than refused.
  constexpr int kDeadlinesMax = 5;
  if (!view_.member || closing_->version != view_.layouts->newest().version() ||
      now.monotonic >= closing_->since + kDeadlinesMax * options_.deadline_default) {
    return false;
  }
  OpContext context = Context(now);
  AnswerError(context, origin,
              {Code::kUnavailable,
               "nothing done: this node is being removed from the cluster; use another node"},
              0, 0);
  return true;
}

}  // namespace eddy::node
