#include "server/store/sync_thread.h"

#include <algorithm>
#include <utility>

namespace eddy::server {

namespace {

// A disk that hung once is no reason to wait as long again.
constexpr Duration kReturnMax = std::chrono::milliseconds(10);
// From this many returning writers on, a sync may wait for them for at least crowd_return.
constexpr size_t kCrowd = 8;

}  // namespace

bool Hope::Take() {
  if (to_pass_ == 0) return true;
  --to_pass_;
  return false;
}

void Hope::Ended(bool came) {
  passed_ = came ? 0 : std::min(2 * passed_ + 1, kPassedMax);
  to_pass_ = passed_;
}

SyncThread::SyncThread(storage::Engine* engine, Done done, Options options)
    : engine_(engine), done_(std::move(done)), options_(options), thread_([this] { Run(); }) {}

SyncThread::~SyncThread() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void SyncThread::Request(const SyncRequest& request) {
  {
    const std::lock_guard lock(mutex_);
    if (request.taken > last_.taken) {
      returning_ = last_.writes;
      taken_at_ = Clock::now();
    }
    last_ = request;
    if (request.awaited) awaited_ = request.commit;
  }
  wake_.notify_one();
}

std::optional<MonotonicTime> SyncThread::under_way_since() const {
  const int64_t began = began_ns_;
  if (began == 0) return std::nullopt;
  return MonotonicTime(std::chrono::duration_cast<Duration>(std::chrono::nanoseconds(began)));
}

void SyncThread::WaitUntilDue(std::unique_lock<std::mutex>* lock) {
  wake_.wait(*lock,
             [&] { return stopping_ || (last_.commit > synced_ && last_.taken >= synced_); });
  const auto is_awaited = [&] { return stopping_ || awaited_ > synced_; };
  if (awaited_at_ && Clock::now() - *awaited_at_ < 10 * options_.company_max) {
    wake_.wait_for(*lock, options_.company_max, is_awaited);
  }
  if (stopping_ || !is_awaited()) return;
  const auto all_came = [&] { return stopping_ || last_.writes >= returning_; };
  if (!all_came() && returns_.Take()) {
    const Duration at_least = returning_ >= kCrowd ? options_.crowd_return : Duration::zero();
    const Clock::duration most =
        std::max<Clock::duration>(std::min<Clock::duration>(took_, kReturnMax), at_least);
    returns_.Ended(wake_.wait_until(*lock, taken_at_ + most, all_came));
  }
  awaited_at_ = Clock::now();
}

bool SyncThread::WaitToRetry() {
  std::unique_lock lock(mutex_);
  return !wake_.wait_for(lock, options_.retry_after, [&] { return stopping_; });
}

void SyncThread::Run() {
  bool failed = false;
  for (;;) {
    uint64_t commit = synced_;
    if (failed) {
      if (!WaitToRetry()) return;
    } else {
      std::unique_lock lock(mutex_);
      WaitUntilDue(&lock);
      if (stopping_) return;
      commit = last_.commit;
    }
    const auto began = Clock::now();
    began_ns_ = std::chrono::nanoseconds(began.time_since_epoch()).count();
    Status status = engine_->Sync();
    took_ = Clock::now() - began;
    began_ns_ = 0;
    synced_ = commit;
    const bool failed_before = std::exchange(failed, !status.has_value());
    if (failed && failed_before) continue;
    done_(commit, std::move(status), std::chrono::duration_cast<Duration>(took_));
  }
}

}  // namespace eddy::server
