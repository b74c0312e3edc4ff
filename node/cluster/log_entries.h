// Entries of the layout log (node/cluster/layout_log.h) that programs look for. They are stored, so
// their texts must not change.
#pragma once

#include <string_view>

namespace eddy::cluster {

// In the note of a layout that takes back a change of members.
inline constexpr std::string_view kCancellationEntry = "the previous change is cancelled";

// In the orderer of a join that the node has asked for, between its name and the member's.
inline constexpr std::string_view kAskedItself = " itself, through ";

}  // namespace eddy::cluster
