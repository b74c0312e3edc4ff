// The keys of items and of index entries, in their hidden buckets (base/ordered_bucket.h). Within a
// partition key they sort as their sort keys do. Pure functions.
//
//   item key  = partition(varint length, payload) sort
//   sort      = payload, with 00 FF for each 00, and then 00 01; no payload without a sort key
//   entry key = the item key that the index's attributes would give, the item key, stamp(16 bytes)
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "model/tables/value.h"

namespace eddy::tables {

inline constexpr size_t kPartitionKeyBytesMax = 2048;
inline constexpr size_t kSortKeyBytesMax = 1024;

struct KeyAttribute {
  std::string name;
  Type type = Type::kString;  // a string, a number or a binary

  friend bool operator==(const KeyAttribute&, const KeyAttribute&) = default;
};

struct KeySchema {
  KeyAttribute partition;
  std::optional<KeyAttribute> sort = {};

  friend bool operator==(const KeySchema&, const KeySchema&) = default;
};

// nullopt: an attribute is missing, has another type, is empty or is too long.
std::optional<std::string> KeyOf(const KeySchema& schema, Value item);
// The map of the key's attributes; empty for bytes that are no key.
std::string AttributesOf(const KeySchema& schema, std::string_view key);

// Which sort keys a query wants. Its values are payloads.
struct SortCondition {
  enum class Kind : uint8_t { kAll, kEqual, kLess, kAtMost, kGreater, kAtLeast, kBetween, kPrefix };
  Kind kind = Kind::kAll;
  std::string value = {};
  std::string upper = {};  // of kBetween
};

// The keys from `from` on and before `end`.
struct KeyRange {
  std::string from;
  std::string end;

  bool Contains(std::string_view key) const { return key >= from && key < end; }
};
// Of items or entries. `partition`: a payload.
KeyRange RangeOf(std::string_view partition, const SortCondition& condition);
// The least bytes that are greater than all keys which begin with this item key.
std::string KeyAfter(std::string_view prefix);

// Tells apart the entries that one item has had under one index key. No stamp is used twice, so an
// entry is written once and removed once.
struct Stamp {
  WallTime made_at;  // the epoch: the stamp is derived from the item's dot
  uint64_t random = 0;

  friend bool operator==(const Stamp&, const Stamp&) = default;
};

struct EntryKey {
  std::string_view index_key;
  std::string_view item_key;
  Stamp stamp;

  std::string Encode() const;
  // Borrows from `encoded`.
  static std::optional<EntryKey> Decode(std::string_view encoded);
};

}  // namespace eddy::tables
