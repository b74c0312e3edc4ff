#include "model/types/structures/common_subsequence.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace eddy::types {

std::vector<CommonRun> CommonSubsequence(std::string_view first, std::string_view second) {
  // Of the beginnings that end here: how long the longest is, by row; and whether a byte less of
  // the first text leaves a longer one than a byte less of the second.
  std::vector<uint32_t> above(second.size() + 1);
  std::vector<uint32_t> lengths(second.size() + 1);
  std::vector<bool> shortens_first(first.size() * second.size());
  for (size_t i = 0; i < first.size(); ++i) {
    for (size_t j = 0; j < second.size(); ++j) {
      if (first[i] == second[j]) {
        lengths[j + 1] = above[j] + 1;
      } else {
        lengths[j + 1] = std::max(above[j + 1], lengths[j]);
        shortens_first[i * second.size() + j] = above[j + 1] > lengths[j];
      }
    }
    std::swap(above, lengths);
  }
  std::vector<CommonRun> runs;
  size_t i = first.size();
  size_t j = second.size();
  while (i > 0 && j > 0) {
    if (first[i - 1] != second[j - 1]) {
      --(shortens_first[(i - 1) * second.size() + j - 1] ? i : j);
      continue;
    }
    const bool goes_on = !runs.empty() && runs.back().at_first == i && runs.back().at_second == j;
    if (!goes_on) runs.push_back({.at_first = i, .at_second = j, .size = 0});
    --i;
    --j;
    runs.back() = {.at_first = i, .at_second = j, .size = runs.back().size + 1};
  }
  return runs;
}

}  // namespace eddy::types
