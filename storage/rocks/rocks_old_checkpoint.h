// A checkpoint for the eddyctl of version 0.3, which opens each one to verify its checksums, and
// refuses a format above 15 or an unknown column family. So the checkpoint claims format 15, and
// loses its undo pages and the sections of its logs' rows. While a clearing is open, that tool
// would restore deleted keys, so the identity is then masked (MaskIdentity in storage/identity.h).
#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "storage/rocks/rocks_engine.h"

namespace eddy::storage {

// As RocksEngine::Checkpoint. The files that it shares with the engine do not change.
// `log_keys` are the encoded keys of all logs' rows.
[[nodiscard]] Status CheckpointForOldTool(RocksEngine* engine, const std::string& directory,
                                          const std::vector<std::string>& log_keys);

}  // namespace eddy::storage
