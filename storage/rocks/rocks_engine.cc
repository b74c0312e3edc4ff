#include "storage/rocks/rocks_engine.h"

#include <algorithm>
#include <chrono>
#include <cstdarg>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <utility>

#include <fmt/core.h>
#include <rocksdb/cache.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>

#include "storage/records/key.h"
#include "storage/rocks/rocks_cache.h"
#include "storage/rocks/rocks_directory.h"
#include "storage/rocks/rocks_file_contents.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/rocks_read_ahead.h"
#include "storage/rocks/rocks_table_files.h"
#include "storage/rocks/rocks_table_format.h"
#include "storage/rocks/salvage/rocks_salvage.h"
#include "storage/rocks/space/rocks_compactor.h"
#include "storage/rocks/space/rocks_deletion.h"
#include "storage/rocks/space/rocks_level_sizes.h"
#include "storage/rocks/wal/rocks_log_padding.h"
#include "storage/rocks/wal/rocks_log_sizes.h"
#include "storage/rocks/wal/rocks_removals_copy.h"

namespace eddy::storage {

namespace {

namespace fs = std::filesystem;

// Of a directory that is only looked at: a restore has those of all nodes open at once.
constexpr int kOpenFilesToReadMax = 64;
constexpr size_t kKeptBatchBytesMax = 4 * 1024 * 1024;

size_t BatchBytesMax(const WriteBatch& batch) {
  constexpr size_t kHeaderBytesMax = 16;  // of the batch, and of each write
  size_t bytes = kHeaderBytesMax;
  for (const Write& write : batch) {
    bytes += kHeaderBytesMax + write.key.size() + (write.value ? write.value->size() : 0);
  }
  return bytes;
}

rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
// RocksDB counts, for each thread by itself, every comparison of two keys. Nobody reads that, and
// it is a sixth of the instructions of a write.
void CountNothing() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable); }

}  // namespace

// Hears from RocksDB's background threads.
class RocksEngine::Watch final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason /*reason*/,
                         rocksdb::Status* status) override {
    const std::lock_guard lock(mutex_);
    if (status->IsCorruption()) health_.damaged = ToError(*status);
  }

  // These run on the threads that do the work.
  void OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*info*/) override {
    CountNothing();
  }
  void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*info*/) override {
    CountNothing();
  }

  // What a read has met.
  void OnReadError(const Error& error) {
    if (error.code != Code::kCorruption) return;
    const std::lock_guard lock(mutex_);
    if (!health_.damaged) health_.damaged = error;
  }

  // Threads tell of the beginning and of the end of a stall, and whose word comes last is chance:
  // this only says that it is time to ask.
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) override {
    if (info.condition.cur == rocksdb::WriteStallCondition::kNormal) return;
    const std::lock_guard lock(mutex_);
    health_.stalled = true;
    ++stalls_;
  }

  // `*stalls`: how many stalls it has heard of.
  EngineHealth Health(uint64_t* stalls) {
    const std::lock_guard lock(mutex_);
    *stalls = stalls_;
    return health_;
  }
  // Whoever asked found none, when it had heard of so many.
  void NoStall(uint64_t stalls) {
    const std::lock_guard lock(mutex_);
    if (stalls == stalls_) health_.stalled = false;
  }

 private:
  std::mutex mutex_;
  EngineHealth health_;
  uint64_t stalls_ = 0;
};

