#include "storage/trees/tree_filters.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/trees/kept_trees.h"
#include "storage/trees/tree_journal.h"
#include "storage/trees/tree_keeper.h"

namespace eddy::storage {
namespace {

TEST(InvertibleFilter, NamesTheTokensThatDifferAmongManyEqualOnes) {
  Random random(1);
  InvertibleFilter ours(8);
  InvertibleFilter theirs(2);
  std::vector<TokenSpan> expected;
  for (int i = 0; i < 10'000; ++i) {
    // As in a table, the tokens share their first half.
    const uint64_t token = random.Next() | 0xffffffff00000000;
    const Digest digest{.low = random.Next()};
    ours.Toggle(token, digest);
    if (i % 200 != 0) theirs.Toggle(token, digest);
    if (i % 200 == 1) theirs.Toggle(token, {.low = random.Next()});
    if (i % 200 < 2) expected.push_back({token & ~uint64_t{0xfff}, token | 0xfff});
  }
  std::ranges::sort(expected, {}, &TokenSpan::first);
  EXPECT_EQ(InvertibleFilter::Differences(ours.Part(1), theirs.Part(1)), expected);
  EXPECT_TRUE(theirs.Part(4).empty());
}

TEST(InvertibleFilter, NamesNothingOfTooManyDifferencesButItsHalvesDo) {
  Random random(2);
  InvertibleFilter filter(2);
  for (int i = 0; i < 260; ++i) filter.Toggle(random.Next(), {.low = random.Next()});
  const std::vector<Digest> none(InvertibleFilter::kBlockCells);
  EXPECT_FALSE(InvertibleFilter::Differences(filter.Part(1), none).has_value());
  size_t named = 0;
  for (const uint32_t half : InvertibleFilter::HalvesOf(1)) {
    named += InvertibleFilter::Differences(filter.Part(half), none).value().size();
  }
  EXPECT_EQ(named, 260U);
}

class TreeFiltersTest : public testing::Test {
 protected:
  TreeKeeper MakeKeeper(size_t blocks = 8) {
    return TreeKeeper({.partition_bits = 2,
                       .replicas_of = [this](std::string_view bucket) { return NOf(bucket); },
                       .filter_bytes = blocks * InvertibleFilter::kBlockBytes});
  }
  uint64_t NOf(std::string_view bucket) const { return bucket == "moved" ? moved_n_ : 3; }
  static std::string KeyOf(uint64_t partition, uint64_t number, std::string_view bucket = "b") {
    return EncodeKey({.token = partition << 62 | number << 12, .bucket = bucket, .key = "k"});
  }
  static void BuildEmpty(TreeKeeper* trees) {
    for (uint32_t partition = 0; partition < trees->size(); ++partition) {
      trees->Begin(partition, {});
      trees->Feed(partition, {}, "");
    }
  }
  // How many tokens the filter names; -1: there is none.
  static int Named(const TreeKeeper& trees, uint32_t partition, uint64_t n = 3) {
    const auto part = trees.filters().Part(partition, n, trees.Find(partition, n)->root(), 1);
    if (part.empty()) return -1;
    const std::vector<Digest> none(part.size());
    return static_cast<int>(InvertibleFilter::Differences(part, none).value().size());
  }

  const Digest record_ = RecordDigest("record");
  uint64_t moved_n_ = 3;
  MemoryEngine engine_;
};

TEST_F(TreeFiltersTest, ShareTheirMemoryUntilATreeGetsNone) {
  TreeKeeper trees = MakeKeeper(/*blocks=*/2);
  BuildEmpty(&trees);
  for (uint32_t partition = 0; partition < 3; ++partition) {
    trees.Change(KeyOf(partition, 1), {}, record_);
    EXPECT_EQ(trees.filters().bytes(), 2 * InvertibleFilter::kBlockBytes);
  }
  EXPECT_EQ(Named(trees, 0), 1);
  EXPECT_EQ(Named(trees, 1), 1);
  EXPECT_EQ(Named(trees, 2), -1);
  EXPECT_EQ(Named(trees, 3), 0);
}

TEST_F(TreeFiltersTest, AreRestoredAfterACleanStop) {
  TreeKeeper trees = MakeKeeper();
  BuildEmpty(&trees);
  trees.Change(KeyOf(1, 1), {}, record_);
  ASSERT_TRUE(KeepTrees(&engine_, trees));
  TreeKeeper restarted = MakeKeeper(/*blocks=*/1);
  RestoreTrees(&engine_, &restarted);
  restarted.Change(KeyOf(1, 2), {}, record_);
  EXPECT_EQ(Named(restarted, 1), 2);
  EXPECT_EQ(restarted.filters().bytes(), InvertibleFilter::kBlockBytes);
}

TEST_F(TreeFiltersTest, AreRestoredAfterACrash) {
  TreeKeeper trees = MakeKeeper();
  TreeJournal journal(&engine_, &trees, {});
  journal.Resume(engine_.Revision());
  BuildEmpty(&trees);
  // The first change is saved with the new tree, and the second is only in the journal.
  for (uint64_t number = 1; number <= 2; ++number) {
    trees.Change(KeyOf(1, number), {}, record_);
    WriteBatch batch = {{Space::kData, KeyOf(1, number), "record"}};
    ASSERT_TRUE(journal.Write(&batch, /*has_room=*/true));
  }
  TreeKeeper restarted = MakeKeeper();
  TreeJournal(&engine_, &restarted, {}).Resume(engine_.Revision());
  ASSERT_TRUE(restarted.IsKnown(1));
  EXPECT_EQ(Named(restarted, 1), 2);
}

TEST_F(TreeFiltersTest, ThatAnOlderVersionHasOutdatedAreNotUsedUntilTheTreeIsBuiltAgain) {
  TreeKeeper trees = MakeKeeper();
  BuildEmpty(&trees);
  trees.Change(KeyOf(1, 1), {}, record_);
  ASSERT_TRUE(KeepTrees(&engine_, trees));
  TreeKeeper older_version = MakeKeeper(/*blocks=*/0);
  RestoreTrees(&engine_, &older_version);
  older_version.Change(KeyOf(1, 2), {}, record_);
  ASSERT_TRUE(KeepTrees(&engine_, older_version));
  TreeKeeper restarted = MakeKeeper();
  RestoreTrees(&engine_, &restarted);
  EXPECT_EQ(Named(restarted, 1), -1);
  restarted.Begin(1, {});
  restarted.Feed(1, {{KeyOf(1, 1), record_}, {KeyOf(1, 2), record_}}, "");
  EXPECT_EQ(Named(restarted, 1), 2);
}

TEST_F(TreeFiltersTest, FollowABucketToAnotherTree) {
  TreeKeeper trees = MakeKeeper();
  BuildEmpty(&trees);
  trees.Change(KeyOf(1, 1), {}, record_);
  trees.Change(KeyOf(1, 2, "moved"), {}, record_);
  moved_n_ = 2;
  trees.Rename([](std::string_view) { return uint64_t{3}; }, std::vector(4, true));
  trees.Begin(1, {});
  trees.Feed(1, {{KeyOf(1, 2, "moved"), record_}}, "");
  EXPECT_EQ(Named(trees, 1, 3), 1);
  EXPECT_EQ(Named(trees, 1, 2), 1);
}

}  // namespace
}  // namespace eddy::storage
