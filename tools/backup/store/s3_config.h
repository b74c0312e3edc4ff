// Where an s3:// URL points and how to log in there, taken from the URL, the endpoint option and
// the AWS_* variables. Credentials come from these variables alone. Pure.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::tools {

struct S3Config {
  std::string bucket;
  std::string prefix;      // of every key: empty, or ends with a slash
  std::string bucket_url;  // "https://BUCKET.s3.REGION.amazonaws.com" or "ENDPOINT/BUCKET"
  std::string region;
  std::string access_key;
  std::string secret_key;
  std::string session_token;  // may be empty
  std::string ca_bundle;      // empty: the system's certificate authorities
  int attempts_max = 10;      // for one request
  // An attempt is abandoned when it has moved almost no bytes for this long.
  std::chrono::seconds stall_timeout{30};
  // Lists and reads the last version of each object, even if a delete marker hides it.
  bool reads_deleted = false;
};

// Returns the value of an environment variable, or nothing if it is unset.
using EnvironmentLookup = std::function<std::string(const char* name)>;

// `url` is s3://BUCKET[/PREFIX]. A non-empty `endpoint` overrides the environment's.
// kInvalidArgument says what to correct, and never repeats a secret.
[[nodiscard]] Result<S3Config> MakeS3Config(std::string_view url, std::string endpoint,
                                            const EnvironmentLookup& environment);

}  // namespace eddy::tools
