// No port is opened here: Exposure only reads the configuration.
#include "server/net/exposure.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/memory_engine.h"

namespace eddy::server {
namespace {

class ExposureTest : public testing::Test {
 protected:
  ExposureTest() {
    config_.listen = "0.0.0.0";
    config_.peer = 7401;
  }

  Exposure Make() { return Exposure(&config_, &authority_); }

  Config config_;
  Authority authority_{[] { return Now(); }, false};
  storage::MemoryEngine engine_;
};

TEST_F(ExposureTest, ANodeOnLoopbackIsOpenToNobody) {
  config_.listen = "127.0.0.1";
  Exposure exposure = Make();
  EXPECT_FALSE(exposure.open_to_clients());
  EXPECT_FALSE(exposure.open_to_peers());
  EXPECT_TRUE(exposure.CheckStart(&engine_).has_value());
}

TEST_F(ExposureTest, ANodeOnANetworkAddressIsOpenOnlyIfItIsMeantToBe) {
  Exposure exposure = Make();
  const Caller stranger{kDefaultUser, "192.0.2.9:4711"};
  EXPECT_FALSE(exposure.CheckStart(&engine_).has_value());
  EXPECT_EQ(authority_.RightsOf(stranger), nullptr);
  EXPECT_TRUE(exposure.WarnOfShutOutClients().has_value());
  config_.insecure = true;
  exposure.FollowConfig();
  EXPECT_TRUE(exposure.CheckStart(&engine_).has_value());
  EXPECT_NE(authority_.RightsOf(stranger), nullptr);
  EXPECT_FALSE(exposure.WarnOfShutOutClients().has_value());
}

TEST_F(ExposureTest, ARefusedStartNamesOnlyTheStepsThatAreLeft) {
  const auto steps = [&] {
    const Status checked = Make().CheckStart(&engine_);
    return checked ? "" : checked.error().text;
  };
  EXPECT_THAT(steps(), testing::HasSubstr("eddyctl cert ca"));
  config_.tls_peers = TlsMode::kRequire;
  EXPECT_THAT(steps(), testing::Not(testing::HasSubstr("eddyctl cert ca")));
  EXPECT_THAT(steps(), testing::HasSubstr("EDDY_FIRST_USER_PASSWORD_FILE"));
  config_.first_password_file = "password";
  EXPECT_EQ(steps(), "");
}

}  // namespace
}  // namespace eddy::server
