// Where the entries of a stream (model/types/structures/stream.h) lie in its order. Plain values.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace eddy::types {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
  bool IsZero() const { return ms == 0 && sequence == 0; }
};
inline constexpr StreamId kStreamIdMax = {UINT64_MAX, UINT64_MAX};

// The first so many entries between two ids, or the last.
struct StreamRange {
  StreamId first = {};
  StreamId last = kStreamIdMax;
  size_t count = SIZE_MAX;
  bool backwards = false;

  friend auto operator<=>(const StreamRange&, const StreamRange&) = default;
};
inline constexpr StreamRange kFirstEntry = {.count = 1};
inline constexpr StreamRange kLastEntry = {.count = 1, .backwards = true};

// A range of the entries that a group has delivered and that are not acknowledged yet.
struct PendingRange {
  std::string group;
  StreamRange ids = {};
  std::optional<std::string> consumer = {};  // nullopt: of all consumers

  friend auto operator<=>(const PendingRange&, const PendingRange&) = default;
};

// These take the field of a sibling.
inline bool IsStreamEntry(std::string_view field) { return field.starts_with("xe"); }
inline bool IsPendingEntry(std::string_view field) { return field.starts_with("xp"); }
inline bool IsStreamConsumer(std::string_view field) { return field.starts_with("xc"); }
inline std::string_view GroupOfPending(std::string_view field) {
  return ByteReader(field.substr(2)).Bytes();
}
// Of an entry or a pending entry.
inline StreamId IdOfEntry(std::string_view field) {
  ByteReader reader(field.substr(2));
  if (IsPendingEntry(field)) reader.Bytes();
  return {.ms = reader.BigEndian64(), .sequence = reader.BigEndian64()};
}

inline std::string_view ConsumerOfPending(std::string_view value) {
  return ByteReader(value).Bytes();
}

}  // namespace eddy::types
