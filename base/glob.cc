#include "base/glob.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <vector>

#include <fmt/core.h>

namespace eddy {

namespace {

// Matches one byte against the pattern at `*at`, which is no star, and moves it on.
bool MatchesOne(std::string_view pattern, size_t* at, char byte) {
  const char first = pattern[(*at)++];
  if (first == '?') return true;
  if (first == '\\' && *at < pattern.size()) return pattern[(*at)++] == byte;
  if (first != '[') return first == byte;
  const bool negated = *at < pattern.size() && pattern[*at] == '^';
  if (negated) ++*at;
  bool found = false;
  while (*at < pattern.size() && pattern[*at] != ']') {
    if (pattern[*at] == '\\' && *at + 1 < pattern.size()) ++*at;
    char low = pattern[(*at)++];
    char high = low;
    if (*at + 1 < pattern.size() && pattern[*at] == '-' && pattern[*at + 1] != ']') {
      high = pattern[*at + 1];
      *at += 2;
    }
    if (low > high) std::swap(low, high);
    found |= low <= byte && byte <= high;
  }
  if (*at < pattern.size()) ++*at;
  return found != negated;
}

// The part of a pattern up to the next star, each of whose items matches one byte.
struct GlobSegment {
  std::string_view pattern;
  size_t items = 0;
};

// It is cut off after one item more than `items_max`.
GlobSegment SegmentAt(std::string_view pattern, size_t begin, size_t items_max) {
  size_t end = begin;
  size_t items = 0;
  for (; end < pattern.size() && pattern[end] != '*' && items <= items_max; ++items) {
    MatchesOne(pattern, &end, '\0');
  }
  return {pattern.substr(begin, end - begin), items};
}

// Requires that `text` has as many bytes as the segment has items, or more.
bool BeginsWith(std::string_view text, const GlobSegment& segment) {
  size_t at = 0;
  return std::ranges::all_of(text.substr(0, segment.items),
                             [&](char byte) { return MatchesOne(segment.pattern, &at, byte); });
}

// Shift-and (Baeza-Yates and Gonnet): tries 64 items with each step, however the text is made.
size_t FindInParallel(std::string_view text, const GlobSegment& segment) {
  const size_t words = (segment.items + 63) / 64;
  std::array<std::vector<uint64_t>, 256> items_of_byte;  // filled when the byte is first seen
  std::vector<uint64_t> matched(words);
  for (size_t in_text = 0; in_text < text.size(); ++in_text) {
    std::vector<uint64_t>& items = items_of_byte[static_cast<unsigned char>(text[in_text])];
    if (items.empty()) {
      items.resize(words);
      for (size_t item = 0, at = 0; item < segment.items; ++item) {
        items[item / 64] |= uint64_t{MatchesOne(segment.pattern, &at, text[in_text])} << item % 64;
      }
    }
    uint64_t carry = 1;
    for (size_t word = 0; word < words; ++word) {
      const uint64_t before = matched[word];
      matched[word] = (before << 1 | carry) & items[word];
      carry = before >> 63;
    }
    if ((matched.back() >> (segment.items - 1) % 64 & 1) != 0) return in_text + 1 - segment.items;
  }
  return std::string_view::npos;
}

// Where the segment first matches; npos: nowhere.
size_t FindSegment(std::string_view text, const GlobSegment& segment) {
  constexpr size_t kStepsMax = 4096;
  const std::string_view pattern = segment.pattern;
  if (pattern.empty()) return 0;
  if (pattern.find_first_of("?[\\") == std::string_view::npos) {
    const void* const found = memmem(text.data(), text.size(), pattern.data(), pattern.size());
    if (found == nullptr) return std::string_view::npos;
    return static_cast<size_t>(static_cast<const char*>(found) - text.data());
  }
  // The first positions are tried directly, so that many short segments need no table each.
  size_t at = 0;
  for (; at + segment.items <= text.size(); ++at) {
    if (BeginsWith(text.substr(at), segment)) return at;
    if (at * pattern.size() > kStepsMax) {
      const size_t found = FindInParallel(text.substr(at), segment);
      return found == std::string_view::npos ? found : at + found;
    }
  }
  return std::string_view::npos;
}

}  // namespace

Status CheckGlob(std::string_view pattern) {
  size_t set_bytes = 0;
  size_t items = 0;  // since the last star
  bool is_plain = true;
  bool follows_star = false;
  for (size_t at = 0; at < pattern.size();) {
    const char first = pattern[at];
    if (first != '*') {
      const size_t begin = at;
      MatchesOne(pattern, &at, '\0');
      if (first == '[') set_bytes += at - begin;
      is_plain &= first != '[' && first != '?' && first != '\\';
      ++items;
      continue;
    }
    if (follows_star && !is_plain && items > kGlobPartItemsMax) {
      return Fail(Code::kTooLarge,
                  fmt::format("the pattern has a part of {} characters between two stars; with ?, "
                              "[...] or \\ in it, such a part may have {}",
                              items, kGlobPartItemsMax));
    }
    if (follows_star && items == 0) ++set_bytes;
    follows_star = is_plain = true;
    items = 0;
    ++at;
  }
  if (set_bytes <= kGlobSetBytesMax) return {};
  return Fail(Code::kTooLarge,
              fmt::format("the pattern has {} bytes of [...] and repeated stars, and may have {}",
                          set_bytes, kGlobSetBytesMax));
}

bool GlobMatches(std::string_view pattern, std::string_view text) {
  size_t at = 0;
  for (; at < pattern.size() && pattern[at] != '*'; text.remove_prefix(1)) {
    if (text.empty() || !MatchesOne(pattern, &at, text.front())) return false;
  }
  // Between two stars the first match is the best, and after the last only the end can match.
  while (at < pattern.size()) {
    const GlobSegment segment = SegmentAt(pattern, at + 1, text.size());
    at += 1 + segment.pattern.size();
    if (segment.items > text.size()) return false;
    if (at == pattern.size()) return BeginsWith(text.substr(text.size() - segment.items), segment);
    const size_t found = FindSegment(text, segment);
    if (found == std::string_view::npos) return false;
    text.remove_prefix(found + segment.items);
  }
  return text.empty();
}

}  // namespace eddy
