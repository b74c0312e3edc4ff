#include "tools/backup/store/transfer_pool.h"

#include <system_error>
#include <utility>

#include <fmt/format.h>

namespace eddy::tools {

TransferPool::~TransferPool() {
  {
    const std::lock_guard lock(mutex_);
    is_closing_ = true;
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

Status TransferPool::Start(Task task) {
  std::unique_lock lock(mutex_);
  if (active_ == threads_.size() && threads_.size() < kTransfersMax) {
    try {
      threads_.emplace_back([this] { Work(); });
    } catch (const std::system_error& error) {
      // Fewer threads are only slower.
      if (threads_.empty()) {
        return Fail(Code::kIo, fmt::format("cannot start a thread ({}): raise the limit of "
                                           "processes",
                                           error.what()));
      }
    }
  }
  changed_.wait(lock, [this] { return !next_ && active_ < threads_.size(); });
  if (!status_) return status_;
  next_ = std::move(task);
  ++active_;
  changed_.notify_all();
  return {};
}

Status TransferPool::Check() {
  const std::lock_guard lock(mutex_);
  return status_;
}

Status TransferPool::Wait() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return active_ == 0; });
  return status_;
}

void TransferPool::Work() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return next_ || is_closing_; });
    if (!next_) return;
    Task task = std::exchange(next_, nullptr);
    changed_.notify_all();
    lock.unlock();
    Status done = task();
    task = nullptr;
    lock.lock();
    if (status_) status_ = std::move(done);
    --active_;
    changed_.notify_all();
  }
}

}  // namespace eddy::tools
