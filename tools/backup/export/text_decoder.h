// The text of a file, however the program that saved it writes text: UTF-8 or UTF-16, with a byte
// order mark or without. Comes out as UTF-8, without the mark. What is marked as neither is left as
// it is, for the reader to judge. Pure; one thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::tools {

class TextDecoder {
 public:
  // Appends what `bytes`, the next ones of the file, mean to `*text`; `last`: no more will come.
  // kInvalidArgument, saying what to do, for an encoding that is not read here.
  [[nodiscard]] Status Add(std::string_view bytes, bool last, std::string* text);

 private:
  enum class Encoding : uint8_t { kUnknown, kUtf8, kUtf16Little, kUtf16Big };

  [[nodiscard]] Status Detect();
  [[nodiscard]] Status AddUnits(bool last, std::string* text);

  Encoding encoding_ = Encoding::kUnknown;
  std::string held_;        // bytes that say nothing yet
  uint32_t surrogate_ = 0;  // the first half of a pair whose second has not come
};

}  // namespace eddy::tools
