// Small conversions between bytes and what people type and read. Pure functions.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy {

// How many bytes the UTF-8 character at the beginning has; 0 where there is none. As RFC 3629 has
// it: shortest forms only, no surrogates, nothing beyond U+10FFFF.
size_t Utf8CharacterBytes(std::string_view bytes);

// Whether all of it is characters in UTF-8.
bool IsUtf8(std::string_view bytes);

// Of ASCII letters alone, whatever the locale.
constexpr char ToLower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}
std::string LowerCase(std::string_view text);
// Whether a word that somebody has typed is this one, in capitals or not.
bool WordIs(std::string_view typed, std::string_view word);

// "250ms", "5s", "2m", "3h", "7d": a whole number and its unit.
[[nodiscard]] Result<std::chrono::milliseconds> ParseDuration(std::string_view text);

// A key or an error's culprit inside a sentence: quoted, unprintable bytes as \xNN, at most some
// 60 bytes of it.
std::string Quoted(std::string_view bytes);

// Orders names with their numbers by value: n1, n2, n10.
bool NaturalLess(std::string_view left, std::string_view right);

}  // namespace eddy
