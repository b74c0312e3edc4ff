// The threads that hash, encrypt and move the pieces of a backup. There is no queue, so the memory
// in use is that of kTransfersMax pieces. One thread calls the methods.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "base/status.h"

namespace eddy::tools {

// Threads of a pool, and connections to a store.
inline constexpr size_t kTransfersMax = 8;

class TransferPool {
 public:
  using Task = std::function<Status()>;

  TransferPool() = default;
  // Waits for the running tasks.
  ~TransferPool();
  TransferPool(const TransferPool&) = delete;
  TransferPool& operator=(const TransferPool&) = delete;

  // Waits for a free thread, and starts the task there. Once a task has failed, it starts no other
  // and returns that error.
  [[nodiscard]] Status Start(Task task);
  // The first error so far.
  [[nodiscard]] Status Check();
  // Likewise, after all tasks have ended and were destroyed.
  [[nodiscard]] Status Wait();

 private:
  void Work();

  std::vector<std::thread> threads_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Task next_;          // started, and not yet taken by a thread
  size_t active_ = 0;  // including next_
  bool is_closing_ = false;
  Status status_;
};

}  // namespace eddy::tools
