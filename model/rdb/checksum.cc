#include "model/rdb/checksum.h"

#include <array>
#include <cstddef>
#include <cstring>

namespace eddy::rdb {

namespace {

// Eight bytes are looked up at once: table k has what a byte comes to with k bytes behind it.
using Tables = std::array<std::array<uint64_t, 256>, 8>;

constexpr Tables MakeTables() {
  constexpr uint64_t kPolynomial = 0x95ac9329ac4bc9b5;  // 0xad93d23594c935a9, its bits reversed
  Tables tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t sum = byte;
    for (int bit = 0; bit < 8; ++bit) sum = (sum >> 1) ^ ((sum & 1) != 0 ? kPolynomial : 0);
    tables[0][byte] = sum;
  }
  for (size_t behind = 1; behind < tables.size(); ++behind) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint64_t sum = tables[behind - 1][byte];
      tables[behind][byte] = (sum >> 8) ^ tables[0][sum & 0xff];
    }
  }
  return tables;
}

constexpr Tables kTables = MakeTables();

}  // namespace

uint64_t Checksum(std::string_view bytes, uint64_t before) {
  uint64_t sum = before;
  while (bytes.size() >= sizeof(uint64_t)) {
    uint64_t word = 0;
    std::memcpy(&word, bytes.data(), sizeof(word));
    word ^= sum;
    sum = 0;
    for (size_t i = 0; i < sizeof(word); ++i) sum ^= kTables[7 - i][(word >> (8 * i)) & 0xff];
    bytes.remove_prefix(sizeof(word));
  }
  for (const char c : bytes) {
    sum = (sum >> 8) ^ kTables[0][(sum ^ static_cast<unsigned char>(c)) & 0xff];
  }
  return sum;
}

}  // namespace eddy::rdb
