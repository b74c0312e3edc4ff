// A few threads for reads that would touch the disk, so that the loop thread never waits for it.
// The record of a verb is read only to be in memory when the loop thread asks again, and the bytes
// are dropped; the rows of a scan are its result.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace eddy::server {

class ReaderPool {
 public:
  using Job = std::move_only_function<void()>;

  explicit ReaderPool(unsigned threads);
  // Ends after the jobs under way; what is queued is not done.
  ~ReaderPool();

  // Runs `job` on one of the threads, from the next Wake on. The caller bounds how many it has
  // asked for.
  void Run(Job job);
  // Likewise for a page of a key listing, which can read megabytes. Pages get half of the threads,
  // or the only one, so that reads of single keys pass them. Neighbouring pages also share blocks,
  // which each of them would read if they ran at the same time.
  void RunListing(Job job);
  // Once for many jobs: to wake a thread costs as much as to read a row that the kernel has.
  void Wake();

 private:
  struct Queued {
    uint64_t number = 0;  // in the order of arrival
    Job job;
  };

  void Enqueue(std::deque<Queued>* queue, Job job);
  // The queue with the oldest job that may begin, or null. Requires mutex_.
  std::deque<Queued>* NextQueue();
  void Serve();

  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Queued> jobs_;  // guarded by mutex_, as is what follows
  std::deque<Queued> listings_;
  unsigned free_listing_threads_;
  uint64_t arrivals_ = 0;
  bool stopping_ = false;

  bool asked_ = false;  // since the last Wake; the caller's
  std::vector<std::thread> threads_;
};

}  // namespace eddy::server
