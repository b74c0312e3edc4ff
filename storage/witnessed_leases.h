// The leases of other nodes that a data directory has witnessed (storage/identity.h), for those who
// read them while the node runs. Any thread that may read the engine.
#pragma once

#include <map>

#include "base/ids.h"
#include "base/status.h"
#include "storage/engine.h"
#include "storage/identity.h"

namespace eddy::storage {

// Adds them to `witnessed`. The generation of a node's disk is among them, with the node's id as
// its actor. kCorruption: a row is damaged.
[[nodiscard]] Status ReadWitnessed(Engine* engine, std::map<ActorId, Lease>* witnessed);

}  // namespace eddy::storage
