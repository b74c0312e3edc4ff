// Sentences and rows that fit a terminal. Values, keys and JSON are never wrapped.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace eddy::tools {

// Breaks each line that is wider than `columns` at spaces, and goes on under its last column. A
// command of eddyctl stays on one line, so that it can be copied. Colours take no room.
std::string Wrapped(std::string_view text, size_t columns);

}  // namespace eddy::tools
