// Amazon's Signature Version 4. libcurl has it too, but its versions disagree about the query: 8.14
// signs an escaped "+" as a space, which breaks prefixes and continuation tokens. Pure.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "tools/backup/store/s3_config.h"

namespace eddy::tools {

// All header lines of the request: `more_headers`, by their names in lower case, "host", and those
// that authenticate them. Requires a URL with a path, in the canonical form: escaped, with sorted
// parameters and "=" after every name.
std::vector<std::string> SignS3Request(const S3Config& config, const AwsCredentials& credentials,
                                       std::string_view method, std::string_view url,
                                       std::string_view body,
                                       const std::map<std::string, std::string>& more_headers,
                                       std::chrono::system_clock::time_point now);

}  // namespace eddy::tools
