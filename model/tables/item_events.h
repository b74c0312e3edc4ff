// The changes of an item that are not in their stream yet. They are stored with the item, so one
// vote decides a write and its event. Pure.
//
//   events = event*                                                       oldest first
//   event  = flags(1 byte) stream(varint) id(u64) at(varint) gap(bytes) undo(bytes)
//   flags  = kind + 4 * view + 16 * is_expiry
//
// Images are deltas (model/tables/item_delta.h), in a chain from the item back to the first event.
// `gap` leads to the event's new image. It is empty unless the item has changed afterwards without
// an event that has an old image. `undo` then leads to the old image, if the view has that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "model/tables/stream_record.h"

namespace eddy::tables {

class ItemEvents {
 public:
  static constexpr size_t kBytesMax = size_t{1} << 20;
  // Of all images, because a reader has to rebuild every one.
  static constexpr size_t kImageBytesMax = size_t{16} << 20;

  struct Event {
    uint64_t stream = 0;
    StreamView view = StreamView::kKeysOnly;
    bool is_expiry = false;
    uint64_t id = 0;  // never 0
    WallTime at = {};
    StreamRecord::Kind kind = StreamRecord::Kind::kInsert;
  };

  // Borrows the bytes.
  explicit ItemEvents(std::string_view encoded);
  ItemEvents(const ItemEvents&) = delete;
  ItemEvents& operator=(const ItemEvents&) = delete;
  std::string Encode() const;

  bool empty() const { return kept_.empty(); }
  // These two require an event.
  const Event& front() const { return kept_.front(); }
  const Event& back() const { return kept_.back(); }
  bool Has(uint64_t stream) const;
  // Whether an item of this size has to wait for a trim before it gets another event.
  bool IsFull(size_t item_bytes) const;

  // Exactly one of these two must be called for a change of the item, and at most once for each
  // object. Items are encoded. Add sets the event's kind.
  void Add(Event event, std::string_view before, std::string_view after);
  void Follow(std::string_view before, std::string_view after);

  // Removes the events up to and including this one. False: there is no such event.
  bool TrimThrough(uint64_t id);
  // Removes the oldest events for as long as they are of this stream. False: there was none.
  bool TrimStream(uint64_t stream);

  struct Records {
    std::vector<StreamRecord> taken = {};  // without keys and positions
    bool has_more = false;
  };
  // The events after `last`, or all if there is no such event, up to one of another stream. The
  // record that reaches `bytes_max` is the last.
  Records RecordsAfter(uint64_t last, uint64_t stream, std::string_view item,
                       size_t bytes_max) const;

 private:
  struct Kept : Event {
    std::string_view gap = {};
    std::string_view undo = {};
  };

  size_t bytes_;
  std::vector<Kept> kept_;
  std::string new_delta_;  // that Add or Follow has made
};

}  // namespace eddy::tables
