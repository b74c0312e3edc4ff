#include "storage/rocks/space/rocks_compactor.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include <fmt/core.h>

#include "base/text/figures.h"
#include "storage/rocks/space/rocks_purge.h"

namespace eddy::storage {

namespace {

constexpr std::chrono::milliseconds kWatchSpaceEvery{250};
// A snapshot keeps rows alive that are replaced after it.
constexpr std::chrono::minutes kSnapshotAgeMax{1};
// Automatic compactions replace tables during a pass, and on a busy node they never end.
constexpr int kRoundsOfPassMax = 4;
// A table is rewritten if at least one in this many of its bytes is obsolete.
constexpr uint64_t kObsoleteShareMin = 128;

// Left free by a rewrite, for the log and the manifest.
constexpr uint64_t kSlackBytes = uint64_t{1} << 20;
constexpr uint64_t kBallastStepBytes = uint64_t{4} << 20;
// Enough to flush all memtables, and then to rewrite a table.
constexpr uint64_t kBallastBytesMax = uint64_t{256} << 20;

// Unlimited if the system does not say.
std::filesystem::space_info SpaceOfDisk(const std::string& directory) {
  std::error_code unknown;
  return std::filesystem::space(directory, unknown);
}

}  // namespace

RocksCompactor::RocksCompactor(const Families* families, TableRewriter* rewriter,
                               RocksRecovery* recovery, LevelSizer* level_sizer, Ballast ballast)
    : families_(*families),
      db_(families->db()),
      rewriter_(*rewriter),
      recovery_(*recovery),
      level_sizer_(*level_sizer),
      ballast_(std::move(ballast)),
      thread_([this] { Run(); }) {}

RocksCompactor::~RocksCompactor() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  thread_.join();
}

void RocksCompactor::Start() {
  {
    const std::lock_guard lock(mutex_);
    wanted_ = true;
  }
  wake_.notify_all();
}

void RocksCompactor::StartPurge() {
  {
    const std::lock_guard lock(mutex_);
    wanted_ = wants_purge_ = true;
  }
  wake_.notify_all();
}

CompactionProgress RocksCompactor::Progress() const {
  const std::lock_guard lock(mutex_);
  return wanted_ && !progress_.running ? CompactionProgress{.running = true} : progress_;
}

void RocksCompactor::Run() {
  do {
    WatchSpace();
    if (!recovery_.failing()) level_sizer_.Adjust(db_, families_.Of(Space::kData));
    if (replaced_rows_.MayBeDue(Clock::now())) DropReplacedRows();
    std::unique_lock lock(mutex_);
    if (!std::exchange(wanted_, false)) continue;
    progress_ = {.running = true};
    const bool purges = std::exchange(wants_purge_, false);
    lock.unlock();
    const Status passed = purges ? Purge() : Pass();
    snapshot_.reset();
    checked_.clear();
    WatchSpace();
    lock.lock();
    progress_.running = false;
    if (!passed) progress_.error = passed.error();
  } while (Pause());
}

bool RocksCompactor::Pause() {
  std::unique_lock lock(mutex_);
  if (!stopping_) wake_.wait_for(lock, kWatchSpaceEvery);
  return !stopping_;
}

uint64_t RocksCompactor::SumOf(const std::string& property) const {
  uint64_t sum = 0;
  return db_->GetAggregatedIntProperty(property, &sum) ? sum : 0;
}

void RocksCompactor::WatchSpace() {
  const std::filesystem::space_info disk = SpaceOfDisk(db_->GetName());
  if (disk.capacity == 0 || disk.capacity == static_cast<uintmax_t>(-1)) return;
  SuspendOrResumeCompactions(disk.available + ballast_.bytes());
  SizeBallast(disk.capacity, disk.available);
}

void RocksCompactor::SizeBallast(uint64_t disk_bytes, uint64_t free_bytes) {
  // It grows with the data, so that a small node sets little aside. One step is enough to start.
  const uint64_t needed = kBallastStepBytes + SumOf(rocksdb::DB::Properties::kCurSizeAllMemTables) +
                          SumOf(rocksdb::DB::Properties::kLiveSstFilesSize);
  const uint64_t wanted =
      std::min({needed, disk_bytes / 8, kBallastBytesMax}) / kBallastStepBytes * kBallastStepBytes;
  const uint64_t held = ballast_.bytes();
  const bool is_full = free_bytes < kSlackBytes || recovery_.Refusal(/*stalled=*/false).IsNoSpace();
  // With a margin, so that writes do not resume only to fail again at once.
  const bool fits = free_bytes + held >= wanted + wanted / 4;
  if (is_full) {
    ballast_.Release();
  } else if ((wanted > held && fits) || wanted < held / 2) {
    ballast_.Resize(wanted);
  }
  needs_remaining_space_ = is_full || (ballast_.bytes() == 0 && !fits);
}

