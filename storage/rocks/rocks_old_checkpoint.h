// A checkpoint for the eddyctl of version 0.3, which opens each one to verify its checksums, and
// refuses a format above 15 or an unknown column family. It can verify newer rows, but would
// restore them wrongly, for example without their clearings. So the checkpoint loses its undo
// pages, and its identity is masked (MaskIdentity in storage/identity.h).
#pragma once

#include <string>

#include "base/status.h"
#include "storage/rocks/rocks_engine.h"

namespace eddy::storage {

// As RocksEngine::Checkpoint. The files that it shares with the engine do not change.
[[nodiscard]] Status CheckpointForOldTool(RocksEngine* engine, const std::string& directory);

}  // namespace eddy::storage
