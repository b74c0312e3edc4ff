#include "server/admin/admin_process.h"

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/ordered_bucket.h"
#include "node/features/commands/programs/program.h"
#include "node/features/commands/reads/read_run.h"
#include "server/admin/admin_backups.h"
#include "server/admin/admin_calls.h"
#include "server/admin/crowded_slot.h"
#include "server/admin/settings/admin_settings.h"
#include "server/admin/settings/previous_release.h"
#include "server/api/dynamodb/streams/stream_metrics.h"
#include "server/api/dynamodb/tables/table_service.h"
#include "server/config/cluster_buckets.h"
#include "server/config/config_show.h"
#include "server/config/version.h"
#include "server/metrics/process_figures.h"
#include "server/monitor/bucket_rules.h"
#include "storage/identity.h"
#include "wire/hello.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

// Null where the system does not say.
Json Known(std::optional<uint64_t> figure) { return figure ? Json(*figure) : Json(); }

Json DiskJson(const std::string& directory) {
  const auto disk = DiskOf(directory);
  if (!disk) return nullptr;
  return {{"bytes", disk->bytes}, {"bytes_free", disk->bytes_free}};
}

}  // namespace

// The eventually consistent databases that seem to hold job queues, unless an operator has asked
// for that consistency. A single node has no partitions, and regions need such databases.
static Json EventualQueues(const ProcessSubject& process) {
  Json databases = Json::array();
  if (process.node.layout().members().size() < 2 || process.cluster.has_regions()) return databases;
  for (const std::string& database : process.node.Describe().queue_databases) {
    const auto* const own =
        process.cluster.settings().Find(std::string(kBucketPrefixName) + database);
    const bool is_meant = own != nullptr && own->text.contains("\"eventual\"");
    if (!process.buckets.Find(database).one_order() && !is_meant) databases.push_back(database);
  }
  return databases;
}

AdminAnswer ShowProcess(const ProcessSubject& process, const Json& /*none*/) {
  Json hints = Json::array();
  Json dropped_hints = Json::array();
  const ring::LayoutHistory* layouts = process.cluster.layouts();
  for (const NodeId owner : process.node.Describe().hint_owners) {
    const ring::Member* member = layouts == nullptr ? nullptr : layouts->newest().Find(owner);
    hints.push_back(member != nullptr ? member->name : owner.ToHex());
    if (process.hints != nullptr && process.hints->HasDropped(owner)) {
      dropped_hints.push_back(hints.back());
    }
  }
  Json apart = Json::array();
  for (const auto& [name, doors] : process.founded_apart) {
    apart.push_back({{"name", name}, {"host", doors.host}, {"native", doors.native}});
  }
  Json copies = Json::array();
  for (const auto& [name, host] : process.second_copies) {
    copies.push_back({{"name", name}, {"host", host}});
  }
  Json tunnels = Json::array();
  for (const auto& [peer, relay] : process.tunnels) {
    tunnels.push_back({{"peer", peer}, {"relay", relay}});
  }
  std::vector<std::string> tombstone_tables;
  insight::StreamsHealth streams;
  insight::StreamsHealth ended_streams;  // a part of `streams`
  if (process.tables != nullptr) {
    tombstone_tables = process.tables->reader().skipped_rows().Tables(process.now.monotonic);
    std::vector<StreamReport> reports = process.tables->ReportStreams();
    streams = HealthOfStreams(reports);
    std::erase_if(reports, [](const StreamReport& each) { return !each.stream->closed_at; });
    ended_streams = HealthOfStreams(reports);
  }
  std::vector<insight::RestoreView> restores;
  for (const insight::RestoreRecord& record : RestoresOf(process.cluster.settings())) {
    restores.push_back(insight::RestoreView::Of(record, process.now.wall));
  }
  const storage::EngineHealth health = process.engine.Health();
  const bool on_disk = process.config.engine == EngineKind::kRocksDb;
  return Json{
      {"name", process.config.name},
      {"software", Software()},
      {"protocol", wire::kProtocolVersion},
      {"pid", getpid()},
      {"wall_ms", (process.now.wall + process.cluster.clock().error()).time_since_epoch().count()},
      {"uptime_seconds", (process.now.monotonic - process.started_at) / std::chrono::seconds(1)},
      {"data_dir", process.config.data_dir},
      {"disk", on_disk ? DiskJson(process.config.data_dir) : Json()},
      {"resident_bytes", Known(ResidentBytes())},
      {"processor_us", ProcessorMicroseconds()},
      {"open_files", Known(OpenFiles())},
      {"open_files_max", Known(OpenFilesMax())},
      {"clients_max", process.clients_max},
      {"store_refuses", health.refuses_writes ? Json(health.refuses_writes->text) : Json()},
      {"store_stalled", health.stalled},
      {"backups", ShowLastBackup(process, Json()).value_or(Json())},
      {"hints_for", std::move(hints)},
      {"hints_dropped_for", std::move(dropped_hints)},
      {"partition_sizes", ShowPartitionSizes(process.node)},
      {"eventual_queues", EventualQueues(process)},
      {"tombstone_tables", std::move(tombstone_tables)},
      {"streams", insight::ToJson(streams)},
      {"ended_streams", insight::ToJson(ended_streams)},
      {"restores", insight::ToJson(restores)},
      {"lost_zones", insight::ToJson(LostZonesOf(process.cluster.settings()))},
      {"founded_apart", std::move(apart)},
      {"second_copies", std::move(copies)},
      {"tunnels", std::move(tunnels)},
      {"log_level", process.levels == nullptr ? Json() : LogLevelName(process.levels->least())},
  };
}