Result<std::unique_ptr<RocksEngine>> RocksEngine::Open(const RocksEngineOptions& options) {
  if (options.memory_limit_bytes < kMemoryLimitBytesMin) {
    return Fail(Code::kInvalidArgument,
                fmt::format("a memory limit of {} bytes is too small for the store: give it at "
                            "least {}",
                            options.memory_limit_bytes, kMemoryLimitBytesMin));
  }
  const auto table_files = std::make_shared<TableFiles>(MakeLogSizesFileSystem(options.path));
  const auto deletion = std::make_shared<GradualDeletion>(
      table_files, GradualDeletion::OptionsFor(options.sizes.open_tables_max));
  std::unique_ptr<rocksdb::Env> env = MakeLogPaddingEnv(deletion);
  std::shared_ptr<Watch> watch;
  std::shared_ptr<RocksRecovery> recovery;
  const auto rewriter = std::make_shared<TableRewriter>();
  const auto level_sizer = std::make_shared<LevelSizer>(options.sizes);
  auto undo_remover = std::make_unique<UndoPageRemover>();
  const auto make_options = [&] {
    RocksOptions rocks = MakeRocksOptions(options.memory_limit_bytes, options.draw, options.sizes);
    rocks.database.env = env.get();
    rocks.database.create_if_missing = options.create_if_missing;
    for (rocksdb::ColumnFamilyOptions& space : rocks.spaces) {
      space.compaction_filter_factory = rewriter;
    }
    rocks.spaces[static_cast<size_t>(Space::kUndo)].compaction_filter = undo_remover.get();
    // What they heard when it was opened before has been dealt with.
    watch = std::make_shared<Watch>();
    recovery = std::make_shared<RocksRecovery>();
    rocks.database.listeners.push_back(watch);
    rocks.database.listeners.push_back(level_sizer);
    RocksRecovery::Prepare(recovery, &rocks.database);
    return rocks;
  };
  const Result<bool> found = CheckDirectory(options.path, options.create_if_missing);
  if (!found.has_value()) return std::unexpected(found.error());
  Ballast ballast(options.path);
  Result<Mended> mended = OpenMended(options.path, *found, make_options);
  if (!mended.has_value()) return std::unexpected(mended.error());
  const uint64_t recovered = mended->families->db()->GetLatestSequenceNumber();
  auto synced = SyncedMark::Open(options.path, recovered);
  if (!synced.has_value()) return std::unexpected(synced.error());
  recovery->Begin(mended->families->db(), mended->families->Of(Space::kMeta));
  std::unique_ptr<RocksEngine> engine(new RocksEngine(std::move(mended->families),
                                                      mended->memtables, watch, recovery,
                                                      *std::move(synced), mended->news));
  engine->env_ = std::move(env);
  engine->deletion_ = deletion.get();
  engine->table_files_ = table_files.get();
  engine->undo_remover_ = std::move(undo_remover);
  if (options.with_compactor) {
    auto compactor =
        std::make_unique<RocksCompactor>(engine->families_.get(), rewriter.get(), recovery.get(),
                                         level_sizer.get(), std::move(ballast));
    engine->replaced_rows_ = &compactor->replaced_rows();
    engine->compactor_ = std::move(compactor);
  }
  return engine;
}

Result<std::unique_ptr<RocksEngine>> RocksEngine::OpenToRead(const std::string& path) {
  if (IsInUse(path)) {
    return Fail(Code::kConflict,
                fmt::format("the data directory {} is in use: stop the node first", path));
  }
  return OpenToPeek(path);
}

Result<std::unique_ptr<RocksEngine>> RocksEngine::OpenToPeek(const std::string& path) {
  // Without the advice of CannotOpen, because this may be a backup, which no node can replace.
  const auto cannot_read = [&](const Error& cause) {
    if (cause.code != Code::kCorruption) return CannotOpen(path, cause);
    return Fail(cause.code, fmt::format("cannot open the data directory {}: {}", path, cause.text));
  };
  if (const Status readable = CheckTableFormats(path); !readable.has_value()) {
    return cannot_read(readable.error());
  }
  std::error_code error;
  if (!fs::exists(fs::path(path) / "CURRENT", error)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("there is no node's data directory at {}: check the path", path));
  }
  RocksOptions rocks = MakeRocksOptions(kMemoryLimitBytesMin);
  rocks.database.max_open_files = kOpenFilesToReadMax;
  Result<std::unique_ptr<Families>> families = Families::Open(path, rocks, Families::Access::kRead);
  if (!families.has_value()) return cannot_read(families.error());
  return std::unique_ptr<RocksEngine>(
      new RocksEngine(*std::move(families), rocks.data_memtables, std::make_shared<Watch>(),
                      std::make_shared<RocksRecovery>(), nullptr, {}));
}

