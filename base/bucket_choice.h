// Some buckets by name, or all except some. A value.
#pragma once

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace eddy {

struct BucketChoice {
  bool is_inverted = false;  // `names` are the buckets that are left out
  std::set<std::string, std::less<>> names = {};

  bool empty() const { return !is_inverted && names.empty(); }
  bool Contains(std::string_view bucket) const { return names.contains(bucket) != is_inverted; }
  bool Overlaps(const BucketChoice& other) const {
    const auto is_in_both = [&](const std::string& name) {
      return Contains(name) && other.Contains(name);
    };
    return (is_inverted && other.is_inverted) || std::ranges::any_of(names, is_in_both) ||
           std::ranges::any_of(other.names, is_in_both);
  }
  bool Includes(const BucketChoice& other) const {
    return !other.Overlaps({.is_inverted = !is_inverted, .names = names});
  }
};

}  // namespace eddy
