// Eddy's own payload of DUMP and RESTORE (transfer.cc has the format). Pure.
#pragma once

#include <string>

#include "model/types/collection.h"

namespace eddy::types {

// A string is a collection of type kString with one element.
std::string PayloadOf(const Collection& collection);

}  // namespace eddy::types
