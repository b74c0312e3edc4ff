// Writes DUMP payloads and RDB files that Redis 7.0 and Valkey load, in their plainest encodings. A
// hash whose fields expire needs an encoding of Redis 7.4, or another of Valkey 9. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "model/rdb/file.h"
#include "model/rdb/value.h"

namespace eddy::rdb {

// The inverse of ReadDump. Requires a value that is not refused.
std::string EncodeDump(const Value& value);

// An RDB file in pieces. Each call returns the next piece, from Begin to End.
class FileEncoder {
 public:
  explicit FileEncoder(Writer format) : format_(format) {}

  Writer format() const { return format_; }
  std::string Begin();
  std::string Library(std::string_view code);
  std::string Entry(const Key& key);
  std::string End();

 private:
  std::string Summed(std::string piece);

  Writer format_;
  std::optional<uint64_t> database_;  // of the last key
  uint64_t checksum_ = 0;
};

}  // namespace eddy::rdb
