// Where the entries of a stream (model/types/structures/stream.h) lie in its order. Plain values.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy::types {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
  bool IsZero() const { return ms == 0 && sequence == 0; }
};
inline constexpr StreamId kStreamIdMax = {UINT64_MAX, UINT64_MAX};

inline void AppendShortId(std::string* out, StreamId id) {
  AppendVarint(out, id.ms);
  AppendVarint(out, id.sequence);
}
inline StreamId ReadShortId(ByteReader* reader) {
  return {.ms = reader->Varint(), .sequence = reader->Varint()};
}

// The first so many entries between two ids, or the last.
struct StreamRange {
  StreamId first = {};
  StreamId last = kStreamIdMax;
  size_t count = SIZE_MAX;
  bool backwards = false;
  uint64_t writer = 0;  // only its entries count; 0: all do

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

// As in model/types/structures/stream_writers.h.
struct EntryOrigin {
  uint64_t writer = 0;  // 0: the entry has no origin
  StreamId previous = {};
};
// These take the name of an entry, which is its field without the first byte.
inline EntryOrigin OriginOfEntry(std::string_view name) {
  constexpr size_t kTagIdAndSaltBytes = 21;
  if (name.size() <= kTagIdAndSaltBytes) return {};
  ByteReader reader(name.substr(kTagIdAndSaltBytes));
  return {.writer = reader.U64(), .previous = ReadShortId(&reader)};
}
inline uint64_t DigestOfEntry(std::string_view name) { return Hash64(name); }

inline std::string_view ConsumerOfPending(std::string_view value) {
  return ByteReader(value).Bytes();
}

}  // namespace eddy::types
