// Patterns of keys and buckets, as Redis has them: * for any bytes, ? for one, [a-z] and [^a-z] for
// one of some, \ before a byte that means itself. Costs about the sum of both lengths, but a part
// between two stars that is not plain text takes a pass over the text for every 64 of its items.
#pragma once

#include <string_view>

namespace eddy {

bool GlobMatches(std::string_view pattern, std::string_view text);

}  // namespace eddy
