// What `doctor` says about the indexes of plain buckets.
#pragma once

#include <vector>

#include "server/insight/doctor/doctor.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// A finding for each bucket that is marked (index_marks.h), or in which a sample of the values has
// one without its entries. None if no bucket has indexes, or the user may not see the settings.
std::vector<insight::Finding> DiagnoseBucketIndexes(const GlobalOptions& global,
                                                    const wire::NodeStatus& status);

}  // namespace eddy::tools
