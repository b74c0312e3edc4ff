// The rows of Space::kMeta that a replica keeps for key leaders of version 0.6. Those store a batch
// before any other node has it, and take it back after a crash if a replica has revoked it
// (node/features/leaders/outcome_op.h). They are sealed like the other rows.
//
//   revoked/<node>   life(u64)   that life's unreplicated batches must not count
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "storage/engine.h"

namespace eddy::storage {

// The revoked life of each node. Skips a damaged row, because every replica of the key has one.
[[nodiscard]] Result<std::map<NodeId, uint64_t>> ReadRevokedRows(Engine* engine);

std::string RevokedRowKey(NodeId node);
std::string RevokedRowValue(NodeId node, uint64_t life);

}  // namespace eddy::storage
