// Object Lock counts a bucket's default retention from each object's upload. This class renews it
// for an object that a later backup uses again. Any thread.
#pragma once

#include <chrono>
#include <mutex>
#include <string>
#include <string_view>

#include "base/status.h"
#include "tools/backup/store/object_store.h"
#include "tools/backup/store/s3_client.h"

namespace eddy::tools {

class S3ObjectLock {
 public:
  explicit S3ObjectLock(S3Client* client) : client_(*client) {}

  // As ObjectStore::RenewRetention. `key` includes the prefix.
  [[nodiscard]] Result<RetentionRenewal> Renew(const std::string& key);

 private:
  struct DefaultRetention {
    std::string mode = {};  // empty: the bucket has none
    std::chrono::days period = {};
  };

  Result<DefaultRetention> AskDefault();
  // For credentials that may not read the bucket's settings.
  bool SeemsLocked();
  bool IsLockedUntil(const std::string& key, std::string_view time);

  S3Client& client_;
  std::once_flag asks_;
  Result<DefaultRetention> default_ = Fail(Code::kUnavailable, "not asked yet");
  bool seems_locked_ = false;  // if default_ is an error
};

}  // namespace eddy::tools
