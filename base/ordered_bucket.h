// The hidden buckets of tables. Their keys sort by their bytes within a partition key, and clients
// cannot name them. Pure functions.
//
//   name = "\0table/" ("t" | "i" | "s") id "/" parent
//
// `id` is a decimal number that the cluster never gives out twice. `parent` is the bucket whose
// replicas and consistency it has; empty: the built-in one, which is linearizable.
//
// A table's rows are scattered over the slots, so blocks end where they do
// (storage/rocks/rocks_block_policy.h), and a scan reads ahead (storage/rocks/rocks_read_ahead.h).
//
// The setting bucket/~tables places the tables that name no bucket, so plans, region renames and
// backups treat it like any bucket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace eddy {

struct OrderedBucket {
  enum class Kind : char { kItems = 't', kIndex = 'i', kStream = 's' };
  static constexpr std::string_view kPrefix{"\0table/", 7};
  // Of the items that Eddy keeps for the tables of one parent, such as idempotency tokens.
  static constexpr uint64_t kSystemId = 0;
  static constexpr size_t kParentBytesMax = 200;

  Kind kind = Kind::kItems;
  uint64_t id = 0;
  std::string_view parent;

  std::string Name() const;
  // Borrows from `name`. nullopt: it is another bucket's.
  static std::optional<OrderedBucket> Parse(std::string_view name);
};

// The name of a table's parent in lists of buckets, where the empty name has another meaning.
inline constexpr std::string_view kBuiltInParent = "~tables";
// The setting of that bucket places the tables only if it has this property, because earlier
// releases let operators create an ordinary bucket with the same name. Obeying that one would
// change quorums without copying any data.
inline constexpr const char* kHoldsTables = "holds_tables";
inline std::string_view ListedParent(std::string_view parent) {
  return parent.empty() ? kBuiltInParent : parent;
}

// Whether it is kBuiltInParent, or a hidden bucket of one of its tables.
inline bool IsOfBuiltInParent(std::string_view name) {
  const auto table = OrderedBucket::Parse(name);
  return (table ? ListedParent(table->parent) : name) == kBuiltInParent;
}

// Inline, because every request asks, and the first byte usually tells.
inline bool IsOrderedBucket(std::string_view name) {
  return name.starts_with('\0') && OrderedBucket::Parse(name);
}
inline bool IsIndexBucket(std::string_view name) {
  return IsOrderedBucket(name) &&
         name[OrderedBucket::kPrefix.size()] == static_cast<char>(OrderedBucket::Kind::kIndex);
}
// Its rows are the batches of a table's stream, and no user's keys.
inline bool IsStreamBucket(std::string_view name) {
  return IsOrderedBucket(name) &&
         name[OrderedBucket::kPrefix.size()] == static_cast<char>(OrderedBucket::Kind::kStream);
}

// The bytes with which all keys of one partition key begin: its length as a varint, and itself.
std::string_view PartitionPrefixOf(std::string_view key);

// A token of such a bucket has 14 bits from the partition key, 18 from the bucket and 32 from both.
// So within each hash slot, a table's rows lie between these two values of the lower 50 bits.
struct SlotShare {
  uint64_t first = 0;
  uint64_t last = 0;
};
SlotShare SlotShareOf(std::string_view bucket);

// Which ids belong to tables, indexes and streams that have been deleted.
struct DroppedTables {
  uint64_t next_id = 1;             // none of them has had it, or a greater one
  std::vector<uint64_t> live = {};  // ascending

  bool Contains(uint64_t id) const;
  friend bool operator==(const DroppedTables&, const DroppedTables&) = default;
};

}  // namespace eddy
