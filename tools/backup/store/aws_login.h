// Gets credentials for S3 in the way that tools/backup/store/aws_profile.h finds. It never asks a
// metadata service. Blocks; one thread.
#pragma once

#include <functional>

#include "base/status.h"
#include "tools/backup/store/s3_config.h"

namespace eddy::tools {

// Reads AWS's files and any token file anew, because other programs rotate them.
[[nodiscard]] Result<AwsCredentials> LogInToAws(const S3Config& config,
                                                const std::function<bool()>& cancelled);

}  // namespace eddy::tools
