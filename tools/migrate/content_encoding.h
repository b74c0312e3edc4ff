// Undoes an HTTP Content-Encoding. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::tools {

// `encodings` is the header's value, such as "gzip". kUnsupported for an encoding other than gzip,
// deflate and identity; kCorruption if the bytes are not so encoded; kTooLarge if the result
// exceeds the limit of a value.
[[nodiscard]] Result<std::string> DecodeContent(std::string_view encodings, std::string bytes);

}  // namespace eddy::tools
