#include "base/bytes.h"

#include <algorithm>
#include <bit>
#include <cstring>

namespace eddy {

namespace {

template <class T>
void AppendFixed(std::string* out, T value) {
  char buffer[sizeof(T)];
  std::memcpy(buffer, &value, sizeof(T));
  out->append(buffer, sizeof(T));
}

}  // namespace

void AppendU8(std::string* out, uint8_t value) { out->push_back(static_cast<char>(value)); }
void AppendU32(std::string* out, uint32_t value) { AppendFixed(out, value); }
void AppendU64(std::string* out, uint64_t value) { AppendFixed(out, value); }
void AppendBigEndian32(std::string* out, uint32_t value) { AppendFixed(out, std::byteswap(value)); }
void AppendBigEndian64(std::string* out, uint64_t value) { AppendFixed(out, std::byteswap(value)); }

void AppendLongVarint(std::string* out, uint64_t value) {
  while (value >= 0x80) {
    out->push_back(static_cast<char>(value | 0x80));
    value >>= 7;
  }
  out->push_back(static_cast<char>(value));
}

void AppendBytes(std::string* out, std::string_view bytes) {
  AppendVarint(out, bytes.size());
  out->append(bytes);
}

ByteReader::ParsedVarint ByteReader::ParseVarint(std::string_view bytes) {
  uint64_t value = 0;
#pragma GCC unroll 10
  for (size_t i = 0; i < kVarintBytesMax; ++i) {
    if (i == bytes.size()) break;
    const auto byte = static_cast<uint8_t>(bytes[i]);
    value |= uint64_t{byte & 0x7fU} << (7 * i);
    if (byte >= 0x80) continue;
    // The tenth byte has room for one bit only, and a last byte of zero means a longer form than
    // needed.
    if ((i == kVarintBytesMax - 1 && byte > 1) || (i > 0 && byte == 0)) break;
    return {.value = value, .bytes = i + 1};
  }
  return {};
}

}  // namespace eddy
