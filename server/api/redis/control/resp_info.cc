#include "server/api/redis/control/resp_info.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/glob.h"
#include "base/text/text.h"
#include "ring/token.h"
#include "server/api/redis/control/resp_cluster.h"
#include "server/api/redis/programs/resp_wait.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_health.h"
#include "server/metrics/process_figures.h"

namespace eddy::server {

namespace {

using Section = std::string (*)(const RespInfoFacts& facts);

uint16_t PortOf(const wire::NodeStatus& status, RespPort port) {
  const auto self = std::ranges::find(status.members, status.node, &wire::MemberStatus::id);
  if (self == status.members.end()) return 0;
  if (port == RespPort::kStandalone) return self->doors.standalone;
  return port == RespPort::kShard ? self->doors.shard : self->doors.resp;
}

uint64_t NodeCounter(const RespInfoFacts& facts, std::string_view name) {
  const auto found = std::ranges::find(facts.status.counters, name, &wire::Counter::name);
  return found == facts.status.counters.end() ? 0 : found->value;
}

// The field, and its twin with a unit: "1.50M".
std::string MemoryFields(std::string_view name, uint64_t bytes) {
  constexpr std::string_view kUnits = "BKMGT";
  auto amount = static_cast<double>(bytes);
  size_t unit = 0;
  for (; amount >= 1024 && unit + 1 < kUnits.size(); ++unit) amount /= 1024;
  return fmt::format("{0}:{1}\r\n{0}_human:{2:.{3}f}{4}\r\n", name, bytes, amount,
                     unit == 0 ? 0 : 2, kUnits[unit]);
}

std::string ServerSection(const RespInfoFacts& facts) {
  const wire::NodeStatus& status = facts.status;
  return fmt::format(
      "redis_version:{}\r\nredis_mode:{}\r\nserver_name:eddy\r\neddy_version:{}\r\nos:Linux\r\n"
      "arch_bits:{}\r\nprocess_id:{}\r\nrun_id:{}\r\ntcp_port:{}\r\nuptime_in_seconds:{}\r\n"
      "uptime_in_days:{}\r\n",
      kRespRedisVersion, RespModeOf(facts.is_sentinel ? RespPort::kSentinel : facts.port),
      status.software, 8 * sizeof(void*), getpid(), status.node.ToHex(),
      facts.port == RespPort::kSentinel ? facts.clients.sentinel().port
                                        : PortOf(status, facts.port),
      status.uptime_seconds, status.uptime_seconds / 86400);
}

std::string ClientsSection(const RespInfoFacts& facts) {
  const auto& clients = facts.clients.clients();
  const auto blocked = std::ranges::count_if(clients, [](const auto& client) {
    return client.second->waits != nullptr && client.second->waits->IsBlocked();
  });
  return fmt::format("connected_clients:{}\r\nmaxclients:{}\r\nblocked_clients:{}\r\n",
                     clients.size(), facts.clients.clients_max, blocked);
}

std::string MemorySection(const RespInfoFacts& facts) {
  const uint64_t resident = ResidentBytes().value_or(0);
  const RespSizeLimits::Limit& limit = facts.clients.size_limits().Of(facts.database);
  // Clients and dashboards compare the two, so both must be about the same thing.
  const uint64_t used = limit.bytes == 0 ? resident : facts.database_bytes;
  return MemoryFields("used_memory", used) + MemoryFields("used_memory_rss", resident) +
         MemoryFields("used_memory_peak",
                      std::max(resident, UsageOfProcess().resident_bytes_peak)) +
         MemoryFields("used_memory_lua", facts.clients.lua().bytes()) +
         MemoryFields("maxmemory", limit.bytes) +
         fmt::format(
             "maxmemory_policy:{}\r\nmem_fragmentation_ratio:1.00\r\n"
             "number_of_cached_scripts:{}\r\n",
             NameOf(limit.policy), facts.clients.scripts().size());
}

std::string PersistenceSection(const RespInfoFacts& facts) {
  std::string text = fmt::format("loading:{}\r\n", facts.status.ready ? 0 : 1);
  // Clients wait so long before they ask again.
  if (!facts.status.ready) text += "loading_eta_seconds:1\r\n";
  // Every write is logged before its reply, so nothing waits for a snapshot.
  text +=
      "rdb_changes_since_last_save:0\r\nrdb_bgsave_in_progress:0\r\nrdb_last_bgsave_status:ok\r\n"
      "aof_enabled:1\r\naof_rewrite_in_progress:0\r\n";
  text += fmt::format("aof_last_write_status:{}\r\n",
                      NodeCounter(facts, "now_out_of_room") == 0 ? "ok" : "err");
  return text + fmt::format("data_bytes:{}\r\n", facts.status.data_bytes);
}

std::string StatsSection(const RespInfoFacts& facts) {
  const RespStatistics& statistics = facts.clients.statistics();
  const std::pair<std::string_view, uint64_t> fields[] = {
      {"total_connections_received", facts.clients.connections_total()},
      {"total_commands_processed", facts.clients.commands_total()},
      {"instantaneous_ops_per_sec", statistics.commands_per_second()},
      {"total_net_input_bytes", NodeCounter(facts, "client_bytes_read")},
      {"total_net_output_bytes", NodeCounter(facts, "client_bytes_written")},
      {"rejected_connections", NodeCounter(facts, "client_connections_refused")},
      {"expired_keys", NodeCounter(facts, "keys_expired")},
      {"evicted_keys", NodeCounter(facts, "keys_evicted")},
      {"evicted_clients", NodeCounter(facts, "client_connections_evicted")},
      {"keyspace_hits", statistics.hits()},
      {"keyspace_misses", statistics.misses()},
      {"pubsub_channels", facts.clients.channels().channels()},
      {"pubsub_patterns", facts.clients.channels().patterns()},
      {"total_error_replies", statistics.errors_total()},
      {"acl_access_denied_auth", NodeCounter(facts, "logins_failed")}};
  std::string text;
  for (const auto& [name, value] : fields) text += fmt::format("{}:{}\r\n", name, value);
  return text;
}

std::string CpuSection(const RespInfoFacts&) {
  const ProcessUsage usage = UsageOfProcess();
  return fmt::format("used_cpu_sys:{:.6f}\r\nused_cpu_user:{:.6f}\r\n", usage.system_seconds,
                     usage.user_seconds);
}

std::string CommandStatsSection(const RespInfoFacts& facts) {
  std::string text;
  for (const RespCommand& command : RespCommands()) {
    const RespTimes::Figures* const figures = facts.clients.times().FiguresOf(command);
    const RespStatistics::Failures failures = facts.clients.statistics().FailuresOf(command);
    if (figures == nullptr && failures.rejected == 0) continue;
    const uint64_t calls = figures == nullptr ? 0 : figures->calls;
    const uint64_t us = figures == nullptr ? 0 : figures->total_us;
    text += fmt::format(
        "cmdstat_{}:calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}\r\n",
        command.LowerName(), calls, us,
        static_cast<double>(us) / static_cast<double>(std::max<uint64_t>(calls, 1)),
        failures.rejected, failures.errors - std::min(failures.errors, failures.rejected));
  }
  return text;
}

// In microseconds, rounded up to a power of two.
double LatencyPercentile(const RespTimes::Figures& figures, uint64_t permille) {
  uint64_t calls = 0;
  int power = 0;
  for (const uint64_t count : figures.by_power) {
    calls += count;
    if (calls * 1000 >= figures.calls * permille) break;
    ++power;
  }
  return std::ldexp(1, power);
}

std::string LatencyStatsSection(const RespInfoFacts& facts) {
  std::string text;
  for (const RespCommand& command : RespCommands()) {
    const RespTimes::Figures* const figures = facts.clients.times().FiguresOf(command);
    if (figures == nullptr) continue;
    text += fmt::format("latency_percentiles_usec_{}:p50={:.3f},p99={:.3f},p99.9={:.3f}\r\n",
                        command.LowerName(), LatencyPercentile(*figures, 500),
                        LatencyPercentile(*figures, 990), LatencyPercentile(*figures, 999));
  }
  return text;
}

std::string ErrorStatsSection(const RespInfoFacts& facts) {
  std::string text;
  for (const auto& [code, count] : facts.clients.statistics().errors_by_code()) {
    text += fmt::format("errorstat_{}:count={}\r\n", code, count);
  }
  return text;
}

std::string ReplicationSection(const RespInfoFacts& facts) {
  // Clients know only two roles, and avoid a replica whose link is down.
  if (!facts.is_healthy) {
    return "role:slave\r\nmaster_link_status:down\r\nconnected_slaves:0\r\nmaster_repl_offset:"
           "0\r\n";
  }
  // As many as WAIT can reach, because Redisson waits for that number.
  const int others = std::max(facts.replicas - 1, 0);
  return fmt::format("role:master\r\nconnected_slaves:{}\r\nmaster_repl_offset:0\r\n", others);
}

std::string ClusterSection(const RespInfoFacts& facts) {
  return fmt::format("cluster_enabled:{}\r\n", facts.port == RespPort::kStandalone ? 0 : 1);
}

std::string KeyspaceSection(const RespInfoFacts& facts) {
  std::string text;
  for (uint32_t index = 0; index < node::BucketTable::kRedisDatabases; ++index) {
    const RespKeyCount count =
        facts.keys[RespDatabaseAt(facts.port, index)].value_or(RespKeyCount());
    const auto shown = [&](int64_t keys) {
      return index == 0 ? std::llround(static_cast<double>(keys) * facts.share) : keys;
    };
    if (shown(count.keys) == 0) continue;
    text += fmt::format("db{}:keys={},expires={},avg_ttl=0\r\n", index, shown(count.keys),
                        shown(count.expires));
  }
  return text;
}

std::string EddySection(const RespInfoFacts& facts) {
  const wire::NodeStatus& status = facts.status;
  std::string text = fmt::format(
      "cluster:{}\r\nnode:{}\r\nready:{}\r\nreason:{}\r\nlayout_version:{}\r\npartitions:{}\r\n"
      "partitions_owned:{}\r\nmembers:{}\r\nmembers_reachable:{}\r\noperations_in_flight:{}\r\n",
      status.cluster, status.name, status.ready ? 1 : 0, status.reason, status.layout_version,
      status.partitions, status.partitions_owned, status.members.size(),
      std::ranges::count_if(status.members, &wire::MemberStatus::reachable),
      status.operations_in_flight);
  // Whoever misses keys may be looking at the other port's database 0.
  const RespPort other =
      facts.port == RespPort::kStandalone ? RespPort::kCluster : RespPort::kStandalone;
  text += fmt::format("db0_bucket:{}\r\n",
                      node::BucketTable::RedisBucket(RespDatabaseAt(facts.port, 0)));
  if (const auto count = facts.keys[RespDatabaseAt(other, 0)]; count && count->keys > 0) {
    text += fmt::format("db0_keys_on_other_port:{}\r\n", count->keys);
  }
  for (const wire::Counter& counter : status.counters) {
    text += fmt::format("{}:{}\r\n", counter.name, counter.value);
  }
  return text;
}

constexpr std::string_view kMemory = "Memory";
constexpr std::string_view kKeyspace = "Keyspace";
constexpr std::string_view kCommandStats = "Commandstats";
constexpr std::string_view kLatencyStats = "Latencystats";

constexpr auto kSections = std::to_array<std::pair<std::string_view, Section>>({
    {"Server", ServerSection},
    {"Clients", ClientsSection},
    {kMemory, MemorySection},
    {"Persistence", PersistenceSection},
    {"Stats", StatsSection},
    {"Replication", ReplicationSection},
    {"CPU", CpuSection},
    {kCommandStats, CommandStatsSection},
    {"Errorstats", ErrorStatsSection},
    {kLatencyStats, LatencyStatsSection},
    {"Cluster", ClusterSection},
    {kKeyspace, KeyspaceSection},
    {"Eddy", EddySection},
});

bool IsWanted(std::string_view section, std::span<const std::string_view> wanted) {
  const bool by_default = section != kCommandStats && section != kLatencyStats;
  if (wanted.empty()) return by_default;
  return std::ranges::any_of(wanted, [&](std::string_view word) {
    return WordIs(word, section) || WordIs(word, "all") || WordIs(word, "everything") ||
           (by_default && WordIs(word, "default"));
  });
}

// Keys are spread evenly, so a master's share of them is about its share of the slots.
double ShareOfKeys(RespPort port, const ring::Layout& layout, const wire::NodeStatus& status) {
  if (port != RespPort::kShard) return 1;
  double slots = 0;
  for (const ring::SlotRange& range : RespOwnSlots(layout, status))
    slots += range.last - range.first + 1;
  return slots / ring::kSlots;
}

// What Eddy's way of doing things comes to in Redis's settings.
constexpr auto kSettings = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"appendfsync", "always"},
    {"appendonly", "yes"},
    {"databases", "16"},
    {"save", ""},
    {"timeout", "0"},
});

}  // namespace

