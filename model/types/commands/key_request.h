// A command that a client of HTTP or of the native protocol runs on one key. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace eddy::types {

struct KeyCommandWords {
  std::string words;  // packed (base/text/words.h)
  bool only_reads = false;
};

// `words`: a Redis command without its key. kInvalidArgument: it is none that works on one key.
[[nodiscard]] Result<KeyCommandWords> PackKeyCommand(std::vector<std::string> words);

// The error in the command's reply: kConflict if it is about what the key holds.
[[nodiscard]] Status ErrorOfKeyCommand(std::string_view reply);

}  // namespace eddy::types
