// The injected bugs of large collections (planted_bug.h). Each falsifies the writes of a key's own
// record on their way to the store, so the code under test needs no switch.
#pragma once

#include <functional>
#include <string>

#include "base/random.h"
#include "storage/verb.h"
#include "tests/simulator/bugs/planted_bug.h"

namespace eddy::sim {

// `record_of`: what the node stores under an encoded key.
void PlantInChunkEdit(PlantedBug bug,
                      const std::function<std::string(const std::string&)>& record_of,
                      Random* random, storage::StoreVerb* verb);

}  // namespace eddy::sim
