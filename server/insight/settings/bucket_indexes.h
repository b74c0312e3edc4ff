// The text of a bucket's property `indexes`, such as "email,created:ordered". Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>

#include "model/record/metadata.h"

namespace eddy::insight {

// By name, whether each is ordered.
using BucketIndexes = std::map<std::string, bool, std::less<>>;

inline constexpr std::string_view kOrderedSuffix = ":ordered";

inline std::optional<BucketIndexes> ParseIndexes(std::string_view text) {
  constexpr size_t kIndexesMax = 64;
  BucketIndexes indexes;
  for (const auto part : std::views::split(text, ',')) {
    std::string_view name(part.begin(), part.end());
    while (name.starts_with(' ')) name.remove_prefix(1);
    const bool is_ordered = name.ends_with(kOrderedSuffix);
    if (is_ordered) name.remove_suffix(kOrderedSuffix.size());
    if (!lattice::IsIndexName(name) || !indexes.emplace(name, is_ordered).second) {
      return std::nullopt;
    }
  }
  if (indexes.size() > kIndexesMax) return std::nullopt;
  return indexes;
}

inline std::string FormatIndexes(const BucketIndexes& indexes) {
  std::string text;
  for (const auto& [name, is_ordered] : indexes) {
    text.append(text.empty() ? "" : ",").append(name).append(is_ordered ? kOrderedSuffix : "");
  }
  return text;
}

}  // namespace eddy::insight
