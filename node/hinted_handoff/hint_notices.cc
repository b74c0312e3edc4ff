#include "node/hinted_handoff/hint_notices.h"

#include <algorithm>
#include <iterator>

#include "storage/identity.h"

namespace eddy::node {

void HintAnnouncer::PeerUp(OpContext& context, PeerIndex peer) {
  // Now, because the peer begins to compare as soon as its lease is confirmed.
  Absence& absence = absences_.insert_or_assign(peer, Absence()).first->second;
  if (!Advance(context, peer, &absence)) absences_.erase(peer);
}

void HintAnnouncer::Tick(OpContext& context) {
  for (const auto& [owner, notes] : context.hints.notes()) {
    const auto peer = context.peers.Find(owner);
    if (peer && !context.peers.Reachable(*peer)) absences_[*peer] = {};
  }
  for (auto at = absences_.begin(); at != absences_.end();) {
    at = Advance(context, at->first, &at->second) ? std::next(at) : absences_.erase(at);
  }
}

bool HintAnnouncer::Advance(OpContext& context, PeerIndex owner, Absence* absence) {
  const auto notes = context.hints.notes().find(context.peers.IdOf(owner));
  const bool holds_hints = notes != context.hints.notes().end();
  if (absence->is_announced) {
    if (holds_hints && notes->second.delivered < absence->noted) return true;
    context.Send(owner, wire::HintNotice{.delivers = false});
    return false;
  }
  if (holds_hints && context.peers.Reachable(owner)) {
    absence->is_announced = true;
    absence->noted = notes->second.noted;
    absence->renewed_at = context.now.monotonic;
    context.Send(owner, wire::HintNotice{.delivers = true});
  }
  return holds_hints;
}

void HintAnnouncer::NoteDelivered(OpContext& context, PeerIndex owner, const std::string& key) {
  const auto found = absences_.find(owner);
  if (found == absences_.end()) return;
  Absence& absence = found->second;
  if (!absence.is_announced || key <= absence.farthest_key) return;
  absence.farthest_key = key;
  if (context.now.monotonic < absence.renewed_at + kRenewEvery) return;
  absence.renewed_at = context.now.monotonic;
  context.Send(owner, wire::HintNotice{.delivers = true});
}

void AwaitedHints::Receive(MonotonicTime now, PeerIndex from, const wire::HintNotice& notice) {
  if (notice.delivers) {
    until_[from] = now + kNoticeHoldsFor;
  } else {
    until_.erase(from);
  }
}

bool AwaitedHints::Any(const OpContext& context) const {
  return std::ranges::any_of(until_, [&](const auto& each) {
    return context.now.monotonic < each.second && context.peers.Reachable(each.first);
  });
}

}  // namespace eddy::node
