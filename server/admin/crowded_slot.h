// How unevenly a node's partitions are filled, and what fills the largest one. Loop thread only.
#pragma once

#include <nlohmann/json.hpp>

#include "node/node.h"
#include "storage/engine.h"

namespace eddy::server {

// `bytes` of all partitions, the `largest` one and its `largest_bytes`. Null until all are counted.
nlohmann::ordered_json ShowPartitionSizes(const node::Node& node);

// What most records of one hash slot of the largest partition have in common: `cause`, which is
// key_name, hash_tag, database or collection, `name_base64` and `partition`. Null if that
// partition is not oversized, or has no such slot. It reads a bounded sample of each slot.
nlohmann::ordered_json ShowCrowdedSlot(const node::Node& node, storage::Engine* engine);

}  // namespace eddy::server
