#include "server/monitor/node_metrics.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/database_properties.h"
#include "base/ordered_bucket.h"
#include "base/text/text.h"
#include "server/api/changes/change_hub.h"
#include "server/config/cluster_buckets.h"
#include "server/metrics/metrics.h"
#include "server/metrics/process_figures.h"

namespace eddy::server {

namespace {

void AddLatencies(MetricsPage* page, const Latencies& latencies) {
  page->Family(
      "eddy_request_seconds", "histogram",
      "Latency of client requests on this node, from arrival to reply. Labels: operation, result.");
  for (size_t operation = 0; operation < kOperationNames.size(); ++operation) {
    for (size_t ending = 0; ending < kEndingNames.size(); ++ending) {
      page->Sample({{"operation", kOperationNames[operation]}, {"result", kEndingNames[ending]}},
                   latencies.Of(static_cast<Operation>(operation), static_cast<Ending>(ending)));
    }
  }
}

void AddEngine(MetricsPage* page, storage::Engine* engine) {
  const storage::EngineUsage usage = engine->Usage();
  page->Gauge("eddy_engine_cache_bytes",
              "Memory used by RocksDB's block cache, including the memtables charged to it.",
              usage.cache_bytes);
  page->Gauge("eddy_engine_cache_limit_bytes", "Capacity of RocksDB's block cache.",
              usage.cache_bytes_max);
  page->Gauge("eddy_engine_memtable_bytes", "Memory used by RocksDB's memtables.",
              usage.memtable_bytes);
  page->Gauge("eddy_engine_index_bytes",
              "Memory used by RocksDB's indexes and filters outside the block cache.",
              usage.index_bytes);
  page->Gauge("eddy_engine_files_bytes",
              "Size of RocksDB's table files, without the write-ahead log.", usage.files_bytes);
  page->Gauge("eddy_engine_deletion_pending_bytes",
              "Disk space of deleted files that the node has yet to free.", usage.deleted_bytes);
  page->Counter("eddy_engine_deletion_overflows_total",
                "Deleted files that were freed at once instead of in steps, because too many were "
                "waiting or the disk was nearly full.",
                usage.deletion_overflows);
  page->Counter("eddy_engine_page_cache_read_bytes_total",
                "Bytes that the event loop has read from the kernel's page cache, without a "
                "reader thread.",
                usage.page_cache_read_bytes);
  page->Gauge("eddy_engine_compaction_pending_bytes",
              "Bytes that RocksDB's compactions still have to rewrite.", usage.compaction_bytes);
  page->Gauge("eddy_engine_compactions_running", "RocksDB compactions in progress.",
              usage.compactions);
  page->Gauge("eddy_engine_flushes_running", "Memtable flushes in progress.", usage.flushes);
  const storage::EngineHealth health = engine->Health();
  page->Gauge("eddy_engine_stalled",
              "1 while RocksDB delays writes until flushes and compactions catch up.",
              health.stalled ? 1 : 0);
  page->Gauge("eddy_engine_refuses_writes",
              "1 while the storage engine refuses writes after an error.",
              health.refuses_writes ? 1 : 0);
}

// Of the buckets that have most writes, so that nobody who makes up buckets makes up series.
void AddStaleness(MetricsPage* page, const node::Staleness& staleness) {
  constexpr size_t kBucketsMax = 32;
  using Named = std::pair<std::string_view, const node::Staleness::Bucket*>;
  std::vector<Named> buckets;
  for (const auto& [name, bucket] : staleness.buckets()) {
    if (IsUtf8(name)) buckets.emplace_back(name, &bucket);  // as labels must be
  }
  std::ranges::stable_sort(buckets, std::ranges::greater(), [](const Named& named) {
    return named.second->writes() + named.second->reads();
  });
  if (buckets.size() > kBucketsMax) buckets.resize(kBucketsMax);
  page->Family("eddy_staleness_predicted", "gauge",
               "Predicted share of reads with quorum r that miss a write acknowledged t earlier, "
               "for the 32 busiest buckets. Labels: bucket, r, t.");
  for (const auto& [name, bucket] : buckets) {
    for (uint8_t r = 1; r <= bucket->owners(); ++r) {
      for (size_t i = 0; i < node::Staleness::kMoments.size(); ++i) {
        const auto stale = bucket->Predicted(r, i);
        if (!stale) continue;
        const auto after = static_cast<uint64_t>(node::Staleness::kMoments[i].count());
        page->SampleMillionths({{"bucket", name},
                                {"r", fmt::format("{}", r)},
                                {"t", fmt::format("{}ms", after / 1000)}},
                               *stale);
      }
    }
  }
  page->Family("eddy_staleness_observed", "gauge",
               "Share of recent reads that would have been stale with r = 1, for the 32 busiest "
               "buckets. Label: bucket.");
  for (const auto& [name, bucket] : buckets) {
    if (const auto stale = bucket->Observed()) page->SampleMillionths({{"bucket", name}}, *stale);
  }
}

void AddBucketRequests(MetricsPage* page, const MonitoredParts& parts, bool with_names) {
  const std::vector<std::string> databases = ColocatedDatabases();
  const insight::HiddenNames names = HiddenNamesOf(parts.cluster.settings());
  BucketRequests::ByBucket by_label = {{"other", {}}};
  for (const auto& [bucket, counts] : parts.shard.bucket_requests().counts()) {
    const std::string label = IsOrderedBucket(bucket) ? names.Bucket(bucket) : bucket;
    const bool is_named =
        with_names ? !label.empty() && IsUtf8(label) : std::ranges::count(databases, bucket) > 0;
    BucketRequests::Counts& sum = by_label[is_named ? label : "other"];
    sum.ok += counts.ok;
    sum.failed += counts.failed;
  }
  page->Family("eddy_bucket_requests_total", "counter",
               "Requests to colocated databases, tables and indexes; a batch of commands is one. "
               "Labels: bucket (other beyond the first 128, or if the caller may not see the "
               "name), and outcome (ok or failed).");
  for (const auto& [label, counts] : by_label) {
    page->Sample({{"bucket", label}, {"outcome", "ok"}}, counts.ok);
    page->Sample({{"bucket", label}, {"outcome", "failed"}}, counts.failed);
  }
}

void AddDatabaseLeaders(MetricsPage* page, const node::Node& node) {
  page->Family("eddy_database_leader", "gauge",
               "1 if this node is the chosen leader of a database with a log. Label: database.");
  for (uint32_t number = 0; number <= node::BucketTable::kStandaloneDatabase; ++number) {
    const std::string name = node::BucketTable::RedisBucket(number);
    const auto leaders = node.LeadersOf(name);
    if (!leaders) continue;
    page->Sample({{"database", name}}, leaders->elected == node.id() ? 1 : 0);
  }
}

// By the names that Prometheus' own clients use.
void AddProcess(MetricsPage* page) {
  page->CounterSeconds("process_cpu_seconds_total", "CPU time used by all threads of the process.",
                       ProcessorMicroseconds());
  if (const auto bytes = ResidentBytes()) {
    page->Gauge("process_resident_memory_bytes", "Resident memory of the process.", *bytes);
  }
  if (const auto files = OpenFiles()) {
    page->Gauge("process_open_fds", "Open file descriptors, including sockets.", *files);
  }
  if (const auto files = OpenFilesMax()) {
    page->Gauge("process_max_fds", "Limit on open file descriptors.", *files);
  }
}

void AddAnswerTimes(MetricsPage* page, const node::Node& node, Now moment) {
  const ring::Layout& layout = node.layout();
  page->Family("eddy_answer_seconds", "gauge",
               "Typical recent response time of each member, as measured by this node. Labels: "
               "peer, work (read or write).");
  for (const ring::Member& member : layout.members()) {
    const node::AnswerTimes times = node.AnswerTimesOf(moment, member.id);
    const auto add = [&](std::string_view work, std::optional<Duration> time) {
      if (!time) return;
      page->SampleSeconds({{"peer", member.name}, {"work", work}},
                          static_cast<uint64_t>(time->count()));
    };
    add("read", times.read);
    add("write", times.write);
  }
  page->Family(
      "eddy_peer_slow", "gauge",
      "1 while this node considers the member slow and asks other replicas first. Label: peer.");
  for (const ring::Member& member : layout.members()) {
    page->Sample({{"peer", member.name}}, node.AnswerTimesOf(moment, member.id).slow ? 1 : 0);
  }
}

void AddHints(MetricsPage* page, const MonitoredParts& parts,
              uint64_t storage::HintUsage::* figure) {
  const ring::LayoutHistory* layouts = parts.cluster.layouts();
  for (const auto& [owner, usage] : parts.shard.store().turns().hints().usage()) {
    const ring::Member* member = layouts == nullptr ? nullptr : layouts->newest().Find(owner);
    page->Sample({{"peer", member == nullptr ? owner.ToHex() : member->name}}, usage.*figure);
  }
}

void AddTableSizes(MetricsPage* page, const MonitoredParts& parts) {
  std::vector<TableSize> tables;
  for (const TableSize& each : parts.shard.node().Tables()) tables.push_back(each);
  for (const TableSize& each : parts.cluster.Tables()) tables.push_back(each);
  tables.push_back({"followers", parts.listeners.change_subscribers(), ChangeHub::kFollowersMax});
  page->Family("eddy_table_entries", "gauge",
               "Entries in each of the node's bounded internal tables. Label: table.");
  for (const TableSize& each : tables) page->Sample({{"table", each.table}}, each.size);
  page->Family("eddy_table_entries_limit", "gauge",
               "Maximum number of entries in each bounded internal table. Label: table.");
  for (const TableSize& each : tables) page->Sample({{"table", each.table}}, each.most);
}

void AddConnections(MetricsPage* page, const MonitoredParts& parts) {
  uint64_t unsent = 0;
  for (const auto& port : parts.listeners.ports()) unsent += port->unsent_bytes();
  page->Family("eddy_unsent_bytes", "gauge",
               "Bytes queued on sockets and not yet sent. Label: to (clients or peers).");
  page->Sample({{"to", "clients"}}, unsent);
  page->Sample({{"to", "peers"}}, parts.peers.transport().unsent_bytes());
  page->Family("eddy_client_connections", "gauge",
               "Open client connections per listener. Label: door.");
  for (const auto& port : parts.listeners.ports()) {
    page->Sample({{"door", port->door()}}, port->connections());
  }
  page->Gauge(
      "eddy_client_connections_limit",
      "Maximum client connections on all listeners together, derived from the limit on open files.",
      parts.listeners.tcp().connections_max);
}

void AddBackgroundWork(MetricsPage* page, const MonitoredParts& parts) {
  const node::NodeReport report = parts.shard.node().Describe();
  page->Gauge("eddy_background_in_flight",
              "Background operations in progress, such as repair and hinted handoff.",
              report.background_in_flight);
  page->Gauge("eddy_background_percent",
              "Percentage of its configured rate that background work may use. Falls when client "
              "latency rises.",
              parts.shard.node().background_percent());
  page->Gauge(
      "eddy_transfers",
      "Partition transfers that this node needs from former replicas for the newest layout.",
      report.fills);
  page->Gauge("eddy_transfers_done", "Completed transfers among eddy_transfers.", report.filled);
  page->Gauge("eddy_handing_over",
              "1 while this node still stores data that has been assigned to other nodes.",
              parts.shard.node().handed_over() ? 0 : 1);
}

void AddMemoryAccounts(MetricsPage* page, const MonitoredParts& parts) {
  struct AccountUse {
    std::string_view name;
    uint64_t bytes;
    uint64_t bytes_max;
  };
  Shard& shard = parts.shard;
  const MemoryPlan& plan = shard.plan();
  const storage::Turns& turns = shard.store().turns();
  const storage::EngineUsage engine = parts.engine.Usage();
  const std::vector<AccountUse> accounts = {
      {"engine", engine.cache_bytes, engine.cache_bytes_max},
      {"record_cache", turns.cache().bytes(), turns.cache().capacity()},
      {"changes", shard.changes().bytes(), plan.changes},
      {"requests", shard.admission().request_bytes(), plan.requests},
      {"forwarded_writes", shard.admission().forwarded_bytes(), plan.requests},
      {"large_records", shard.LargeRecordBytes(), plan.program_records() + plan.large_reads()},
      {"peer_queues", parts.peers.transport().unsent_bytes(), plan.peer_queues()},
      {"store_writes", turns.bytes_waiting(), plan.store_writes()},
      {"score_orders", shard.node().Describe().score_order_bytes, plan.score_orders()},
      {"timers", parts.listeners.key_watch().usage().memory_bytes, plan.timers()},
      {"tracked_keys", parts.listeners.tracking().bytes(), plan.tracked_keys()},
      {"client_buffers", parts.listeners.tcp().client_memory->bytes(), plan.client_buffers()},
      {"client_state", parts.listeners.state_memory().bytes(), plan.client_state()}};
  page->Family("eddy_memory_account_bytes", "gauge",
               "Memory charged to each account. A running request is charged an estimate, and "
               "may count in several accounts. Label: account.");
  for (const AccountUse& each : accounts) page->Sample({{"account", each.name}}, each.bytes);
  page->Family("eddy_memory_account_limit_bytes", "gauge",
               "Budget of each account, which large requests may exceed. The caches' budgets fall "
               "while large records are in use. Label: account.");
  for (const AccountUse& each : accounts) page->Sample({{"account", each.name}}, each.bytes_max);
}

}  // namespace

std::string NodeMetrics(const ProcessContext& context, const MonitoredParts& parts,
                        const wire::NodeStatus& status, bool with_names) {
  const Config& config = context.config;
  MetricsPage page;
  AddStatus(&page, status);
  AddLatencies(&page, parts.shard.latencies());
  page.Family(
      "eddy_loop_busy_seconds", "histogram",
      "Duration of event-loop iterations. New requests wait until the current iteration ends.");
  page.Sample({}, parts.loop.busy_us());
  page.Family("eddy_sync_seconds", "histogram", "Duration of syncs of the write-ahead log.");
  page.Sample({}, parts.shard.store().sync_us());

  AddProcess(&page);
  AddEngine(&page, &parts.engine);
  if (config.engine == EngineKind::kRocksDb) {
    if (const auto disk = DiskOf(config.data_dir)) {
      page.Gauge("eddy_disk_bytes", "Size of the file system that holds the data directory.",
                 disk->bytes);
      page.Gauge("eddy_disk_free_bytes",
                 "Space available to the node on the file system that holds the data directory.",
                 disk->bytes_free);
    }
  }
  page.Gauge("eddy_record_cache_bytes", "Memory used by the record cache in front of RocksDB.",
             parts.shard.store().turns().cache().bytes());
  page.Gauge("eddy_record_cache_records", "Number of records in the record cache.",
             parts.shard.store().turns().cache().records());

  page.Gauge("eddy_log_row_bytes",
             "Size of the row that the last vote of a replicated log carried; the largest among "
             "the logs that this node leads.",
             parts.shard.node().Describe().log_row_bytes);
  page.Gauge("eddy_followed_changes_bytes",
             "Memory used to track changed keys for change-feed subscribers.",
             parts.shard.changes().bytes());

  page.Family("eddy_queue_length", "gauge",
              "Storage operations that wait for a disk read or a sync. Label: queue.");
  page.Sample({{"queue", "reads"}}, parts.shard.store().turns().reads_waiting());
  page.Sample({{"queue", "syncs"}}, parts.shard.store().turns().writes_waiting());
  AddTableSizes(&page, parts);
  page.Gauge("eddy_memory_limit_bytes", "Memory budget of the process (memory_limit).",
             parts.shard.plan().limit);
  AddMemoryAccounts(&page, parts);
  page.Family("eddy_request_memory_bytes", "gauge",
              "Memory held by client requests. Label: of (taken: received but not started; "
              "under_way: started, until the reply is ready).");
  page.Sample({{"of", "taken"}}, parts.shard.memory().taken.bytes());
  page.Sample({{"of", "under_way"}}, parts.shard.memory().under_way.bytes());
  page.Gauge("eddy_request_memory_limit_bytes",
             "Limit for each kind of eddy_request_memory_bytes. At the limit, clients are slowed "
             "down and then refused.",
             parts.shard.memory().taken.bytes_max());
  const ClientMemory& client_memory = *parts.listeners.tcp().client_memory;
  page.Gauge("eddy_client_buffer_bytes",
             "Memory held for clients that are behind: unread output, and input that waits.",
             client_memory.bytes());
  page.Gauge("eddy_client_buffer_limit_bytes",
             "Limit for eddy_client_buffer_bytes. Above it, the largest consumers are closed.",
             client_memory.bytes_max());
  page.Gauge("eddy_requests_parked", "Client requests that are waiting for memory.",
             parts.shard.requests_waiting());
  page.Gauge("eddy_clock_error_seconds",
             "How far this node's clock is from the time that most machines agree on. 0 while the "
             "difference is below 10 s.",
             static_cast<uint64_t>(std::abs(parts.cluster.clock().error().count() / 1000)));
  AddConnections(&page, parts);
  AddBackgroundWork(&page, parts);
  AddAnswerTimes(&page, parts.shard.node(), context.clock.Read());
  AddBucketRequests(&page, parts, with_names);
  AddDatabaseLeaders(&page, parts.shard.node());
  if (with_names) AddStaleness(&page, parts.shard.node().staleness());
  page.Family("eddy_hint_keys", "gauge",
              "Keys stored on this node as hints for an unreachable replica. Label: peer.");
  AddHints(&page, parts, &storage::HintUsage::rows);
  page.Family("eddy_hint_keys_without_value", "gauge",
              "Hinted keys that are stored without a value, because of hint_bytes_max. Label: "
              "peer.");
  AddHints(&page, parts, &storage::HintUsage::notes);
  page.Family("eddy_hint_bytes", "gauge",
              "Size of the hints stored on this node for an unreachable replica. Label: peer.");
  AddHints(&page, parts, &storage::HintUsage::bytes);
  return page.text();
}

}  // namespace eddy::server
