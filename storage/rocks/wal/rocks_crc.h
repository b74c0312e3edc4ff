// CRC-32C as RocksDB stores it, and what it is good for besides telling that something is wrong: a
// CRC is linear, so what it is off by says which single byte is wrong, and how.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace eddy::storage {

// `before`: that of the bytes before these.
uint32_t Crc32c(std::string_view bytes, uint32_t before = 0);

// Stored checksums are masked, since the CRC of what holds a CRC tells little.
constexpr uint32_t MaskCrc(uint32_t crc) { return ((crc >> 15) | (crc << 17)) + 0xa282ead8u; }
constexpr uint32_t UnmaskCrc(uint32_t masked) {
  const uint32_t rotated = masked - 0xa282ead8u;
  return (rotated >> 17) | (rotated << 15);
}

// Puts right the one wrong byte of `covered` or of its checksum, masked and little-endian, and
// returns true. False, and nothing is changed: more than one is wrong. Of other errors one in some
// hundred million for each byte covered looks like that of one byte: whoever can tells them by what
// the bytes mean.
bool MendByte(char* covered, size_t covered_bytes, char* checksum);

}  // namespace eddy::storage
