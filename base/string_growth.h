// For strings that grow up to a limit of many megabytes, such as replies.
#pragma once

#include <cstddef>
#include <string>

namespace eddy {

// Call it before each append. A string that doubles just below its limit is in memory twice while
// it is copied, so this makes its last move early. Pages that are never written take no memory.
inline void ReserveNearLimit(std::string* text, size_t bytes_max) {
  if (text->size() > bytes_max / 4 && text->capacity() < bytes_max) text->reserve(bytes_max);
}

}  // namespace eddy
