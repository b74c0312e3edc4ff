// Opens the file that an import names, and reads just enough to tell an RDB file from text.
//
// Redis's append-only files hold commands, whose result only a server with the whole data set in
// memory can compute. So an append-only directory is accepted only if its RDB base holds
// everything.
#pragma once

#include <string>

#include "base/status.h"
#include "tools/descriptor.h"
#include "tools/migrate/source.h"

namespace eddy::tools {

struct SourceFile {
  Descriptor fd;
  std::string name = {};   // for messages
  std::string begun = {};  // the bytes that were read from `fd`
  bool is_rdb = false;
  // It is the base of an append-only directory that has no later writes.
  bool is_whole_log = false;
};

// `path` is a file, "-" for standard input, or an append-only directory or its manifest. `wait` may
// be null, to block. kUnsupported, with the way to get an RDB file, if there are commands to
// replay.
[[nodiscard]] Result<SourceFile> OpenSourceFile(const std::string& path, const Wait& wait);

}  // namespace eddy::tools
