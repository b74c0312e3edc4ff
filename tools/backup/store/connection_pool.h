// Runs the HTTP requests of several threads over at most kTransfersMax reused connections, with
// libcurl's multi interface. It has no thread of its own: one of the waiting callers moves the
// bytes for all. Any thread.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <map>
#include <mutex>

#include <curl/curl.h>

namespace eddy::tools {

class ConnectionPool {
 public:
  ConnectionPool();
  ~ConnectionPool();
  ConnectionPool(const ConnectionPool&) = delete;
  ConnectionPool& operator=(const ConnectionPool&) = delete;

  // As curl_easy_perform, except that the request's callbacks may run on another thread.
  CURLcode Perform(CURL* request);

 private:
  // Makes progress with all requests, and waits briefly if none has ended.
  void Drive();
  void Finish(CURL* request, CURLcode result);

  CURLM* multi_;
  size_t running_ = 0;  // like multi_, it belongs to the caller that drives

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_driven_ = false;
  // They wait here and not in libcurl, whose timeouts would count the wait.
  std::deque<CURL*> waiting_;
  std::map<CURL*, CURLcode> results_;
};

}  // namespace eddy::tools
