// Keeps the cluster's record of one restore up to date, and with it the restore's locks. A thread
// of its own sends the heartbeats. All calls come from the thread that owns it.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <stop_token>
#include <thread>
#include <vector>

#include "base/status.h"
#include "server/insight/settings/restores.h"
#include "tools/ctl/backup/restore_records.h"
#include "tools/ctl/cluster_terms.h"

namespace eddy::tools {

class RestoreRecorder {
 public:
  using Key = insight::RestoreRecord::Key;

  // Borrows `global`.
  RestoreRecorder(const GlobalOptions& global, NodeClock clock) : global_(global), clock_(clock) {}

  // As insight::AdmitRestore. All other calls require that it has succeeded.
  [[nodiscard]] Status Begin(const insight::RestoreRecord& wanted);
  // Until the members that answer enforce the locks and, for an exact restore, have ended the
  // requests that began before.
  [[nodiscard]] Status AwaitLocks();
  // Until all regions have what was acknowledged before the call.
  [[nodiscard]] Status AwaitRegions() const;

  insight::RestoreRecord Record() const;
  // Somebody has abandoned the restore, or continued it elsewhere.
  bool is_superseded() const { return is_superseded_; }
  void NoteProgress(uint64_t keys, uint64_t percent, uint64_t token);
  // Returns when clients are refused. Requires keys that are not held.
  [[nodiscard]] Status Hold(const std::vector<Key>& keys);
  // Takes effect soon.
  void Release(const Key& key);

  // These end the heartbeats. Stop leaves the record and its locks, and Finish removes them.
  [[nodiscard]] Status Stop();
  [[nodiscard]] Status Finish();
  // What Finish would change, for a caller that combines it with other changes.
  [[nodiscard]] Result<nlohmann::ordered_json> PlanFinish();

 private:
  // Replaces the cluster's record by this one's, or removes it.
  RestoresEdit EditOfRecord(bool removes);
  Status Publish(bool removes = false);
  Status AwaitMembers() const;
  void Beat(const std::stop_token& stop);

  const GlobalOptions& global_;
  const NodeClock clock_;
  std::atomic<bool> is_superseded_ = false;
  std::atomic<bool> has_released_ = false;  // since the last update
  std::atomic<uint64_t> version_ = 0;       // of the settings, with that update
  std::mutex publishing_;
  mutable std::mutex mutex_;  // guards `record_`
  insight::RestoreRecord record_;
  std::jthread heartbeats_;  // last, so that it ends first
};

}  // namespace eddy::tools
