// Patterns of keys and buckets, as Redis has them: * for any bytes, ? for one, [a-z] and [^a-z] for
// one of some, \ before a byte that means itself. A pattern that CheckGlob accepts is matched
// in a time that grows with the text alone.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/status.h"

namespace eddy {

// Of the bytes that a part between two stars matches, unless it is plain text. Such a part takes a
// pass over the text for every 64 of them.
inline constexpr size_t kGlobPartItemsMax = 256;
// Of all sets and repeated stars together, which are read again for each text.
inline constexpr size_t kGlobSetBytesMax = 1024;

// For a client's pattern: kTooLarge, naming the limit.
[[nodiscard]] Status CheckGlob(std::string_view pattern);

bool GlobMatches(std::string_view pattern, std::string_view text);

}  // namespace eddy
