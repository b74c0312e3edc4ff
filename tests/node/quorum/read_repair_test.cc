// Which replicas a read finds behind, and what it writes to them.
#include "node/quorum/read_repair.h"

#include <cstdint>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "storage/records/record_codec.h"

namespace eddy::node {
namespace {

class RepairOfRead : public testing::Test {
 protected:
  // The record of a replica that has seen only this write, made at the time `writer`.
  static std::string Written(uint64_t writer, std::string value) {
    const ActorId actor{7, writer};
    lattice::Record record;
    record.Edit({actor, {}}, {},
                {{.dot = {actor, 1}, .timestamp = {writer << 16}, .value = std::move(value)}});
    return storage::EncodeRecord(record);
  }

  Coordination read_{.op = 5, .key = "basket"};
  ReadRepair repair_;
};

TEST_F(RepairOfRead, LeavesEqualReplicasAlone) {
  ASSERT_TRUE(repair_.Take(0, Written(1, "apples")));
  ASSERT_TRUE(repair_.Take(1, Written(1, "apples")));
  repair_.TakeSame(2, repair_.last_digest());
  for (size_t place = 0; place < 3; ++place) EXPECT_FALSE(repair_.NeedsRepair(place));
  EXPECT_FALSE(repair_.StalenessOfFirst().stale);
}

TEST_F(RepairOfRead, WritesOnlyToTheReplicaThatMissedTheWrite) {
  ASSERT_TRUE(repair_.Take(0, ""));
  ASSERT_TRUE(repair_.Take(1, Written(1, "apples")));
  EXPECT_TRUE(repair_.NeedsRepair(0));
  EXPECT_FALSE(repair_.NeedsRepair(1));
  EXPECT_TRUE(repair_.StalenessOfFirst().stale);

  const wire::WriteRequest write = repair_.BeginRepair(0, read_, true);
  EXPECT_EQ(write.op, 5U);
  EXPECT_EQ(write.key, "basket");
  EXPECT_EQ(write.record, Written(1, "apples"));
  EXPECT_FALSE(repair_.NeedsRepair(0)) << "it is sent once";
  EXPECT_FALSE(repair_.HoldsJoin(0)) << "not before its acknowledgement";
  repair_.EndRepair(0);
  EXPECT_TRUE(repair_.HoldsJoin(0));
  EXPECT_FALSE(repair_.AwaitsAnyAck());
}

TEST_F(RepairOfRead, GivesConcurrentWritesToBothReplicasAsSiblings) {
  ASSERT_TRUE(repair_.Take(0, Written(1, "apples")));
  ASSERT_TRUE(repair_.Take(1, Written(2, "pears")));
  EXPECT_EQ(repair_.join().siblings().size(), 2U);
  EXPECT_TRUE(repair_.NeedsRepair(0));
  EXPECT_TRUE(repair_.NeedsRepair(1));
}

TEST_F(RepairOfRead, RepairsAgainIfALateAnswerAddsToTheJoin) {
  ASSERT_TRUE(repair_.Take(0, ""));
  ASSERT_TRUE(repair_.Take(1, Written(1, "apples")));
  repair_.BeginRepair(0, read_, true);
  ASSERT_TRUE(repair_.Take(2, Written(2, "pears")));
  repair_.EndRepair(0);
  EXPECT_TRUE(repair_.NeedsRepair(0));
}

TEST_F(RepairOfRead, AsksForNoAcknowledgementAfterTheAnswer) {
  ASSERT_TRUE(repair_.Take(0, Written(1, "apples")));
  ASSERT_TRUE(repair_.Take(1, ""));
  EXPECT_EQ(repair_.BeginRepair(1, read_, false).op, 0U);
  EXPECT_FALSE(repair_.NeedsRepair(1));
  EXPECT_FALSE(repair_.AwaitsAnyAck());
}

TEST_F(RepairOfRead, KeepsACorruptAnswerOutOfTheJoin) {
  ASSERT_TRUE(repair_.Take(0, Written(1, "apples")));
  EXPECT_FALSE(repair_.Take(1, "no record"));
  EXPECT_EQ(repair_.encoded(), Written(1, "apples"));
}

TEST_F(RepairOfRead, JoinsALaterOverwriteThatARepairFinds) {
  read_.conflict = Conflict::kLastWriter;
  ASSERT_TRUE(repair_.Take(0, Written(1, "apples")));
  ASSERT_TRUE(repair_.Take(1, ""));
  ASSERT_TRUE(repair_.BeginRepair(1, read_, true).overwrites);
  repair_.EndRepair(1, Written(2, "pears"));
  EXPECT_TRUE(repair_.HoldsJoin(1));
  EXPECT_TRUE(repair_.NeedsRepair(0));
}

}  // namespace
}  // namespace eddy::node
