#include "tools/ctl/terminal_text.h"

#include <cstdint>

#include <fmt/format.h>

#include "base/text/text.h"

namespace eddy::tools {

namespace {

// Requires exactly one valid UTF-8 character.
uint32_t CodePointOf(std::string_view character) {
  uint32_t point = static_cast<uint8_t>(character.front());
  if (character.size() > 1) point &= 0xffU >> (character.size() + 1);
  for (const char byte : character.substr(1))
    point = point << 6 | (static_cast<uint8_t>(byte) & 0x3fU);
  return point;
}

bool IsUnicodeControl(uint32_t point) {
  return (point >= 0x7f && point <= 0x9f) || point == 0x061c || point == 0x200e ||
         point == 0x200f || (point >= 0x2028 && point <= 0x202e) ||
         (point >= 0x2066 && point <= 0x2069);
}

}  // namespace

std::string TerminalText(std::string_view text, LineBreaks breaks) {
  std::string shown;
  shown.reserve(text.size());
  while (!text.empty()) {
    const size_t size = Utf8CharacterBytes(text);
    const auto first = static_cast<uint8_t>(text.front());
    const bool is_layout = first == '\t' || (first == '\n' && breaks == LineBreaks::kKeep);
    if (size == 0 || (first < 0x20 && !is_layout)) {
      shown += fmt::format("\\x{:02x}", first);
      text.remove_prefix(1);
      continue;
    }
    const std::string_view character = text.substr(0, size);
    if (const uint32_t point = CodePointOf(character); IsUnicodeControl(point)) {
      shown += fmt::format("\\u{:04x}", point);
    } else {
      shown += character;
    }
    text.remove_prefix(size);
  }
  return shown;
}

}  // namespace eddy::tools
