// When the common format rises, and how a hold keeps it from rising.
#include <chrono>
#include <cstdint>
#include <utility>

#include <gmock/gmock.h>

#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class CommonFormatTest : public ::testing::Test {
 protected:
  static constexpr uint32_t kOld = storage::kCommonFormatMin;
  static constexpr uint32_t kNew = storage::kFormatVersion;

  void Hear(uint64_t peer, wire::LayoutNews news) {
    news.history = bench_.cluster().layouts()->Encode();
    bench_.Receive(Bench::Peer(peer), std::move(news));
    bench_.Sync();
  }
  uint32_t format() { return bench_.cluster().common_format(); }
  Status Hold() { return bench_.cluster().HoldUpgrade(bench_.now(), {}); }
  Status Finish() { return bench_.cluster().FinishUpgrade(bench_.now(), {}); }

  Bench bench_;
};

TEST_F(CommonFormatTest, RisesWithTheLastMemberAndKeepsOldProgramsOut) {
  Hear(2, {.disk_format = kNew});
  Hear(3, {.disk_format = kOld});
  EXPECT_EQ(format(), kOld);
  EXPECT_EQ(storage::FormatOf(&bench_.engine()), kOld);
  Hear(3, {.disk_format = kNew});
  EXPECT_EQ(storage::FormatOf(&bench_.engine()), kNew);
  EXPECT_FALSE(Hold());
  Hear(3, {.disk_format = kOld, .common_format = kOld});
  EXPECT_EQ(format(), kNew);
}

TEST_F(CommonFormatTest, DoesNotCountOnAMemberThatMayBeGoingBack) {
  Hear(2, {.disk_format = kNew});
  bench_.PeerDown(Bench::Peer(2));
  Hear(3, {.disk_format = kNew});
  ASSERT_EQ(format(), kOld);
  EXPECT_THAT(Finish().error().text, ::testing::HasSubstr("n2 is unreachable"));
  Hear(2, {.disk_format = kOld});
  EXPECT_THAT(Finish().error().text, ::testing::HasSubstr("n2 runs the previous release"));
}

TEST_F(CommonFormatTest, RespectsAHoldThatOnlyAnotherMemberHas) {
  Hear(2, {.disk_format = kNew, .holds_upgrade = true});
  Hear(3, {.disk_format = kNew});
  EXPECT_EQ(format(), kOld);
}

TEST_F(CommonFormatTest, LearnsOfTheFinishFromAMemberButNotFromAStranger) {
  ASSERT_TRUE(Hold());
  Hear(4, {.disk_format = kNew, .common_format = kNew});
  EXPECT_EQ(format(), kOld);
  Hear(2, {.disk_format = kNew, .common_format = kNew});
  EXPECT_EQ(format(), kNew);
  EXPECT_FALSE(bench_.cluster().IsUpgradeHeld());
}

TEST_F(CommonFormatTest, AHoldOutlastsMoreChangesThanTheLogKeeps) {
  ASSERT_TRUE(Hold());
  const ring::LayoutChange removal{.kind = ring::LayoutChange::Kind::kRemove, .id = Bench::Peer(3)};
  ASSERT_TRUE(bench_.cluster().Force(bench_.now(), {&removal, 1}));
  cluster::LayoutLog theirs;
  for (size_t i = 1; i <= cluster::LayoutLog::kNotesMax; ++i) {
    theirs.Add({.version = 2, .at = WallTime() - std::chrono::seconds(i)});
    Hear(2, {.log = theirs.Encode(), .disk_format = kNew});
    bench_.Advance(std::chrono::milliseconds(1));
  }
  EXPECT_EQ(format(), kOld);
  ASSERT_TRUE(Finish());
  EXPECT_EQ(format(), kNew);
}

}  // namespace
}  // namespace eddy::node
