#include "node/routing/staleness_target.h"

#include <fmt/format.h>

#include "base/text/text.h"

namespace eddy::node {

std::optional<StalenessTarget> StalenessTarget::Parse(std::string_view text) {
  std::string share = LowerCase(text);
  std::erase(share, ' ');
  const size_t at = share.find("%@");
  if (at == share.npos) return std::nullopt;
  const auto after = ParseDuration(share.substr(at + 2));
  share.resize(at);
  if (share.size() == 2) share += ".0";
  if (!after || share.size() != 4 || (share[2] != '.' && share[2] != ',')) return std::nullopt;
  share.erase(2, 1);
  if (share.find_first_not_of("0123456789") != share.npos || share < "500") return std::nullopt;
  return StalenessTarget{static_cast<uint16_t>(std::stoi(share)), *after};
}

std::string StalenessTarget::ToText() const {
  return fmt::format("{}.{}% @ {}ms", fresh / 10, fresh % 10, after.count());
}

}  // namespace eddy::node
