// Eddy's own payload of DUMP and RESTORE (transfer.cc has the format). Pure.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/types/collection.h"

namespace eddy::types {

// A string is a collection of type kString with one element.
std::string PayloadOf(const Collection& collection);

// The expiring fields of the hash that a RESTORE or EDDY.LOAD makes, by their time. Borrows the
// command's words, which lack the key.
using FieldsByExpiry = std::map<WallTime, std::vector<std::string_view>>;
FieldsByExpiry ExpiringFieldsOf(std::span<const std::string_view> words);

}  // namespace eddy::types
