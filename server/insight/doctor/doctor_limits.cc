#include "server/insight/doctor/doctor_limits.h"

#include <cstdint>

#include <fmt/core.h>

#include "base/text/figures.h"

namespace eddy::insight {

namespace {

// The counter's average growth a second, or zero in the node's first hour.
uint64_t LastingRateOf(const NodeFacts& node, const char* counter) {
  constexpr uint64_t kUptimeSecondsMin = 3600;
  if (!node.view.status || node.view.status->uptime_seconds < kUptimeSecondsMin) return 0;
  return CounterOf(node.view, counter).value_or(0) / node.view.status->uptime_seconds;
}

}  // namespace

void ExamineExpiryTimers(Diagnosis* diagnosis) {
  for (const NodeFacts& node : diagnosis->nodes()) {
    const uint64_t dropped = CounterOf(node.view, "expiry_timers_dropped").value_or(0);
    if (dropped == 0) continue;
    diagnosis->Warning(
        fmt::format("{} has had no room for {} of its expiry timers since it started, so their "
                    "keyspace events are late or missing",
                    node.view.member.name, dropped),
        "free disk space if its disk is full; otherwise raise memory_limit, or renew TTLs less "
        "often");
  }
}

void ExamineGarbageSchedule(Diagnosis* diagnosis) {
  constexpr uint64_t kBytesPerSecondMax = uint64_t{4} << 20;
  for (const NodeFacts& node : diagnosis->nodes()) {
    const uint64_t rate = LastingRateOf(node, "reap_live_bytes");
    if (rate < kBytesPerSecondMax) continue;
    diagnosis->Warning(
        fmt::format("{} reads {} of live records a second to find expired and deleted ones, "
                    "because their list does not fit in its memory",
                    node.view.member.name, FormatBytes(rate)),
        "raise memory_limit to 2 GiB, or spread the keys over more nodes");
  }
}

void ExamineHotLeaves(Diagnosis* diagnosis) {
  constexpr uint64_t kBytesPerSecondMax = 768 << 10;
  constexpr uint64_t kDaySeconds = 86'400;  // because one repair after a start reads much too
  for (const NodeFacts& node : diagnosis->nodes()) {
    const uint64_t rate = LastingRateOf(node, "sync_equal_bytes");
    if (rate < kBytesPerSecondMax || node.view.status->uptime_seconds < kDaySeconds) continue;
    diagnosis->Warning(
        fmt::format(
            "anti-entropy on {} has read {} of equal records a second since the node started",
            node.view.member.name, FormatBytes(rate)),
        "this is normal after a large repair. Otherwise split the large collection, hash tag or "
        "partition key that clients keep writing to, because each is compared as a whole");
  }
}

void ExamineReaders(Diagnosis* diagnosis) {
  constexpr uint64_t kWaitingMax = 8192;  // half of what a node accepts
  for (const NodeFacts& node : diagnosis->nodes()) {
    const uint64_t waiting = CounterOf(node.view, "now_store_reads_waiting").value_or(0);
    if (waiting < kWaitingMax) continue;
    diagnosis->Warning(
        fmt::format("{} reads wait for the disk of {}, which may make it miss writes", waiting,
                    node.view.member.name),
        "if this lasts, raise reader_threads in [storage] to 16, and restart the node");
  }
}

void ExamineScripts(Diagnosis* diagnosis) {
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (CounterOf(node.view, "now_script_timed_out_recently").value_or(0) == 0) continue;
    diagnosis->Warning(
        fmt::format(
            "{} has stopped a Lua script at its time limit within the last hour ({} since it "
            "started); such a script writes nothing, so a job queue may be stuck",
            node.view.member.name, CounterOf(node.view, "scripts_timed_out").value_or(0)),
        "find the script with SLOWLOG GET on the node that its client uses, and let it do less at "
        "a time, or raise the limit with CONFIG SET lua-time-limit MILLISECONDS");
  }
}

}  // namespace eddy::insight
