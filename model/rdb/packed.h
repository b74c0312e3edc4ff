// Small collections, which Redis keeps, and writes, as one string of bytes in which the elements
// lie one behind the other:
//
//   intset     u32 bytes of a number, u32 count, the numbers
//   ziplist    u32 size, u32 last, u16 count, then each with the size of the one before it; 0xff
//   listpack   u32 size, u16 count, then each with its own size behind it; 0xff
//   zipmap     u8 count, then field and value in turn, with room behind the value; 0xff
//
// Elements are bytes or whole numbers; the latter are given as text. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace eddy::rdb {

enum class Packing : uint8_t { kIntset, kZiplist, kListpack, kZipmap };

class Packed {
 public:
  // Borrows the bytes.
  Packed(Packing packing, std::string_view bytes);

  // The next element, good until the next call; nullopt after the last one, or where the bytes are
  // damaged.
  std::optional<std::string_view> Next();
  bool damaged() const { return damaged_; }

 private:
  std::optional<std::string_view> Damaged();
  // Some bytes from the front; none, and damaged, where there are fewer.
  std::string_view Raw(uint64_t size);
  uint64_t LittleEndian(size_t bytes);
  uint64_t BigEndian(size_t bytes);
  std::string_view Number(uint64_t value, size_t bits);
  std::string_view NextOfIntset();
  std::string_view NextOfZiplist();
  std::string_view NextOfListpack();
  std::string_view NextOfZipmap();

  const Packing packing_;
  std::string_view rest_;
  uint64_t number_bytes_ = 0;  // of an intset
  bool is_value_ = false;      // of a zipmap: the next one
  bool damaged_ = false;
  std::array<char, 24> digits_{};
};

}  // namespace eddy::rdb
