// The order of std::less for strings. It compares those of 4 to 16 bytes without a call of memcmp,
// which would be most of the cost of a search among the names of buckets or chunks. Pure.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace eddy {

class ShortLess {
 public:
  using is_transparent = void;

  [[gnu::always_inline]] bool operator()(std::string_view a, std::string_view b) const {
    const size_t common = std::min(a.size(), b.size());
    if (common >= 4 && common <= 8) return LessByWords<uint32_t>(a, b, common);
    if (common > 8 && common <= 16) return LessByWords<uint64_t>(a, b, common);
    return a < b;
  }

 private:
  template <class Word>
  [[gnu::always_inline]] static Word BigEndianAt(const char* bytes) {
    static_assert(std::endian::native == std::endian::little);
    Word word = 0;
    std::memcpy(&word, bytes, sizeof(word));
    return std::byteswap(word);
  }

  // Two words, which may overlap, cover the `common` bytes.
  template <class Word>
  [[gnu::always_inline]] static bool LessByWords(std::string_view a, std::string_view b,
                                                 size_t common) {
    Word of_a = BigEndianAt<Word>(std::data(a));
    Word of_b = BigEndianAt<Word>(std::data(b));
    if (of_a != of_b) return of_a < of_b;
    of_a = BigEndianAt<Word>(a.data() + common - sizeof(Word));
    of_b = BigEndianAt<Word>(b.data() + common - sizeof(Word));
    return of_a != of_b ? of_a < of_b : a.size() < b.size();
  }
};

}  // namespace eddy
