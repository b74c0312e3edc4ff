// For strings that grow up to a limit of many megabytes, such as replies.
#pragma once

#include <cstddef>
#include <string>

namespace eddy {

// Reserves `bytes_max` once the string has a quarter of that; call it before each append. Otherwise
// the string may be copied just below its limit, and be in memory twice. Unused pages cost nothing.
inline void ReserveNearLimit(std::string* text, size_t bytes_max) {
  if (text->size() > bytes_max / 4 && text->capacity() < bytes_max) text->reserve(bytes_max);
}

}  // namespace eddy
