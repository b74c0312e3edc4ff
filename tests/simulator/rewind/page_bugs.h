// The injected bugs that save the wrong images.
#pragma once

#include "storage/memory_engine.h"
#include "tests/simulator/bugs/planted_bug.h"

namespace eddy::sim {

// The engine's undo pages, as a store with this bug would have written them.
storage::WriteBatch UndoPagesWith(PlantedBug bug, storage::MemoryEngine* engine);

}  // namespace eddy::sim
