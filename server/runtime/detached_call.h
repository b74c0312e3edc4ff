// Runs a call that can block for any time, such as the lookup of a name or a read from a network
// file system, on a thread of its own. Nobody joins that thread, so it delays neither the event
// loop nor a stop. The call must therefore own everything that it uses. Any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <system_error>
#include <thread>
#include <type_traits>
#include <utility>

namespace eddy::server {

// Of the whole process, like the limit that causes them.
inline std::atomic<uint64_t>& FailedThreadStarts() {
  static std::atomic<uint64_t> count = 0;
  return count;
}

// Dropping the future does not wait. If no thread can be started, the call does not run, and the
// future is not valid.
template <class Call>
std::future<std::invoke_result_t<Call>> CallDetached(Call call) {
  const auto task =
      std::make_shared<std::packaged_task<std::invoke_result_t<Call>()>>(std::move(call));
  auto result = task->get_future();
  try {
    std::thread([task] { (*task)(); }).detach();
  } catch (const std::system_error&) {
    ++FailedThreadStarts();
    return {};
  }
  return result;
}

template <class Value>
bool HasReturned(const std::future<Value>& call) {
  return call.valid() && call.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace eddy::server
