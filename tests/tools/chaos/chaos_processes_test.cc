#include "tools/chaos/chaos_processes.h"

#include <string>

#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

TEST(FindFreeNetwork, GivesUpWhenEveryAddressIsTaken) {
  const auto network = FindFreeNetwork([](const std::string&) { return false; });
  ASSERT_FALSE(network.has_value());
  EXPECT_TRUE(network.error().text.contains("0.0.0.0")) << network.error().text;
}

TEST(FindFreeNetwork, SkipsANetworkWithOneTakenAddress) {
  int asked = 0;
  EXPECT_TRUE(FindFreeNetwork([&](const std::string&) { return ++asked != 2; }).has_value());
  EXPECT_EQ(asked, 2 + kChaosNodesMax);
}

}  // namespace
}  // namespace eddy::tools
