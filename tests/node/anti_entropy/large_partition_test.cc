// Anti-entropy of a colocated database costs what differs, also while clients write. A second node
// answers the first one's requests.
#include <functional>
#include <string>

#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class LargePartition : public testing::Test {
 protected:
  static constexpr int kKeys = 2'000;
  static constexpr size_t kValueBytes = 4'000;

  explicit LargePartition(const NodeOptions& options = {}, size_t filter_bytes = 0)
      : here_(LayoutOf(2), options, {}, filter_bytes), there_(LayoutOf(2), {}, {}, filter_bytes) {
    here_.GrantLeases();
    there_.GrantLeases();
    Run(std::chrono::seconds(2));
  }

  static std::string KeyOf(int number) {
    const std::string name = std::to_string(number);
    return storage::EncodeKey({ring::TokenOf("redis:1", name).value, "redis:1", name});
  }
  static void Write(Bench* bench, int number, uint64_t version) {
    const auto record = RecordOf(1, version, std::string(version == 1 ? kValueBytes : 1, 'v'));
    const Digest former =
        storage::RecordDigest(bench->store().Peek(KeyOf(number), storage::Tier::kDisk));
    storage::StoreVerb removal{.key = KeyOf(number), .action = storage::RemoveVerb{former}};
    storage::StoreVerb verb{.key = KeyOf(number),
                            .action = storage::JoinVerb{storage::EncodeRecord(record)}};
    std::vector<storage::StoreResult> results;
    ASSERT_TRUE(bench->store().Execute(&removal, storage::Tier::kDisk, &results));
    ASSERT_TRUE(bench->store().Execute(&verb, storage::Tier::kDisk, &results));
    bench->store().Synced(bench->store().Commit(&results), {}, &results);
  }
  void Load(int step_here = 1) {
    for (int i = 0; i < kKeys; ++i) Write(&there_, i, 1);
    for (int i = 0; i < kKeys; i += step_here) Write(&here_, i, 1);
    Run(std::chrono::seconds(2));
  }

  template <class Request, class Reply>
  size_t Relay() {
    const std::vector<Request> requests = here_.Sent<Request>(Bench::Peer(2));
    for (const Request& request : requests) there_.Receive(Bench::Peer(2), request);
    if (!requests.empty()) there_.Sync();
    for (Reply& reply : there_.Sent<Reply>(Bench::Peer(2))) {
      if constexpr (std::is_same_v<Reply, wire::TreeReply>) edit_reply_(&reply);
      here_.Receive(Bench::Peer(2), reply);
    }
    return requests.size();
  }
  void Run(Duration length) {
    constexpr Duration kStep = std::chrono::milliseconds(20);
    for (; length > Duration{}; length -= kStep) {
      here_.Sync();  // or Write would take the results that the node waits for
      each_step_();
      here_.Advance(kStep);
      there_.Advance(kStep);
      do {
        here_.Sync();
        single_reads_ += Relay<wire::ReadRequest, wire::ReadReply>();
        Relay<wire::WriteRequest, wire::WriteReply>();
      } while (Relay<wire::TreeRequest, wire::TreeReply>() > 0 ||
               Relay<wire::SegmentRequest, wire::SegmentReply>() > 0);
    }
  }
  void Repair() {
    began_at_ = here_.now().monotonic;
    here_.node().StartSync(here_.now(), partition_);
    Run(std::chrono::seconds(2));
  }
  bool IsVerified(Bench* bench) const {
    return bench->node().SyncStates()[partition_].equal_at >= began_at_;
  }
  uint64_t Counter(std::string_view name) {
    const auto counters = here_.node().Counters();
    return std::ranges::find(counters, name, &wire::Counter::name)->value;
  }

  Bench here_;
  Bench there_;
  const uint32_t partition_ = here_.layout().PartitionOf(ring::TokenOf("redis:1", "")).value;
  std::function<void()> each_step_ = [] {};
  std::function<void(wire::TreeReply*)> edit_reply_ = [](wire::TreeReply*) {};
  size_t single_reads_ = 0;
  MonotonicTime began_at_;
};

TEST_F(LargePartition, RepairReadsLittleMoreThanWhatDiffers) {
  Load();
  for (int i = 0; i < 20; ++i) Write(i % 2 == 0 ? &here_ : &there_, i, 2);
  Repair();
  for (int i = 0; i < 20; ++i) EXPECT_EQ(here_.Stored(KeyOf(i)), there_.Stored(KeyOf(i)));
  EXPECT_LT(Counter("sync_equal_bytes"), 20 * kValueBytes);
  EXPECT_TRUE(IsVerified(&here_));
}

TEST_F(LargePartition, WritesInFlightAreNotReadAndBothReplicasCountAsVerified) {
  Load();
  each_step_ = [this, next = 0]() mutable {
    for (int i = std::max(0, next - 10); i < next; ++i) Write(&there_, i, 2);
    for (int i = 0; i < 10; ++i) Write(&here_, next++, 2);
  };
  Repair();
  EXPECT_EQ(Counter("sync_equal_bytes") + Counter("sync_pulled") + Counter("sync_pushed"), 0U);
  EXPECT_TRUE(IsVerified(&here_));
  EXPECT_TRUE(IsVerified(&there_));
}

