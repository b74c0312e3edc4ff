#include "server/config/background_rate.h"

#include <string>

#include <gtest/gtest.h>

#include "node/cluster/settings.h"
#include "server/config/config.h"

namespace eddy::server {
namespace {

cluster::Settings SettingsWithRate(const std::string& value) {
  cluster::SettingsOrder order;
  order.changes.push_back({.name = std::string(kBackgroundRateSetting), .value = value});
  return cluster::Settings().With(order).value();
}

TEST(BackgroundRate, HasTheLimitsOfTheConfiguration) {
  EXPECT_EQ(ParseBackgroundRate("65536"), kBackgroundRateMin);
  EXPECT_EQ(ParseBackgroundRate("1099511627776"), kBackgroundRateMax);
  for (const char* const wrong : {"65535", "1099511627777", "-70000", "70000.5", "\"1MiB\"", ""}) {
    EXPECT_FALSE(ParseBackgroundRate(wrong).has_value()) << wrong;
  }
}

TEST(BackgroundRate, TheSettingOverridesTheConfigurationAndCoresShareIt) {
  Config core;
  core.cores = 4;
  core.background_bytes_per_second /= 4;
  const cluster::Settings settings = SettingsWithRate("8388608");
  EXPECT_EQ(BackgroundRateOfCore(core, {}), core.background_bytes_per_second);
  EXPECT_EQ(BackgroundRateOfCore(core, settings), uint64_t{2} << 20);
  EXPECT_FALSE(OverriddenBackgroundRate(core, settings).has_value()) << "it sets no rate";
  core.background_bytes_per_second = 1 << 20;
  EXPECT_TRUE(OverriddenBackgroundRate(core, settings).has_value());
  EXPECT_FALSE(OverriddenBackgroundRate(core, {}).has_value());
}

}  // namespace
}  // namespace eddy::server
