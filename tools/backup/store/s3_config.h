// Where an s3:// URL points and how to log in there, taken from the URL, the endpoint option, the
// AWS_* variables and AWS's files. Sends nothing.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "tools/backup/store/aws_profile.h"

namespace eddy::tools {

struct S3Config {
  std::string bucket;
  std::string prefix;      // of every key: empty, or ends with a slash
  std::string bucket_url;  // "https://BUCKET.s3.REGION.amazonaws.com" or "ENDPOINT/BUCKET"
  std::string region;
  bool has_own_endpoint = false;  // otherwise bucket_url follows from the region
  std::string service = "s3";     // as signatures name it
  std::string sts_url;            // empty: it is not known
  std::string profile;            // as for AwsProfile::Load
  EnvironmentLookup environment;
  std::map<std::string, std::string> upload_headers;  // of each new object
  std::string ca_bundle;                              // empty: the system's certificate authorities
  std::optional<int> attempts_max;                    // for one request, if the operator has set it
  // An attempt is abandoned when it has moved almost no bytes for this long.
  std::chrono::seconds stall_timeout{30};
  // Lists and reads the last version of each object, even if a delete marker hides it.
  bool reads_deleted = false;
  WallTime as_of = WallTime::max();   // with reads_deleted, later versions do not count
  std::vector<std::string> warnings;  // about settings that have no effect

  // False, and nothing changes, if that is not the name of a region.
  bool MoveToRegion(const std::string& name);
  // To standard error.
  void PrintWarnings() const;
};

// `url` is s3://BUCKET[/PREFIX]. A non-empty `endpoint` overrides the environment's.
// kInvalidArgument says what to correct, and never repeats a secret.
[[nodiscard]] Result<S3Config> MakeS3Config(std::string_view url, std::string endpoint,
                                            const EnvironmentLookup& environment,
                                            const std::string& profile_name = {});

}  // namespace eddy::tools
