// A checkpoint for the eddyctl of an earlier release, which opens each one to verify its checksums,
// and refuses a newer format. For versions 0.4 and 0.5, it claims only the format that its rows
// need. If that is still too new, the tool would misread them in a restore, so the identity is
// masked (MaskIdentity in storage/identity.h).
//
// Version 0.3 refuses a format above 15 or an unknown column family. So it claims format 15, and
// loses its undo pages and the sections of its logs' rows. While a clearing is open, that tool
// would restore deleted keys, so the identity is then masked too.
#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "storage/rocks/rocks_engine.h"

namespace eddy::storage {

// As RocksEngine::Checkpoint. The files that it shares with the engine do not change.
// `log_keys` are the encoded keys of all logs' rows. `tool_format`: the newest that the tool reads.
[[nodiscard]] Status CheckpointForOldTool(RocksEngine* engine, const std::string& directory,
                                          const std::vector<std::string>& log_keys,
                                          uint32_t tool_format);

}  // namespace eddy::storage