RocksEngine::RocksEngine(std::unique_ptr<Families> families,
                         std::shared_ptr<TokenMemtables> memtables, std::shared_ptr<Watch> watch,
                         std::shared_ptr<RocksRecovery> recovery,
                         std::unique_ptr<SyncedMark> synced, std::string news)
    : families_(std::move(families)),
      db_(families_->db()),
      memtables_(std::move(memtables)),
      watch_(std::move(watch)),
      recovery_(std::move(recovery)),
      synced_(std::move(synced)),
      removals_(synced_ == nullptr ? nullptr : std::make_unique<RemovalsCopy>(families_.get())),
      pacer_(synced_ == nullptr ? nullptr : std::make_unique<RocksPacer>(db_)),
      news_(std::move(news)) {}

RocksEngine::~RocksEngine() { recovery_->End(); }

Result<Presence> RocksEngine::Get(Space space, std::string_view key, Tier tier,
                                  std::string* value) {
  if (HandleOf(space) == nullptr) return Presence::kAbsent;
  CountNothing();
  rocksdb::ReadOptions options;
  options.read_tier = tier == Tier::kCache ? rocksdb::kBlockCacheTier : rocksdb::kReadAllTier;
  std::string none;
  rocksdb::PinnableSlice row(value != nullptr ? value : &none);
  const rocksdb::Status status = db_->Get(options, HandleOf(space), ToSlice(key), &row);
  // Of a table that is not open the cache tier says that it has the row, and that the row is empty:
  // that it may have it.
  if (status.ok() && tier == Tier::kCache && row.empty()) {
    page_cache_reads_left_ = 0;  // a reader is about to open it
    return Presence::kNotCached;
  }
  // What is in the cache of blocks is borrowed from there.
  if (status.ok() && value != nullptr && row.IsPinned()) value->assign(row.data(), row.size());
  if (status.ok()) return Presence::kFound;
  if (status.IsNotFound()) return Presence::kAbsent;
  if (status.IsIncomplete() && tier == Tier::kCache) return GetFromPageCache(space, key, value);
  watch_->OnReadError(ToError(status));
  return std::unexpected(ToError(status));
}

// The first refusal ends these reads until they are renewed. So cold data costs one vain attempt
// in each iteration of the loop, and the readers that get the other rows are awake anyway.
Presence RocksEngine::GetFromPageCache(Space space, std::string_view key, std::string* value) {
  const int reads_left = std::exchange(page_cache_reads_left_, 0);
  if (reads_left == 0) return Presence::kNotCached;
  std::string none;
  rocksdb::PinnableSlice row(value != nullptr ? value : &none);
  rocksdb::Status status;
  const bool is_read = table_files_->ReadWithoutWaiting(
      [&] { status = db_->Get(rocksdb::ReadOptions(), HandleOf(space), ToSlice(key), &row); });
  // A reader meets the same error, and reports it.
  if (!is_read || !(status.ok() || status.IsNotFound())) return Presence::kNotCached;
  // A small block can hold a large row that compresses well.
  if (row.size() <= TableFiles::kBlockBytesMax) page_cache_reads_left_ = reads_left - 1;
  if (status.IsNotFound()) return Presence::kAbsent;
  if (value != nullptr && row.IsPinned()) value->assign(row.data(), row.size());
  return Presence::kFound;
}

void RocksEngine::RenewPageCacheReads() {
  if (table_files_ != nullptr) page_cache_reads_left_ = kPageCacheReadsMax;
}

Status RocksEngine::Write(const WriteBatch& batch, Logging logging) {
  // RocksDB would have it wait for what does not come.
  if (recovery_->failing()) {
    if (auto refused = Health().refuses_writes) return std::unexpected(*std::move(refused));
  }
  CountNothing();
  batch_.Clear();
  // Growing would copy its large rows.
  if (const size_t bytes = BatchBytesMax(batch); bytes > kKeptBatchBytesMax) {
    batch_ = rocksdb::WriteBatch(bytes);
  }
  data_keys_.clear();
  for (const storage::Write& write : batch) {
    if (write.space == Space::kData) data_keys_.push_back(ToSlice(write.key));
    rocksdb::ColumnFamilyHandle* space = HandleOf(write.space);
    const rocksdb::Slice key = ToSlice(write.key);
    const rocksdb::Status added = !write.value     ? batch_.Delete(space, key)
                                  : write.is_patch ? batch_.Merge(space, key, ToSlice(*write.value))
                                                   : batch_.Put(space, key, ToSlice(*write.value));
    if (!added.ok()) return std::unexpected(ToError(added));
  }
  rocksdb::WriteOptions options;
  options.sync = false;
  options.disableWAL = logging == Logging::kUnlogged;
  memtables_->Expect(data_keys_);
  Status written = ToStatus(db_->Write(options, &batch_));
  pacer_->Wrote();
  // Clear would keep the memory of the largest batch for ever.
  if (batch_.GetDataSize() > kKeptBatchBytesMax) {
    const rocksdb::WriteBatch freed(std::exchange(batch_, rocksdb::WriteBatch()));
  }
  if (written.has_value() && logging == Logging::kLogged) {
    logged_ = db_->GetLatestSequenceNumber();
    removals_->NoteWritten(batch);
  }
  return written;
}

