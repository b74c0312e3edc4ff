// The members' progress in a history without a table (ring/member_progress.h), between this node's
// reports, its disk and its peers. Its own progress enters the history only once it is durable.
// Needed only until the upgrade from version 0.5 is finished. A value.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.h"
#include "node/cluster/settings.h"
#include "ring/layout_history.h"
#include "ring/member_progress.h"

namespace eddy::cluster {

// Whether the live layouts are those of a cancelled change that can end without the other members
// (docs/internals/decisions/partition-moves.md).
enum class CancellationEnd : uint8_t {
  kImpossible,
  kUnconfirmed,  // a member that is cut off may have begun to read by the cancelled layout
  kSafe,
};

class ProgressKeeper {
 public:
  explicit ProgressKeeper(NodeId self) : self_(self) {}

  // With the first history that this process has.
  void Begin(const ring::LayoutHistory& history) { reached_ = history.ProgressOf(self_); }
  // This node has come so far, at least. True: that is news, and has to be stored.
  bool Reach(ring::LayoutProgress progress);
  // The history as it is to be stored.
  ring::LayoutHistory WithReached(ring::LayoutHistory history) const;
  void NoteWriting() { writing_ = reached_; }
  // That row is durable. True: the history has changed.
  bool NoteWritten(ring::LayoutHistory* history) const { return history->Advance(self_, writing_); }

  // A note often overtakes its layout, so it waits here before the sender is asked.
  void Hear(NodeId sender, const ring::ProgressNote& note);
  // Applies the notes that are about the newest layout. True: the history has changed.
  bool ApplyNotes(ring::LayoutHistory* history);
  // Drops one of the other notes. Its sender or this node lacks a layout.
  std::optional<NodeId> TakeUnmatchedSender();

  // Requires that `history` is stored with all that was reached.
  CancellationEnd EndOfCancellation(const ring::LayoutHistory& history,
                                    const Settings& settings) const;

 private:
  NodeId self_;
  ring::LayoutProgress reached_;
  ring::LayoutProgress writing_;
  std::map<NodeId, ring::ProgressNote> notes_;  // by sender
};

}  // namespace eddy::cluster
