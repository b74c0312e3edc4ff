#include "server/store/reader_pool.h"

#include <algorithm>
#include <utility>

namespace eddy::server {

ReaderPool::ReaderPool(unsigned threads) : free_listing_threads_(std::max(threads / 2, 1U)) {
  for (unsigned i = 0; i < threads; ++i) threads_.emplace_back([this] { Serve(); });
}

ReaderPool::~ReaderPool() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void ReaderPool::Run(Job job) { Enqueue(&jobs_, std::move(job)); }

void ReaderPool::RunListing(Job job) { Enqueue(&listings_, std::move(job)); }

void ReaderPool::Enqueue(std::deque<Queued>* queue, Job job) {
  {
    const std::lock_guard lock(mutex_);
    queue->push_back({++arrivals_, std::move(job)});
  }
  asked_ = true;
}

void ReaderPool::Wake() {
  if (std::exchange(asked_, false)) wake_.notify_all();
}

std::deque<ReaderPool::Queued>* ReaderPool::NextQueue() {
  const bool may_list = !listings_.empty() && free_listing_threads_ > 0;
  if (jobs_.empty()) return may_list ? &listings_ : nullptr;
  return may_list && listings_.front().number < jobs_.front().number ? &listings_ : &jobs_;
}

void ReaderPool::Serve() {
  for (bool lists = false;;) {
    Job job;
    {
      std::unique_lock lock(mutex_);
      if (lists) ++free_listing_threads_;
      wake_.wait(lock, [&] { return stopping_ || NextQueue() != nullptr; });
      if (stopping_) return;
      std::deque<Queued>* const queue = NextQueue();
      lists = queue == &listings_;
      if (lists) --free_listing_threads_;
      job = std::move(queue->front().job);
      queue->pop_front();
    }
    job();
  }
}

}  // namespace eddy::server
