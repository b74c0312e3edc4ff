#include "base/glob.h"

#include <algorithm>
#include <cstddef>
#include <cstring>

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

}  // namespace

bool GlobMatches(std::string_view pattern, std::string_view text) {
  size_t in_pattern = 0;
  size_t in_text = 0;
  // Behind the last star, and how much it takes so far: only that one is ever tried again.
  size_t star = std::string_view::npos;
  size_t taken = 0;
  while (in_text < text.size()) {
    if (in_pattern < pattern.size() && pattern[in_pattern] == '*') {
      star = ++in_pattern;
      // Plain text up to the next star or the end is searched for, which takes linear time.
      const size_t end = pattern.find_first_of("*?[\\", star);
      const std::string_view plain = pattern.substr(star, end - star);
      const std::string_view rest = text.substr(in_text);
      if (end == std::string_view::npos) return rest.ends_with(plain);
      if (pattern[end] == '*') {
        const void* const found = memmem(rest.data(), rest.size(), plain.data(), plain.size());
        if (found == nullptr) return false;
        in_text +=
            static_cast<size_t>(static_cast<const char*>(found) - rest.data()) + plain.size();
        in_pattern = end;
      }
      taken = in_text;
      continue;
    }
    if (in_pattern < pattern.size() && MatchesOne(pattern, &in_pattern, text[in_text])) {
      ++in_text;
      continue;
    }
    if (star == std::string_view::npos) return false;
    in_pattern = star;
    in_text = ++taken;
  }
  return std::ranges::all_of(pattern.substr(in_pattern), [](char left) { return left == '*'; });
}

}  // namespace eddy
