#include "server/monitor/monitor.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <string_view>
#include <utility>

#include "ring/machine.h"
#include "server/config/cluster_buckets.h"
#include "server/config/version.h"
#include "server/insight/verdict/health.h"
#include "server/memory/allocator.h"
#include "server/metrics/process_figures.h"
#include "server/monitor/bucket_rules.h"
#include "server/monitor/node_metrics.h"
#include "server/runtime/detached_call.h"

namespace eddy::server {

namespace {

// A healthy machine comes nowhere near these.
constexpr Duration kLoopHangs = std::chrono::seconds(2);
constexpr Duration kSyncHangs = std::chrono::seconds(10);
// A node that has just started does not know yet whether its clock is wrong.
constexpr Duration kClocksComparedAfter = std::chrono::seconds(10);

uint64_t WholeSecondsOf(Duration duration) {
  return static_cast<uint64_t>(duration / std::chrono::seconds(1));
}

// The members of the layout that reads use and of the newest one, and the replicas of each
// partition.
void AddMembersToStatus(const MonitoredParts& parts, wire::NodeStatus* status) {
  const node::Node& node = parts.shard.node();
  const ring::Layout& read = node.layout();
  const ring::LayoutHistory* layouts = parts.cluster.layouts();
  const ring::Layout& newest = layouts != nullptr ? layouts->newest() : read;
  status->layout_newest = newest.version();
  // In the order of their ids, those of either.
  std::map<NodeId, std::pair<const ring::Member*, const ring::Member*>> members;
  // In the node's own copy the members of other regions have no weight.
  const ring::Layout* const whole = layouts != nullptr ? layouts->Find(read.version()) : nullptr;
  const ring::Layout& first = whole != nullptr ? *whole : read;
  // A blend of layouts has members that its first one lacks, and none that have departed.
  for (const ring::Member& member : read.members()) {
    const ring::Member* const at_first = first.Find(member.id);
    members[member.id].first = member.weight == 0 && at_first != nullptr ? at_first : &member;
  }
  for (const ring::Member& member : newest.members()) members[member.id].second = &member;
  std::map<NodeId, uint32_t> places;
  for (const auto& [id, known] : members) {
    const auto& [before, now] = known;
    const ring::Member& member = now != nullptr ? *now : *before;
    const ring::Doors* doors = parts.peers.transport().DoorsOf(id);
    places.emplace(id, static_cast<uint32_t>(status->members.size()));
    status->members.push_back({.id = id,
                               .name = member.name,
                               .zone = member.zone,
                               .weight = before != nullptr ? before->weight : 0,
                               .doors = doors != nullptr ? *doors : member.doors,
                               .reachable = id == node.id() || node.Reachable(id),
                               .standing = now == nullptr              ? wire::Standing::kRemoved
                                           : now->leaving              ? wire::Standing::kLeaving
                                           : first.Find(id) == nullptr ? wire::Standing::kJoining
                                                                       : wire::Standing::kMember,
                               .region = member.region});
  }
  for (uint32_t i = 0; i < read.partition_count(); ++i) {
    const ring::PartitionId partition{i};
    for (const ring::MemberIndex owner :
         read.PreferenceList(partition, insight::kReplicasDefault)) {
      status->owners.push_back(places.at(read.member(owner).id));
    }
    if (read.member(read.OwnerOf(partition)).id == node.id()) ++status->partitions_owned;
  }
}

void AddRegionsToStatus(const MonitoredParts& parts, Now now, wire::NodeStatus* status) {
  const ring::LayoutHistory* const layouts = parts.cluster.layouts();
  if (layouts == nullptr || !layouts->has_regions()) return;
  const ring::Layout& newest = layouts->newest();
  const node::RegionsReport report = parts.shard.node().ReportRegions(now);
  for (const ring::Layout::Region& region : newest.regions()) {
    status->regions.push_back(region.name());
    if (ring::HasRegion(report.replaced_homes, region.id())) {
      status->replaced_homes.push_back(region.name());
    }
  }
  for (const node::RegionsReport::Link& link : report.links) {
    const ring::Layout::Region* const from = newest.FindRegion(link.from);
    const ring::Layout::Region* const to = newest.FindRegion(link.to);
    if (from == nullptr || to == nullptr) continue;
    wire::RegionLink& shown =
        status->links.emplace_back(wire::RegionLink{.from = from->name(),
                                                    .to = to->name(),
                                                    .outbox_bytes = link.outbox_bytes,
                                                    .has_gap = link.has_gap});
    if (link.lag) shown.lag_ms = std::chrono::ceil<std::chrono::milliseconds>(*link.lag).count();
  }
}

using AddCounter = std::function<void(std::string name, uint64_t value)>;

void AddRedisCounters(const Listeners& listeners, MonotonicTime now, const AddCounter& add) {
  const TimerUsage timers = listeners.key_watch().usage();
  add("expiry_timers_dropped", timers.dropped);
  add("now_expiry_timer_file_bytes", timers.file_bytes);
  add("dbsize_walks", listeners.counting_limit().exceeded);
  add("tracked_keys_evicted", listeners.tracking().evictions());
  add("subscriptions_unordered", listeners.subscriptions().unordered());
  add("busy_connection_turns", listeners.turns().turns_taken());
  const ScriptTimeLimit& scripts = listeners.script_time();
  add("scripts_timed_out", scripts.timeouts());
  add("now_script_timed_out_recently", scripts.HasRecentTimeout(now) ? 1 : 0);
}

void AddStoreCounters(const Shard& shard, const AddCounter& add) {
  const storage::Turns::Counters& store = shard.store().turns().counters();
  add("now_store_reads_waiting", shard.store().turns().reads_waiting());
  add("store_verbs", store.verbs);
  add("store_disk_reads", store.disk_reads);
  add("store_commits", store.commits);
  add("store_syncs", store.syncs);
  add("store_refused_busy", store.refused_busy);
  add("hints_refused", shard.store().turns().hints().refused());
  uint64_t hinted_keys = 0;
  for (const auto& [owner, usage] : shard.store().turns().hints().usage())
    hinted_keys += usage.rows;
  add("now_hinted_keys", hinted_keys);
  add("hints_dropped", shard.store().turns().hints().dropped());
  add("store_refused_no_room", store.refused_no_room);
}

void AddUndoCounters(const storage::UndoLog& undo, uint64_t bytes, const AddCounter& add) {
  const storage::HistoryClock& history = undo.state().clock;
  const Duration window =
      history.EndOf(undo.tick()) - history.EndOf(undo.OldestSince().value_or(undo.tick()));
  add("now_undo_bytes", bytes);
  add("now_undo_window_seconds", WholeSecondsOf(std::max(window, Duration::zero())));
  add("now_undo_shortened", undo.IsShortened() ? 1 : 0);
}

}  // namespace

Monitor::Monitor(const ProcessContext& context, const MonitoredParts& parts, const Start& start)
    : context_(context),
      parts_(parts),
      started_at_(start.at),
      events_(context),
      disk_(context, &events_, start.reopened ? std::optional(start.at) : std::nullopt),
      last_backup_(context.config.engine == EngineKind::kMemory ? "" : context.config.data_dir),
      writer_names_(context.config.engine == EngineKind::kMemory ? "" : context.config.data_dir),
      undo_keeper_(&parts.shard.undo(), &parts.engine, context.loop),
      readiness_(&context.log),
      refusals_(&context.limited_log) {
  events_.NoteStart(start.after_crash);
  // Not left to Tick, because a node without other replicas clears the damage at once.
  CheckCorruptRecords(start.damaged);
  if (parts.compactor != nullptr) {
    reclaimer_.emplace(SpaceReclaimer::Parts{
        .compactor = *parts.compactor,
        .release_expired = [this] { parts_.shard.node().ReleaseExpired(); },
        .releases_expired = [this] { return parts_.shard.node().releases_expired(); },
        .revision = [this] { return parts_.engine.Revision(); },
        .leftover_mark = [this] { return parts_.shard.node().LeftoverMark(); },
        .has_leftovers = [this](uint64_t mark) { return parts_.shard.node().HasLeftovers(mark); },
        .drop_undo_pages = [this](bool keeps_history) { undo_keeper_.Purge(keeps_history); },
        .drops_undo_pages =
            [this] {
              return undo_keeper_.is_removing() && !parts_.engine.Health().refuses_writes;
            }});
  }
  MeasureDisk();
  UpdateWriteRefusal();
  StartWatchdog();
}

void Monitor::StartWatchdog() {
  // A timer wakes the loop many times a second, so it iterates even when nothing happens.
  HangJudge loop("the event loop has stalled",
                 "requests, replies and gossip wait. It runs a slow script, is blocked in a call, "
                 "or gets no CPU time: SLOWLOG, top -H and gdb -p show which",
                 kLoopHangs);
  HangJudge sync(
      "a sync of the write-ahead log has been under way",
      "writes wait for it. Look at the disk (iostat -x 1, dmesg); replace the node if it "
      "is failing",
      kSyncHangs);
  std::vector<Watchdog::Watched> watched;
  watched.push_back({std::move(loop), [this] { return parts_.loop.last_round(); }});
  watched.push_back({std::move(sync), [this] { return parts_.shard.store().sync_since(); }});
  watchdog_ = std::make_unique<Watchdog>(std::move(watched), &context_.log,
                                         Watchdog::Options{.now = Moment});
}

void Monitor::Sample(MonotonicTime now) {
  refusals_.Look(now, wire::AddUp(parts_.shard.node().Counters(), parts_.cluster.Counters()));
  MeasureDisk();
  disk_.NoteVerification(parts_.shard.node().equal_since());
  if (parts_.engine.Health().refuses_writes && !disk_.out_of_space()) ++engine_failures_;
  if (parts_.shutdown.serving()) ReclaimSpace(now);
  const uint64_t resident_bytes = ResidentBytes().value_or(0);
  if (resident_bytes > parts_.shard.plan().limit) {
    ++memory_returns_;
    ReturnFreedMemory();
  }
  RequestHistory::Resources resources{.processor_us = ProcessorMicroseconds(),
                                      .resident_bytes = resident_bytes};
  if (context_.config.engine != EngineKind::kMemory)
    resources.disk_free_percent = disk_.free_percent();
  request_history_.Tick(now, parts_.shard.latencies(), resources);
}

cluster::DiskUse Monitor::MeasuredDiskUse() const {
  if (context_.config.engine == EngineKind::kMemory) return {};
  const uint64_t reserve = space_.bytes / 100 * context_.config.disk_reserve_percent;
  return {.data_bytes = parts_.engine.Estimate().data_bytes,
          .free_bytes = std::max(space_.bytes_free, reserve + 1) - reserve};
}

void Monitor::ReclaimSpace(MonotonicTime now) {
  const uint64_t scarce_percent = context_.config.disk_reserve_percent + UndoKeeper::kMarginPercent;
  const bool was_shortened = parts_.shard.undo().IsShortened();
  const uint64_t wanted_bytes =
      space_.bytes * (context_.config.disk_reserve_percent + DiskMonitor::kResumePercent) / 100;
  const auto cores = std::ranges::count_if(
      parts_.shard.node().layout().members(), [this](const ring::Member& member) {
        return ring::MachineOf(member.name) == ring::MachineOf(context_.config.name);
      });
  undo_keeper_.Tick(
      now, {.doubts_time =
                parts_.cluster.clock().is_uncertain() || now - started_at_ < kClocksComparedAfter,
            .lacks_space = disk_.out_of_space() || disk_.free_percent() < scarce_percent,
            .refuses_writes = disk_.out_of_space(),
            .compacts = parts_.compactor != nullptr && parts_.compactor->Progress().running,
            .holds_checkpoint = holds_checkpoint_,
            .disk_bytes = space_.bytes,
            .missing_bytes = wanted_bytes - std::min(wanted_bytes, space_.bytes_free),
            .cores = std::max<uint64_t>(static_cast<uint64_t>(cores), 1)});
  if (!was_shortened && parts_.shard.undo().IsShortened()) {
    context_.log.Log(
        LogLevel::kWarning,
        "the disk is nearly full, so this node drops the oldest history of the buckets "
        "with point_in_time: free some disk space, or lower undo_hours");
  }
  if (!reclaimer_) return;
  reclaimer_->Tick(now, disk_.refusal().has_value() || undo_keeper_.wants_compaction());
  if (parts_.cluster.layouts() == nullptr || parts_.cluster.layouts()->live().size() > 1) return;
  const std::vector<wire::Counter> counters = parts_.shard.node().Counters();
  reclaimer_->NoteHandover(std::ranges::find(counters, "handed_over", &wire::Counter::name)->value,
                           parts_.engine.Estimate().data_keys);
}

void Monitor::CheckCorruptRecords(const std::vector<storage::TokenRange>& dropped) {
  const node::Node& node = parts_.shard.node();
  const node::HealthFigures health = node.health_figures();
  const size_t ranges = health.damaged_ranges;
  const bool is_new = ranges > 0 && !disk_.has_corrupt_records();
  disk_.NoteCorruptRecords(ranges, ranges == 0 ? 0 : health.damaged_partitions);
  // Rewriting a corrupt file may yet save all its records.
  if (!is_new || (dropped.empty() && parts_.engine.Health().damaged)) return;
  const auto rules =
      BucketRulesOf(parts_.cluster.layouts(), parts_.shard.buckets(), BucketNaming::kShown);
  if (rules) disk_.NoteUnrepairable(FindUnrepairable(*rules, node.id(), dropped));
  // Until the loss is marked, only the damage keeps the dropped records from reading as absent.
  if (!disk_.lost_records().dropped().empty()) parts_.shard.node().HoldRepairs(true);
}

void Monitor::CheckMissedRemoval() {
  const node::Node& node = parts_.shard.node();
  const bool has_missed = node.health_figures().has_missed_removal;
  if (std::exchange(has_missed_removal_, has_missed) == has_missed) return;
  std::string_view reason;
  const bool is_stopped = has_missed && !node.Ready(&reason);
  const std::string kind = is_stopped ? "missed_removal" : "serves_again";
  const std::string text =
      is_stopped
          ? fmt::format("serves nothing: {}", reason)
          : "serves again, because no member claims a removal of tombstones that it has missed";
  events_.Note(kind, text);
  context_.limited_log.Log(context_.monotonic(), kind,
                           is_stopped ? LogLevel::kError : LogLevel::kInfo, "this node " + text);
}

void Monitor::CheckOutdatedDisk() {
  CheckMissedRemoval();
  if (has_missed_removal_) return;
  const bool is_outdated = parts_.shard.node().health_figures().has_outdated_disk;
  if (std::exchange(has_outdated_disk_, is_outdated) == is_outdated) return;
  const std::string kind = is_outdated ? "outdated_disk" : "caught_up";
  const std::string text =
      is_outdated ? "runs on an old snapshot or copy of its data directory: it neither votes nor "
                    "serves reads until it has caught up, which needs all other replicas to be up"
                  : "has caught up with the other replicas, and votes again";
  events_.Note(kind, text);
  context_.limited_log.Log(context_.monotonic(), kind,
                           is_outdated ? LogLevel::kError : LogLevel::kInfo, "this node " + text);
}

void Monitor::Tick(MonotonicTime now) {
  if (parts_.peers.transport().is_second_copy()) parts_.shard.node().Exclude(kSecondCopyRefusal);
  CheckOutdatedDisk();
  if (!has_outdated_disk_) CheckCorruptRecords({});
  // Not left to Sample, because writes use up the released ballast in less than a second.
  if (parts_.compactor != nullptr && parts_.compactor->NeedsRemainingSpace() != disk_.exhausted()) {
    MeasureDisk();
  }
  UpdateWriteRefusal();
  if (readiness_.Note(now, WhyNotReady())) {
    const auto warning = parts_.exposure.WarnOfShutOutClients();
    if (warning) context_.log.Log(LogLevel::kWarning, *warning);
  }
}

void Monitor::RefreshWriterNames(Inspector* thread) {
  const node::Node& node = parts_.shard.node();
  WriterNames::Sources sources{
      .own_actor = node.actor(), .own_name = context_.config.name, .members = {}};
  if (const ring::LayoutHistory* const layouts = parts_.cluster.layouts()) {
    for (const ring::Layout& layout : layouts->live()) {
      for (const ring::Member& member : layout.members()) sources.members[member.id] = member.name;
    }
  }
  for (const TableSize& table : node.Tables()) {
    if (table.table == "witnessed-leases") sources.witnessed_count = table.size;
  }
  writer_names_.Refresh(std::move(sources), thread);
}

void Monitor::MeasureDisk() {
  if (context_.config.engine == EngineKind::kMemory) return;
  const auto space = UsableDiskOf(context_.config.data_dir);
  if (!space) return;
  space_ = *space;
  if (parts_.faults != nullptr && parts_.faults->machine().disk_full) space_.bytes_free = 0;
  disk_.NoteFreeSpace(space_.bytes_free * 100 / space_.bytes,
                      parts_.compactor != nullptr && parts_.compactor->NeedsRemainingSpace());
}

void Monitor::UpdateWriteRefusal() {
  if (!disk_.UpdateRefusal(parts_.engine.Health())) return;
  parts_.shard.RefuseWrites(disk_.refusal(), disk_.spares_caches());
}

std::optional<std::string> Monitor::WhyNotReady() const {
  if (!parts_.shutdown.serving()) return "stopping";
  if (const auto& failure = parts_.shard.store().turns().failure()) return failure->text;
  if (const auto health = parts_.engine.Health(); health.refuses_writes) {
    return health.refuses_writes->text;
  }
  std::string_view why;
  if (parts_.shard.node().Ready(&why)) return std::nullopt;
  return std::string(why);
}

wire::NodeStatus Monitor::Status() const {
  const node::Node& node = parts_.shard.node();
  const MonotonicTime now = context_.monotonic();
  wire::NodeStatus status{.cluster = context_.config.cluster,
                          .software = Software(),
                          .node = node.id(),
                          .name = context_.config.name};
  const std::optional<std::string> not_ready = WhyNotReady();
  status.ready = !not_ready;
  const wire::Candidacy candidacy = node.CandidacyOf(node.id());
  status.penalty = candidacy.penalty;
  status.store_failed = candidacy.store_failed;
  const char* const disk_fault =
      node.health_figures().has_outdated_disk ? "its disk is outdated" : "a sync of its disk hangs";
  status.reason = not_ready.value_or(status.store_failed ? disk_fault : "");
  for (const auto& [name, bucket] : node.buckets().named()) {
    const auto leaders = bucket.log ? node.LeadersOf(name) : std::nullopt;
    if (leaders && leaders->elected == node.id()) status.leads.push_back(name);
  }
  status.uptime_seconds = WholeSecondsOf(now - started_at_);
  status.layout_version = node.layout().version();
  status.partitions = node.layout().partition_count();
  AddMembersToStatus(parts_, &status);
  AddRegionsToStatus(parts_, context_.clock.Read(), &status);
  status.clock_error_ms = parts_.cluster.clock().error().count();
  const storage::EngineEstimate estimate = parts_.engine.Estimate();
  status.keys_estimate = estimate.data_keys;
  status.data_bytes = estimate.data_bytes;
  status.operations_in_flight = node.operations_in_flight();
  if (const auto since = node.equal_since(); since && *since <= now) {
    status.equal_seconds_ago = WholeSecondsOf(now - *since);
  }
  status.counters = Counters();
  return status;
}

std::optional<insight::BucketRules> Monitor::BucketRules() const {
  return BucketRulesOf(parts_.cluster.layouts(), parts_.shard.buckets(), BucketNaming::kHidden);
}

std::vector<wire::Counter> Monitor::Counters() const {
  const Shard& shard = parts_.shard;
  std::vector<wire::Counter> counters =
      wire::AddUp(shard.node().Counters(), parts_.cluster.Counters());
  counters =
      wire::AddUp(std::move(counters), {{.name = "store_errors", .value = engine_failures_}});
  const auto add = [&](std::string name, uint64_t value) {
    counters.push_back({.name = std::move(name), .value = value});
  };
  parts_.peers.AddCounters(&counters);
  if (const CallRelay* const relay = parts_.listeners.relay()) {
    add("relayed_calls", relay->calls_sent());
    add("relayed_calls_refused", relay->calls_refused());
  }
  add("now_io_uring", parts_.listeners.tcp().batch->uses_io_uring() ? 1 : 0);
  add("client_bytes_read", parts_.listeners.tcp().bytes_read);
  add("client_bytes_written", parts_.listeners.tcp().bytes_written);
  uint64_t accepted = 0;
  uint64_t refused = 0;
  for (const auto& port : parts_.listeners.ports()) {
    accepted += port->accepted();
    refused += port->refused();
  }
  add("client_requests_too_late", shard.too_late());
  add("client_requests_crowded_out", shard.crowded_out());
  add("freed_memory_returned", memory_returns_);
  add("log_lines_dropped", parts_.log == nullptr ? 0 : parts_.log->lines_dropped());
  add("thread_starts_failed", FailedThreadStarts());
  const node::HealthFigures health = shard.node().health_figures();
  add("link_stalls", health.link_stalls);
  add("now_node_slow", health.is_slow ? 1 : 0);
  add("now_leaderless_databases", health.leaderless_databases);
  add("loop_hangs", watchdog_ == nullptr ? 0 : watchdog_->Hangs(0));
  add("sync_hangs", watchdog_ == nullptr ? 0 : watchdog_->Hangs(1));
  add("client_connections_accepted", accepted);
  add("client_connections_refused", refused);
  add("client_connections_evicted", parts_.listeners.tcp().evicted);
  AddRedisCounters(parts_.listeners, context_.monotonic(), add);
  add("logins_failed", parts_.authority.logins_failed());
  AddStoreCounters(shard, add);
  add("now_disk_free_percent", disk_.free_percent());
  add("now_out_of_room", disk_.out_of_space() ? 1 : 0);
  add("now_unverified_after_full_disk", disk_.WasFullSince(shard.node().equal_since()) ? 1 : 0);
  add("now_founded_apart", parts_.peers.transport().FoundedApart(context_.monotonic()).size());
  const node::NodeReport report = parts_.shard.node().Describe();
  add("now_promoted", report.is_promoted ? 1 : 0);
  add("now_open_to_clients", parts_.exposure.open_to_clients() ? 1 : 0);
  add("now_open_to_peers", parts_.exposure.open_to_peers() ? 1 : 0);
  if (const tls::NodeCertificates* certificates = parts_.tls.certificates()) {
    for (const auto& [name, value] : certificates->Gauges()) add(std::string(name), value);
  }
  add("now_damaged_partitions", health.damaged_partitions);
  const node::TreeProgress trees = report.tree_progress;
  add("now_held_up_tombstone_bytes", report.held_up_tombstone_bytes);
  add("now_trees_missing", report.trees_missing);
  add("now_trees_failing", trees.failing);
  add("now_tree_build_seconds",
      trees.began_at ? WholeSecondsOf(context_.monotonic() - *trees.began_at) : 0);
  add("now_tree_build_slot", ring::SlotOf(ring::Token{trees.token}));
  add("now_tree_build_percent", (trees.token << ring::kSlotBits) / (UINT64_MAX / 100));
  add("now_outdated_disk", health.has_outdated_disk ? 1 : 0);
  add("now_missed_removal", health.has_missed_removal ? 1 : 0);
  add("now_removal_round", health.removal_round);
  add("now_common_format", parts_.cluster.common_format());
  add("now_newest_format", storage::kFormatVersion);
  add("now_upgrade_held", parts_.cluster.IsUpgradeHeld() ? 1 : 0);
  add("now_lost_buckets", shard.node().buckets().CountLost());
  add("now_unfinished_restores", RestoresOf(parts_.cluster.settings()).size());
  add("now_requests_before_restore", shard.RequestsBeforeRestore());
  add("now_log_sweep_seconds", WholeSecondsOf(shard.node().SweepAge(context_.clock.Read().wall)));
  AddUndoCounters(shard.undo(), parts_.engine.UndoBytes(), add);
  for (wire::Counter& gauge : last_backup_.Gauges(context_.clock.Read().wall))
    counters.push_back(std::move(gauge));
  add("now_damaged_ranges", health.damaged_ranges);
  return counters;
}

std::string Monitor::Metrics(bool with_names) const {
  return NodeMetrics(context_, parts_, Status(), with_names) +
         last_backup_.BucketMetrics(context_.clock.Read().wall, with_names);
}

}  // namespace eddy::server
