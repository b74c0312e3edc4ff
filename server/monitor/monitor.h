// Watches a running node (disk, memory, readiness, hangs) and describes it: its status for eddyctl
// and its metrics for Prometheus. While the disk cannot take writes, it has the shard refuse them
// and has disk space reclaimed. It also has old undo pages removed. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/metrics/request_history.h"
#include "server/monitor/disk_monitor.h"
#include "server/monitor/last_backup.h"
#include "server/monitor/monitored_parts.h"
#include "server/monitor/node_events.h"
#include "server/monitor/readiness_log.h"
#include "server/monitor/space_reclaimer.h"
#include "server/monitor/writer_names.h"
#include "server/peers/refusals.h"
#include "server/runtime/process_context.h"
#include "server/runtime/watchdog.h"
#include "server/store/undo_keeper.h"
#include "storage/damage.h"
#include "wire/hello.h"

namespace eddy::server {

class Monitor {
 public:
  struct Start {
    MonotonicTime at;
    bool after_crash = false;
    bool reopened = false;                          // by the same system process, for a salvage
    std::vector<storage::TokenRange> damaged = {};  // when the store was opened
  };

  // Records the start, checks the disk and starts the watchdog. `parts` live until Close.
  Monitor(const ProcessContext& context, const MonitoredParts& parts, const Start& start);

  // The checks that need a system call or much time. About once a second.
  void Sample(MonotonicTime now);
  cluster::DiskUse MeasuredDiskUse() const;
  // Learns the names of new writers, on that thread. About once a second.
  void RefreshWriterNames(Inspector* thread);
  // All other checks.
  void Tick(MonotonicTime now);
  // Ends its threads. The loop must run once more after it.
  void Close() {
    watchdog_.reset();
    undo_keeper_.Close();
  }

  wire::NodeStatus Status() const;
  // nullopt: the node is ready.
  std::optional<std::string> WhyNotReady() const;
  // Without the buckets' names.
  std::optional<insight::BucketRules> BucketRules() const;
  // In Prometheus' text format.
  std::string Metrics(bool with_names) const;

  MonotonicTime started_at() const { return started_at_; }
  NodeEvents& events() { return events_; }
  const NodeEvents& events() const { return events_; }
  DiskMonitor& disk() { return disk_; }
  const DiskMonitor& disk() const { return disk_; }
  LastBackup& last_backup() { return last_backup_; }
  const WriterNames& writer_names() const { return writer_names_; }
  void NoteCheckpoint(bool is_held) { holds_checkpoint_ = is_held; }
  // Null for the engine in memory.
  SpaceReclaimer* reclaimer() { return reclaimer_ ? &*reclaimer_ : nullptr; }
  const RequestHistory& request_history() const { return request_history_; }

 private:
  void StartWatchdog();
  void MeasureDisk();
  void ReclaimSpace(MonotonicTime now);
  // `dropped`: as for FindUnrepairable.
  void CheckCorruptRecords(const std::vector<storage::TokenRange>& dropped);
  void CheckMissedRemoval();
  void CheckOutdatedDisk();
  void UpdateWriteRefusal();
  std::vector<wire::Counter> Counters() const;

  const ProcessContext context_;
  const MonitoredParts parts_;
  const MonotonicTime started_at_;

  NodeEvents events_;
  DiskMonitor disk_;
  DiskFigures space_;
  bool holds_checkpoint_ = false;  // of a backup
  LastBackup last_backup_;
  WriterNames writer_names_;
  UndoKeeper undo_keeper_;
  std::optional<SpaceReclaimer> reclaimer_;
  ReadinessLog readiness_;
  Refusals refusals_;
  RequestHistory request_history_;
  bool has_missed_removal_ = false;
  bool has_outdated_disk_ = false;
  uint64_t memory_returns_ = 0;
  // Samples in which the engine took no writes although there was space. Refused writes are not
  // store errors, so this keeps a failing disk visible.
  uint64_t engine_failures_ = 0;
  std::unique_ptr<Watchdog> watchdog_;
};

}  // namespace eddy::server
