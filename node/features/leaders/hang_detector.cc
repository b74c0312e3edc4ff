#include "node/features/leaders/hang_detector.h"

#include <algorithm>
#include <utility>

#include "node/features/leaders/leadership.h"

namespace eddy::node {

namespace {

using FailureKind = wire::FailureNotice::Kind;

// Of silence, before a ping and between two notices; also the most that one tick counts for.
constexpr Duration kSilenceStep = std::chrono::milliseconds(100);

void PingPeer(OpContext& context, PeerIndex peer) {
  context.Send(peer,
               wire::FailureNotice{.kind = FailureKind::kPing, .node = context.peers.IdOf(peer)});
}

}  // namespace

void TellOfFailure(OpContext& context, std::span<const PeerIndex> members, FailureKind kind,
                   PeerIndex about) {
  for (const PeerIndex member : members) {
    if (member == about || !context.peers.Reachable(member)) continue;
    context.Send(member, wire::FailureNotice{.kind = kind, .node = context.peers.IdOf(about)});
  }
}

HangDetector::Watch& HangDetector::WatchOf(OpContext& context, PeerIndex peer) {
  const auto [watch, is_new] = watched_.try_emplace(peer, Watch{.tell_after = kSilenceStep});
  if (is_new) PingPeer(context, peer);
  return watch->second;
}

void HangDetector::Await(OpContext& context, PeerIndex peer) {
  const bool was_heard =
      peer.value < heard_at_.size() && context.now.monotonic < heard_at_[peer.value] + kSilenceStep;
  if (!was_heard && context.peers.Reachable(peer)) WatchOf(context, peer).is_own = true;
}

void HangDetector::NoteBusy(OpContext& context, PeerIndex member) {
  const MonotonicTime now = context.now.monotonic;
  busy_until_[member] = now + kBusyFor;
  context.excused.Note(now, now + kBusyFor);
}

void HangDetector::AnnounceBusy(OpContext& context, std::span<const PeerIndex> members) {
  NoteBusy(context, kSelf);
  TellOfFailure(context, members, FailureKind::kBusy, kSelf);
}

void HangDetector::Receive(OpContext& context, PeerIndex from, const wire::FailureNotice& notice) {
  if (notice.kind == FailureKind::kPing) {
    return context.Send(from, wire::FailureNotice{.kind = FailureKind::kPong, .node = notice.node});
  }
  if (notice.kind == FailureKind::kBusy) NoteBusy(context, from);
  if (notice.kind != FailureKind::kSilent && notice.kind != FailureKind::kHung) return;
  const auto peer = context.peers.Find(notice.node);
  if (!peer || *peer == kSelf || !context.peers.Reachable(*peer)) return;
  Watch& watch = WatchOf(context, *peer);
  if (notice.kind == FailureKind::kHung) watch.votes.insert(from);
}

bool HangDetector::IsOverdue(PeerIndex member) const {
  if (member == kSelf || member.value >= heard_at_.size() || busy_until_.contains(member))
    return false;
  return ticked_at_ - std::max(heard_at_[member.value], runs_since_) >=
         Leadership::kRefreshPeriod + kHungAfter;
}

std::vector<PeerIndex> HangDetector::Tick(OpContext& context, std::span<const PeerIndex> members) {
  const MonotonicTime now = context.now.monotonic;
  if (now - ticked_at_ >= kHungAfter / 2) runs_since_ = now;
  const Duration passed = std::min(now - std::exchange(ticked_at_, now), kSilenceStep);
  std::erase_if(watched_, [&](const auto& each) { return !context.peers.Reachable(each.first); });
  // Two nodes that take each other for hung would otherwise never exchange a message again.
  if (now >= ping_hung_at_) {
    ping_hung_at_ = now + kHungAfter / 2;
    for (const PeerIndex member : members) {
      if (context.peers.IsHung(member)) PingPeer(context, member);
    }
  }
  std::erase_if(busy_until_, [&](const auto& each) { return now >= each.second; });
  std::vector<PeerIndex> hung;
  for (auto& [peer, watch] : watched_) {
    if (busy_until_.contains(peer)) continue;
    watch.silent_for += passed;
    const bool votes = watch.silent_for >= kHungAfter;
    if (watch.silent_for >= watch.tell_after) {
      if (votes || watch.is_own) {
        TellOfFailure(context, members, votes ? FailureKind::kHung : FailureKind::kSilent, peer);
      }
      watch.tell_after = votes ? watch.silent_for + kSilenceStep : kHungAfter;
    }
    if (votes && 2 * (watch.votes.size() + 1) > members.size() + 1) hung.push_back(peer);
  }
  return hung;
}

}  // namespace eddy::node
