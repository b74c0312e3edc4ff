// Sends signed requests to one S3 bucket, or to STS, over connections that it reuses, and repeats
// those that fail for a temporary reason. Every request that we send is safe to repeat. It follows
// a bucket to its region, but no redirect to a host that a response names. Blocks; any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "tools/backup/store/s3_config.h"

namespace eddy::tools {

class ConnectionPool;

struct S3Request {
  std::string method;
  std::string key = {};  // with the prefix; empty for the bucket itself
  std::map<std::string, std::string> query = {};
  std::string range = {};  // "FIRST-LAST", in bytes; empty for the whole object
  std::string_view body = {};
  size_t response_bytes_max = size_t{16} << 20;
  // Error codes that the caller handles, such as "NoSuchKey". They are returned as responses.
  std::vector<std::string> expected_errors = {};
  // One short attempt, even if the user has interrupted.
  bool cleanup = false;
  // The caller can do without the answer, so it gets only a few attempts.
  bool optional = false;
  bool creates_object = false;  // it gets S3Config::upload_headers
  bool omits_checksum = false;
};

struct S3Response {
  long status = 0;
  std::string error;  // one of the request's expected errors, or empty
  std::string etag;
  std::string content_range;
  std::string body;
};

class S3Client {
 public:
  // Called for the first request, before the credentials expire, and when the server refuses them.
  // Without an access key, requests are not signed.
  using LogIn = std::function<Result<AwsCredentials>()>;

  // A request ends with kUnavailable soon after `cancelled` returns true.
  S3Client(S3Config config, std::function<bool()> cancelled, LogIn log_in);
  ~S3Client();
  S3Client(const S3Client&) = delete;
  S3Client& operator=(const S3Client&) = delete;

  // As it was given.
  const S3Config& config() const { return config_; }
  // Whether a response has shown that the bucket keeps versions of its objects.
  bool has_seen_versions() const { return has_seen_versions_; }
  // Whether it has stored an object without confirming the encryption that was asked for.
  bool ignores_encryption() const { return ignores_encryption_; }

  // Fails with the codes of tools/backup/store/object_store.h.
  [[nodiscard]] Result<S3Response> Send(const S3Request& request);

 private:
  struct Attempt;

  // Where requests go, and as whom.
  struct Session {
    S3Config config;
    AwsCredentials credentials = {};
  };

  // Renews the credentials if they expire soon, or are the `refused` ones. Keeps the old ones if
  // that fails and they are still valid.
  Result<Session> CurrentSession(const AwsCredentials* refused = nullptr);
  // Whether the response names another region for the bucket, to which requests go from now on.
  bool FollowToRegion(const Session& session, const Attempt& attempt);
  Attempt Perform(const Session& session, const S3Request& request);
  // How many attempts a request gets if they fail like this one.
  int AttemptsFor(const S3Request& request, const Attempt& attempt) const;
  void BackOff(int failures, const Attempt& last) const;
  Error Explain(const S3Config& config, const S3Request& request, const Attempt& last,
                int attempts) const;

  const S3Config config_;
  const std::function<bool()> cancelled_;
  const LogIn log_in_;
  const std::unique_ptr<ConnectionPool> connections_;
  std::atomic<bool> answered_ = false;  // the server has sent a response before
  std::atomic<bool> has_seen_versions_ = false;
  std::atomic<bool> ignores_encryption_ = false;

  std::mutex mutex_;
  Session session_;
  std::chrono::system_clock::time_point renew_at_;
};

}  // namespace eddy::tools
