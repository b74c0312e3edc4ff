#include "server/config/background_rate.h"

#include <charconv>

#include <fmt/core.h>

#include "base/text/figures.h"
#include "base/text/size_text.h"
#include "node/cluster/settings.h"
#include "server/config/config.h"

namespace eddy::server {

Result<uint64_t> ParseBackgroundRate(std::string_view value) {
  uint64_t rate = 0;
  const char* const end = value.data() + value.size();
  const auto parsed = std::from_chars(value.data(), end, rate);
  if (parsed.ec == std::errc() && parsed.ptr == end && rate >= kBackgroundRateMin &&
      rate <= kBackgroundRateMax) {
    return rate;
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("{} takes a number of bytes within {} to {}", kBackgroundRateSetting,
                          SizeForNodes(kBackgroundRateMin), SizeForNodes(kBackgroundRateMax)));
}

uint64_t BackgroundRateOfCore(const Config& config, const cluster::Settings& settings) {
  const cluster::Settings::Value* const value = settings.Find(kBackgroundRateSetting);
  if (value == nullptr) return config.background_bytes_per_second;
  // Members accept only valid values.
  const Result<uint64_t> rate = ParseBackgroundRate(value->text);
  return rate ? *rate / config.cores : config.background_bytes_per_second;
}

std::optional<std::string> OverriddenBackgroundRate(const Config& config,
                                                    const cluster::Settings& settings) {
  const uint64_t own = config.background_bytes_per_second;
  const uint64_t in_force = BackgroundRateOfCore(config, settings);
  if (own == in_force || own == Config().background_bytes_per_second / config.cores) {
    return std::nullopt;
  }
  return fmt::format("{} = {}, and the cluster uses {}", kBackgroundRateSetting,
                     FormatBytes(own * config.cores), FormatBytes(in_force * config.cores));
}

}  // namespace eddy::server
