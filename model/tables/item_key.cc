#include "model/tables/item_key.h"

#include <chrono>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace eddy::tables {

namespace {

constexpr std::string_view kSortEnd{"\0\1", 2};
constexpr size_t kStampBytes = 16;

std::string EscapedKey(std::string_view partition, std::string_view sort) {
  std::string key;
  key.reserve(partition.size() + sort.size() + 2 * kSortEnd.size());
  AppendBytes(&key, partition);
  for (const char byte : sort) {
    key.push_back(byte);
    if (byte == '\0') key.push_back('\xff');
  }
  return key;
}

std::string WholeKey(std::string_view partition, std::string_view sort) {
  return EscapedKey(partition, sort).append(kSortEnd);
}

// Of the item key with which the bytes begin; 0: they begin with none.
size_t ItemKeyBytes(std::string_view bytes) {
  ByteReader reader(bytes);
  reader.Bytes();
  const size_t end = reader.ok() ? reader.rest().find(kSortEnd) : std::string_view::npos;
  if (end == std::string_view::npos) return 0;
  return bytes.size() - reader.rest().size() + end + kSortEnd.size();
}

std::optional<std::string_view> KeyPayloadOf(const KeyAttribute& attribute, Value item,
                                             size_t bytes_max) {
  const Value value = item.Find(attribute.name);
  const std::string_view payload = value.payload();
  if (value.type() != attribute.type || payload.empty() || payload.size() > bytes_max) return {};
  return payload;
}

}  // namespace

std::optional<std::string> KeyOf(const KeySchema& schema, Value item) {
  const auto partition = KeyPayloadOf(schema.partition, item, kPartitionKeyBytesMax);
  const auto sort = schema.sort ? KeyPayloadOf(*schema.sort, item, kSortKeyBytesMax) : "";
  if (!partition || !sort) return std::nullopt;
  return WholeKey(*partition, *sort);
}

std::string AttributesOf(const KeySchema& schema, std::string_view key) {
  if (key.empty() || ItemKeyBytes(key) != key.size()) return {};
  ByteReader reader(key.substr(0, key.size() - kSortEnd.size()));
  const std::string partition = MakeValue(schema.partition.type, reader.Bytes());
  if (!schema.sort) return MakeMap({{schema.partition.name, Value(partition)}});
  std::string sort = MakeValue(schema.sort->type, "");
  const std::string_view escaped = reader.rest();
  for (size_t at = 0; at < escaped.size(); at += escaped[at] == '\0' ? 2U : 1U) {
    sort.push_back(escaped[at]);
  }
  return MakeMap({{schema.partition.name, Value(partition)}, {schema.sort->name, Value(sort)}});
}

std::string KeyAfter(std::string_view prefix) {
  // Every key has a byte below FF: the last one of its partition key's length.
  std::string after(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!after.empty()) ++after.back();
  return after;
}

KeyRange RangeOf(std::string_view partition, const SortCondition& condition) {
  const std::string all = EscapedKey(partition, "");
  const std::string key = WholeKey(partition, condition.value);
  switch (condition.kind) {
    case SortCondition::Kind::kAll:
      break;
    case SortCondition::Kind::kEqual:
      return {key, KeyAfter(key)};
    case SortCondition::Kind::kLess:
      return {all, key};
    case SortCondition::Kind::kAtMost:
      return {all, KeyAfter(key)};
    case SortCondition::Kind::kGreater:
      return {KeyAfter(key), KeyAfter(all)};
    case SortCondition::Kind::kAtLeast:
      return {key, KeyAfter(all)};
    case SortCondition::Kind::kBetween:
      return {key, KeyAfter(WholeKey(partition, condition.upper))};
    case SortCondition::Kind::kPrefix: {
      const std::string prefix = EscapedKey(partition, condition.value);
      return {prefix, KeyAfter(prefix)};
    }
  }
  return {all, KeyAfter(all)};
}

std::string EntryKey::Encode() const {
  std::string encoded;
  encoded.reserve(index_key.size() + item_key.size() + kStampBytes);
  encoded.append(index_key).append(item_key);
  AppendBigEndian64(&encoded, static_cast<uint64_t>(stamp.made_at.time_since_epoch().count()));
  AppendBigEndian64(&encoded, stamp.random);
  return encoded;
}

std::optional<EntryKey> EntryKey::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  EntryKey entry;
  entry.index_key = reader.Raw(ItemKeyBytes(reader.rest()));
  entry.item_key = reader.Raw(ItemKeyBytes(reader.rest()));
  entry.stamp.made_at =
      WallTime(std::chrono::milliseconds(static_cast<int64_t>(reader.BigEndian64())));
  entry.stamp.random = reader.BigEndian64();
  if (!reader.AtEnd() || entry.index_key.empty() || entry.item_key.empty()) return std::nullopt;
  return entry;
}

}  // namespace eddy::tables
