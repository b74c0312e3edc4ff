// One change of an item, as a table's stream shows it. Plain values; items are encoded
// (model/tables/value.h), and an empty one is absent.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "base/time.h"

namespace eddy::tables {

// Which images the records have. Numbers are stored; never renumber.
enum class StreamView : uint8_t { kKeysOnly = 0, kNewImage = 1, kOldImage = 2, kBothImages = 3 };

inline bool HasNewImage(StreamView view) {
  return view == StreamView::kNewImage || view == StreamView::kBothImages;
}
inline bool HasOldImage(StreamView view) {
  return view == StreamView::kOldImage || view == StreamView::kBothImages;
}

// A place in a shard. Every record keeps its position, and later records have greater ones. An
// index beyond the end of its batch stands for the start of the next batch.
struct StreamPosition {
  static constexpr uint32_t kIndexEnd = 100'000;  // no record has this index, or a greater one

  uint64_t batch = 1;
  uint32_t index = 0;

  StreamPosition Next() const { return {batch, index + 1}; }
  friend auto operator<=>(const StreamPosition&, const StreamPosition&) = default;
};

struct StreamRecord {
  // Numbers are stored; never renumber.
  enum class Kind : uint8_t { kInsert = 0, kModify = 1, kRemove = 2 };

  Kind kind = Kind::kInsert;
  bool is_expiry = false;  // TTL has deleted the item
  uint64_t id = 0;         // random
  WallTime at = {};        // of the write, by the clock of the item's leader
  std::string key = {};    // KeyOf the item; AttributesOf gives its attributes
  // Each is empty unless the view has it.
  std::string old_image = {};
  std::string new_image = {};
  StreamPosition position = {};

  friend bool operator==(const StreamRecord&, const StreamRecord&) = default;
};

}  // namespace eddy::tables
