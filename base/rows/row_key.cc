#include "base/rows/row_key.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/text/text.h"

namespace eddy {

namespace {

constexpr std::string_view kSortPartEnd{"\0\1", 2};

// The least bytes that are greater than all which begin with `prefix`; empty: there are none.
std::string BytesAfterPrefix(std::string_view prefix) {
  std::string after(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!after.empty()) after.back() = static_cast<char>(after.back() + 1);
  return after;
}

std::string RowNameHead(RowKey::Kind kind, std::string_view owner) {
  std::string head(kRowPrefix);
  head.push_back(static_cast<char>(kind));
  AppendBytes(&head, owner);
  return head;
}

}  // namespace

std::string EscapeSort(std::string_view bytes) {
  std::string escaped;
  for (const char byte : bytes) {
    escaped.push_back(byte);
    if (byte == '\0') escaped.push_back('\xff');
  }
  return escaped;
}

void AppendSortPart(std::string* out, std::string_view bytes) {
  out->append(EscapeSort(bytes)).append(kSortPartEnd);
}

std::optional<std::string> TakeSortPart(std::string_view* rest) {
  std::string part;
  for (size_t zero = rest->find('\0'); zero < rest->size() - 1; zero = rest->find('\0')) {
    part.append(rest->substr(0, zero));
    const char mark = (*rest)[zero + 1];
    rest->remove_prefix(zero + 2);
    if (mark == kSortPartEnd.back()) return part;
    if (mark != '\xff') break;
    part.push_back('\0');
  }
  return std::nullopt;
}

std::string RowKey::Name() const {
  std::string name = RowNameHead(kind, owner);
  AppendSortPart(&name, sort);
  return name;
}

std::optional<RowKey> RowKey::Parse(std::string_view name) {
  if (!IsRowKey(name)) return std::nullopt;
  ByteReader reader(name.substr(kRowPrefix.size()));
  const auto kind = static_cast<Kind>(reader.U8());
  const std::string_view owner = reader.Bytes();
  if (owner.empty() || IsRowKey(owner) || (kind != Kind::kRow && kind != Kind::kEntry)) {
    return std::nullopt;
  }
  std::string_view rest = reader.rest();
  auto sort = TakeSortPart(&rest);
  if (!sort || sort->empty() || !rest.empty()) return std::nullopt;
  return RowKey{.kind = kind, .owner = owner, .sort = *std::move(sort)};
}

std::string_view OwnerOfKey(std::string_view key) {
  if (!IsRowKey(key)) return key;
  ByteReader reader(key.substr(kRowPrefix.size()));
  reader.U8();
  return reader.Bytes();
}

bool IsIndexEntry(std::string_view key) {
  return IsRowKey(key) &&
         key.substr(kRowPrefix.size()).starts_with(static_cast<char>(RowKey::Kind::kEntry));
}

Result<std::string> NameOfRow(std::string_view key, const std::optional<std::string>& sort) {
  if (IsRowKey(key)) {
    return Fail(Code::kInvalidArgument,
                "the key begins with the 16 bytes that Eddy reserves for rows; give the row's key "
                "and sort key instead");
  }
  if (!sort) return std::string(key);
  if (key.empty() || sort->empty()) {
    return Fail(Code::kInvalidArgument, fmt::format("the {} is empty; give at least one byte",
                                                    key.empty() ? "key" : "sort key"));
  }
  if (key.size() > kRowOwnerBytesMax) {
    return Fail(Code::kTooLarge, fmt::format("the key has {} bytes; a key with rows may have {}",
                                             key.size(), kRowOwnerBytesMax));
  }
  if (sort->size() > kRowSortBytesMax) {
    return Fail(Code::kTooLarge, fmt::format("the sort key has {} bytes; at most {} are allowed",
                                             sort->size(), kRowSortBytesMax));
  }
  return RowKey{.owner = key, .sort = *sort}.Name();
}

std::string DescribeKey(std::string_view key) {
  const auto row = RowKey::Parse(key);
  if (!row) return Quoted(key);
  if (row->kind == RowKey::Kind::kRow) {
    return fmt::format("{} row {}", Quoted(row->owner), Quoted(row->sort));
  }
  return fmt::format("an entry of the index {}",
                     Quoted(row->owner.substr(0, row->owner.find_first_of(":#"))));
}

void SortRange::AtLeast(std::string_view sort) {
  if (sort > from) from = sort;
}

void SortRange::AtMost(std::string_view sort) { Before(std::string(sort) + '\0'); }

void SortRange::Before(std::string_view sort) {
  // Nothing precedes the empty sort key, and an empty `end` would mean the opposite.
  if (sort.empty()) {
    from = end = std::string(1, '\0');
  } else if (end.empty() || sort < end) {
    end = sort;
  }
}

void SortRange::WithPrefix(std::string_view prefix) {
  AtLeast(prefix);
  if (const std::string after = BytesAfterPrefix(prefix); !after.empty()) Before(after);
}

void SortRange::After(std::string_view sort, bool reverse) {
  reverse ? Before(sort) : AtLeast(std::string(sort) + '\0');
}

void SortRange::AfterPrefix(std::string_view prefix, bool reverse) {
  if (reverse) return Before(prefix);
  const std::string after = BytesAfterPrefix(prefix);
  after.empty() ? Before("") : AtLeast(after);
}

SortRange SortRange::Names(RowKey::Kind kind, std::string_view owner) const {
  const std::string head = RowNameHead(kind, owner);
  return {.from = head + EscapeSort(from),
          .end = end.empty() ? BytesAfterPrefix(head) : head + EscapeSort(end)};
}

}  // namespace eddy
