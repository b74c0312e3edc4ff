#include "node/routing/bucket_regions.h"

#include <algorithm>
#include <charconv>
#include <ranges>

#include <fmt/core.h>

#include "base/hash.h"
#include "ring/layout.h"
#include "ring/region.h"

namespace eddy::node {

namespace {

std::string_view WithoutSpaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

std::optional<RegionShare> ParseRegionShare(std::string_view text) {
  const size_t colon = text.find(':');
  const std::string_view name = WithoutSpaces(text.substr(0, colon));
  RegionShare share{.region = ring::StoredRegionName(name)};
  if (name.empty() || !ring::CheckMember({.id = {0, 1}, .name = "n", .region = share.region})) {
    return std::nullopt;
  }
  if (colon == std::string_view::npos) return share;
  const std::string_view count = WithoutSpaces(text.substr(colon + 1));
  const auto [end, failed] = std::from_chars(count.begin(), count.end(), share.n);
  const bool is_count = failed == std::errc() && end == count.end();
  if (!is_count || share.n < 1 || share.n > ring::kWalkMax) return std::nullopt;
  return share;
}

}  // namespace

std::optional<RegionShares> ParseRegionShares(std::string_view text) {
  RegionShares shares;
  for (const auto part : std::views::split(WithoutSpaces(text), ',')) {
    const auto share = ParseRegionShare({part.begin(), part.end()});
    if (!share || shares.size() == ring::kRegionsMax ||
        std::ranges::count(shares, share->region, &RegionShare::region) > 0) {
      return std::nullopt;
    }
    shares.push_back(*share);
  }
  return shares;
}

std::string FormatRegionShares(const RegionShares& shares) {
  std::string text;
  for (const RegionShare& share : shares) {
    text += (text.empty() ? "" : ",") + ring::ShownRegionName(share.region);
    if (share.n != 0) text += fmt::format(":{}", share.n);
  }
  return text;
}

uint64_t Spread::Id() const {
  const std::string text =
      fmt::format("{}/{}/{}", FormatRegionShares(before), FormatRegionShares(now), linearizable);
  return Hash64(text) >> 8 | 1;
}

}  // namespace eddy::node
