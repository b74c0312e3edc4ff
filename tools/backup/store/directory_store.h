// An object store in a local directory that only its owner can read. An object is written to
// DIR/.unfinished/ and then renamed into place.
#pragma once

#include <memory>
#include <string>

#include "tools/backup/store/object_store.h"

namespace eddy::tools {

// The directory is created with the first object.
std::unique_ptr<ObjectStore> OpenDirectoryStore(std::string directory);

}  // namespace eddy::tools
