#include "node/tombstones/removal_rounds.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string_view>
#include <tuple>

#include <fmt/format.h>

#include "ring/machine.h"

namespace eddy::node {

namespace {

constexpr Duration kAskForRoundEvery = std::chrono::milliseconds(250);

// Version 0.6 stored the rounds of other nodes too. Only a round that the disk itself has
// confirmed proves anything.
RemovalMarks WithoutHearsay(RemovalMarks marks) {
  if (marks.IsBehind(marks)) marks.completed = marks.completed_layout = 0;
  return marks;
}

// A single machine is no majority, because it is the one that may have the wrong disk.
bool AreMostMachines(const std::set<std::string_view>& some, const ring::Layout& layout) {
  if (some.size() < 2) return false;
  std::set<std::string_view> all;
  for (const ring::Member& member : layout.members()) all.insert(ring::MachineOf(member.name));
  return 2 * some.size() > all.size();
}

}  // namespace

RemovalRounds::RemovalRounds(const Activity::Setting& setting, const cluster::View& view,
                             const storage::Identity& identity)
    : setting_(setting),
      view_(view),
      has_restarted_(identity.lease.begin > 0),
      marks_(WithoutHearsay(identity.removals)),
      stored_(marks_) {}

bool RemovalRounds::Confirm(uint64_t round) {
  if (is_behind()) return false;
  marks_.confirmed = std::max(marks_.confirmed, round);
  return stored_.confirmed >= round;
}

bool RemovalRounds::Complete(uint64_t round, uint64_t layout) {
  if (round > marks_.completed) {
    marks_.completed = round;
    marks_.completed_layout = layout;
  }
  return stored_.completed >= round;
}

void RemovalRounds::FollowView() {
  if (!has_joined_) has_joined_ = !view_.member;
  if (marks_.member_since != 0 || !view_.member) return;
  // It is stored with the first round, because any layout on the disk would do until then.
  marks_.member_since = stored_.member_since = setting_.topology.newest().version();
}

RemovalRounds::Peer& RemovalRounds::PeerAt(PeerIndex peer) {
  if (!Has(peer)) peers_.resize(peer.value + size_t{1});
  return peers_[peer.value];
}

bool RemovalRounds::HasNews() const {
  return view_.member && (marks_.completed > 0 || has_restarted_);
}

std::optional<wire::RemovalNotice> RemovalRounds::Greeting() const {
  if (!HasNews()) return std::nullopt;
  return wire::RemovalNotice{.marks = marks_, .wants_reply = true};
}

void RemovalRounds::Tell(OpContext& context, PeerIndex to, bool wants_reply) {
  if (wants_reply) PeerAt(to).ask_at = context.now.monotonic + kAskForRoundEvery;
  context.Send(to, wire::RemovalNotice{.marks = marks_, .wants_reply = wants_reply});
}

void RemovalRounds::PeerUp(OpContext& context, PeerIndex member) {
  FollowView();
  Peer& peer = PeerAt(member);
  // If there is nothing to tell yet, the member takes part in the first round itself.
  peer.has_answered = !HasNews();
  peer.ask_at = context.now.monotonic + kAskForRoundEvery;
}

void RemovalRounds::PeerDown(OpContext& context, PeerIndex peer) {
  if (!Has(peer)) return;
  peers_[peer.value].is_present = false;
  if (is_alarmed_) Judge(context);
}

bool RemovalRounds::IsNewMember(MonotonicTime now) {
  constexpr Duration kNewFor = std::chrono::seconds(10);
  if (!has_joined_.value_or(false) || !view_.member) return false;
  if (!joined_at_) joined_at_ = now;
  return now < *joined_at_ + kNewFor;
}

void RemovalRounds::Receive(OpContext& context, PeerIndex from, const wire::RemovalNotice& notice) {
  FollowView();
  Peer& peer = PeerAt(from);
  peer.marks = notice.marks;
  peer.is_present = peer.has_answered = true;
  // A new member cannot hold what was deleted before it joined. It remembers that round, because
  // all members that took part in it may be gone when an old disk returns.
  const RemovalMarks claim = WithoutHearsay(notice.marks);
  if (claim.completed_layout < marks_.member_since && !is_alarmed_ &&
      IsNewMember(context.now.monotonic)) {
    std::ignore = Confirm(claim.completed);
    std::ignore = Complete(claim.completed, claim.completed_layout);
    for (Peer& other : peers_) other.missed_own = other.marks.IsBehind(marks_);
  }
  peer.missed_own = peer.marks.IsBehind(marks_);
  Judge(context);
  if (notice.wants_reply) Tell(context, from, /*wants_reply=*/false);
}

void RemovalRounds::Judge(OpContext& context) {
  const ring::Layout& layout = setting_.topology.newest();
  std::vector<RemovalMarks> claims;  // that this node has not confirmed
  std::set<std::string_view> ahead;  // machines
  bool is_one_present = false;
  for (Peer& peer : peers_) peer.is_behind = peer.is_ahead = false;
  for (const PeerIndex member : setting_.topology.others()) {
    Peer& peer = PeerAt(member);
    const RemovalMarks claim = WithoutHearsay(peer.marks);
    // A member may have confirmed any other round since its last notice.
    if (peer.is_present && claim.completed > marks_.confirmed) claims.push_back(claim);
    const ring::Member* const listed = layout.Find(context.peers.IdOf(member));
    if (listed == nullptr || !marks_.IsBehind(claim)) continue;
    ahead.insert(ring::MachineOf(listed->name));
    peer.is_ahead = peer.is_present;
    is_one_present |= peer.is_present;
  }

  const bool was_behind = is_behind();
  reason_.clear();
  if (is_one_present || AreMostMachines(ahead, layout)) {
    reason_ = fmt::format(
        "its data directory has missed a removal of tombstones that {} {}, so one side runs on a "
        "snapshot or copy. Keep all directories, and run 'eddyctl doctor'",
        fmt::join(ahead, ", "), ahead.size() == 1 ? "claims" : "claim");
    if (!was_behind) context.counters.Add(Count::kMissedRemovals);
  }
  is_alarmed_ = is_behind();
  for (const PeerIndex member : setting_.topology.others()) {
    Peer& peer = PeerAt(member);
    const auto is_missed = [&](const RemovalMarks& claim) { return peer.marks.IsBehind(claim); };
    peer.is_behind = peer.is_present && (peer.missed_own || is_missed(peer.marks) ||
                                         std::ranges::any_of(claims, is_missed));
    is_alarmed_ |= peer.is_behind;
  }
}

void RemovalRounds::Tick(OpContext& context) {
  FollowView();
  std::ignore = IsNewMember(context.now.monotonic);  // starts its time
  if (is_alarmed_) Judge(context);
  if (!HasNews() && !is_alarmed_) return;
  for (const PeerIndex member : setting_.topology.others()) {
    const Peer& peer = PeerAt(member);
    const bool is_due =
        (!peer.has_answered || peer.is_behind) && context.now.monotonic >= peer.ask_at;
    if (is_due && context.peers.Reachable(member)) Tell(context, member, /*wants_reply=*/true);
  }
}

void RemovalRounds::Store(OpContext& context) {
  if (marks_ == stored_ || is_storing_ || setting_.errands.full()) return;
  is_storing_ = true;
  const auto stored = [this, next = marks_](OpContext&, const storage::StoreResult& result) {
    is_storing_ = false;
    if (result.record) stored_ = next;
  };
  setting_.errands.Ask(context,
                       {.key = storage::RemovalsRowKey(),
                        .action = storage::PutMetaVerb{storage::RemovalsRowValue(marks_)}},
                       stored, Errands::Lasts::kForAny);
}

}  // namespace eddy::node