TEST_F(LargePartition, ARepairEndsAlthoughOneKeyAlwaysDiffers) {
  Load();
  each_step_ = [this, version = uint64_t{2}]() mutable {
    Write(&there_, 0, version);
    Write(&here_, 0, ++version);
  };
  Repair();
  EXPECT_EQ(here_.node().Describe().syncs_left, 0U);
  EXPECT_EQ(Counter("sync_pulled"), 1U);
}

TEST_F(LargePartition, AReplicaThatKeepsMissingWritesIsVerifiedOnceTheEarlierOnesAreRepaired) {
  Load();
  each_step_ = [this, next = 0]() mutable { Write(&here_, next++, 2); };
  Repair();
  Run(std::chrono::seconds(2));
  EXPECT_EQ(here_.Stored(KeyOf(0)), there_.Stored(KeyOf(0)));
  EXPECT_TRUE(IsVerified(&here_));
  EXPECT_TRUE(IsVerified(&there_));
}

TEST_F(LargePartition, RepairsOfOtherLeavesDoNotHideAWrongTree) {
  Load();
  each_step_ = [this, next = 0]() mutable { Write(&here_, next++, 2); };
  edit_reply_ = [](wire::TreeReply* reply) {
    const bool is_subtree = reply->hashes.size() > storage::HashTree::kFan;
    if (is_subtree) reply->hashes.front() = storage::RecordDigest("wrong");
  };
  Repair();
  Run(std::chrono::seconds(2));
  EXPECT_GT(Counter("syncs_levelled"), 2U);
  EXPECT_FALSE(IsVerified(&here_));
}

TEST_F(LargePartition, AReplicaThatHasOnlyRecentWritesCopiesPages) {
  Load(/*step_here=*/10);
  Repair();
  EXPECT_EQ(Counter("sync_pulled"), size_t{kKeys} * 9 / 10);
  EXPECT_LT(single_reads_, size_t{kKeys} / 5);
  EXPECT_TRUE(IsVerified(&here_));
}

TEST_F(LargePartition, ANewReplicaIsLeftToCopyThePartitionItself) {
  Write(&here_, 0, 1);
  edit_reply_ = [](wire::TreeReply* reply) { reply->is_filling = true; };
  Repair();
  EXPECT_EQ(Counter("sync_pushed"), 0U);
  EXPECT_FALSE(IsVerified(&here_));
}

// Without subtrees, a leaf has 125 keys. The filter has four blocks.
class NarrowedLargePartition : public LargePartition {
 protected:
  NarrowedLargePartition() : LargePartition({}, 4 * storage::InvertibleFilter::kBlockBytes) {
    edit_reply_ = [](wire::TreeReply* reply) { reply->subtrees = 0; };
  }
  void ExpectRepaired(int keys) {
    for (int i = 0; i < keys; ++i) ASSERT_EQ(here_.Stored(KeyOf(i)), there_.Stored(KeyOf(i))) << i;
    EXPECT_TRUE(IsVerified(&here_));
  }
};

TEST_F(NarrowedLargePartition, NoEqualRecordIsReadAlthoughOnePartCannotNameAllDifferences) {
  Load();
  for (int i = 0; i < 400; ++i) Write(i % 2 == 0 ? &here_ : &there_, i, 2);
  Repair();
  ExpectRepaired(400);
  EXPECT_EQ(Counter("sync_equal_bytes"), 0U);
  EXPECT_EQ(Counter("syncs_unnarrowed"), 0U);
}

TEST_F(NarrowedLargePartition, MissingRecordsComeWithTheirPages) {
  Load();
  for (int i = kKeys; i < kKeys + 400; ++i) Write(&there_, i, 1);
  Repair();
  ExpectRepaired(kKeys + 400);
  EXPECT_EQ(Counter("sync_pulled"), 400U);
  EXPECT_EQ(Counter("sync_pushed") + Counter("sync_equal_bytes"), 0U);
  EXPECT_LT(single_reads_, 100U);
}

TEST_F(NarrowedLargePartition, MoreDifferencesThanTheFilterCanNameAreFoundInWholeLeaves) {
  Load();
  for (int i = 0; i < 1000; ++i) Write(&there_, i, 2);
  Repair();
  Run(std::chrono::seconds(2));
  ExpectRepaired(1000);
  EXPECT_EQ(Counter("syncs_unnarrowed"), 1U);
}

class ThrottledLargePartition : public LargePartition {
 protected:
  static constexpr uint64_t kRate = 1'000'000;
  static NodeOptions Throttled() {
    NodeOptions options;
    options.background.bytes_per_second = kRate;
    return options;
  }
  ThrottledLargePartition() : LargePartition(Throttled()) {}
};

TEST_F(ThrottledLargePartition, APeerWithoutSubtreesIsComparedWithinTheBudget) {
  Load();
  for (int i = 0; i < 100; ++i) Write(&there_, i, 2);
  edit_reply_ = [](wire::TreeReply* reply) { reply->subtrees = 0; };
  Repair();
  EXPECT_LT(Counter("sync_equal_bytes"), 4 * kRate);
  Run(std::chrono::seconds(10));
  EXPECT_GT(Counter("sync_equal_bytes"), 7 * kRate);
  EXPECT_TRUE(IsVerified(&here_));
}

}  // namespace
}  // namespace eddy::node
