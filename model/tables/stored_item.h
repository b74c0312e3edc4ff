// An item as the value of its record's sibling. Pure.
//
//   stored = format(1 byte, = 1) epoch(u64) count(varint) (index-id(varint) stamp)* item
//          | format(1 byte, = 2) epoch(u64) count(varint) (index-id(varint) stamp)* events(bytes)
//            item
//   stamp  = made-at(varint: milliseconds) random(u64)
//
// A mark (ItemEffect::Change::kMark) has no item. Nor has a deleted item whose events
// (model/tables/item_events.h) are not in their stream yet.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "model/tables/item_command.h"
#include "model/vector_clock/dot.h"

namespace eddy::tables {

class StoredItem {
 public:
  StoredItem() = default;
  // Borrows the value. Anything that Encode has not written is an absent item.
  explicit StoredItem(std::string_view value, const lattice::Dot& dot = {});

  static std::string Encode(uint64_t epoch, std::span<const Entry> entries, Value item,
                            std::string_view events = {});
  // The value as it would be in a table without a stream, for a restore or an export. Empty: the
  // item has been deleted, so the sibling must be left out. nullopt: it has no events.
  static std::optional<std::string> WithoutEvents(std::string_view value);

  Value item() const { return item_; }
  std::string_view events() const { return events_; }
  uint64_t epoch() const { return epoch_; }
  // The entry that it names in the index, if it has the index's key. An item that was written
  // before the index existed has no stamp for it, and derives one from its dot.
  std::optional<Entry> EntryIn(uint64_t index_id, const KeySchema& keys) const;

 private:
  lattice::Dot dot_;
  uint64_t epoch_ = 0;
  std::string_view stamps_;
  std::string_view events_;
  Value item_;
};

void AppendStamp(std::string* out, const Stamp& stamp);
Stamp ReadStamp(ByteReader* reader);

}  // namespace eddy::tables
