// The log of keys whose writes have to reach other regions (storage/features/outbox_rows.h). Every
// node that stores a client's write notes its key, in the same log write as the record. A note
// holds no record, so it cannot bring back a value whose tombstone is gone.
//
// The notes of one event-loop iteration form a page. One log serves all regions, each of which has
// a cursor (node/features/regions/region_queue.h). Pages go when all cursors have passed them. Part
// of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "node/features/regions/recent_patches.h"
#include "node/operation.h"
#include "storage/features/outbox_rows.h"
#include "wire/peer_message.h"

namespace eddy::node {

class Outbox {
 public:
  // `boot` differs with each start of the process.
  Outbox(uint64_t boot, storage::OutboxRows rows);

  // Call these before the write's verbs are added to the effects. The coordinator passes the mark
  // to the other replicas, who note it with theirs.
  wire::OutboxMark Note(OpContext& context, storage::OutboxNote note);
  void NoteReplicated(OpContext& context, const wire::WriteRequest& request);
  // Must be called before the effects are taken.
  void EndTurn(Effects* effects) {
    if (open_verb_) ClosePage(effects);
  }

  // Whether that page or a later one may have the note of a hint.
  bool HasHintsFrom(uint64_t page) const { return last_hint_page_ >= page; }
  // For the delivery of a hint. While a region may lack some hint, the mark makes the receiver send
  // the key too, because this node may drop its own note (node/features/regions/dropped_hints.h).
  wire::OutboxMark MarkForHint() const;
  // Call it before the hint is removed.
  void NoteHintDelivered(PeerIndex receiver) {
    if (has_unsent_hints_) hint_receivers_.insert(receiver);
  }
  // Whether the node may have got a hint that some region lacks.
  bool MayHaveUnsentHint(PeerIndex peer) const {
    return has_unknown_receivers_ || hint_receivers_.contains(peer);
  }

  // Within one life, this node sends every write that it has marked. When it can no longer promise
  // that, it begins another, and the other replicas send the writes of the old one.
  uint64_t life() const { return life_; }
  void BeginLife();

  // Pages from `first_page` up to `end` can be read. Some numbers may have no page.
  uint64_t first_page() const { return first_page_; }
  uint64_t end() const { return next_page_ - (open_verb_ ? 1 : 0); }
  // All notes so far are in pages before this one.
  uint64_t next_page() const { return next_page_; }
  // The pages before this one have to be read from the disk.
  uint64_t first_in_memory() const { return next_page_ - tail_.size(); }
  // Requires a page that is in memory.
  const storage::OutboxPage& PageAt(uint64_t page) const {
    return tail_[page - first_in_memory()].page;
  }
  // When the page was written. Nullopt: by an earlier process, and since then the wall clock may
  // have been set back by any amount.
  std::optional<MonotonicTime> TimeOf(const storage::OutboxPage& page) const;
  uint64_t BytesFrom(uint64_t page) const { return sizes_.BytesFrom(page); }

  RecentPatches& patches() { return patches_; }

  // Where the region's cursor was at the last stop. Each is given out once.
  storage::OutboxCursor TakeCursor(ring::RegionId region);
  // Stores the cursors now and then, and removes the pages that all of them have passed.
  void Tick(OpContext& context, const storage::OutboxCursors& cursors);
  // A result with one of kOutboxIds.
  void Complete(const storage::StoreResult& result);

 private:
  struct TailPage {
    enum class State : uint8_t { kWriting, kStored, kFailed };

    storage::OutboxPage page;
    size_t bytes = 0;
    State state = State::kWriting;
  };

  void ClosePage(Effects* effects);
  void DropTail(uint64_t passed);
  void StoreCursors(OpContext& context, const storage::OutboxCursors& cursors, uint64_t passed);

  const uint64_t boot_;
  uint64_t life_;
  uint64_t first_page_;
  uint64_t next_page_;
  storage::OutboxSizes sizes_;
  storage::OutboxCursors found_cursors_;
  bool lost_cursors_;
  RecentPatches patches_;

  uint64_t last_hint_page_;
  bool has_unsent_hints_;
  bool has_unknown_receivers_;          // an earlier process may have delivered some of those
  std::set<PeerIndex> hint_receivers_;  // since all hints had last arrived

  // The newest pages, without a gap. One leaves only when it is stored.
  std::deque<TailPage> tail_;
  size_t tail_bytes_ = 0;
  std::optional<size_t> open_verb_;  // of the last page, in the effects
  bool has_failed_pages_ = false;

  // Pages are removed only behind cursors that are stored, because those record the gaps.
  struct StoredCursors {
    storage::OutboxCursors cursors;
    uint64_t passed = 0;
  };
  StoredCursors stored_;
  std::optional<StoredCursors> storing_;
  MonotonicTime store_at_;
};

}  // namespace eddy::node
