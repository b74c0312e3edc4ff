#include "server/admin/admin_undo.h"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "server/admin/admin_calls.h"
#include "server/admin/admin_process.h"
#include "server/admin/backup_keeper.h"
#include "server/config/cluster_buckets.h"
#include "server/insight/settings/undo_default.h"
#include "storage/features/transaction_buckets.h"
#include "storage/identity.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

// Empty if it is missing or malformed.
std::string BackupIdIn(const Json& arguments) {
  const Json id = arguments.value("id", Json());
  const std::string text = id.is_string() ? id.get<std::string>() : std::string();
  return BackupKeeper::IsId(text) ? text : std::string();
}

std::unexpected<Error> SavingInterrupted() {
  return Fail(Code::kConflict,
              "this node has not saved all changes since that tick, because it restarted, dropped "
              "its undo pages or waited 15 minutes: begin the backup again with undo.save");
}

Json ShowUndoOfBucket(const storage::UndoState& state, const std::string& bucket) {
  constexpr std::array kModeNames = {"none", "on", "on", "dropped", "off"};
  const auto end_ms = [&](uint64_t tick) {
    return state.clock.EndOf(tick).time_since_epoch().count();
  };
  const auto found = state.usage.find(bucket);
  const storage::UndoUsage usage =
      found == state.usage.end() ? storage::UndoUsage() : found->second;
  Json deletes = Json::array();
  for (const storage::UndoUsage::Deletes& each : usage.deletes) {
    deletes.push_back({{"tick", each.tick},
                       {"at_ms", end_ms(each.tick - 1)},
                       {"keys", each.keys},
                       {"everything", each.everything}});
  }
  const std::optional<uint64_t> since = state.Since(bucket);
  Json shown = {{"bucket_base64", EncodeBase64(bucket, Base64::kStandard)},
                {"name", bucket},
                {"state", kModeNames.at(static_cast<size_t>(state.WindowOf(bucket).mode))},
                {"since", since ? Json(*since) : Json()},
                {"since_ms", since ? Json(end_ms(*since)) : Json()},
                {"bytes", usage.Bytes()},
                {"deletes", std::move(deletes)}};
  if (const auto table = state.table_names.find(bucket); table != state.table_names.end()) {
    shown["name"] = "table " + table->second;
    shown["table"] = table->second;
  }
  return shown;
}

std::set<std::string> BucketsAndTables(const node::BucketTable& buckets) {
  std::set<std::string> names = DistinctBuckets(buckets);
  for (const auto& [name, items] : buckets.item_buckets()) names.insert(name);
  return names;
}

// Whether this node is a member, and no live layout puts the bucket in its region.
bool IsOnlyInOtherRegions(const cluster::Cluster& cluster, const node::BucketTable& buckets,
                          const node::BucketProperties& bucket) {
  bool is_member = false;
  for (const ring::Layout& layout : cluster.layouts()->live()) {
    const ring::Member* const self = layout.Find(cluster.id());
    if (self == nullptr) continue;
    is_member = true;
    // The settings can arrive before the layout that moves the bucket here.
    const ring::Layout::Region& region = layout.RegionOf(*self);
    if (ReplicasIn(layout, region, bucket) > 0 ||
        ReplicasIn(layout, region, PropertiesIn(layout, buckets, bucket)) > 0) {
      return false;
    }
  }
  return is_member;
}

bool IsLeavingSomeRegion(const cluster::Cluster& cluster, const node::BucketTable& buckets,
                         const node::BucketProperties& bucket) {
  for (const ring::Layout& layout : cluster.layouts()->live()) {
    const node::BucketProperties former = PropertiesIn(layout, buckets, bucket);
    for (const ring::Layout::Region& region : layout.regions()) {
      if (ReplicasIn(layout, region, former) > 0 && ReplicasIn(layout, region, bucket) == 0)
        return true;
    }
  }
  return false;
}

}  // namespace

AdminAnswer SaveForBackup(const ProcessSubject& process, const Json& arguments) {
  const std::string id = BackupIdIn(arguments);
  if (id.empty()) return Fail(Code::kInvalidArgument, "id must be given, as for backup.begin");
  if (process.undo == nullptr) {
    return Fail(Code::kUnsupported, "this node has no undo log");
  }
  process.undo->Advance(process.now.wall);
  const Status begun = process.undo->BeginBackup(id, process.now.monotonic);
  if (!begun) return std::unexpected(begun.error());
  return Json{{"tick", process.undo->tick()}, {"format", storage::kFormatVersion}};
}

