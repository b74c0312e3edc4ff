// Patterns of keys and buckets, as Redis has them: * for any bytes, ? for one, [a-z] and [^a-z] for
// one of some, \ before a byte that means itself. Matching takes time in proportion to the text and
// the pattern. Only a part between two stars that is not plain text takes more: a pass over the
// text for every 64 of its characters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace eddy {

bool GlobMatches(std::string_view pattern, std::string_view text);

// An upper estimate of what GlobMatches costs beyond one reading of the text, so that a caller can
// match many texts in slices. A step takes about a nanosecond.
class GlobCost {
 public:
  explicit GlobCost(std::string_view pattern);

  uint64_t StepsFor(size_t text_bytes) const;

 private:
  size_t part_items_ = 0;  // of the longest part between two stars that is not plain text
  size_t set_bytes_ = 0;   // of all sets and repeated stars, which are read again for each text
};

}  // namespace eddy
