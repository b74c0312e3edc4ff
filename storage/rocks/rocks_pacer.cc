#include "storage/rocks/rocks_pacer.h"

#include <rocksdb/convenience.h>

namespace eddy::storage {

RocksPacer::~RocksPacer() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  // Or the write under way could wait for ever: for compactions that a full disk lets none end.
  rocksdb::CancelAllBackgroundWork(db_, /*wait=*/false);
  thread_.join();
}

bool RocksPacer::IsPaid() {
  if (state_ == State::kPaid) return true;
  if (state_ == State::kPaying) return false;
  {
    const std::lock_guard lock(mutex_);
    state_ = State::kPaying;
  }
  wake_.notify_one();
  return false;
}

void RocksPacer::Run() {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  std::unique_lock lock(mutex_);
  for (;;) {
    wake_.wait(lock, [this] { return stopping_ || state_ == State::kPaying; });
    if (stopping_) return;
    lock.unlock();
    rocksdb::WriteBatch nothing;
    // Whatever comes of it: the batch that follows will tell.
    static_cast<void>(db_->Write(options, &nothing));
    lock.lock();
    // Unless a batch has gone through meanwhile, since the delay was over.
    State paying = State::kPaying;
    state_.compare_exchange_strong(paying, State::kPaid);
  }
}

}  // namespace eddy::storage
