#include "node/features/listing/item_list.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/ordered_bucket.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

void AppendListedItem(std::string* out, ItemList::State state, std::string_view key,
                      std::string_view value = {}) {
  AppendU8(out, static_cast<uint8_t>(state));
  AppendBytes(out, key);
  AppendBytes(out, value);
}

void AppendListedItem(std::string* out, const RangePage::Row& row, WallTime now) {
  using enum ItemList::State;
  if (!row.is_agreed || !row.record) return AppendListedItem(out, kUncertain, row.key);
  const auto voted = storage::DecodeVoted(*row.record);
  if (!voted || !storage::IsSettled(*voted) || !voted->holder.empty()) {
    return AppendListedItem(out, kUncertain, row.key);
  }
  if (voted->record.empty() || storage::SiblingsIn(voted->record) == 0) {
    return AppendListedItem(out, kDeleted, row.key);
  }
  const auto record = storage::DecodeRecord(voted->record);
  if (!record) return AppendListedItem(out, kUncertain, row.key);
  const lattice::Sibling* const value = record->LastWriter(now);
  if (value == nullptr) return AppendListedItem(out, kDeleted, row.key);
  AppendListedItem(out, kLive, row.key, value->value);
}

}  // namespace

std::string_view ItemList::Row::key() const { return storage::DecodeKey(record_key)->key; }

std::string ItemList::Encode(const RangePage::Listing& listing, RangePage::Kind kind,
                             WallTime now) {
  size_t bytes = 1;
  for (const RangePage::Row& row : listing.rows) {
    bytes += row.key.size() + (row.record ? row.record->size() : 0) + kVarintBytesMax;
  }
  std::string out;
  out.reserve(bytes);
  AppendU8(&out, listing.horizon.empty() ? 1 : 0);
  for (const RangePage::Row& row : listing.rows) {
    if (kind == RangePage::Kind::kItems) {
      AppendListedItem(&out, row, now);
      continue;
    }
    // One tombstone proves that an entry is gone, and its item decides about all others.
    const bool is_removed = row.record && storage::SiblingsIn(*row.record) == 0;
    // Unless all have it, they may have listed before the entry that replaces it was written.
    const State removed = row.is_agreed ? State::kDeleted : State::kUncertain;
    AppendListedItem(&out, is_removed ? removed : State::kLive, row.key);
  }
  return out;
}

ItemList ItemList::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  ItemList list{.rows = {}, .is_last = reader.U8() != 0};
  while (reader.ok() && !reader.AtEnd()) {
    list.rows.push_back({static_cast<State>(reader.U8()), reader.Bytes(), reader.Bytes()});
  }
  return list;
}

RangePage::Range RangeOfItems(std::string_view bucket, wire::ListAction&& action,
                              const NodeOptions& options) {
  return {.kind = IsIndexBucket(bucket) ? RangePage::Kind::kEntries : RangePage::Kind::kItems,
          .from = std::move(action.from),
          .end = std::move(action.end),
          .rows_max = std::min(action.limit, options.range_rows_max),
          .descends = action.descends,
          .asks_everyone = action.asks_everyone};
}

}  // namespace eddy::node
