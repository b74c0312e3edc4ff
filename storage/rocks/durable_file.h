// Files that must survive a power failure. The calls block, and fail with kIo. Any thread.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::storage {

// Makes the contents of a file, or the names in a directory, durable.
[[nodiscard]] Status SyncPath(const std::string& path);

// Creates or replaces a file, durably and atomically: a crash leaves the old contents or the new.
[[nodiscard]] Status WriteFileDurably(const std::string& path, std::string_view bytes,
                                      mode_t mode = 0600);

}  // namespace eddy::storage
