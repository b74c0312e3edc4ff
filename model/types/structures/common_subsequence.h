// The longest common subsequence of two texts, as LCS shows it. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace eddy::types {

// So many pairs of bytes are compared at most: the node does nothing else meanwhile.
inline constexpr size_t kComparedPairsMax = size_t{1} << 24;

// Bytes that both texts have in a row: where they begin, from the last to the first.
struct CommonRun {
  size_t at_first;
  size_t at_second;
  size_t size;
};

// Requires that there are not more pairs. Of several that are as long: that of Redis.
std::vector<CommonRun> CommonSubsequence(std::string_view first, std::string_view second);

}  // namespace eddy::types
