// The bytes of an RDB file or of a DUMP payload, from the front, and the lengths and strings that
// all else in them is made of:
//
//   00xxxxxx                     a length of 6 bits
//   01xxxxxx and a byte          of 14 bits
//   10000000 and 4 bytes         of 32, big-endian; 10000001: 8 bytes, of 64
//   110000kk                     no length: a string that is a number of 1, 2 or 4 bytes (kk: 0
//                                to 2), or compressed (3): its length so, its own, the bytes
//
// After the first failure every further read fails too and gives zeros, so whoever reads a whole
// value may ask once. What a damaged length claims takes no memory before the bytes are there.
// Pure: bytes come through a function. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/limits.h"
#include "base/status.h"

namespace eddy::rdb {

class Input {
 public:
  // Puts at least one byte and at most `size`; 0: there are no more.
  using Fill = std::function<Result<size_t>(char* into, size_t size)>;
  // A longer string is read and left out: no value of Eddy's could have it.
  static constexpr uint64_t kStringBytesMax = kRecordBytesMax;

  struct String {
    std::string bytes;
    uint64_t size = 0;  // also of one that was left out

    bool left_out() const { return bytes.size() != size; }
  };

  explicit Input(Fill fill);
  // Borrows the bytes.
  explicit Input(std::string_view bytes);
  Input(const Input&) = delete;
  Input& operator=(const Input&) = delete;

  uint8_t U8() { return static_cast<uint8_t>(LittleEndian(1)); }
  uint64_t LittleEndian(size_t bytes);
  uint64_t BigEndian(size_t bytes);
  std::string Raw(size_t bytes);
  uint64_t Length();
  String Text();
  void SkipText();

  // Whether there are no more bytes.
  bool AtEnd();
  bool ok() const { return !error_; }
  // Requires that there is one. kCorruption names the place; others are those of the function.
  const Error& error() const { return *error_; }
  // What was read makes no sense: an error, unless there is one.
  void Damaged(std::string_view what);
  // Of what was read.
  uint64_t position() const { return before_ + at_; }
  uint64_t Sum();

 private:
  // How a string begins: plain with its length, or one of the others.
  struct Head {
    bool is_plain = true;
    uint64_t value = 0;
  };

  bool Refill();
  // The next bytes, as many of them as are here; empty: there are none.
  std::string_view Some(uint64_t size);
  void Skip(uint64_t bytes);
  Head TakeHead();
  String TakeCompressed();

  const Fill fill_;
  std::string buffer_;
  std::string_view bytes_;  // the buffer's, or what was borrowed
  size_t at_ = 0;
  size_t summed_ = 0;    // of the bytes, as far as they are in the sum
  uint64_t before_ = 0;  // what was read before these bytes
  uint64_t sum_ = 0;
  std::optional<Error> error_;
};

}  // namespace eddy::rdb
