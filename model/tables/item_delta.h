// The difference between two encoded items, whose size follows what differs. Pure.
//
//   delta = (copied(varint) skipped(varint) inserted(bytes))*
//
// The counts are bytes of the base. What is left of the base after the last step is copied.
#pragma once

#include <string>
#include <string_view>

namespace eddy::tables {

std::string MakeDelta(std::string_view base, std::string_view target);
// Returns the target. Another base gives wrong bytes, but is never read beyond its end.
std::string ApplyDelta(std::string_view base, std::string_view delta);

}  // namespace eddy::tables