std::string RespInfoText(const RespInfoFacts& facts, std::span<const std::string_view> sections) {
  std::string text;
  for (const auto& [name, section] : kSections) {
    const bool is_of_process =
        section == ServerSection || section == ClientsSection || section == CpuSection;
    if (!IsWanted(name, sections) || (facts.port == RespPort::kSentinel && !is_of_process))
      continue;
    if (!text.empty()) text += "\r\n";
    text += fmt::format("# {}\r\n{}", name, section(facts));
  }
  return text;
}

static void RespRunInfo(const RespCall& call) {
  const auto sections = call.arguments.subspan(1);
  const wire::NodeStatus status = call.front.Status();
  const bool is_healthy = RespUnhealthyText(&call.front, call.client.database).empty();
  // StackExchange.Redis accepts a Sentinel only by its redis_mode. It sends SENTINEL MASTERS before
  // INFO on every connection, but CLIENT and CONFIG only on those for data.
  const bool is_sentinel = call.client.asked_sentinel && !call.client.left_sentinel;
  const uint32_t database = call.client.database;
  const uint8_t replicas =
      is_healthy && IsWanted("Replication", sections)
          ? call.front.AvailableReplicasOf(node::BucketTable::RedisBucket(database))
          : 0;
  // A node that is starting can count nothing, and clients wait to hear that it has started. A
  // script cannot wait.
  const bool can_count =
      status.ready && call.client.port != RespPort::kSentinel && !call.client.is_forwarded;
  const bool counts_keys = can_count && IsWanted(kKeyspace, sections);
  const bool counts_bytes =
      can_count && IsWanted(kMemory, sections) && call.clients.size_limits().Of(database).bytes > 0;
  if (!counts_keys && !counts_bytes) {
    return call.pipeline.Answer().Verbatim(RespInfoText({status,
                                                         call.clients,
                                                         call.client.port,
                                                         {},
                                                         1,
                                                         is_healthy,
                                                         is_sentinel,
                                                         database,
                                                         replicas},
                                                        sections));
  }
  const bool is_named = std::ranges::any_of(sections, [](std::string_view section) {
    return WordIs(section, kKeyspace) || WordIs(section, kMemory);
  });
  call.clients.keyspace().Tell(
      &call.front, is_named || counts_bytes,
      [front = &call.front, clients = &call.clients, port = call.client.port, is_healthy,
       is_sentinel, database, replicas, answer = call.pipeline.AnswerLater(),
       names = std::vector<std::string>(sections.begin(), sections.end())](
          const RespKeyspace::Counts& keys) mutable {
        answer([&](RespWriter* writer) {
          const wire::NodeStatus now = front->Status();
          const std::vector<std::string_view> wanted(names.begin(), names.end());
          const auto bytes = static_cast<uint64_t>(keys[database].value_or(RespKeyCount()).bytes);
          writer->Verbatim(
              RespInfoText({now, *clients, port, keys, ShareOfKeys(port, front->layout(), now),
                            is_healthy, is_sentinel, database, replicas, bytes},
                           wanted));
        });
      });
}

