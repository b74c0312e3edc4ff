// The one place that converts a directory of an earlier release. Records need no conversion,
// because formats 1 to 20 only add kinds of rows, and one decoder reads them all. Only a node runs
// this, as it opens its directory: tools read directories and backups as they are.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "storage/engine.h"

namespace eddy::storage {

// The rows that bring a directory of this format to kCommonFormatMin at least. 0 is the format of
// an empty one. The caller writes them in one batch, before anything else.
[[nodiscard]] Result<WriteBatch> MigrationOf(Engine* engine, uint32_t format);

}  // namespace eddy::storage