void RocksCompactor::SuspendOrResumeCompactions(uint64_t free_bytes) {
  if (!recovery_.Refusal(/*stalled=*/false).ok()) return;
  const bool suspend = recovery_.Refusal(/*stalled=*/true).IsNoSpace();
  if (!suspend && !suspended_at_margin_) return;
  const int64_t margin = static_cast<int64_t>(free_bytes) -
                         static_cast<int64_t>(SumOf(rocksdb::DB::Properties::kLiveSstFilesSize));
  if (!suspend && margin < *suspended_at_margin_ + static_cast<int64_t>(kBallastStepBytes)) return;
  suspended_at_margin_ = suspend ? std::optional(margin) : std::nullopt;
  for (const Space space : {Space::kData, Space::kHints}) {
    // The option takes effect even if RocksDB cannot write its OPTIONS file.
    static_cast<void>(db_->SetOptions(families_.Of(space),
                                      {{"disable_auto_compactions", suspend ? "true" : "false"}}));
  }
  recovery_.ForgetCompactionFailure();
}

void RocksCompactor::DropReplacedRows() {
  const auto tables_of_records = [this] {
    std::vector<rocksdb::LiveFileMetaData> tables = UncheckedTables();
    std::erase_if(tables, [&](const rocksdb::LiveFileMetaData& table) {
      return table.column_family_name != families_.Of(Space::kData)->GetName();
    });
    return tables;
  };
  const std::optional<ReplacedRows::Tokens> tokens = replaced_rows_.TakeDue(tables_of_records());
  // After a failure the rows stay until the next compaction, which also reports what is wrong.
  bool goes_on = tokens && RenewSnapshot();
  for (int round = 0; round < kRoundsOfPassMax && goes_on; ++round) {
    for (const rocksdb::LiveFileMetaData& table : tables_of_records()) {
      if (!goes_on || !tokens->MayBeIn(table)) continue;
      goes_on = Shrink(table.name, RowsToCheck::kLarge).has_value() && !stopping_;
      checked_.insert(table.name);
    }
  }
  snapshot_.reset();
  checked_.clear();
}

Status RocksCompactor::Pass() {
  if (Status renewed = RenewSnapshot(); !renewed) return renewed;
  uint64_t too_large = 0;
  for (int round = 0; round < kRoundsOfPassMax; ++round) {
    const std::vector<rocksdb::LiveFileMetaData> tables = UncheckedTables();
    {
      const std::lock_guard lock(mutex_);
      for (const rocksdb::LiveFileMetaData& table : tables) progress_.bytes_total += table.size;
    }
    const size_t checked_before = checked_.size();
    too_large = 0;
    for (const rocksdb::LiveFileMetaData& table : tables) {
      const Result<bool> fitted = Shrink(table.name, RowsToCheck::kAll);
      if (!fitted) return std::unexpected(fitted.error());
      if (stopping_) return {};
      if (*fitted) {
        checked_.insert(table.name);
      } else {
        ++too_large;
      }
      const std::lock_guard lock(mutex_);
      progress_.bytes_checked += table.size;
    }
    if (checked_.size() == checked_before) break;
  }
  if (suspended_at_margin_) {
    for (const Space space : {Space::kData, Space::kHints}) MergeSmallFlushes(families_.Of(space));
  }
  if (too_large == 0) return {};
  return Fail(Code::kUnavailable,
              fmt::format("{} of free disk space is too little to rewrite {} of the files: delete "
                          "more keys, or free some disk space",
                          FormatBytes(SpaceOfDisk(db_->GetName()).available), too_large));
}

Status RocksCompactor::Purge() {
  if (const rocksdb::Status refusal = recovery_.Refusal(/*stalled=*/false); !refusal.ok()) {
    return ToStatus(refusal);
  }
  const auto report = [this](uint64_t done_bytes, uint64_t all_bytes) {
    WatchSpace();
    const uint64_t bytes = SumOf(rocksdb::DB::Properties::kLiveSstFilesSize);
    const std::lock_guard lock(mutex_);
    progress_.bytes_total = all_bytes;
    progress_.bytes_checked = done_bytes;
    progress_.bytes_freed = all_bytes - std::min(all_bytes, bytes);
  };
  const auto pause = [this] {
    WatchSpace();
    return Pause();
  };
  return PurgeRemovedRows(families_, {.stop = &stopping_, .report = report, .pause = pause});
}

