#include "storage/features/event_marks.h"

#include "base/ordered_bucket.h"
#include "model/tables/item_events.h"
#include "model/tables/stored_item.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

constexpr std::string_view kMarkRows = "events/";
constexpr std::string_view kMarkRowsEnd = "events0";

std::optional<WaitingEvents> EventsInValue(std::string_view value) {
  const std::string_view encoded = tables::StoredItem(value).events();
  if (encoded.empty()) return std::nullopt;
  const tables::ItemEvents events(encoded);
  if (events.empty()) return std::nullopt;
  return WaitingEvents{.stream = events.front().stream,
                       .first = events.front().id,
                       .since = events.front().at,
                       .last = events.back().id};
}

std::optional<WaitingEvents> EventsInRecord(std::string_view encoded) {
  if (encoded.empty()) return std::nullopt;
  if (const auto value = OnlyValueIn(encoded)) return EventsInValue(*value);
  if (SiblingsIn(encoded) == 0) return std::nullopt;
  const Result<lattice::Record> record = DecodeRecord(encoded);
  const lattice::Sibling* const value = record ? record->LastWriter(WallTime::min()) : nullptr;
  return value == nullptr ? std::nullopt : EventsInValue(value->value);
}

}  // namespace

std::optional<WaitingEvents> EventsIn(std::string_view key, std::string_view record) {
  if (!IsVoted(record)) return std::nullopt;
  const auto bucket = OrderedBucket::Parse(BucketIn(key));
  if (!bucket || bucket->kind != OrderedBucket::Kind::kItems ||
      bucket->id == OrderedBucket::kSystemId) {
    return std::nullopt;
  }
  const Result<Voted> voted = DecodeVoted(record);
  if (!voted) return std::nullopt;
  std::optional<WaitingEvents> events = EventsInRecord(voted->record);
  if (!events) {
    events = EventsInRecord(voted->held);
    if (events) events->last = 0;
  }
  if (events) events->row_bytes = record.size();
  return events;
}

Write MarkWrite(std::string_view key, bool has_events) {
  Write write{Space::kMeta, std::string(kMarkRows).append(key), std::nullopt};
  if (has_events) SealRow(write.key, &write.value.emplace());
  return write;
}

Result<MarkPage> ListMarks(Engine* engine, std::string_view from, size_t marks_max) {
  MarkPage page;
  std::vector<std::string> keys;
  const auto visit = [&](std::string_view mark, std::string_view /*value*/) {
    const bool has_room = keys.size() < marks_max;
    (has_room ? keys.emplace_back() : page.next) = mark.substr(kMarkRows.size());
    return has_room;
  };
  const Status scanned =
      engine->Scan(Space::kMeta, std::string(kMarkRows).append(from), kMarkRowsEnd, visit);
  if (!scanned) return std::unexpected(scanned.error());
  for (std::string& key : keys) {
    std::string row;
    const Result<Presence> presence = engine->Get(Space::kData, key, Tier::kDisk, &row);
    if (!presence && presence.error().code != Code::kCorruption) {
      return std::unexpected(presence.error());
    }
    if (presence != Presence::kFound || !UnsealRecord(key, &row)) continue;
    if (const auto events = EventsIn(key, row)) page.rows.emplace_back(std::move(key), *events);
  }
  return page;
}

}  // namespace eddy::storage