static void RespRunMemoryStats(const RespCall& call) {
  const uint64_t resident = ResidentBytes().value_or(0);
  const std::pair<std::string_view, uint64_t> fields[] = {
      {"peak.allocated", std::max(resident, UsageOfProcess().resident_bytes_peak)},
      {"total.allocated", resident},
      {"lua.caches", call.clients.lua().bytes()}};
  RespWriter writer = call.pipeline.Answer();
  writer.Map(std::size(fields));
  for (const auto& [name, bytes] : fields) {
    writer.Bulk(name);
    writer.Integer(static_cast<int64_t>(bytes));
  }
}

static void RespRunConfigGet(const RespCall& call) {
  const std::string port = fmt::format("{}", PortOf(call.front.Status(), call.client.port));
  const std::string clients_max = fmt::format("{}", call.clients.clients_max);
  const std::string events = call.clients.events().Letters();
  const std::string bulk_max = fmt::format("{}", call.options.parser.bulk_bytes_max);
  std::vector<std::pair<std::string_view, std::string_view>> settings(kSettings.begin(),
                                                                      kSettings.end());
  settings.emplace_back("cluster-enabled",
                        call.client.port == RespPort::kStandalone ? "no" : "yes");
  const std::string script_ms = std::to_string(call.clients.script_time().total().count());
  settings.emplace_back("busy-reply-threshold", script_ms);
  settings.emplace_back("lua-time-limit", script_ms);
  settings.emplace_back("maxclients", clients_max);
  const RespSizeLimits::Limit& limit = call.clients.size_limits().Of(call.client.database);
  const std::string bytes_max = std::to_string(limit.bytes);
  settings.emplace_back("maxmemory", bytes_max);
  settings.emplace_back("maxmemory-policy", NameOf(limit.policy));
  settings.emplace_back("notify-keyspace-events", events);
  settings.emplace_back("port", port);
  settings.emplace_back("proto-max-bulk-len", bulk_max);
  settings.emplace_back("rdb-format", call.clients.is_rdb_for_valkey ? "valkey" : "redis");
  const RespTimes& times = call.clients.times();
  const std::string latency = fmt::format("{}", times.latency_ms_min);
  const std::string slower_than = fmt::format("{}", times.limits().slower_than_us);
  const std::string slow_max = fmt::format("{}", times.limits().entries_max);
  settings.emplace_back("latency-monitor-threshold", latency);
  settings.emplace_back("slowlog-log-slower-than", slower_than);
  settings.emplace_back("slowlog-max-len", slow_max);
  std::vector<std::string> patterns;
  for (const std::string_view each : call.arguments.subspan(2)) patterns.push_back(LowerCase(each));
  std::erase_if(settings, [&](const auto& setting) {
    return std::ranges::none_of(
        patterns, [&](std::string_view pattern) { return GlobMatches(pattern, setting.first); });
  });
  RespWriter writer = call.pipeline.Answer();
  writer.Map(settings.size());
  for (const auto& [name, value] : settings) {
    writer.Bulk(name);
    writer.Bulk(value);
  }
}

