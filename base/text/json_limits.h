// Limits on the shape of a JSON text, checked before a parser sees it. A parsed value is copied,
// compared and printed by recursion, so its depth must be bounded; and it takes many times the
// memory of its text, so the number of its values must be too. A pure function.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/status.h"

namespace eddy {

struct JsonLimits {
  size_t bytes_max = 16 * 1024 * 1024;
  size_t depth_max = 32;        // of arrays and objects inside each other
  size_t members_max = 256;     // of one object
  size_t values_max = 250'000;  // array elements and object members in the whole text
};

// kTooLarge, with a text that names the limit. One pass over `text`, which need not be valid JSON:
// a parser that stops at the first syntax error has stayed within the limits until then.
[[nodiscard]] Status CheckJsonLimits(std::string_view text, const JsonLimits& limits = {});

}  // namespace eddy
