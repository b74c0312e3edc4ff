#include "ring/token.h"

#include <array>
#include <cstring>
#include <string>

#include "base/bytes.h"
#include "base/database_properties.h"
#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "base/rows/row_key.h"

namespace eddy::ring {

namespace {

// Table k has the CRC of each byte followed by k zero bytes, so that one step can take four bytes.
using Crc16Tables = std::array<std::array<uint16_t, 256>, 4>;

constexpr Crc16Tables MakeCrc16Tables() {
  Crc16Tables tables{};
  for (uint32_t byte = 0; byte < 256; ++byte) {
    uint32_t crc = byte << 8;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) ? 0x1021 : 0);
      table[byte] = static_cast<uint16_t>(crc);
    }
  }
  return tables;
}

constexpr Crc16Tables kCrc16 = MakeCrc16Tables();

uint32_t Crc16(std::string_view bytes) {
  const auto at = [&](size_t i) { return static_cast<uint8_t>(bytes[i]); };
  uint32_t crc = 0;
  size_t i = 0;
  for (; i + 4 <= bytes.size(); i += 4) {
    crc = kCrc16[3][(crc >> 8) ^ at(i)] ^ kCrc16[2][(crc & 0xff) ^ at(i + 1)] ^
          kCrc16[1][at(i + 2)] ^ kCrc16[0][at(i + 3)];
  }
  for (; i < bytes.size(); ++i) crc = ((crc << 8) & 0xffff) ^ kCrc16[0][(crc >> 8) ^ at(i)];
  return crc;
}

std::string_view HashTag(std::string_view key) {
  const size_t open = key.find('{');
  if (open == std::string_view::npos) return key;
  const size_t close = key.find('}', open + 1);
  if (close == std::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

// Appends to a buffer that is known to be large enough.
char* PutBytes(char* out, std::string_view bytes) {
  size_t size = bytes.size();
  for (; size >= 0x80; size >>= 7) *out++ = static_cast<char>(size | 0x80);
  *out++ = static_cast<char>(size);
  if (!bytes.empty()) std::memcpy(out, bytes.data(), bytes.size());
  return out + bytes.size();
}

uint64_t HashOfPair(std::string_view bucket, std::string_view key) {
  constexpr size_t kBufferBytes = 512;
  constexpr size_t kVarintBytesMax = 10;
  if (bucket.size() + key.size() + 2 * kVarintBytesMax <= kBufferBytes) {
    char buffer[kBufferBytes];
    const char* end = PutBytes(PutBytes(buffer, bucket), key);
    return Hash64(std::string_view(buffer, static_cast<size_t>(end - buffer)));
  }
  std::string pair;
  pair.reserve(bucket.size() + key.size() + 2 * kVarintBytesMax);
  AppendBytes(&pair, bucket);
  AppendBytes(&pair, key);
  return Hash64(pair);
}

}  // namespace

uint16_t SlotOf(std::string_view key) {
  return static_cast<uint16_t>(Crc16(HashTag(key)) % kSlots);
}

std::vector<uint16_t> ColocatedSlots() {
  std::vector<uint16_t> slots;
  for (const std::string& database : ColocatedDatabases()) slots.push_back(SlotOf(database));
  return slots;
}

Token TokenOf(std::string_view bucket, std::string_view key) {
  if (IsOrderedBucket(bucket)) [[unlikely]] {
    const uint64_t hash = Hash64(PartitionPrefixOf(key));
    const uint64_t share = SlotShareOf(bucket).first;
    return Token{hash >> (64 - kSlotBits) << (64 - kSlotBits) | share |
                 ((hash ^ (share >> 32)) & UINT32_MAX)};
  }
  if (IsRowKey(key)) [[unlikely]]
    key = OwnerOfKey(key);
  const uint64_t slot = SlotOf(bucket.starts_with(kTogetherPrefix) ? bucket : key);
  return Token{slot << (64 - kSlotBits) | HashOfPair(bucket, key) >> kSlotBits};
}

}  // namespace eddy::ring
