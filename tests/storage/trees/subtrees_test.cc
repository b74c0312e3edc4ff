// The finer leaves of a colocated slot follow its records, and survive a clean stop.
#include <string>
#include <vector>

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/random.h"
#include "storage/identity.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/trees/kept_trees.h"

namespace eddy::storage {
namespace {

class SubtreesTest : public testing::TestWithParam<unsigned> {
 protected:
  static constexpr uint16_t kSlot = 4711;

  static TreeKeeper MakeKeeper() {
    return TreeKeeper({.partition_bits = GetParam(),
                       .replicas_of = [](std::string_view) { return 3; },
                       .fine_slots = {kSlot}});
  }
  void SetUp() override {
    trees_.Begin(partition_, {});
    ASSERT_TRUE(trees_.Feed(partition_, {}, {}));
    for (int i = 0; i < 100; ++i) AddRecord();
  }
  uint64_t AddRecord() {
    const uint64_t token = uint64_t{kSlot} << 50 | random_.Next() >> 14;
    trees_.Change(EncodeKey({token, "b", "k"}), {}, Digest{token, 1});
    return token;
  }
  void Stop() { ASSERT_TRUE(KeepTrees(&engine_, trees_)); }

  const uint32_t partition_ = uint32_t{kSlot} >> (14 - GetParam());
  Random random_{1};
  MemoryEngine engine_;
  TreeKeeper trees_ = MakeKeeper();
};

TEST_P(SubtreesTest, EachLeafIsTheXorOfItsFinerLeaves) {
  for (int i = 0; i < 100; ++i) {
    const uint64_t token = AddRecord();
    const uint32_t leaf = LeafOf(token, GetParam());
    ASSERT_TRUE(trees_.HasSubtree(partition_, leaf));
    const std::vector<Digest> subtree = trees_.SubtreeOf(partition_, 3, leaf);
    EXPECT_NE(subtree[FineLeafOf(token, GetParam())], Digest());
    Digest sum;
    for (const Digest& fine : subtree) sum ^= fine;
    EXPECT_EQ(sum, trees_.Find(partition_, 3)->leaves()[leaf]);
  }
}

TEST_P(SubtreesTest, AreRestoredAfterACleanStop) {
  Stop();
  TreeKeeper restarted = MakeKeeper();
  EXPECT_EQ(RestoreTrees(&engine_, &restarted), std::vector{partition_});
  EXPECT_EQ(restarted.subtrees(partition_), trees_.subtrees(partition_));
}

TEST_P(SubtreesTest, OfAnEarlierStopAreNotUsedAndTheTreeServesUntilItIsBuiltAgain) {
  Stop();
  const uint32_t leaf = LeafOf(AddRecord(), GetParam());
  const std::string key = fmt::format("subtrees/{:04x}", partition_);
  std::string earlier;
  ASSERT_EQ(engine_.Get(Space::kMeta, key, Tier::kDisk, &earlier), Presence::kFound);
  Stop();
  ASSERT_TRUE(engine_.Write({{Space::kMeta, key, earlier}}, Logging::kLogged));
  TreeKeeper restarted = MakeKeeper();
  EXPECT_TRUE(RestoreTrees(&engine_, &restarted).empty());
  EXPECT_FALSE(restarted.HasSubtree(partition_, leaf));
  ASSERT_TRUE(restarted.IsKnown(partition_));
  EXPECT_EQ(restarted.Find(partition_, 3)->root(), trees_.Find(partition_, 3)->root());
}

INSTANTIATE_TEST_SUITE_P(PartitionBits, SubtreesTest, testing::Values(0, 6, 8, 14));

}  // namespace
}  // namespace eddy::storage
