#include "storage/rocks/wal/rocks_crc.h"

#include <array>
#include <cstring>

namespace eddy::storage {

namespace {

// Entry [k][b]: of the byte b with k zeros behind it, so that eight bytes take one step.
using CrcTables = std::array<std::array<uint32_t, 256>, 8>;

constexpr CrcTables MakeCrcTables() {
  CrcTables tables{};
  for (uint32_t byte = 0; byte < 256; ++byte) {
    uint32_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82f63b78u : 0u);
    tables[0][byte] = crc;
  }
  for (size_t zeros = 1; zeros < tables.size(); ++zeros) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint32_t crc = tables[zeros - 1][byte];
      tables[zeros][byte] = (crc >> 8) ^ tables[0][crc & 0xff];
    }
  }
  return tables;
}
constexpr CrcTables kCrcTables = MakeCrcTables();

// The byte whose entry has this first byte: no two share it.
constexpr std::array<uint8_t, 256> kByteByTop = [] {
  std::array<uint8_t, 256> by_top{};
  for (size_t byte = 0; byte < 256; ++byte) {
    by_top[kCrcTables[0][byte] >> 24] = static_cast<uint8_t>(byte);
  }
  return by_top;
}();

uint32_t Load32(const char* bytes) {
  uint32_t value = 0;
  std::memcpy(&value, bytes, sizeof(value));
  return value;
}

void Flip(char* byte, uint32_t by) { *byte = static_cast<char>(*byte ^ static_cast<char>(by)); }

uint32_t CrcByTables(std::string_view bytes, uint32_t crc) {
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    const uint32_t low = crc ^ Load32(bytes.data());
    const uint32_t high = Load32(bytes.data() + 4);
    crc = 0;
    for (size_t i = 0; i < 4; ++i) {
      crc ^= kCrcTables[7 - i][(low >> (8 * i)) & 0xff];
      crc ^= kCrcTables[3 - i][(high >> (8 * i)) & 0xff];
    }
  }
  for (const char c : bytes) {
    crc = (crc >> 8) ^ kCrcTables[0][(crc ^ static_cast<uint8_t>(c)) & 0xff];
  }
  return crc;
}

#if defined(__x86_64__)
// The instruction takes three cycles, but one can begin in each. So three lanes of the input run
// side by side, and their checksums are then combined.
constexpr size_t kCrcLaneBytes = 512;

// Entry [k][b]: what becomes of a checksum with b as its byte k when a lane of zeros follows.
constexpr auto kCrcAfterLane = [] {
  std::array<std::array<uint32_t, 256>, 4> tables{};
  for (size_t bit = 0; bit < 32; ++bit) {
    uint32_t crc = uint32_t{1} << bit;
    for (size_t i = 0; i < kCrcLaneBytes; ++i) crc = (crc >> 8) ^ kCrcTables[0][crc & 0xff];
    for (size_t byte = 0; byte < 256; ++byte) {
      if ((byte >> bit % 8 & 1) != 0) tables[bit / 8][byte] ^= crc;
    }
  }
  return tables;
}();

uint64_t CrcAfterLane(uint64_t crc) {
  uint64_t after = 0;
  for (size_t i = 0; i < 4; ++i) after ^= kCrcAfterLane[i][(crc >> (8 * i)) & 0xff];
  return after;
}

[[gnu::target("sse4.2")]] uint64_t CrcAfterWord(uint64_t crc, const char* bytes) {
  uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof(word));
  return __builtin_ia32_crc32di(crc, word);
}

[[gnu::target("sse4.2")]] uint32_t CrcByProcessor(std::string_view bytes, uint32_t before) {
  uint64_t wide = before;
  for (; bytes.size() >= 3 * kCrcLaneBytes; bytes.remove_prefix(3 * kCrcLaneBytes)) {
    uint64_t second = 0;
    uint64_t third = 0;
    for (const char* at = bytes.data(); at < bytes.data() + kCrcLaneBytes; at += sizeof(wide)) {
      wide = CrcAfterWord(wide, at);
      second = CrcAfterWord(second, at + kCrcLaneBytes);
      third = CrcAfterWord(third, at + 2 * kCrcLaneBytes);
    }
    wide = CrcAfterLane(CrcAfterLane(wide) ^ second) ^ third;
  }
  for (; bytes.size() >= sizeof(wide); bytes.remove_prefix(sizeof(wide))) {
    wide = CrcAfterWord(wide, bytes.data());
  }
  return CrcByTables(bytes, static_cast<uint32_t>(wide));
}
#endif

}  // namespace

uint32_t Crc32c(std::string_view bytes, uint32_t before) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("sse4.2")) return ~CrcByProcessor(bytes, ~before);
#endif
  return ~CrcByTables(bytes, ~before);
}

bool MendByte(char* covered, size_t covered_bytes, char* checksum) {
  const uint32_t crc = Crc32c({covered, covered_bytes});
  const uint32_t stored = Load32(checksum);
  for (size_t byte = 0; byte < sizeof(stored); ++byte) {
    const uint32_t off = MaskCrc(crc) ^ stored;
    if ((off & ~(uint32_t{0xff} << (8 * byte))) != 0) continue;
    Flip(checksum + byte, off >> (8 * byte));
    return true;
  }
  // Back from the last byte: what the CRC was off by there, if all behind it is right.
  uint32_t off = crc ^ UnmaskCrc(stored);
  for (size_t at = covered_bytes; at-- > 0;) {
    const uint8_t byte = kByteByTop[off >> 24];
    const uint32_t entry = kCrcTables[0][byte];
    if (entry == off) {
      Flip(covered + at, byte);
      return true;
    }
    off = (off ^ entry) << 8 | byte;
  }
  return false;
}

}  // namespace eddy::storage

#if defined(__x86_64__)
// RocksDB chooses when it is compiled whether it uses the processor's instruction, and Debian's
// does not: that took a tenth of a write of 3 KiB. The shared library calls this function by its
// name, so it gets the program's. Where it does not, it computes the same with its own.
namespace rocksdb::crc32c {
uint32_t Extend(uint32_t before, const char* bytes, size_t size) {
  return eddy::storage::Crc32c({bytes, size}, before);
}
}  // namespace rocksdb::crc32c
#endif
