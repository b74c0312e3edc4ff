// How large the arguments of an admin call (wire/admin.h) may be in a frame.
#pragma once

#include <cstddef>
#include <string_view>

#include "wire/admin.h"

namespace eddy::wire {

// A change of the settings has room for the largest function library, with every byte escaped.
inline size_t AdminArgumentsBytesMaxOf(std::string_view call) {
  return call == "settings.change" ? size_t{2} << 20 : kAdminArgumentsBytesMax;
}

}  // namespace eddy::wire
