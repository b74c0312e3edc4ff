#include "storage/rocks/salvage/rocks_recovery.h"

#include <algorithm>
#include <utility>

#include <rocksdb/convenience.h>

namespace eddy::storage {

RocksRecovery::~RocksRecovery() { End(); }

void RocksRecovery::Prepare(const std::shared_ptr<RocksRecovery>& recovery,
                            rocksdb::DBOptions* options) {
  options->listeners.push_back(recovery);
  options->max_bgerror_resume_count = 0;
}

void RocksRecovery::Begin(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* meta) {
  meta_ = meta;
  {
    const std::lock_guard lock(mutex_);
    db_ = db;
  }
  thread_ = std::thread([this] { Run(); });
}

void RocksRecovery::End() {
  rocksdb::DB* db = nullptr;
  {
    const std::lock_guard lock(mutex_);
    db = std::exchange(db_, nullptr);
  }
  wake_.notify_all();
  // This also ends a `Resume` that is stuck.
  if (db != nullptr) rocksdb::CancelAllBackgroundWork(db, /*wait=*/false);
  if (thread_.joinable()) thread_.join();
}

bool RocksRecovery::IsStuck() {
  if (!failing_) return false;
  std::unique_lock lock(mutex_);
  rocksdb::DB* const db = db_;
  if (db == nullptr || !resume_active_at_) return false;
  // The listeners need this mutex, and must not wait for RocksDB's.
  lock.unlock();
  uint64_t flushes = 0;
  uint64_t compactions = 0;
  db->GetIntProperty(rocksdb::DB::Properties::kNumRunningFlushes, &flushes);
  db->GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &compactions);
  lock.lock();
  if (!resume_active_at_) return false;
  const auto now = std::chrono::steady_clock::now();
  if (flushes + compactions > 0) resume_active_at_ = now;
  return now - *resume_active_at_ >= kResumeIdleMax;
}

rocksdb::Status RocksRecovery::Refusal(bool stalled) const {
  const std::lock_guard lock(mutex_);
  return stopped_.ok() && stalled ? compaction_ : stopped_;
}

rocksdb::Status RocksRecovery::LogFailure() const {
  const std::lock_guard lock(mutex_);
  return log_failed_ ? stopped_ : rocksdb::Status::OK();
}

void RocksRecovery::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                      rocksdb::Status* status) {
  const std::lock_guard lock(mutex_);
  if (reason == rocksdb::BackgroundErrorReason::kCompaction && status->IsIOError()) {
    compaction_ = std::exchange(*status, rocksdb::Status::OK());
    return Note();
  }
  if (!status->IsIOError()) {
    for_good_ = true;
  } else if (status->severity() > rocksdb::Status::Severity::kHardError) {
    *status = rocksdb::Status(*status, rocksdb::Status::Severity::kHardError);
  }
  stopped_ = *status;
  log_failed_ = log_failed_ || reason == rocksdb::BackgroundErrorReason::kWriteCallback;
  ++errors_;
  Note();
  wake_.notify_all();
}

void RocksRecovery::OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/,
                                         rocksdb::Status /*status*/, bool* by_itself) {
  *by_itself = false;
}

void RocksRecovery::OnCompactionBegin(rocksdb::DB* /*db*/,
                                      const rocksdb::CompactionJobInfo& /*info*/) {
  std::unique_lock lock(mutex_);
  if (compaction_.ok()) return;
  const Pause pause = compaction_pause_;
  compaction_pause_ = std::min(2 * compaction_pause_, kCompactionPauseMax);
  // `Resume` waits for this thread.
  wake_.wait_for(lock, pause, [&] { return db_ == nullptr || !stopped_.ok() || compaction_.ok(); });
}

void RocksRecovery::OnCompactionCompleted(rocksdb::DB* /*db*/,
                                          const rocksdb::CompactionJobInfo& info) {
  if (info.status.ok()) ForgetCompactionFailure();
}

void RocksRecovery::ForgetCompactionFailure() {
  const std::lock_guard lock(mutex_);
  compaction_ = rocksdb::Status::OK();
  compaction_pause_ = kCompactionPauseMin;
  Note();
  wake_.notify_all();
}

rocksdb::Status RocksRecovery::ReplaceLog(rocksdb::DB* db) const {
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  unlogged.no_slowdown = true;
  // No row has this key.
  const rocksdb::Status deleted = db->Delete(unlogged, meta_, "-");
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  return deleted.ok() ? db->Flush(options, meta_) : deleted;
}

void RocksRecovery::Run() {
  Pause pause = kResumePauseMin;
  std::unique_lock lock(mutex_);
  while (db_ != nullptr) {
    if (stopped_.ok() || for_good_) {
      wake_.wait(lock);
      continue;
    }
    if (wake_.wait_for(lock, pause, [&] { return db_ == nullptr; })) return;
    rocksdb::DB* const db = db_;
    const uint64_t errors = errors_;
    const bool log_failed = log_failed_;
    resume_active_at_ = std::chrono::steady_clock::now();
    lock.unlock();
    rocksdb::Status resumed = db->Resume();
    if (resumed.ok() && log_failed) resumed = ReplaceLog(db);
    lock.lock();
    resume_active_at_.reset();
    // An error that has come since is another one.
    if (resumed.ok() && errors == errors_) {
      stopped_ = rocksdb::Status::OK();
      log_failed_ = false;
      Note();
      pause = kResumePauseMin;
    } else {
      pause = std::min(2 * pause, kResumePauseMax);
    }
  }
}

}  // namespace eddy::storage
