#include "wire/named_quorum.h"

#include <gtest/gtest.h>

namespace eddy::wire {
namespace {

TEST(NamedQuorum, IsReadFromANameAndNeverFromANumber) {
  EXPECT_EQ(ParseQuorumSize("one"), 1);
  EXPECT_EQ(ParseQuorumSize("QUORUM"), kMajorityOfReplicas);
  EXPECT_EQ(ParseQuorumSize("all"), kAllReplicas);
  EXPECT_EQ(ParseQuorumSize("0"), 0);
  EXPECT_EQ(ParseQuorumSize("253"), 253);
  for (const char* wrong : {"", "254", "255", "256", "-1", "2x", "most"}) {
    EXPECT_FALSE(ParseQuorumSize(wrong).has_value()) << wrong;
  }
}

TEST(NamedQuorum, IsResolvedFromTheRefusalOfAnOlderNode) {
  const std::string refusal = "w = 255 can never be met with n = 5: lower w or raise n";
  EXPECT_EQ(ReplicasInRefusal({Code::kInvalidArgument, refusal}), 5U);
  EXPECT_FALSE(ReplicasInRefusal({Code::kUnavailable, refusal}));
  EXPECT_FALSE(ReplicasInRefusal({Code::kInvalidArgument, "w = 4 can never be met with n = 3"}));
  QuorumOptions quorum{.r = 2, .w = kAllReplicas, .pw = kMajorityOfReplicas};
  EXPECT_TRUE(ResolveQuorumNames(5, &quorum));
  EXPECT_EQ(quorum, (QuorumOptions{.r = 2, .w = 5, .pw = 3}));
  EXPECT_FALSE(ResolveQuorumNames(5, &quorum));
}

}  // namespace
}  // namespace eddy::wire
