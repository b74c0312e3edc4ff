#include "node/routing/read_choice.h"

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

class ReadChoiceTest : public ::testing::Test {
 protected:
  void Want(std::string_view target) {
    buckets_.SetDefault({.staleness = StalenessTarget::Parse(target)});
  }
  // The third owner has each write within 100 ms, and not within 10.
  void See(int count) {
    for (int i = 0; i < count; ++i) {
      seen_.Wrote("b", {.owners = 3, .have = {2, 2, 3}});
      seen_.Compared("b", {});
    }
  }
  int After(unsigned looks, std::string_view trouble = "") {
    for (; looks > 0; --looks) choice_.Look(buckets_, seen_, 3, trouble);
    return choice_.choices().at("b").r;
  }

  BucketTable buckets_;
  Staleness seen_;
  ReadChoice choice_;
};

TEST_F(ReadChoiceTest, GoesDownSlowlyAndUpAtOnce) {
  Want("99% @ 100ms");
  See(99);
  EXPECT_EQ(After(10), 2) << "one in a hundred cannot be told yet";
  See(1);
  EXPECT_EQ(After(ReadChoice::kLooksToLower - 1), 2);
  EXPECT_EQ(After(1), 1);
  EXPECT_EQ(After(1, "a member is away"), 2);
  EXPECT_EQ(After(ReadChoice::kLooksToLower), 1);
  for (int i = 0; i < 2; ++i) seen_.Compared("b", {.stale = true});
  EXPECT_EQ(After(1), 2);
}

TEST_F(ReadChoiceTest, GoesByTheLastMomentWithinTheTarget) {
  See(1000);
  Want("99% @ 99ms");
  EXPECT_EQ(After(10), 2);
  Want("66% @ 99ms");
  EXPECT_EQ(After(10), 1);
}

TEST_F(ReadChoiceTest, LeavesAloneWhatNamesAQuorumAndSomeReadsToCheckBy) {
  Want("99% @ 1s");
  See(1000);
  ASSERT_EQ(After(10), 1);
  const auto lowered = [&](const wire::ClientRequest& asked) {
    uint64_t count = 0;
    for (uint64_t i = 0; i < ReadChoice::kCheckEvery; ++i) {
      wire::ClientRequest request = asked;
      choice_.Apply(&request);
      if (request != asked) ++count;
    }
    return count;
  };
  EXPECT_EQ(lowered({.bucket = "b"}), ReadChoice::kCheckEvery - 1);
  EXPECT_EQ(lowered({.bucket = "b", .quorum = {.r = 2}}), 0u);
  EXPECT_EQ(lowered({.bucket = "b", .action = wire::EditAction{}}), 0u);
  Want("off");
  choice_.Look(buckets_, seen_, 3, "");
  EXPECT_EQ(lowered({.bucket = "b"}), 0u);
}

TEST(StalenessTarget, IsReadAsPeopleTypeIt) {
  for (const char* text : {"99.9%@10ms", " 99,9 % @ 10 MS"})
    EXPECT_EQ(StalenessTarget::Parse(text)->ToText(), "99.9% @ 10ms");
  for (const char* text : {"", "99%", "100%@1s", "99.99%@1s", "49%@1s", "-5%@1s", "99%@10"}) {
    EXPECT_FALSE(StalenessTarget::Parse(text)) << text;
  }
}

}  // namespace
}  // namespace eddy::node