static void RespRunConfigResetStat(const RespCall& call) {
  call.clients.ResetFigures();
  call.Ok();
}

static void RespRunTime(const RespCall& call) {
  const auto wall = call.front.now().wall.time_since_epoch();
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(wall);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(2);
  writer.Bulk(fmt::format("{}", seconds.count()));
  writer.Bulk(fmt::format("{}", std::chrono::microseconds(wall - seconds).count()));
}

// The last argument of WAIT and WAITAOF. Nullopt: the error is answered.
static std::optional<Duration> TimeoutOfWait(const RespCall& call) {
  constexpr int64_t kTimeoutMsMax = int64_t{1} << 40;  // so that the deadline cannot overflow
  const auto ms = types::ParseInteger(call.arguments.back());
  if (ms && *ms >= 0) return std::chrono::milliseconds(std::min(*ms, kTimeoutMsMax));
  call.Error(ms ? std::string_view("ERR timeout is negative") : types::kNotAnInteger);
  return std::nullopt;
}

static void RespRunWait(const RespCall& call) {
  const auto replicas = types::ParseInteger(call.arguments[1]);
  if (!replicas) return call.Error(types::kNotAnInteger);
  if (const auto timeout = TimeoutOfWait(call)) {
    call.pipeline.RunAlone(
        call.clients.replica_waits().StepsOfWait(&call.front, &call.client, *replicas, *timeout));
  }
}

