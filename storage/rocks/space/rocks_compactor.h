// The compactor for RocksDB. A pass flushes the memtables and then rewrites, one at a time, the
// tables that hold obsolete rows (storage/rocks/space/rocks_obsolete_rows.h). Between passes it
// does the same for the large rows that ReplacedRows knows, which Progress does not show.
//
// Its thread also keeps the engine able to take deletes on a full disk. It releases the ballast
// (storage/rocks/space/rocks_ballast.h) when nothing else is free. And it suspends automatic
// compactions while they fail for lack of space, because RocksDB would otherwise stall all writes
// for them.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/snapshot.h>

#include "base/status.h"
#include "storage/compactor.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/salvage/rocks_recovery.h"
#include "storage/rocks/space/rocks_ballast.h"
#include "storage/rocks/space/rocks_level_sizes.h"
#include "storage/rocks/space/rocks_obsolete_rows.h"
#include "storage/rocks/space/rocks_replaced_rows.h"

namespace eddy::storage {

class RocksCompactor final : public Compactor {
 public:
  // The pointers outlive it.
  RocksCompactor(const Families* families, TableRewriter* rewriter, RocksRecovery* recovery,
                 LevelSizer* level_sizer, Ballast ballast);
  // Waits for the flush or the table in progress, unless background work has been cancelled.
  ~RocksCompactor() override;
  RocksCompactor(const RocksCompactor&) = delete;
  RocksCompactor& operator=(const RocksCompactor&) = delete;

  void Start() override;
  void StartPurge() override;
  CompactionProgress Progress() const override;
  bool NeedsRemainingSpace() const override { return needs_remaining_space_; }

  ReplacedRows& replaced_rows() { return replaced_rows_; }

 private:
  using Clock = std::chrono::steady_clock;

  void Run();
  // Returns false if the compactor is being destroyed.
  bool Pause();
  void WatchSpace();
  void SizeBallast(uint64_t disk_bytes, uint64_t free_bytes);
  void SuspendOrResumeCompactions(uint64_t free_bytes);
  uint64_t SumOf(const std::string& property) const;

  void DropReplacedRows();
  [[nodiscard]] Status Pass();
  [[nodiscard]] Status Purge();
  [[nodiscard]] Status RenewSnapshot();
  // Of records and hints, without those that this pass has dealt with.
  std::vector<rocksdb::LiveFileMetaData> UncheckedTables() const;
  // Its current state, once no compaction uses it; nullopt: it is gone.
  std::optional<rocksdb::LiveFileMetaData> AwaitTable(const std::string& name);
  // False: there is too little free space to rewrite it.
  [[nodiscard]] Result<bool> Shrink(const std::string& name, RowsToCheck rows);
  void MergeSmallFlushes(rocksdb::ColumnFamilyHandle* family);

  const Families& families_;
  rocksdb::DB* const db_;
  TableRewriter& rewriter_;
  RocksRecovery& recovery_;
  LevelSizer& level_sizer_;

  // Used by thread_ only.
  Ballast ballast_;
  // Set while automatic compactions are suspended: free bytes minus table bytes when they failed.
  std::optional<int64_t> suspended_at_margin_;
  std::optional<rocksdb::ManagedSnapshot> snapshot_;  // during a pass; all of it is flushed
  Clock::time_point snapshot_at_;
  std::set<std::string> checked_;

  ReplacedRows replaced_rows_;
  std::atomic<bool> needs_remaining_space_ = false;
  std::atomic<bool> stopping_ = false;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  bool wanted_ = false;          // guarded by mutex_
  bool wants_purge_ = false;     // likewise
  CompactionProgress progress_;  // likewise

  std::thread thread_;
};

}  // namespace eddy::storage
