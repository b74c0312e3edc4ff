#include "client/region_choice.h"

#include <chrono>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::client {
namespace {

using std::chrono::seconds;

// What the node of region `speaker` says. The lag is that from eu to us.
wire::NodeStatus StatusIn(const std::string& speaker, std::optional<uint64_t> lag_ms = 0) {
  wire::NodeStatus status;
  status.ready = true;
  status.regions = {"eu", "arbiter", "us"};
  for (const std::string& region : status.regions) {
    wire::MemberStatus& member = status.members.emplace_back();
    member.id = {1, status.members.size()};
    member.region = region;
    member.weight = region == "arbiter" ? 0 : 100;
    if (region == speaker) status.node = member.id;
  }
  status.links = {{.from = "eu", .to = "us", .lag_ms = lag_ms}};
  return status;
}

class RegionChoiceTest : public ::testing::Test {
 protected:
  RegionChoiceTest() { choice_.Follow(StatusIn("eu"), given_); }

  const std::vector<std::string> given_ = {"arbiter", "us"};
  const TimePoint start_;
  RegionChoice choice_{seconds(2)};
};

TEST_F(RegionChoiceTest, StaysInTheGivenRegionThroughAShortOutage) {
  choice_.NoteAnswers(false, start_);
  choice_.NoteAnswers(true, start_ + seconds(1));
  choice_.NoteAnswers(false, start_ + seconds(2));
  EXPECT_EQ(*choice_.current(), "us");
}

TEST_F(RegionChoiceTest, MovesOnAndReturnsOnlyToARegionThatHasCaughtUp) {
  choice_.NoteAnswers(false, start_);
  choice_.NoteAnswers(false, start_ + seconds(2));
  EXPECT_EQ(*choice_.current(), "eu");
  choice_.Follow(StatusIn("us", std::nullopt), given_);
  choice_.Follow(StatusIn("us", 5000), given_);
  choice_.Follow(StatusIn("eu", 100), given_);
  EXPECT_EQ(*choice_.current(), "eu");
  choice_.Follow(StatusIn("us", 100), given_);
  EXPECT_EQ(*choice_.current(), "us");
}

TEST_F(RegionChoiceTest, LeavesARegionThatIsBeingDrained) {
  wire::NodeStatus status = StatusIn("us");
  status.members.back().standing = wire::Standing::kLeaving;
  choice_.Follow(status, given_);
  EXPECT_EQ(*choice_.current(), "eu");
}

}  // namespace
}  // namespace eddy::client
