#include "base/limits.h"

#include <fmt/format.h>

#include "base/rows/row_key.h"

namespace eddy {

Status CheckKey(std::string_view bucket, std::string_view key) {
  if (bucket.empty()) return Fail(Code::kInvalidArgument, "the bucket is empty; name one");
  // Redis has the empty key. Elsewhere it is a mistake, and over HTTP it would name the bucket.
  const bool is_redis_database = bucket == "redis" || bucket.starts_with("redis:");
  if (key.empty() && !is_redis_database)
    return Fail(Code::kInvalidArgument, "the key is empty; give at least one byte");
  if (bucket.size() > kBucketBytesMax) {
    return Fail(Code::kTooLarge, fmt::format("the bucket has {} bytes; at most {} are allowed",
                                             bucket.size(), kBucketBytesMax));
  }
  if (key.size() > kKeyBytesMax) {
    return Fail(Code::kTooLarge, fmt::format("the key has {} bytes; at most {} are allowed",
                                             key.size(), kKeyBytesMax));
  }
  if (IsRowKey(key) && is_redis_database) [[unlikely]] {
    return Fail(Code::kInvalidArgument, "a Redis database has no rows; use another bucket");
  }
  return {};
}

Status CheckValue(std::string_view value) {
  if (value.size() > kValueBytesMax) {
    return Fail(Code::kTooLarge, fmt::format("the value has {} bytes; at most {} are allowed",
                                             value.size(), kValueBytesMax));
  }
  return {};
}

}  // namespace eddy