Status RocksEngine::Sync() {
  const uint64_t logged = logged_;
  const std::optional<std::string> removals = removals_ ? removals_->Changed() : std::nullopt;
  // RocksDB aborts if it is asked to sync a log that it could not append to.
  Status synced = ToStatus(recovery_->LogFailure());
  if (synced.has_value()) synced = ToStatus(db_->SyncWAL());
  // While RocksDB recovers, a log of which the system has dropped something can look synced.
  if (synced.has_value()) synced = ToStatus(recovery_->LogFailure());
  if (synced.has_value()) synced_->Advance(logged);
  if (synced && removals) removals_->NoteSynced(*removals, std::chrono::steady_clock::now());
  return synced;
}

Status RocksEngine::Flush() {
  if (Status status = Sync(); !status.has_value()) return status;
  rocksdb::FlushOptions options;
  // Or it waits until no write is slowed down, which with a full disk never comes.
  options.allow_write_stall = true;
  return ToStatus(db_->Flush(options, families_->all()));
}

Status RocksEngine::Checkpoint(const std::string& directory) {
  // What a checkpoint of this release flushes by itself can miss a memtable (fixed in 9.4).
  if (Status flushed = Flush(); !flushed.has_value()) return flushed;
  rocksdb::Checkpoint* made = nullptr;
  if (const rocksdb::Status status = rocksdb::Checkpoint::Create(db_, &made); !status.ok()) {
    return ToStatus(status);
  }
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  return ToStatus(checkpoint->CreateCheckpoint(directory));
}

Status RocksEngine::Scan(Space space, std::string_view from, std::string_view to,
                         const Visitor& visit) {
  if (HandleOf(space) == nullptr) return {};
  // A transfer must not push what clients read out of the cache.
  return ScanForward(space, /*fills_cache=*/false, from, to, visit);
}

Status RocksEngine::ScanForward(Space space, bool fills_cache, std::string_view from,
                                std::string_view to, const Visitor& visit) {
  CountNothing();
  MeteredVisitor visitor(visit);
  return EndScan(scans_.Scan(HandleOf(space), fills_cache, from, to, &visitor), visitor);
}

Status RocksEngine::EndScan(const rocksdb::Status& status, const MeteredVisitor& visitor) {
  if (const uint64_t bytes = visitor.BytesReadInVain();
      bytes >= kLargeRowBytes && replaced_rows_ != nullptr) {
    replaced_rows_->NoteReadInVain(bytes);
  }
  if (!status.ok()) watch_->OnReadError(ToError(status));
  return ToStatus(status);
}

void RocksEngine::NoteReplaced(std::string_view key, size_t bytes) {
  if (replaced_rows_ != nullptr)
    replaced_rows_->NoteReplaced(key, bytes, ReplacedRows::Clock::now());
}

