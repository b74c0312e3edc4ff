#include "model/tables/stored_item.h"

#include <chrono>
#include <utility>

#include "base/hash.h"

namespace eddy::tables {

namespace {

constexpr uint8_t kStoredItemFormat = 1;
constexpr uint8_t kItemWithEventsFormat = 2;

}  // namespace

void AppendStamp(std::string* out, const Stamp& stamp) {
  AppendVarint(out, static_cast<uint64_t>(stamp.made_at.time_since_epoch().count()));
  AppendU64(out, stamp.random);
}

Stamp ReadStamp(ByteReader* reader) {
  return {WallTime(std::chrono::milliseconds(static_cast<int64_t>(reader->Varint()))),
          reader->U64()};
}

StoredItem::StoredItem(std::string_view value, const lattice::Dot& dot) : dot_(dot) {
  ByteReader reader(value);
  const uint8_t format = reader.U8();
  if (format != kStoredItemFormat && format != kItemWithEventsFormat) return;
  epoch_ = reader.U64();
  uint64_t left = reader.Varint();
  const std::string_view stamps = reader.rest();
  for (; left > 0 && reader.ok(); --left) {
    reader.Varint();
    ReadStamp(&reader);
  }
  if (!reader.ok()) return;
  stamps_ = stamps.substr(0, stamps.size() - reader.rest().size());
  if (format == kItemWithEventsFormat) events_ = reader.Bytes();
  if (reader.ok()) item_ = Value(reader.rest());
}

std::string StoredItem::Encode(uint64_t epoch, std::span<const Entry> entries, Value item,
                               std::string_view events) {
  constexpr size_t kBytesPerField = 24;
  std::string value;
  value.reserve((entries.size() + 1) * kBytesPerField + events.size() + item.encoded().size());
  AppendU8(&value, events.empty() ? kStoredItemFormat : kItemWithEventsFormat);
  AppendU64(&value, epoch);
  AppendVarint(&value, entries.size());
  for (const Entry& entry : entries) {
    AppendVarint(&value, entry.index_id);
    AppendStamp(&value, entry.stamp);
  }
  if (!events.empty()) AppendBytes(&value, events);
  value.append(item.encoded());
  return value;
}

std::optional<std::string> StoredItem::WithoutEvents(std::string_view value) {
  const StoredItem stored(value);
  if (stored.events_.empty()) return std::nullopt;
  if (!stored.item_) return std::string();
  std::string plain(value.data(), stored.stamps_.data() + stored.stamps_.size());
  plain.front() = kStoredItemFormat;
  plain.append(stored.item_.encoded());
  return plain;
}

std::optional<Entry> StoredItem::EntryIn(uint64_t index_id, const KeySchema& keys) const {
  std::optional<std::string> index_key = KeyOf(keys, item_);
  if (!index_key) return std::nullopt;
  for (ByteReader reader(stamps_); !reader.AtEnd();) {
    const uint64_t id = reader.Varint();
    const Stamp stamp = ReadStamp(&reader);
    if (id == index_id) return Entry{index_id, *std::move(index_key), stamp};
  }
  std::string dot;
  for (const uint64_t part : {dot_.actor.high, dot_.actor.low, dot_.counter}) AppendU64(&dot, part);
  return Entry{index_id, *std::move(index_key), {.made_at = {}, .random = Hash64(dot)}};
}

}  // namespace eddy::tables
