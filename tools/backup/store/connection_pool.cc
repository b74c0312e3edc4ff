#include "tools/backup/store/connection_pool.h"

#include "base/check.h"
#include "tools/backup/store/transfer_pool.h"

namespace eddy::tools {

ConnectionPool::ConnectionPool() {
  CHECK(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
  multi_ = curl_multi_init();
  CHECK(multi_ != nullptr);
  curl_multi_setopt(multi_, CURLMOPT_MAXCONNECTS, long{kTransfersMax});
}

ConnectionPool::~ConnectionPool() { curl_multi_cleanup(multi_); }

CURLcode ConnectionPool::Perform(CURL* request) {
  std::unique_lock lock(mutex_);
  waiting_.push_back(request);
  if (is_driven_) curl_multi_wakeup(multi_);
  changed_.wait(lock, [&] { return !is_driven_ || results_.contains(request); });
  if (!results_.contains(request)) {
    is_driven_ = true;
    while (!results_.contains(request)) {
      for (; !waiting_.empty() && running_ < kTransfersMax; waiting_.pop_front(), ++running_)
        CHECK(curl_multi_add_handle(multi_, waiting_.front()) == CURLM_OK);
      lock.unlock();
      Drive();
      lock.lock();
    }
    is_driven_ = false;
    changed_.notify_all();
  }
  return results_.extract(request).mapped();
}

void ConnectionPool::Drive() {
  // A request notices this soon that it was cancelled.
  constexpr int kWaitMsMax = 100;
  int count = 0;
  CHECK(curl_multi_perform(multi_, &count) == CURLM_OK);
  const size_t before = running_;
  while (const CURLMsg* message = curl_multi_info_read(multi_, &count)) {
    if (message->msg == CURLMSG_DONE) Finish(message->easy_handle, message->data.result);
  }
  if (running_ == before) curl_multi_poll(multi_, nullptr, 0, kWaitMsMax, nullptr);
}

void ConnectionPool::Finish(CURL* request, CURLcode result) {
  curl_multi_remove_handle(multi_, request);
  --running_;
  const std::lock_guard lock(mutex_);
  results_[request] = result;
  changed_.notify_all();
}

}  // namespace eddy::tools
