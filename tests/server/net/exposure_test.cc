// No port is opened here: Exposure only reads the configuration.
#include "server/net/exposure.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/memory_engine.h"
#include "tests/server/test_context.h"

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
  RecordedLog log_;
};

TEST_F(ExposureTest, ANodeOnLoopbackIsOpenToNobody) {
  config_.listen = "127.0.0.1";
  config_.insecure = false;
  Exposure exposure = Make();
  EXPECT_FALSE(exposure.open_to_clients());
  EXPECT_FALSE(exposure.open_to_peers());
  EXPECT_TRUE(exposure.CheckStart(&engine_).has_value());
}

TEST_F(ExposureTest, AnOpenNodeWarnsUnlessItIsMeantToBeOpen) {
  Exposure exposure = Make();
  EXPECT_TRUE(exposure.CheckStart(&engine_).has_value());
  exposure.Warn(&log_);
  EXPECT_THAT(log_.Take(), testing::ElementsAre(testing::HasSubstr("open to other machines")));
  config_.insecure = true;
  exposure.Warn(&log_);
  EXPECT_THAT(log_.Take(), testing::IsEmpty());
  EXPECT_TRUE(exposure.open_to_clients());
}

TEST_F(ExposureTest, ARefusedStartNamesOnlyTheStepsThatAreLeft) {
  config_.insecure = false;
  const auto steps = [&] {
    const Status checked = Make().CheckStart(&engine_);
    return checked ? "" : checked.error().text;
  };
  EXPECT_THAT(steps(), testing::HasSubstr("eddyctl cert ca"));
  config_.tls_peers = TlsMode::kRequire;
  EXPECT_THAT(steps(), testing::Not(testing::HasSubstr("eddyctl cert ca")));
  EXPECT_THAT(steps(), testing::HasSubstr("user set admin"));
  config_.trust_local = true;
  EXPECT_EQ(steps(), "");
}

}  // namespace
}  // namespace eddy::server
