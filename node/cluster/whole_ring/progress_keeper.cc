#include "node/cluster/whole_ring/progress_keeper.h"

#include <algorithm>

#include "ring/layout_change.h"

namespace eddy::cluster {

bool ProgressKeeper::Reach(ring::LayoutProgress progress) {
  const ring::LayoutProgress before = reached_;
  reached_.acked = std::max(reached_.acked, progress.acked);
  reached_.synced = std::max(reached_.synced, progress.synced);
  reached_.reading = std::max(reached_.reading, progress.reading);
  return reached_ != before;
}

ring::LayoutHistory ProgressKeeper::WithReached(ring::LayoutHistory history) const {
  history.Advance(self_, reached_);
  return history;
}

void ProgressKeeper::Hear(NodeId sender, const ring::ProgressNote& note) {
  if (notes_.size() < ring::kMembersMax) notes_[sender] = note;
}

bool ProgressKeeper::ApplyNotes(ring::LayoutHistory* history) {
  bool has_changed = false;
  std::erase_if(notes_, [&](const auto& sent) {
    if (sent.second.newest != history->newest().digest()) return false;
    has_changed |= history->Advance(sent.first, sent.second.progress);
    return true;
  });
  return has_changed;
}

std::optional<NodeId> ProgressKeeper::TakeUnmatchedSender() {
  if (notes_.empty()) return std::nullopt;
  return notes_.extract(notes_.begin()).key();
}

CancellationEnd ProgressKeeper::EndOfCancellation(const ring::LayoutHistory& history,
                                                  const Settings& settings) const {
  if (history.live().size() == 1 || history.table() != nullptr) return CancellationEnd::kImpossible;
  const ring::Layout& first = history.oldest();
  const ring::Layout& last = history.newest();
  const bool has_former_n = settings.replicas_since() <= first.version()
                                ? history.live().size() == 3
                                : settings.replicas_from() > first.version() &&
                                      settings.replicas_since() <= last.version();
  // No member can drop the first layout before this one has switched its reads. From now on it
  // reports that only together with the last layout, even after a crash. So every write has had,
  // and will have, a quorum of the replicas that the two have in common.
  const bool keeps_first = std::max(reached_.reading, history.ReadBySome()) <= first.version();
  if (!has_former_n || !keeps_first || history.RemovesMembers() ||
      !ring::HaveSameReplicas(first, last)) {
    return CancellationEnd::kImpossible;
  }
  const bool is_unread = reached_.synced <= first.version() || history.live().size() == 2;
  return is_unread ? CancellationEnd::kSafe : CancellationEnd::kUnconfirmed;
}

}  // namespace eddy::cluster
