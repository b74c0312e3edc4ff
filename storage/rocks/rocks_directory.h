// Whether a directory is a node's data, may become it, or is somebody else's.
#pragma once

#include <string>

#include "base/status.h"

namespace eddy::storage {

// Makes sure that `path` is a directory that holds a database, or may come to hold one, and is open
// in no other process. Makes it where `create` says so. True: there is a database. Errors as
// RocksEngine::Open has them.
[[nodiscard]] Result<bool> CheckDirectory(const std::string& path, bool create);

// Whether some process has its database open. Changes nothing.
bool IsInUse(const std::string& path);

}  // namespace eddy::storage
