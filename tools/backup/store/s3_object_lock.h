// Object Lock counts a bucket's default retention from each object's upload. This class renews it
// for an object that a later backup uses again. One thread.
#pragma once

#include <chrono>
#include <optional>
#include <string>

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

  S3Client& client_;
  std::optional<Result<DefaultRetention>> default_;  // asked once
};

}  // namespace eddy::tools