static void RespRunWaitAof(const RespCall& call) {
  const auto local = types::ParseInteger(call.arguments[1]);
  const auto replicas = types::ParseInteger(call.arguments[2]);
  if (!local || !replicas) return call.Error(types::kNotAnInteger);
  if (*local < 0 || *local > 1)
    return call.Error("ERR value is out of range, value must between 0 and 1");
  if (*replicas < 0) return call.Error("ERR value is out of range, must be positive");
  const auto timeout = TimeoutOfWait(call);
  if (!timeout) return;
  if (call.clients.unsynced_databases.test(call.client.database)) {
    if (*local == 0) return call.pipeline.Answer().Raw("*2\r\n:0\r\n:0\r\n");
    return call.Error(
        "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled. Set the "
        "database's durability to sync");
  }
  auto count =
      call.clients.replica_waits().StepsOfWait(&call.front, &call.client, *replicas, *timeout);
  call.pipeline.RunAlone([steps = std::move(count)](RespPipeline::Finish finish) mutable {
    steps([answer = std::move(finish)](const RespPipeline::Write& write_count) mutable {
      answer([&](RespWriter* writer) {
        writer->Array(2);
        writer->Integer(1);
        write_count(writer);
      });
    });
  });
}

std::span<const RespCommand> RespInfoCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"CONFIG", -2, kNoFlags, kNoKeys, nullptr, "server", "2.0.0",
       "Reads and changes Redis-style settings."},
      {"CONFIG|GET", -3, kDoor | kAdmin, kNoKeys, RespRunConfigGet, "server", "2.0.0",
       "Returns settings under their Redis names."},
      {"CONFIG|RESETSTAT", 2, kDoor | kAdmin, kNoKeys, RespRunConfigResetStat, "server", "2.0.0",
       "Resets the statistics of this node."},
      {"INFO", -1, kDoor | kDangerous, kNoKeys, RespRunInfo, "server", "1.0.0",
       "Returns information and statistics about this node."},
      {"MEMORY|STATS", 2, kDoor, kNoKeys, RespRunMemoryStats, "server", "4.0.0",
       "Returns the memory that this node's process uses."},
      {"TIME", 1, kDoor | kFast, kNoKeys, RespRunTime, "server", "2.6.0",
       "Returns the time of this node."},
      {"WAIT", 3, kNoFlags, kNoKeys, RespRunWait, "generic", "3.0.0",
       "Waits until replicas have this connection's writes."},
      {"WAITAOF", 4, kNoFlags, kNoKeys, RespRunWaitAof, "generic", "7.2.0",
       "Waits until replicas have synced this connection's writes."},
  });
  return kCommands;
}

}  // namespace eddy::server
