// An object store below a prefix of an S3 bucket. An object larger than one part is sent as a
// multipart upload, so a failed request repeats one part.
#pragma once

#include <functional>
#include <memory>

#include "tools/backup/store/object_store.h"
#include "tools/backup/store/s3_config.h"

namespace eddy::tools {

// Sends nothing yet. A call ends with kUnavailable soon after `cancelled` returns true.
std::unique_ptr<ObjectStore> OpenS3Store(S3Config config, const std::function<bool()>& cancelled);

}  // namespace eddy::tools
