#include "tools/backup/backup_history.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "storage/features/undo/history_clock.h"
#include "tools/backup/typed_time.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

storage::HistoryClock ToHistoryClock(const BackupHistory::MachineClock& clock) {
  std::vector<storage::HistoryClock::Offset> offsets;
  offsets.reserve(clock.offsets.size());
  for (const auto& [tick, seconds] : clock.offsets) offsets.push_back({tick, seconds});
  return {0, std::move(offsets)};
}

Json TickOrNull(std::optional<uint64_t> tick) { return tick ? Json(*tick) : Json(); }

BucketHistory BucketHistoryIn(const Json& entry) {
  const auto name = entry.at("bucket_base64").get<std::string>();
  BucketHistory bucket{.bucket = DecodeBase64(name, Base64::kStandard).value_or(""),
                       .table = entry.at("table").get<std::string>()};
  if (!entry.at("since").is_null()) bucket.since = entry.at("since").get<uint64_t>();
  if (!entry.at("reach").is_null()) bucket.reach = entry.at("reach").get<uint64_t>();
  for (const Json& each : entry.at("deletes")) {
    bucket.deletes.push_back({.tick = each.at("tick").get<uint64_t>(),
                              .keys = each.at("keys").get<uint64_t>(),
                              .everything = each.at("everything").get<bool>()});
  }
  return bucket;
}

}  // namespace

std::string BucketHistory::Label() const {
  if (!table.empty()) return "table " + Quoted(table);
  if (const auto ordered = OrderedBucket::Parse(bucket)) {
    return fmt::format("deleted table #{}", ordered->id);
  }
  return bucket.empty() ? "buckets with default properties" : "bucket " + Quoted(bucket);
}

uint64_t BackupHistory::TickEndedBy(uint64_t second) const {
  const WallTime time{std::chrono::seconds(static_cast<int64_t>(second))};
  std::vector<uint64_t> ticks;
  for (const MachineClock& clock : clocks) {
    const uint64_t own = ToHistoryClock(clock).TickEndedBy(time);
    // A machine that joined later does not know the offsets of that time.
    if (EndOf(clock.since) <= second) ticks.push_back(own);
  }
  std::ranges::sort(ticks);
  return ticks.empty() ? 0 : std::min(tick, ticks[(ticks.size() - 1) / 2]);
}

uint64_t BackupHistory::EndOf(uint64_t any_tick) const {
  std::vector<uint64_t> ends;
  for (const MachineClock& clock : clocks) {
    if (any_tick >= clock.since)
      ends.push_back(UnixSecondOf(ToHistoryClock(clock).EndOf(any_tick)));
  }
  std::ranges::sort(ends);
  return ends.empty() ? any_tick + 1 : ends[ends.size() / 2];
}

const BucketHistory* BackupHistory::Find(std::string_view bucket) const {
  const BucketHistory* others = nullptr;
  for (const BucketHistory& each : buckets) {
    if (each.bucket == bucket) return &each;
    if (each.bucket.empty() && !IsOrderedBucket(bucket)) others = &each;
  }
  return others;
}

Json BackupHistory::ToJson() const {
  Json object = {{"tick", tick}, {"clocks", Json::array()}, {"buckets", Json::array()}};
  for (const MachineClock& clock : clocks) {
    Json offsets = Json::array();
    for (const auto& [from, seconds] : clock.offsets) {
      offsets.push_back({{"tick", from}, {"seconds", seconds}});
    }
    object["clocks"].push_back({{"since", clock.since}, {"offsets", std::move(offsets)}});
  }
  for (const BucketHistory& bucket : buckets) {
    Json deletes = Json::array();
    for (const BucketHistory::Deletes& each : bucket.deletes) {
      deletes.push_back(
          {{"tick", each.tick}, {"keys", each.keys}, {"everything", each.everything}});
    }
    object["buckets"].push_back({{"bucket_base64", EncodeBase64(bucket.bucket, Base64::kStandard)},
                                 {"table", bucket.table},
                                 {"since", TickOrNull(bucket.since)},
                                 {"reach", TickOrNull(bucket.reach)},
                                 {"deletes", std::move(deletes)}});
  }
  return object;
}

std::optional<BackupHistory> BackupHistory::FromJson(const Json& object) {
  BackupHistory history;
  try {
    history.tick = object.at("tick").get<uint64_t>();
    for (const Json& entry : object.at("clocks")) {
      MachineClock clock{.since = entry.at("since").get<uint64_t>()};
      for (const Json& offset : entry.at("offsets")) {
        clock.offsets.emplace_back(offset.at("tick").get<uint64_t>(),
                                   offset.at("seconds").get<uint64_t>());
      }
      history.clocks.push_back(std::move(clock));
    }
    for (const Json& entry : object.at("buckets"))
      history.buckets.push_back(BucketHistoryIn(entry));
  } catch (const Json::exception&) {
    return std::nullopt;
  }
  if (history.ToJson() != object) return std::nullopt;
  return history;
}

}  // namespace eddy::tools
