// The text of a file as UTF-8. A byte-order mark decides between UTF-8 and UTF-16, and is removed.
// A file without one is UTF-8, and is passed on as it is, for the reader to judge. One thread.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy {

class TextDecoder {
 public:
  // Appends what `bytes`, the next ones of the file, mean to `*text`; `last`: no more will come.
  // kInvalidArgument names the line that is not in such an encoding, and says what to do.
  [[nodiscard]] Status Add(std::string_view bytes, bool last, std::string* text);

 private:
  enum class Encoding : uint8_t { kUnknown, kUtf8, kUtf16Little, kUtf16Big };

  [[nodiscard]] Status ReadMark();
  [[nodiscard]] Status AddUtf16(bool last, std::string* text);

  Encoding encoding_ = Encoding::kUnknown;
  std::string held_;   // bytes that are not a whole mark or character yet
  uint64_t line_ = 1;  // counted only in UTF-16
};

// Without its line end, and empty if the file cannot be read. Fails as TextDecoder does. It does
// not wait for the end of the file, which may be a pipe.
[[nodiscard]] Result<std::string> ReadFirstLine(std::istream* file);

}  // namespace eddy
