// What happens when RocksDB cannot write a file: why it takes no writes meanwhile, and how it takes
// them again by itself once the cause has gone, be it a full disk or a process without descriptors.
//
// Nothing is lost by such an error: what was to be written is still in memtables, or in the files
// that were to be compacted. RocksDB 7.8.3 nevertheless calls most of them fatal, until the
// database is opened anew, and leaves others to recoveries of its own that may give up. So here
//
//   a flush, a log or a manifest   stops all writes; `Resume`, which writes all memtables to new
//                                  files, is tried until it succeeds
//   a compaction                   stops nothing, and is tried again after a pause; only where
//                                  writes have to wait for it they are refused instead
//
// `Resume` waits for ever if a flush was about to begin when the error came, because RocksDB drops
// that flush but still counts it as scheduled. The database must then be opened anew (IsStuck).
//
// What has rotted is no such error, and stays as RocksDB has it. Any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

namespace eddy::storage {

class RocksRecovery final : public rocksdb::EventListener {
 public:
  RocksRecovery() = default;
  ~RocksRecovery() override;

  // Before the database is opened: it is to be its listener, and RocksDB's own recoveries are off.
  static void Prepare(const std::shared_ptr<RocksRecovery>& recovery, rocksdb::DBOptions* options);
  // When it is open; and before it is closed. End cancels all background work.
  void Begin(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* meta);
  void End();

  // Why no write is taken; OK: they are. `stalled`: whether writes have to wait for flushes or
  // compactions now.
  rocksdb::Status Refusal(bool stalled) const;
  // Why what was written to the log may not be there; OK: it is, or is in tables by now.
  rocksdb::Status LogFailure() const;
  // Ends the pause of a compaction that is about to be tried again, and the refusal of writes that
  // wait for it.
  void ForgetCompactionFailure();
  // Whether anything has failed that is not yet made up for. Costs nothing.
  bool failing() const { return failing_; }
  // Whether `Resume` has been waiting for seconds although RocksDB does nothing. Ask repeatedly.
  bool IsStuck();

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status status,
                            bool* by_itself) override;
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;

 private:
  using Pause = std::chrono::milliseconds;
  static constexpr Pause kResumePauseMin{50};
  static constexpr Pause kResumePauseMax{2'000};
  static constexpr Pause kResumeIdleMax{3'000};
  static constexpr Pause kCompactionPauseMin{250};
  static constexpr Pause kCompactionPauseMax{30'000};

  void Run();
  // After a failed append RocksDB must not use that log again: it would abort, or fail for ever.
  // `Resume` replaces the log only if some memtable has rows, so this gives one a row to flush. If
  // that fails on the old log, the next `Resume` replaces it.
  rocksdb::Status ReplaceLog(rocksdb::DB* db) const;
  void Note() { failing_ = !stopped_.ok() || !compaction_.ok(); }

  std::atomic<bool> failing_{false};
  rocksdb::ColumnFamilyHandle* meta_ = nullptr;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  // Guarded by mutex_.
  rocksdb::Status stopped_;     // why RocksDB takes no writes
  bool for_good_ = false;       // and will not until it is opened anew
  bool log_failed_ = false;     // by one of the errors since then
  uint64_t errors_ = 0;         // of the kind that stops writes
  rocksdb::Status compaction_;  // why the last one has failed
  Pause compaction_pause_ = kCompactionPauseMin;
  // During `Resume`: when it began, or when RocksDB was last seen working.
  std::optional<std::chrono::steady_clock::time_point> resume_active_at_;
  rocksdb::DB* db_ = nullptr;  // between Begin and End

  std::thread thread_;
};

}  // namespace eddy::storage
