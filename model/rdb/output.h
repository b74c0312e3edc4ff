// The lengths, strings and numbers that model/rdb/input.h reads, written. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace eddy::rdb {

// The first byte of a value, or of another part of a file.
enum class Tag : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kHash = 4,
  kSortedSet = 5,
  kStream = 19,
  kExpiringHashOfValkey = 22,
  kExpiringHash = 24,
  kLibrary = 0xf5,
  kExpiry = 0xfc,
  kDatabase = 0xfe,
  kEnd = 0xff,
};

inline void PutTag(std::string* out, Tag tag) { out->push_back(static_cast<char>(tag)); }

inline void PutLittleEndian(std::string* out, uint64_t value, size_t bytes) {
  for (size_t i = 0; i < bytes; ++i) out->push_back(static_cast<char>(value >> (8 * i)));
}

inline void PutLength(std::string* out, uint64_t length) {
  if (length < 1U << 6) {
    out->push_back(static_cast<char>(length));
  } else if (length < 1U << 14) {
    out->push_back(static_cast<char>(0x40 | length >> 8));
    out->push_back(static_cast<char>(length));
  } else if (length <= UINT32_MAX) {
    out->push_back('\x80');
    AppendBigEndian32(out, static_cast<uint32_t>(length));
  } else {
    out->push_back('\x81');
    AppendBigEndian64(out, length);
  }
}

inline void PutText(std::string* out, std::string_view text) {
  PutLength(out, text.size());
  out->append(text);
}

}  // namespace eddy::rdb