Status RocksEngine::Browse(std::string_view from, std::string_view to, Direction direction,
                           const Visitor& visit) {
  const bool ascends = direction == Direction::kAscending;
  const bool is_in_partition_key =
      IsOrderedKey(from) && to.starts_with(OrderedBoundOf(TokenOfKey(from), BucketIn(from), ""));
  if (ascends && !is_in_partition_key)
    return ScanForward(Space::kData, /*fills_cache=*/true, from, to, visit);
  CountNothing();
  const rocksdb::Slice begin = ToSlice(from);
  const rocksdb::Slice end = ToSlice(to);
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;  // as in ScanIterators
  if (is_in_partition_key) {
    // Going backwards, RocksDB opens a level's files until one gives a row, even beyond the bound.
    constexpr size_t kSkippedFilesMax = 8;
    options.table_filter =
        FilterOfFilesWith({BucketIn(from), TokenOfKey(from), TokenOfKey(from)}, kSkippedFilesMax);
  }
  options.iterate_lower_bound = &begin;
  if (!to.empty()) options.iterate_upper_bound = &end;
  const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator(options, HandleOf(Space::kData)));
  MeteredVisitor visitor(visit);
  ascends ? row->Seek(begin) : row->SeekToLast();
  while (visitor.Visit(*row)) ascends ? row->Next() : row->Prev();
  return EndScan(row->status(), visitor);
}

// The cache evicts blocks that were read only once first, so a long scan leaves the hot ones there.
Status RocksEngine::BrowseEach(const BucketRows& wanted, const NextRange& next_range,
                               const Visitor& visit) {
  CountNothing();
  std::optional<Range> range = next_range();
  if (!range) return {};
  rocksdb::Slice end = ToSlice(range->to);
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;  // as in ScanIterators
  const auto has_rows = FilterOfFilesWith(wanted);
  // RocksDB asks when the iterator enters a file.
  options.table_filter = [&](const rocksdb::TableProperties& file) {
    if (has_rows && !has_rows(file)) return false;
    ReadRunsAhead(db_->GetName(), file, wanted);
    return true;
  };
  options.iterate_upper_bound = &end;
  const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator(options, HandleOf(Space::kData)));
  MeteredVisitor visitor(visit);
  for (; range; range = next_range()) {
    end = ToSlice(range->to);  // RocksDB reads the bound anew at each seek
    row->Seek(ToSlice(range->from));
    while (visitor.Visit(*row)) row->Next();
    if (!row->status().ok()) break;
  }
  return EndScan(row->status(), visitor);
}

Status RocksEngine::DropUndoPages(uint64_t last_tick, bool exactly) {
  if (undo_remover_ == nullptr) return Fail(Code::kUnsupported, "the directory is read-only");
  if (Status synced = Sync(); !synced) return synced;
  // A flush would wait until the engine has recovered.
  const std::optional<Error> refusal = Health().refuses_writes;
  Status dropped = undo_remover_->Drop(*families_, last_tick, exactly && !refusal);
  if (exactly && refusal) return std::unexpected(*refusal);
  return dropped;
}

Status RocksEngine::EraseUndoImages(const UndoImageFilter& erases) {
  if (undo_remover_ == nullptr) return Fail(Code::kUnsupported, "the directory is read-only");
  if (Status synced = Sync(); !synced) return synced;
  if (const std::optional<Error> refusal = Health().refuses_writes)
    return std::unexpected(*refusal);
  return undo_remover_->Erase(*families_, erases);
}

uint64_t RocksEngine::UndoBytes() {
  using Properties = rocksdb::DB::Properties;
  rocksdb::ColumnFamilyHandle* const family = HandleOf(Space::kUndo);
  if (family == nullptr) return 0;
  const auto property = [&](const std::string& name) {
    uint64_t value = 0;
    return db_->GetIntProperty(family, name, &value) ? value : 0;
  };
  // Pages in a memtable take about as much in the write-ahead log.
  const bool has_unflushed = property(Properties::kNumEntriesActiveMemTable) > 0 ||
                             property(Properties::kNumImmutableMemTable) > 0;
  // In this order, so that a flush in between cannot hide the pages from both.
  const uint64_t unflushed = has_unflushed ? property(Properties::kCurSizeAllMemTables) : 0;
  return unflushed + property(Properties::kLiveSstFilesSize);
}

EngineEstimate RocksEngine::Estimate() {
  const auto property = [&](const std::string& name) {
    uint64_t value = 0;
    return db_->GetIntProperty(HandleOf(Space::kData), name, &value) ? value : 0;
  };
  return EngineEstimate{.data_keys = property(rocksdb::DB::Properties::kEstimateNumKeys),
                        .data_bytes = property(rocksdb::DB::Properties::kLiveSstFilesSize) +
                                      property(rocksdb::DB::Properties::kCurSizeAllMemTables)};
}

