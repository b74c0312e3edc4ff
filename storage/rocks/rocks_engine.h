// The engine on disk: RocksDB, one instance a shard, one column family a space. How it is tuned is
// in storage/rocks/rocks_options.h.
//
// Threads: one writes; Get with Tier::kDisk, Scan, Sync, Health and Checkpoint may be called from
// others at the same time.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include "base/status.h"
#include "storage/compactor.h"
#include "storage/engine.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_memtable.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/rocks_pacer.h"
#include "storage/rocks/rocks_scan_iterators.h"
#include "storage/rocks/salvage/rocks_recovery.h"
#include "storage/rocks/space/rocks_replaced_rows.h"
#include "storage/rocks/space/rocks_undo.h"
#include "storage/rocks/wal/rocks_synced_mark.h"

namespace eddy::storage {

class GradualDeletion;
class RemovalsCopy;
class TableFiles;

struct RocksEngineOptions {
  std::string path;                               // of the data directory
  size_t memory_limit_bytes = size_t{256} << 20;  // at least RocksEngine::kMemoryLimitBytesMin
  bool create_if_missing = true;
  uint64_t draw = 0;     // as for MakeRocksOptions
  FileSizes sizes = {};  // likewise
  bool with_compactor = false;
};

class RocksEngine final : public Engine {
 public:
  static constexpr size_t kMemoryLimitBytesMin = size_t{32} << 20;
  // Rows, after each RenewPageCacheReads.
  static constexpr int kPageCacheReadsMax = 64;

  // Recovers what the log holds. The error's text names the directory and says what to do:
  // kConflict when another process has it open; kInvalidArgument when it is no directory, holds
  // something else, is missing and must not be made, or the memory limit is too small; kIo when it
  // cannot be used; kUnsupported when a newer RocksDB wrote it; kCorruption when RocksDB cannot
  // make sense of it.
  //
  // What has rotted does not keep it from opening: storage/rocks/rocks_open.h.
  [[nodiscard]] static Result<std::unique_ptr<RocksEngine>> Open(const RocksEngineOptions& options);

  // Changes nothing, on disk or otherwise: what the log holds is read, and not recovered; writes
  // fail. Fails as Open does; kConflict where a process has the directory open.
  [[nodiscard]] static Result<std::unique_ptr<RocksEngine>> OpenToRead(const std::string& path);
  // The same, also while a node runs there. Its compactions can then make any read fail.
  [[nodiscard]] static Result<std::unique_ptr<RocksEngine>> OpenToPeek(const std::string& path);

  ~RocksEngine() override;
  RocksEngine(const RocksEngine&) = delete;
  RocksEngine& operator=(const RocksEngine&) = delete;

  Result<Presence> Get(Space space, std::string_view key, Tier tier, std::string* value) override;
  void RenewPageCacheReads() override;
  Status Write(const WriteBatch& batch, Logging logging) override;
  Status Sync() override;
  Status Flush() override;
  Status Scan(Space space, std::string_view from, std::string_view to,
              const Visitor& visit) override;
  Status BrowseEach(const BucketRows& wanted, const NextRange& next_range,
                    const Visitor& visit) override;
  Status Browse(std::string_view from, std::string_view to, Direction direction,
                const Visitor& visit) override;
  Status DropUndoPages(uint64_t last_tick, bool exactly) override;
  Status EraseUndoImages(const UndoImageFilter& erases) override;
  uint64_t UndoBytes() override;
  EngineEstimate Estimate() override;
  uint64_t Revision() override { return db_->GetLatestSequenceNumber(); }
  EngineUsage Usage() override;
  EngineHealth Health() override;
  bool NearsStall() override;
  Status AskForSalvage() override;
  void NoteReplaced(std::string_view key, size_t bytes) override;

  // Makes `directory`, which must not exist and must be on the same file system, a copy of all that
  // was written when the call began, for OpenToRead. Its tables are hard links, which take no room
  // until the engine has done without them. Not durable. Slow: it flushes first. Any thread; one
  // call at a time.
  [[nodiscard]] Status Checkpoint(const std::string& directory);

  // The block cache gives up so much of its size, but keeps half, which the memtables may take.
  void ShrinkCache(size_t bytes);

  // It takes no writes until it is opened anew, and the disk has the space for that.
  bool NeedsReopening();

  // Null unless it was opened with one.
  Compactor* compactor() const { return compactor_.get(); }

  // What its opening has found or done, for people; empty: nothing.
  const std::string& news() const { return news_; }

 private:
  class Watch;

  // `synced`: null where nothing is written.
  RocksEngine(std::unique_ptr<Families> families, std::shared_ptr<TokenMemtables> memtables,
              std::shared_ptr<Watch> watch, std::shared_ptr<RocksRecovery> recovery,
              std::unique_ptr<SyncedMark> synced, std::string news);

  rocksdb::ColumnFamilyHandle* HandleOf(Space space) const { return families_->Of(space); }
  Status ScanForward(Space space, bool fills_cache, std::string_view from, std::string_view to,
                     const Visitor& visit);
  [[nodiscard]] Status EndScan(const rocksdb::Status& status, const MeteredVisitor& visitor);
  // For a row that is not in the block cache. It never fails, but says kNotCached.
  Presence GetFromPageCache(Space space, std::string_view key, std::string* value);

  std::unique_ptr<rocksdb::Env> env_;              // null where nothing is written
  const GradualDeletion* deletion_ = nullptr;      // of env_
  TableFiles* table_files_ = nullptr;              // of env_
  std::unique_ptr<UndoPageRemover> undo_remover_;  // null like env_
  const std::unique_ptr<Families> families_;
  rocksdb::DB* const db_;                            // of families_
  const std::shared_ptr<TokenMemtables> memtables_;  // of Space::kData
  const std::shared_ptr<Watch> watch_;               // RocksDB keeps listeners as shared pointers
  const std::shared_ptr<RocksRecovery> recovery_;    // as well
  const std::unique_ptr<SyncedMark> synced_;
  const std::unique_ptr<RemovalsCopy> removals_;  // null where nothing is written
  // Destroyed after the pacer, which cancels what the compactor may be waiting for.
  std::unique_ptr<Compactor> compactor_;
  const std::unique_ptr<RocksPacer> pacer_;  // null where nothing is written
  const std::string news_;
  std::atomic<uint64_t> logged_{0};  // the last row that went to the log

  size_t cache_bytes_ = 0;  // its full size, once it has been shrunk
  int page_cache_reads_left_ = 0;
  ReplacedRows* replaced_rows_ = nullptr;  // of compactor_

  rocksdb::WriteBatch batch_;  // scratch
  std::vector<rocksdb::Slice> data_keys_;
  ScanIterators scans_{db_};  // last, because its iterators must not outlive the database
};

}  // namespace eddy::storage