AdminAnswer ShowUndo(const ProcessSubject& process, const Json& /*arguments*/) {
  if (process.undo == nullptr) return Fail(Code::kUnsupported, "this node has no undo log");
  const storage::UndoState& state = process.undo->state();
  Json offsets = Json::array();
  for (const storage::HistoryClock::Offset& offset : state.clock.offsets()) {
    offsets.push_back({{"tick", offset.tick}, {"seconds", offset.seconds}});
  }
  std::set<std::string> listed;
  for (const auto& [bucket, window] : state.windows) listed.insert(bucket);
  for (const auto& [bucket, usage] : state.usage) {
    if (state.Since(bucket) && !storage::HoldsTransactions(bucket)) listed.insert(bucket);
  }
  Json buckets = Json::array();
  for (const std::string& bucket : listed) buckets.push_back(ShowUndoOfBucket(state, bucket));
  return Json{{"tick", state.clock.tick()},
              {"now_ms", process.now.wall.time_since_epoch().count()},
              {"undo_hours", process.buckets.undo_hours().count()},
              {"bytes", process.engine.UndoBytes()},
              {"shortened", process.undo->IsShortened()},
              {"offsets", std::move(offsets)},
              {"buckets", std::move(buckets)}};
}

Result<std::optional<CheckpointCut>> PrepareBackupCall(const wire::AdminRequest& request,
                                                       WallTime now, storage::UndoLog* undo) {
  // A mistaken tick would spread to all members, and could never be taken back.
  constexpr uint64_t kLeadTicksMax = uint64_t{366} * 24 * 3600;
  const AdminAnswer arguments = AdminArgumentsOf(request);
  if (!arguments) return std::unexpected(arguments.error());
  const std::string id = BackupIdIn(*arguments);
  if (request.call == "backup.release") undo->EndBackup(id);
  const auto tick = NumberWithin(*arguments, "tick", 1, undo->tick() + kLeadTicksMax);
  if (!tick) return std::unexpected(tick.error());
  if (!*tick) return std::optional<CheckpointCut>();
  if (!undo->CoversBackup(id, **tick)) return SavingInterrupted();
  // The tick need not be stored. A restart discards the checkpoint, and eddyctl copies none before
  // all are taken, so no backup holds the effects of a node that has fallen back behind its cut.
  undo->Advance(now, **tick + 1);
  return std::optional(CheckpointCut{.id = id, .tick = **tick});
}

Status EndCheckpoint(const CheckpointCut& cut, storage::UndoLog* undo) {
  const bool is_covered = undo->CoversBackup(cut.id, cut.tick);
  undo->EndBackup(cut.id);
  if (!is_covered) return SavingInterrupted();
  return {};
}

Status CheckUndoSettings(const ProcessSubject& process, const node::BucketTable& after) {
  const auto is_impossible = [&](const node::BucketTable& buckets, const std::string& name) {
    return buckets.KeepsHistory(name) &&
           buckets.Find(name).durability.value_or(process.config.durability) ==
               storage::Durability::kMemory;
  };
  for (const std::string& name : BucketsAndTables(after)) {
    if (!is_impossible(after, name) || is_impossible(process.buckets, name)) continue;
    return Fail(Code::kInvalidArgument,
                "nothing was changed: point_in_time is not possible with durability = \"memory\". "
                "Give the bucket durability=os or durability=sync");
  }
  return {};
}

storage::UndoPolicy UndoPolicyOf(const cluster::Cluster& cluster,
                                 const node::BucketTable& buckets) {
  storage::UndoPolicy policy{.hours = buckets.undo_hours()};
  for (const std::string& name : BucketsAndTables(buckets)) {
    policy.buckets[name] = {.point_in_time = buckets.KeepsHistory(name),
                            .closed = buckets.Find(name).closed};
  }
  for (const auto& [name, items] : buckets.item_buckets()) policy.buckets[name].table = items.table;
  if (cluster.layouts() == nullptr || !cluster.has_regions()) return policy;
  for (const std::string& name : DistinctBuckets(buckets)) {
    policy.SetElsewhere(name,
                        IsOnlyInOtherRegions(cluster, buckets, PropertiesNamed(buckets, name)));
  }
  for (auto& [name, wanted] : policy.buckets) {
    wanted.leaves_a_region =
        wanted.point_in_time && IsLeavingSomeRegion(cluster, buckets, buckets.Find(name));
  }
  return policy;
}

}  // namespace eddy::server
