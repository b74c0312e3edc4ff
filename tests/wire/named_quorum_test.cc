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

}  // namespace
}  // namespace eddy::wire