EngineUsage RocksEngine::Usage() {
  using Properties = rocksdb::DB::Properties;
  // Of the database as a whole, or of what all spaces share.
  const auto one = [&](const std::string& name) {
    uint64_t value = 0;
    return db_->GetIntProperty(HandleOf(Space::kData), name, &value) ? value : 0;
  };
  const auto sum = [&](const std::string& name) {
    uint64_t value = 0;
    return db_->GetAggregatedIntProperty(name, &value) ? value : 0;
  };
  return {.cache_bytes = one(Properties::kBlockCacheUsage),
          .cache_bytes_max = one(Properties::kBlockCacheCapacity),
          .memtable_bytes = sum(Properties::kSizeAllMemTables),
          .index_bytes = sum(Properties::kEstimateTableReadersMem),
          .files_bytes = sum(Properties::kTotalSstFilesSize),
          .compaction_bytes = sum(Properties::kEstimatePendingCompactionBytes),
          .compactions = one(Properties::kNumRunningCompactions),
          .flushes = one(Properties::kNumRunningFlushes),
          .deleted_bytes = deletion_ == nullptr ? 0 : deletion_->pending_bytes(),
          .deletion_overflows = deletion_ == nullptr ? 0 : deletion_->overflows(),
          .page_cache_read_bytes =
              table_files_ == nullptr ? 0 : table_files_->bytes_read_without_waiting()};
}

bool RocksEngine::NearsStall() {
  using Properties = rocksdb::DB::Properties;
  // More tables arrive in level 0 while it is compacted. RocksDB slows writes down from
  // kFirstLevelTablesOfSlowdown, or from 3 full memtables.
  constexpr uint64_t kFirstLevelTablesMax =
      (kFirstLevelTablesUsualMax + kFirstLevelTablesOfSlowdown) / 2;
  constexpr uint64_t kFullMemtablesMax = 1;
  std::string tables = "0";
  uint64_t memtables = 0;
  db_->GetProperty(HandleOf(Space::kData), Properties::kNumFilesAtLevelPrefix + "0", &tables);
  db_->GetIntProperty(HandleOf(Space::kData), Properties::kNumImmutableMemTable, &memtables);
  return std::stoull(tables) > kFirstLevelTablesMax || memtables > kFullMemtablesMax;
}

void RocksEngine::ShrinkCache(size_t bytes) {
  const auto tables = db_->GetOptions(HandleOf(Space::kData)).table_factory;
  rocksdb::Cache& cache = *tables->GetOptions<rocksdb::BlockBasedTableOptions>()->block_cache;
  if (cache_bytes_ == 0) cache_bytes_ = cache.GetCapacity();
  cache.SetCapacity(cache_bytes_ - std::min(bytes, cache_bytes_ / 2));
}

EngineHealth RocksEngine::Health() {
  scans_.DropIdle();  // a node asks once a second
  uint64_t stalls = 0;
  EngineHealth health = watch_->Health(&stalls);
  if (health.stalled) {
    uint64_t stopped = 1;
    uint64_t delayed_rate = 1;
    db_->GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &stopped);
    db_->GetIntProperty(rocksdb::DB::Properties::kActualDelayedWriteRate, &delayed_rate);
    health.stalled = stopped != 0 || (delayed_rate != 0 && pacer_ != nullptr && !pacer_->IsPaid());
    if (stopped == 0 && delayed_rate == 0) watch_->NoStall(stalls);
  }
  if (recovery_->failing()) {
    const rocksdb::Status refusal = recovery_->Refusal(health.stalled);
    if (!refusal.ok()) health.refuses_writes = ToError(refusal);
  }
  return health;
}

bool RocksEngine::NeedsReopening() {
  if (!recovery_->IsStuck()) return false;
  // Opening writes the memtables to files. If that failed, the node could not even serve reads.
  std::error_code unknown;
  return fs::space(db_->GetName(), unknown).available > Usage().memtable_bytes;
}

Status RocksEngine::AskForSalvage() { return storage::AskForSalvage(db_->GetName()); }

}  // namespace eddy::storage
