// What siblings come to without being read as a key: how many elements of which type, and what else
// can be added up. So a collection that lies in several records (model/types/chunks/chunks.h) is
// counted without looking at all of it.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_clock.h"
#include "base/time.h"
#include "model/record/excerpt.h"
#include "model/record/record.h"
#include "model/types/structures/stream_id.h"

namespace eddy::types {

enum class Type : uint8_t { kNone, kString, kHash, kSet, kSortedSet, kList, kHyperLogLog, kStream };
inline constexpr size_t kTypes = 8;

// Numbers of elements, by type.
struct TypeCounts {
  std::array<size_t, kTypes> counts{};

  size_t& operator[](Type type) { return counts[static_cast<size_t>(type)]; }
  size_t operator[](Type type) const { return counts[static_cast<size_t>(type)]; }
  bool any() const {
    return std::ranges::any_of(counts, [](size_t count) { return count > 0; });
  }

  friend bool operator==(const TypeCounts&, const TypeCounts&) = default;
};

// Numbers of a stream's pending entries, by group and consumer. None is zero.
class PendingCounts {
 public:
  using ByConsumer = std::map<std::string, size_t, std::less<>>;
  using ByGroup = std::map<std::string, ByConsumer, std::less<>>;

  const ByGroup& groups() const { return groups_; }
  bool empty() const { return groups_.empty(); }
  size_t total() const { return total_; }
  // `consumer`: nullopt for all consumers.
  size_t Of(std::string_view group, const std::optional<std::string>& consumer) const;

  // Requires count > 0.
  void Add(std::string_view group, std::string_view consumer, size_t count);
  void Add(const PendingCounts& more);
  void Subtract(const PendingCounts& less);

  friend bool operator==(const PendingCounts&, const PendingCounts&) = default;

 private:
  ByGroup groups_;
  size_t total_ = 0;
};

size_t SumOf(const PendingCounts::ByConsumer& counts);

// The entries of a stream that have an origin, by writer (model/types/structures/stream_writers.h).
class WriterSums {
 public:
  struct Sum {
    uint64_t writer = 0;
    size_t entries = 0;
    uint64_t digest = 0;

    friend bool operator==(const Sum&, const Sum&) = default;
  };
  // `name`: of the entry's element.
  static Sum OfEntry(std::string_view name);

  // Ascending by writer. Each has entries.
  std::span<const Sum> all() const { return sums_; }
  Sum Of(uint64_t writer) const;

  // Both ignore the writer 0.
  void Add(const Sum& more);
  void Subtract(const Sum& less);

  friend bool operator==(const WriterSums&, const WriterSums&) = default;

 private:
  std::vector<Sum> sums_;
};

struct Contents {
  TypeCounts counts;
  size_t siblings = 0;
  size_t bytes = 0;      // about, in a store
  uint64_t state = 0;    // another one after each change
  Timestamp written_at;  // of the last of them, or later
  // When an element expires first, and the counts are wrong.
  WallTime until = lattice::Sibling::kNever;
  StreamId last_entry = {};  // the greatest id among a stream's entries and pending entries
  PendingCounts pending = {};
  WriterSums writers = {};

  bool empty() const { return siblings == 0; }
  // Whether ContentsOf its siblings would come to the same, by their dots.
  bool AreOf(const lattice::Excerpt& record, WallTime now) const;
  // `until`, `written_at` and `last_entry` stay where they are.
  void Add(const Contents& more);
  void Subtract(const Contents& less);

  friend bool operator==(const Contents&, const Contents&) = default;
};

// Of the elements of hashes, sets, sorted sets and lists, and the entries, pending entries and
// consumers of streams, among them.
Contents ContentsOf(std::span<const lattice::Sibling> siblings, WallTime now);
// `has_distinct_names`: the caller knows that no element of a hash, set or sorted set has several
// siblings, which saves grouping them.
Contents ContentsOfViews(std::span<const lattice::SiblingView> siblings, WallTime now,
                         bool has_distinct_names);

// What a sibling adds to `state`.
uint64_t StateOf(const lattice::Dot& dot);

// The hash, set, sorted set or list that has such fields; kNone for any other field.
inline Type CollectionOf(std::string_view field) {
  switch (field.empty() ? '\0' : field.front()) {
    case 'h':
      return Type::kHash;
    case 's':
      return Type::kSet;
    case 'z':
      return Type::kSortedSet;
    case 'l':
      return Type::kList;
    default:
      return Type::kNone;
  }
}
// Whether it is an element, which may lie in a chunk.
inline bool IsElementField(std::string_view field) {
  return CollectionOf(field) != Type::kNone || IsStreamEntry(field) || IsPendingEntry(field) ||
         IsStreamConsumer(field);
}
inline bool IsElement(const lattice::Sibling& sibling) { return IsElementField(sibling.field); }
// About what it takes.
size_t BytesOf(const lattice::Sibling& sibling);

}  // namespace eddy::types
