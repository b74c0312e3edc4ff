#include "node/tombstones/removal_rounds.h"

#include <algorithm>
#include <chrono>
#include <tuple>

namespace eddy::node {

bool RemovalRounds::Confirm(uint64_t round) {
  if (is_behind()) return false;
  if (round > marks_.confirmed) {
    if (marks_.copied == marks_.confirmed) marks_.copied = round;
    marks_.confirmed = round;
  }
  return stored_.confirmed >= round;
}

bool RemovalRounds::Complete(uint64_t round, uint64_t layout) {
  if (round > marks_.completed) {
    marks_.completed = round;
    marks_.completed_layout = layout;
  }
  return stored_.completed >= round;
}

void RemovalRounds::NoteRefilled() {
  if (!is_behind()) marks_.copied = marks_.confirmed;
}

void RemovalRounds::FollowView() {
  if (marks_.member_since != 0 || !view_.member) return;
  // It is stored with the first round, because any layout on the disk would do until then.
  marks_.member_since = stored_.member_since = setting_.topology.newest().version();
}

RemovalRounds::Peer& RemovalRounds::PeerAt(PeerIndex peer) {
  if (peers_.size() <= peer.value) peers_.resize(peer.value + size_t{1});
  return peers_[peer.value];
}

bool RemovalRounds::HasNews() const {
  const bool may_be_old = has_restarted_ && view_.common_format >= storage::kFormatOfRemovalRounds;
  return view_.member && (marks_.completed > 0 || may_be_old);
}

void RemovalRounds::Tell(OpContext& context, PeerIndex to, bool wants_reply) {
  constexpr Duration kAskEvery = std::chrono::milliseconds(250);
  if (wants_reply) PeerAt(to).ask_at = context.now.monotonic + kAskEvery;
  context.Send(to, wire::RemovalNotice{.marks = marks_, .wants_reply = wants_reply});
}

void RemovalRounds::PeerUp(OpContext& context, PeerIndex member) {
  FollowView();
  // If there is nothing to tell yet, the member takes part in the first round itself.
  PeerAt(member).has_answered = !HasNews();
  if (HasNews()) Tell(context, member, /*wants_reply=*/true);
}

void RemovalRounds::Receive(OpContext& context, PeerIndex from, const wire::RemovalNotice& notice) {
  FollowView();
  const RemovalMarks& theirs = notice.marks;
  if (theirs.completed > marks_.completed) {
    const bool was_behind = is_behind();
    // A node that has joined since cannot hold what was deleted before.
    if (!was_behind && !marks_.IsBehind(theirs)) std::ignore = Confirm(theirs.completed);
    std::ignore = Complete(theirs.completed, theirs.completed_layout);
    if (is_behind() && !was_behind) {
      for (Peer& peer : peers_) peer = {.copied = {}, .is_behind = peer.is_behind, .ask_at = {}};
    }
  }
  Peer& peer = PeerAt(from);
  peer.is_behind = theirs.IsBehind(marks_);
  // A new member says how recent it is only once it has heard of the last round.
  if (!is_behind() || theirs.completed >= marks_.completed) {
    peer.copied = theirs.copied;
    peer.has_answered = true;
  }
  UpdateAlarm();
  if (notice.wants_reply) Tell(context, from, /*wants_reply=*/false);
}

void RemovalRounds::UpdateAlarm() {
  is_alarmed_ = is_behind() || std::ranges::any_of(setting_.topology.others(),
                                                   [&](PeerIndex peer) { return IsBehind(peer); });
}

void RemovalRounds::Tick(OpContext& context) {
  FollowView();
  if (is_alarmed_) UpdateAlarm();
  if (!HasNews()) return;
  for (const PeerIndex member : setting_.topology.others()) {
    const Peer& peer = PeerAt(member);
    const bool is_due =
        (!peer.has_answered || peer.is_behind) && context.now.monotonic >= peer.ask_at;
    if (is_due && context.peers.Reachable(member)) Tell(context, member, /*wants_reply=*/true);
  }
}

void RemovalRounds::Store(OpContext& context) {
  RemovalMarks next = marks_;
  next.confirmed = std::max(next.confirmed, discarded_);
  if (next == stored_ || is_storing_ || setting_.errands.full()) return;
  is_storing_ = true;
  const auto stored = [this, next](OpContext& later, const storage::StoreResult& result) {
    is_storing_ = false;
    if (!result.record) return;
    stored_ = next;
    if (next.confirmed <= marks_.confirmed) return;
    marks_.confirmed = next.confirmed;
    UpdateAlarm();
    for (const PeerIndex member : setting_.topology.others()) {
      if (later.peers.Reachable(member)) Tell(later, member, /*wants_reply=*/false);
    }
  };
  setting_.errands.Ask(context,
                       {.key = storage::RemovalsRowKey(),
                        .action = storage::PutMetaVerb{storage::RemovalsRowValue(next)}},
                       stored, Errands::Lasts::kForAny);
}

}  // namespace eddy::node
