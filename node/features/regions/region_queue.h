// One region's cursor in the outbox (node/features/regions/outbox.h): which keys this node has to
// send there next, and how old the oldest write is that has not arrived.
//
//   page ── own note ──────────────────────────────▶ queue ── Take ── Arrived: the note is closed
//        └─ another coordinator's ── waits ─┬─ it is silent ─┘   └─ Retry: back in the queue
//                                           └─ it confirms the page: the note is closed
//
// The cursor is the first page with an open note. A key is sent once for all its notes that were
// written before it was taken. Urgent notes, which clients wait for, are also taken up as soon as
// they are written, in a queue that passes any backlog. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/time.h"
#include "node/features/regions/dropped_hints.h"
#include "node/features/regions/outbox.h"
#include "storage/features/outbox_rows.h"

namespace eddy::node {

class RegionQueue {
 public:
  struct Item {
    std::string key;
    uint64_t page = 0;
    bool is_own = false;   // this node has coordinated the write
    bool is_hint = false;  // so the record may have left this node
    bool is_urgent = false;
    bool needs_record = false;  // a patch may have been refused
    uint8_t failures = 0;
    size_t bytes = 0;       // of the record, if that is known to be large
    uint64_t exchange = 0;  // not 0: it has no note, and this comparison has found it
  };

  // `outbox` outlives it.
  // `taken_max`: of so many keys of a backlog it remembers that their later notes need no sending.
  RegionQueue(const Outbox* outbox, const storage::OutboxCursor& cursor, size_t taken_max);

  // Takes up the pages in memory, as far as there is room. True: the next one is on the disk, from
  // `unread` on.
  bool Read(Now now);
  uint64_t unread() const { return unread_; }
  // Takes up this node's notes of such keys from the new pages. Call it in every iteration.
  void ReadUrgent(const std::function<bool(std::string_view key)>& is_urgent);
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
  bool has_urgent() const { return !urgent_.empty(); }
  Item TakeUrgent();
  // One of these follows each of those two.
  void Arrived(const Item& item) { Close(item); }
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
  uint64_t arrived_below() const;
  // Likewise for the urgent notes alone.
  uint64_t urgent_arrived_below() const;
  // All writes that were noted here before this time have arrived; nullopt: unknown.
  // Hints whose notes were dropped are excepted.
  std::optional<MonotonicTime> ArrivedUntil(MonotonicTime now) const;
  // Likewise, without that exception.
  std::optional<MonotonicTime> AllArrivedUntil(MonotonicTime now) const {
    return dropped_hints_.HoldBack(ArrivedUntil(now));
  }
  DroppedHints& dropped_hints() { return dropped_hints_; }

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

  // A key of this node's that is on its way, or has arrived. Its record was read after the notes of
  // these pages, and its own note holds the cursor back for them.
  struct Taken {
    uint64_t token = 0;
    uint64_t first_page = 0;
    uint64_t end_page = 0;
  };

  void Open(const Item& item, std::optional<MonotonicTime> at);
  void Queue(Item item);
  void NoteTaken(const Item& item);
  bool WasTaken(uint64_t page, const storage::OutboxNote& note) const;
  void Close(const Item& item);

  const Outbox& outbox_;
  const size_t taken_max_;
  uint64_t unread_;
  std::optional<MonotonicTime> read_until_;  // the time of the last page that was read
  std::map<uint64_t, OpenPage> open_;
  std::map<uint64_t, size_t> own_;  // by page, how many of its open notes are this node's

  std::deque<Item> queue_;
  std::unordered_map<std::string_view, Item*> queued_;  // lookup only
  std::map<uint64_t, Coordinator> coordinators_;        // by life
  size_t held_bytes_ = 0;                               // of the open notes, roughly
  std::unordered_map<uint64_t, Taken> taken_;           // lookup only, by a hash of the key

  std::deque<Item> urgent_;
  size_t urgent_bytes_ = 0;
  std::map<uint64_t, size_t> urgent_open_;  // like `own_`
  uint64_t urgent_unread_;
  uint64_t urgent_from_ = 0;  // urgent notes of earlier pages may be only in the ordinary queue

  bool has_gap_;
  bool has_new_gap_;
  std::optional<MonotonicTime> gap_since_;  // nullopt: unknown
  DroppedHints dropped_hints_;
};

}  // namespace eddy::node
