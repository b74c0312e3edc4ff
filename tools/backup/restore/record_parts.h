// A record in as many pieces as requests need to carry it to a cluster, where they are joined
// (wire::RestoreAction). Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "model/record/record.h"

namespace eddy::tools {

// The record as encoded records of at most `bytes_max` bytes each, whose join it is: itself, where
// it is no larger. A part is larger only where one sibling, or what the context holds beside the
// siblings, is by itself.
std::vector<std::string> PartsOf(const lattice::Record& record, size_t bytes_max);

}  // namespace eddy::tools
