// Bytes as hexadecimal digits and as a part of a URL, and the length of UTF-8 text. Pure functions.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace eddy {

// Two digits in lower case for each byte.
std::string EncodeHex(std::string_view bytes);
std::string EncodeHex(std::span<const unsigned char> bytes);

// All but letters, digits and "-._~" become %XX, as in RFC 3986.
std::string EncodePercent(std::string_view bytes);

// The number of code points. Requires UTF-8.
size_t CountCharacters(std::string_view utf8);

}  // namespace eddy