Status RocksCompactor::RenewSnapshot() {
  if (const rocksdb::Status refusal = recovery_.Refusal(/*stalled=*/false); !refusal.ok()) {
    return ToStatus(refusal);
  }
  snapshot_.emplace(db_);
  snapshot_at_ = Clock::now();
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  // All families, so that the logs can be deleted too.
  return ToStatus(db_->Flush(options, families_.all()));
}

std::vector<rocksdb::LiveFileMetaData> RocksCompactor::UncheckedTables() const {
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_->GetLiveFilesMetaData(&tables);
  std::erase_if(tables, [&](const rocksdb::LiveFileMetaData& table) {
    return checked_.contains(table.name) ||
           (table.column_family_name != families_.Of(Space::kData)->GetName() &&
            table.column_family_name != families_.Of(Space::kHints)->GetName());
  });
  // The oldest rows are the most likely to be obsolete.
  std::ranges::sort(tables, {}, [](const rocksdb::LiveFileMetaData& table) {
    return std::pair(-table.level, table.largest_seqno);
  });
  return tables;
}

std::optional<rocksdb::LiveFileMetaData> RocksCompactor::AwaitTable(const std::string& name) {
  do {
    WatchSpace();
    std::vector<rocksdb::LiveFileMetaData> tables;
    db_->GetLiveFilesMetaData(&tables);
    const auto table = std::ranges::find(tables, name, &rocksdb::LiveFileMetaData::name);
    if (table == tables.end()) break;
    if (!table->being_compacted) return std::move(*table);
  } while (Pause());
  return std::nullopt;
}

Result<bool> RocksCompactor::Shrink(const std::string& name, RowsToCheck rows) {
  const std::optional<rocksdb::LiveFileMetaData> table = AwaitTable(name);
  if (!table) return true;
  if (Clock::now() - snapshot_at_ > kSnapshotAgeMax ||
      table->largest_seqno > snapshot_->snapshot()->GetSequenceNumber()) {
    if (Status renewed = RenewSnapshot(); !renewed) return std::unexpected(renewed.error());
  }
  const bool is_data = table->column_family_name == families_.Of(Space::kData)->GetName();
  rocksdb::ColumnFamilyHandle* const family = families_.Of(is_data ? Space::kData : Space::kHints);
  const Result<ObsoleteRows> obsolete =
      FindObsoleteRows(db_, family, *table, snapshot_->snapshot(), rows, stopping_);
  for (;;) {
    // An automatic compaction can remove the table at any time, or move it to another level.
    const std::optional<rocksdb::LiveFileMetaData> current = AwaitTable(name);
    if (!current || stopping_) return true;
    if (!obsolete) return std::unexpected(obsolete.error());
    if (obsolete->bytes <= table->size / kObsoleteShareMin) return true;

    const uint64_t needed = table->size - obsolete->bytes + kSlackBytes;
    const uint64_t available = SpaceOfDisk(db_->GetName()).available;
    if (available < needed) {
      if (available + ballast_.bytes() < needed) return false;
      needs_remaining_space_ = true;
      ballast_.Release();
    }
    std::vector<std::string> written;
    const rocksdb::Status status = rewriter_.Rewrite(db_, family, *current, *obsolete, &written);
    if (status.IsNoSpace()) return false;
    if (!status.ok()) {
      const std::optional<rocksdb::LiveFileMetaData> after = AwaitTable(name);
      if (status.IsAborted() || !after || after->level != current->level) {
        if (Pause()) continue;
      }
      return std::unexpected(ToError(status));
    }
    uint64_t freed = table->size;
    for (const std::string& path : written) {
      checked_.insert(path.substr(path.rfind('/')));
      std::error_code gone;
      const uint64_t bytes = std::filesystem::file_size(path, gone);
      if (!gone) freed -= std::min(freed, bytes);
    }
    const std::lock_guard lock(mutex_);
    if (!progress_.running) return true;
    progress_.bytes_freed += freed;
    ++progress_.files_rewritten;
    return true;
  }
}

// Every pass flushes, and nothing else merges those tables while compactions are suspended.
void RocksCompactor::MergeSmallFlushes(rocksdb::ColumnFamilyHandle* family) {
  constexpr size_t kTablesMin = 4;
  rocksdb::ColumnFamilyMetaData levels;
  db_->GetColumnFamilyMetaData(family, &levels);
  std::vector<std::string> names;
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& table : levels.levels.front().files) {  // newest first
    bytes += table.size;
    if (bytes > kSlackBytes || table.being_compacted) break;
    names.push_back(table.name);
  }
  if (names.size() < kTablesMin) return;
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;
  // If it fails, the next pass tries again.
  static_cast<void>(db_->CompactFiles(options, family, names, /*output_level=*/0));
}

}  // namespace eddy::storage
