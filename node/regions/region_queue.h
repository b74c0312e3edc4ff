// One region's cursor in the outbox (node/regions/outbox.h): which keys this node has to send there
// next, and how old the oldest write is that has not arrived.
//
//   page ── own note ──────────────────────────────▶ queue ── Take ── Arrived: the note is closed
//        └─ another coordinator's ── waits ─┬─ it is silent ─┘   └─ Retry: back in the queue
//                                           └─ it confirms the page: the note is closed
//
// The cursor is the first page with an open note. Notes of one key that wait together are sent
// once. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/time.h"
#include "node/regions/outbox.h"
#include "storage/outbox_rows.h"

namespace eddy::node {

class RegionQueue {
 public:
  struct Item {
    std::string key;
    uint64_t page = 0;
    bool is_own = false;   // this node has coordinated the write
    bool is_hint = false;  // so the record may have left this node
    uint8_t failures = 0;
    size_t bytes = 0;  // of the record, if that is known to be large
  };

  // `outbox` outlives it.
  RegionQueue(const Outbox* outbox, const storage::OutboxCursor& cursor);

  // Takes up the pages in memory, as far as there is room. True: the next one is on the disk, from
  // `unread` on.
  bool Read(Now now);
  uint64_t unread() const { return unread_; }
  // A page from the disk. `page` is null for one that is damaged.
  void Add(Now now, uint64_t number, const storage::OutboxPage* page);
  // There are no more pages on the disk before this one.
  void SkipTo(uint64_t page) { unread_ = std::max(unread_, page); }

  // Another node is in this life, and has said how far its writes have come.
  void Confirm(MonotonicTime now, uint64_t life, uint64_t arrived_below);
  // Queues the notes of coordinators that make no progress, and returns how many those are. Their
  // time counts only while the region `is_reachable`.
  size_t TakeOver(MonotonicTime now, bool is_reachable);

  size_t size() const { return queue_.size(); }
  const Item& front() const { return queue_.front(); }
  Item Take();
  // One of these follows each Take.
  void Arrived(const Item& item) { Close(item.page, item.is_own); }
  void Retry(Item item);

  // The region may lack records of this node that have no note, until CloseGap.
  void OpenGap(MonotonicTime now);
  // Drops all notes, which opens a gap.
  void Drop(MonotonicTime now);
  // Whether a gap has opened since this was last asked.
  bool TakeNewGap() { return std::exchange(has_new_gap_, false); }
  void CloseGap() { has_gap_ = false; }
  bool has_gap() const { return has_gap_; }

  storage::OutboxCursor cursor() const;
  // As in wire::LagReply.
  uint64_t arrived_below() const { return own_.empty() ? unread_ : own_.begin()->first; }
  // All writes that were noted here before this time have arrived; nullopt: unknown.
  std::optional<MonotonicTime> ArrivedUntil(MonotonicTime now) const;

 private:
  struct OpenPage {
    std::optional<MonotonicTime> at;  // as Outbox::TimeOf
    size_t notes = 0;
  };
  struct Coordinator {
    std::deque<std::pair<uint64_t, Item>> notes;  // with the page of their mark
    uint64_t arrived_below = 0;
    std::optional<MonotonicTime> heard_at = {};
    MonotonicTime advanced_at;
  };

  void Queue(Item item);
  void Close(uint64_t page, bool is_own);

  const Outbox& outbox_;
  uint64_t unread_;
  std::optional<MonotonicTime> read_until_;  // the time of the last page that was read
  std::map<uint64_t, OpenPage> open_;
  std::map<uint64_t, size_t> own_;  // by page, how many of its open notes are this node's

  std::deque<Item> queue_;
  std::unordered_map<std::string_view, Item*> queued_;  // lookup only
  std::map<uint64_t, Coordinator> coordinators_;        // by life
  size_t held_bytes_ = 0;                               // of the open notes, roughly

  bool has_gap_;
  bool has_new_gap_;
  std::optional<MonotonicTime> gap_since_;  // nullopt: unknown
};

}  // namespace eddy::node
