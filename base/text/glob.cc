#include "base/text/glob.h"

#include <algorithm>
#include <array>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <vector>

namespace eddy {

namespace {

// Reads the item at `*at`, which is no star, and moves on. Calls `visit(low, high)` for each range
// of bytes that the item names. True: it matches all other bytes instead.
template <class Visit>
bool ReadGlobItem(std::string_view pattern, size_t* at, Visit visit) {
  char first = pattern[(*at)++];
  if (first == '?') return true;
  if (first != '[') {
    if (first == '\\' && *at < pattern.size()) first = pattern[(*at)++];
    visit(first, first);
    return false;
  }
  const bool negated = *at < pattern.size() && pattern[*at] == '^';
  if (negated) ++*at;
  while (*at < pattern.size() && pattern[*at] != ']') {
    if (pattern[*at] == '\\' && *at + 1 < pattern.size()) ++*at;
    const char low = pattern[(*at)++];
    char high = low;
    if (*at + 1 < pattern.size() && pattern[*at] == '-' && pattern[*at + 1] != ']') {
      high = pattern[*at + 1];
      *at += 2;
    }
    visit(std::min(low, high), std::max(low, high));
  }
  if (*at < pattern.size()) ++*at;
  return negated;
}

bool MatchesOne(std::string_view pattern, size_t* at, char byte) {
  bool found = false;
  const bool negated =
      ReadGlobItem(pattern, at, [&](char low, char high) { found |= low <= byte && byte <= high; });
  return found != negated;
}

size_t RankOfByte(char byte) { return static_cast<size_t>(byte - CHAR_MIN); }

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
  std::vector<uint64_t> items_of_byte(256 * words);
  for (size_t item = 0, at = 0; item < segment.items; ++item) {
    std::array<int, 257> ranges_begun = {};  // less those that have ended
    const bool negated = ReadGlobItem(segment.pattern, &at, [&](char low, char high) {
      ++ranges_begun[RankOfByte(low)];
      --ranges_begun[RankOfByte(high) + 1];
    });
    int open = 0;
    for (size_t byte = 0; byte < 256; ++byte) {
      open += ranges_begun[byte];
      items_of_byte[byte * words + item / 64] |= uint64_t{(open > 0) != negated} << item % 64;
    }
  }
  std::vector<uint64_t> matched(words);
  for (size_t in_text = 0; in_text < text.size(); ++in_text) {
    const uint64_t* const items = &items_of_byte[RankOfByte(text[in_text]) * words];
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

GlobCost::GlobCost(std::string_view pattern) {
  size_t items = 0;  // since the last star
  bool is_plain = true;
  bool follows_star = false;
  for (size_t at = 0; at < pattern.size();) {
    const char first = pattern[at];
    if (first != '*') {
      const size_t begin = at;
      MatchesOne(pattern, &at, '\0');
      if (first == '[') set_bytes_ += at - begin;
      is_plain &= first != '[' && first != '?' && first != '\\';
      ++items;
      continue;
    }
    if (follows_star && !is_plain) part_items_ = std::max(part_items_, items);
    if (follows_star && items == 0) ++set_bytes_;
    follows_star = is_plain = true;
    items = 0;
    ++at;
  }
}

uint64_t GlobCost::StepsFor(size_t text_bytes) const {
  const uint64_t items = std::min(part_items_, text_bytes);
  return 4 * uint64_t{set_bytes_} + items / 64 * (text_bytes + 64 * 256);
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
