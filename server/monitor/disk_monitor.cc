#include "server/monitor/disk_monitor.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <utility>

#include <fmt/core.h>

#include "server/insight/verdict/cluster_verdict.h"
#include "storage/damage.h"

namespace eddy::server {

namespace {

std::string FullMarkOf(const Config& config) { return config.data_dir + "/WAS-FULL"; }

}  // namespace

std::optional<DiskFigures> UsableDiskOf(const std::string& directory) {
  struct statvfs disk{};
  if (::statvfs(directory.c_str(), &disk) != 0 || disk.f_blocks == 0) return std::nullopt;
  const uint64_t used = disk.f_blocks - disk.f_bfree;
  return DiskFigures{.bytes = std::max<uint64_t>((used + disk.f_bavail) * disk.f_frsize, 1),
                     .bytes_free = disk.f_bavail * disk.f_frsize};
}

DiskMonitor::DiskMonitor(const ProcessContext& context, NodeEvents* events,
                         std::optional<MonotonicTime> reopened_at)
    : context_(context),
      events_(*events),
      reopened_at_(reopened_at),
      lost_records_(context.config.data_dir) {
  has_full_mark_ = ::access(FullMarkOf(context.config).c_str(), F_OK) == 0;
  if (has_full_mark_) full_at_ = context.monotonic();
}

void DiskMonitor::NoteVerification(std::optional<MonotonicTime> equal_since) {
  if (!has_full_mark_ || out_of_space() || WasFullSince(equal_since)) return;
  ::unlink(FullMarkOf(context_.config).c_str());
  has_full_mark_ = false;
}

void DiskMonitor::NoteFreeSpace(uint64_t percent, bool exhausted) {
  free_percent_ = percent;
  const uint64_t reserve = context_.config.disk_reserve_percent;
  const bool was_short = out_of_space();
  below_reserve_ = reserve > 0 && percent < reserve + (below_reserve_ ? kResumePercent : 0);
  exhausted_ = exhausted;
  if (was_short || out_of_space()) full_at_ = context_.monotonic();
  // An empty file needs no free block.
  if ((was_short || out_of_space()) && !has_full_mark_)
    has_full_mark_ = std::ofstream(FullMarkOf(context_.config)).is_open();
  if (out_of_space() == was_short) return;
  if (was_short) {
    context_.log.Log(LogLevel::kInfo,
                     fmt::format("{} % of the disk of {} are free: taking writes again", percent,
                                 context_.config.data_dir));
    return;
  }
  context_.log.Log(
      LogLevel::kError,
      fmt::format("{}: this node refuses writes other than deletes; reads continue, and the other "
                  "nodes keep hints for it; delete keys or free some disk space, and it resumes "
                  "by itself",
                  DescribeShortage()));
}

std::string DiskMonitor::DescribeShortage() const {
  if (!below_reserve_) {
    return fmt::format("the disk of {} is full, apart from the space that deletes need",
                       context_.config.data_dir);
  }
  return fmt::format(
      "only {} % of the disk of {} are free, and {} % are kept in reserve (disk_reserve_percent)",
      free_percent_, context_.config.data_dir, context_.config.disk_reserve_percent);
}

bool DiskMonitor::UpdateRefusal(const storage::EngineHealth& health) {
  std::string reason;
  if (health.refuses_writes) {
    reason = fmt::format("the store takes no writes until it can write its files again: {}",
                         health.refuses_writes->text);
  } else if (out_of_space()) {
    reason = fmt::format("{}; free some disk space, delete keys, or add nodes", DescribeShortage());
  }
  const bool spared =
      std::exchange(spares_caches_, below_reserve_ && !exhausted_ && !health.refuses_writes);
  if (reason == refusal_reason_) return spared != spares_caches_;
  if (refusal_reason_.empty()) events_.Note("unwritable", "refuses writes: " + reason);
  if (reason.empty()) events_.Note("writable", "takes writes again");
  refusal_reason_ = std::move(reason);
  return true;
}

std::optional<Error> DiskMonitor::refusal() const {
  if (refusal_reason_.empty()) return std::nullopt;
  return Error{Code::kUnavailable,
               fmt::format("node {}: {}", context_.config.name, refusal_reason_)};
}

void DiskMonitor::NoteCorruptRecords(size_t ranges, size_t partitions) {
  const size_t before = std::exchange(corrupt_ranges_, ranges);
  if (ranges > before) {
    if (before == 0) events_.Note("damaged", "has found corrupt records");
    context_.limited_log.Log(
        context_.monotonic(), "damage", LogLevel::kError,
        fmt::format("records on the disk are corrupt: this node serves no reads for {} of {} hash "
                    "slots, in {} partitions, until it has compared them with any other replicas; "
                    "check the disk",
                    ranges, 1 << storage::kTokenRangeBits, partitions));
  } else if (ranges == 0 && before > 0) {
    NoteEndOfRepair();
  }
}

void DiskMonitor::NoteUnrepairable(const Unrepairable& unrepairable) {
  unrepairable_ = unrepairable;
  if (unrepairable.buckets.empty()) return;
  const std::string text = fmt::format(
      "has lost records to corruption, and no other replica has those of {}: restore them with "
      "'eddyctl backup restore'",
      insight::SayBuckets(unrepairable.buckets, unrepairable.buckets.size()));
  events_.Note("records_lost", text);
  context_.limited_log.Log(context_.monotonic(), "lost records", LogLevel::kError,
                           "this node " + text);
  if (const Status added = lost_records_.Add(unrepairable); !added) {
    context_.log.Log(LogLevel::kError,
                     fmt::format("a restart may hide this loss: {}", added.error().text));
  }
}

void DiskMonitor::NoteEndOfRepair() {
  const Unrepairable left = std::exchange(unrepairable_, Unrepairable());
  // What corrupt files have cost is known only after they have been rewritten.
  if (reported_corrupt_files_) return;
  if (!left.buckets.empty()) {
    context_.log.Log(LogLevel::kWarning,
                     "this node serves all hash slots again, without the records that it has lost");
  } else if (left.needs_other_regions) {
    context_.log.Log(LogLevel::kWarning,
                     "this node serves all hash slots again, but lacks corrupt records until "
                     "anti-entropy has copied them from another region");
  } else {
    events_.Note("mended", "has repaired all corrupt records");
    context_.log.Log(LogLevel::kInfo,
                     "all corrupt records have been repaired from the other replicas");
  }
}

bool DiskMonitor::RequestSalvage(storage::Engine* engine, MonotonicTime now) {
  const std::optional<Error> damaged = engine->Health().damaged;
  if (!damaged || std::exchange(reported_corrupt_files_, true)) return false;
  LogSink& log = context_.log;
  if (reopened_at_ && now - *reopened_at_ < kSalvageAgainAfter) {
    log.Log(LogLevel::kError,
            fmt::format("files are corrupt again, right after they were rewritten ({}): replace "
                        "the disk, and start this node with an empty directory and --replace {}",
                        damaged->text, context_.config.name));
    return false;
  }
  if (const Status asked = engine->AskForSalvage(); !asked) {
    log.Log(LogLevel::kError, fmt::format("files are corrupt ({}), and cannot be rewritten: {}",
                                          damaged->text, asked.error().text));
    return false;
  }
  log.Log(LogLevel::kError, fmt::format("files are corrupt ({}): this node reopens its data "
                                        "directory to rewrite them without the lost records",
                                        damaged->text));
  return true;
}

}  // namespace eddy::server
