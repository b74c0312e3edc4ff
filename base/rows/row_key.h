// The names of rows and of index entries. Each is an ordinary key of its bucket, so replication,
// repair and backups need not know about them. Pure functions.
//
//   name = prefix(16 bytes) kind(1 byte) owner(varint length, bytes) sort
//   sort = its bytes, with 00 FF for each 00, and then 00 01
//
// All names of one owner have the owner's token (ring/token.h), and compare as their sort keys do.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy {

// Random bytes, so that no key which was written before there were rows begins with them.
inline constexpr std::string_view kRowPrefix =
    "\xf7\x9c\x1e\xd3\x52\xa8\x0b\xe6\x74\xc1\x3d\x8f\xb5\x29\x6a\x90";
inline constexpr size_t kRowOwnerBytesMax = 2048;
inline constexpr size_t kRowSortBytesMax = 1024;

// Also true for an index entry. Inline, because every request asks, and the first byte tells.
inline bool IsRowKey(std::string_view key) {
  return key.starts_with(kRowPrefix.front()) && key.starts_with(kRowPrefix);
}

struct RowKey {
  enum class Kind : char { kRow = 'r', kEntry = 'i' };

  Kind kind = Kind::kRow;
  std::string_view owner = {};
  std::string sort = {};

  std::string Name() const;
  // Borrows the owner from `name`. nullopt: it is a plain key, or malformed.
  static std::optional<RowKey> Parse(std::string_view name);
};

// Of a row or an entry its owner, and of a plain key the key itself.
std::string_view OwnerOfKey(std::string_view key);
// Clients never see these.
bool IsIndexEntry(std::string_view key);

// The name for a user's key and sort key; the key itself without a sort key. kInvalidArgument or
// kTooLarge says what to change.
[[nodiscard]] Result<std::string> NameOfRow(std::string_view key,
                                            const std::optional<std::string>& sort);

// For people: 'ann', or 'ann' row '7'.
std::string DescribeKey(std::string_view key);

// The sort keys from `from` on and before `end`.
struct SortRange {
  std::string from = {};
  std::string end = {};  // empty: no end

  bool empty() const { return !end.empty() && from >= end; }
  bool IsUnbounded() const { return from.empty() && end.empty(); }

  // Each of these narrows the range.
  void AtLeast(std::string_view sort);
  void AtMost(std::string_view sort);
  void Before(std::string_view sort);
  void WithPrefix(std::string_view prefix);
  // Leaves out `sort` and everything that precedes it in the direction of reading.
  void After(std::string_view sort, bool reverse);
  // Likewise, with all sort keys that begin with `prefix`.
  void AfterPrefix(std::string_view prefix, bool reverse);

  // The range of the names that an owner's rows with these sort keys have. It has an end.
  SortRange Names(RowKey::Kind kind, std::string_view owner) const;

  friend bool operator==(const SortRange&, const SortRange&) = default;
};

// The escaping of a sort key, which keeps the order. It also joins several parts into one sort key.
std::string EscapeSort(std::string_view bytes);
void AppendSortPart(std::string* out, std::string_view bytes);
// Removes one part from the front of `rest`. nullopt: it begins with none.
std::optional<std::string> TakeSortPart(std::string_view* rest);

}  // namespace eddy