AdminAnswer ShowSettings(const ProcessSubject& process, const Json& /*none*/) {
  Config in_force = process.config;
  in_force.buckets = process.buckets;
  Json shown = ShowConfig(in_force);
  // Backups record this, and the previous release would try to restore a property that it lacks.
  if (process.cluster.common_format() < storage::kFormatVersion) {
    std::erase_if(shown["settings"].get_ref<Json::array_t&>(), [](const Json& setting) {
      return setting.value("section", "").starts_with("bucket") &&
             !PreviousReleaseHasBucketProperty(setting.value("key", ""));
    });
  }
  shown["not_obeyed"] = OverriddenConfig(process);
  if (process.config.partitions_given &&
      process.config.partition_bits != process.node.layout().partition_bits()) {
    shown["ignored_partitions"] = ring::PartitionCount(process.config.partition_bits);
  }
  return shown;
}

AdminAnswer LevelOfLog(const ProcessSubject& process, const Json& arguments) {
  if (process.levels == nullptr) {
    return Fail(Code::kUnsupported, "this node's log level cannot be changed");
  }
  const LogLevel before = process.levels->least();
  LogLevel level = before;
  if (const auto found = arguments.find("level"); found != arguments.end()) {
    const auto named =
        found->is_string() ? LogLevelFromName(found->get<std::string>()) : std::nullopt;
    if (!named) {
      return Fail(Code::kInvalidArgument, "level must be one of debug, info, warning, error");
    }
    level = *named;
  }
  if (level != before) {
    process.levels->SetLeast(level);
    process.levels->LogAlways(LogLevel::kInfo,
                              fmt::format("the log level is now {} instead of {}, until "
                                          "the next start (set by eddyctl log-level)",
                                          LogLevelName(level), LogLevelName(before)));
  }
  return Json{{"level", LogLevelName(level)}, {"before", LogLevelName(before)}};
}

// Of each operation: how many replies were good, by the time that they took, and the others by how
// they ended. Since the start, so that whoever asks twice has what came between.
AdminAnswer ShowRequests(const ProcessSubject& process, const Json& /*none*/) {
  Json shown = Json::object();
  for (size_t i = 0; i < kOperationNames.size() && process.latencies != nullptr; ++i) {
    const auto operation = static_cast<Operation>(i);
    Json others = Json::object();
    for (size_t k = 0; k < kEndingNames.size(); ++k) {
      const auto ending = static_cast<Ending>(k);
      const uint64_t count = process.latencies->Of(operation, ending).count();
      if (ending != Ending::kOk && count > 0) others[std::string(kEndingNames[k])] = count;
    }
    shown[std::string(kOperationNames[i])] = {
        {"took_below_us", process.latencies->Of(operation, Ending::kOk).Quarters()},
        {"not_ok", std::move(others)}};
  }
  return shown;
}

AdminAnswer ShowEvents(const ProcessSubject& process, const Json& /*none*/) {
  Json shown = {{"events", Json::array()}};
  if (process.events == nullptr) return shown;
  for (const insight::Event& event : process.events->events())
    shown["events"].push_back(insight::ToJson(event));
  return shown;
}

std::string NameOfMember(const cluster::Cluster& cluster, NodeId id) {
  const ring::LayoutHistory* const layouts = cluster.layouts();
  const ring::Member* const member = layouts == nullptr ? nullptr : layouts->newest().Find(id);
  return member == nullptr ? id.ToHex() : member->name;
}

std::string_view ShownCommand(std::string_view command) {
  if (command == node::kReadRunCommand) return "pipelined reads";
  return command == node::kProgramCommand ? "EXEC, EVAL" : command;
}

void NameItem(const insight::HiddenNames& names, std::string_view bucket, std::string_view key,
              nlohmann::ordered_json* entry) {
  if (!IsOrderedBucket(bucket)) return;
  (*entry)["table"] = names.Bucket(bucket);
  if (const auto item = names.Key(bucket, key)) (*entry)["item"] = *item;
}

wire::AdminReply RunProcessCall(const ProcessSubject& process, const wire::AdminRequest& request) {
  const auto handler = FindAdminHandler<ProcessHandler>(request.call);
  CHECK(handler != nullptr);
  return RunAdminCall(request, [&] {
    const AdminAnswer arguments = AdminArgumentsOf(request);
    return arguments ? handler(process, *arguments) : arguments;
  });
}

AdminAnswer ShowBucketRules(const ProcessSubject& process,
                            const nlohmann::ordered_json& arguments) {
  const auto rules = BucketRulesOf(process.cluster.layouts(), process.buckets,
                                   BucketNamingOf(arguments), &process.node);
  if (rules) return insight::ToJson(*rules);
  return Fail(Code::kUnavailable, "this node is not a member of a cluster: ask one that is");
}

}  // namespace eddy::server
