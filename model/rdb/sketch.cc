#include "model/rdb/sketch.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "model/types/structures/registers.h"

namespace eddy::rdb {

namespace {

constexpr size_t kRegisters = 16384;
constexpr unsigned kValueBits = 6;
constexpr size_t kHeadBytes = 16;
constexpr size_t kDenseBytes = kRegisters * kValueBits / 8;

size_t ByteAt(std::string_view bytes, size_t at) {
  return at < bytes.size() ? static_cast<unsigned char>(bytes[at]) : 0;
}

// Six bits each, the lowest first.
std::vector<uint8_t> FromDense(std::string_view bytes) {
  std::vector<uint8_t> values(kRegisters);
  for (size_t i = 0; i < kRegisters; ++i) {
    const size_t bit = i * kValueBits;
    const size_t two = ByteAt(bytes, bit / 8) | ByteAt(bytes, bit / 8 + 1) << 8;
    values[i] = static_cast<uint8_t>(two >> (bit % 8) & 0x3f);
  }
  return values;
}

// Runs of registers:
//
//   00nnnnnn             n + 1 zeros
//   01nnnnnn nnnnnnnn    n + 1 zeros
//   1vvvvvnn             n + 1 times the value v + 1
std::vector<uint8_t> FromSparse(std::string_view bytes) {
  std::vector<uint8_t> values;
  for (size_t at = 0; at < bytes.size() && values.size() <= kRegisters; ++at) {
    const size_t head = ByteAt(bytes, at);
    if (head >= 0x80) {
      values.resize(values.size() + (head & 3) + 1, static_cast<uint8_t>((head >> 2 & 0x1f) + 1));
    } else if (head >= 0x40) {
      values.resize(values.size() + ((head & 0x3f) << 8 | ByteAt(bytes, ++at)) + 1);
    } else {
      values.resize(values.size() + head + 1);
    }
  }
  return values;
}

std::string ToDense(std::span<const uint8_t> values) {
  std::string bytes;
  for (size_t i = 0; i < kRegisters; i += 4) {
    uint32_t four = 0;
    for (size_t j = 0; j < 4; ++j) four |= uint32_t{values[i + j]} << (kValueBits * j);
    for (const int shift : {0, 8, 16}) bytes.push_back(static_cast<char>(four >> shift));
  }
  return bytes;
}

// nullopt: a value is too large for it, or Redis would have made the string dense by now.
std::optional<std::string> ToSparse(std::span<const uint8_t> values) {
  constexpr uint8_t kValueMax = 32;
  constexpr size_t kSparseBytesMax = 3000;
  std::string bytes;
  for (size_t at = 0; at < values.size();) {
    if (values[at] > kValueMax || bytes.size() > kSparseBytesMax) return std::nullopt;
    if (values[at] != 0) {
      bytes.push_back(static_cast<char>(0x80 | (values[at++] - 1) << 2));
      continue;
    }
    size_t further = 0;
    for (++at; at < values.size() && values[at] == 0; ++at) ++further;
    if (further >= 64) bytes.push_back(static_cast<char>(0x40 | further >> 8));
    bytes.push_back(static_cast<char>(further));
  }
  return bytes;
}

}  // namespace

std::string SketchOf(std::string_view registers) {
  const types::Registers decoded(registers);
  const auto sparse = ToSparse(decoded.values());
  std::string head = "HYLL";
  head.resize(kHeadBytes);
  head[4] = sparse ? 1 : 0;
  head.back() = '\x80';  // no estimate is cached
  return head + (sparse ? *sparse : ToDense(decoded.values()));
}

std::optional<std::string> RegistersOf(std::string_view string) {
  constexpr char kDense = 0;
  constexpr char kSparse = 1;
  if (string.size() < kHeadBytes || !string.starts_with("HYLL")) return std::nullopt;
  const char encoding = string[4];
  const std::string_view bytes = string.substr(kHeadBytes);
  std::vector<uint8_t> values;
  if (encoding == kDense && bytes.size() == kDenseBytes) values = FromDense(bytes);
  if (encoding == kSparse) values = FromSparse(bytes);
  if (values.size() != kRegisters) return std::nullopt;
  // Four registers in three bytes, the highest bit first.
  std::string all;
  for (size_t i = 0; i < kRegisters; i += 4) {
    const uint32_t four = uint32_t{values[i]} << 18 | uint32_t{values[i + 1]} << 12 |
                          uint32_t{values[i + 2]} << 6 | values[i + 3];
    for (const int shift : {16, 8, 0}) all.push_back(static_cast<char>(four >> shift));
  }
  return types::Registers(all).Encode();
}

}  // namespace eddy::rdb
