#include "model/types/structures/list_position.h"

#include <algorithm>
#include <cstdint>

#include "base/bytes.h"

namespace eddy::types {

namespace {

constexpr uint64_t kMiddle = uint64_t{1} << 63;

uint64_t NumberOf(std::string_view position) { return ByteReader(position).BigEndian64(); }

std::string At(uint64_t number) {
  std::string position;
  AppendBigEndian64(&position, number);
  return position;
}

}  // namespace

std::string FirstPosition() { return At(kMiddle); }

std::string PositionBefore(std::string_view first, uint64_t step) {
  return At(NumberOf(first) - step);
}

std::string PositionAfter(std::string_view last, uint64_t step) {
  return At(NumberOf(last) + step);
}

uint64_t PositionStep(size_t value_bytes, size_t elements) {
  constexpr size_t kBytesPerNumber = 128;  // so a chunk has about 8 KiB
  constexpr size_t kDenseFrom = 65'536;    // elements; up to there a list gets about 5,000 chunks
  const size_t step = std::min(value_bytes / kBytesPerNumber, kDenseFrom / (elements + 1));
  return std::clamp<size_t>(step, 1, kPositionsPerChunk);
}

std::string PositionBetween(std::string_view before, std::string_view after) {
  constexpr char kHalf = '\x80';
  std::string position(before);
  if (!after.starts_with(before) || after == before) return position + kHalf;
  // Less than what follows in `after`, and no last byte of 0, below which there would be nothing.
  for (const char c : after.substr(before.size())) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > 1) return position + static_cast<char>(byte / 2);
    position.push_back('\0');
    if (byte == 1) return position + kHalf;
  }
  return position + kHalf;
}

}  // namespace eddy::types
