// Where a node looks for what is not its own; the simulator hands records over under faults.
#include "node/background/handover.h"

#include <set>

#include <gmock/gmock.h>

#include "node/features/leaders/hang_detector.h"
#include "node/features/leaders/receipts.h"
#include "node/features/leaders/write_router.h"
#include "node/features/regions/outbox.h"
#include "node/inbox.h"
#include "node/quorum/drafts.h"
#include "node/quorum/recent_requests.h"
#include "node/routing/parked_requests.h"
#include "ring/partition.h"
#include "storage/records/key.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

class HandoverTest : public ::testing::Test {
 protected:
  HandoverTest()
      : layout_(LayoutOf(5)),
        peers_(Bench::Self()),
        topology_(LayoutOf(1), &peers_),
        handover_({topology_, buckets_, errands_}, layout_.partition_bits()) {
    topology_.Follow(ring::LayoutHistory(layout_));
    handover_.Follow({ReplicaCount(3)});
    Run([](uint32_t) {});
    EXPECT_TRUE(handover_.done());
    for (uint32_t partition = 0; foreign_.size() < 2; ++partition) {
      if (handover_.MayBeForeign(partition)) foreign_.push_back(partition);
    }
  }

  // Reads until nothing is left to be read, and finds nothing; `while_reading` is told of each
  // partition before its page comes.
  template <class WhileReading>
  std::multiset<uint32_t> Run(WhileReading while_reading) {
    std::multiset<uint32_t> read;
    OpContext context = Context();
    for (int step = 0; step < 1'000 && !handover_.done(); ++step) {
      const auto verb = handover_.NextScan(context);
      if (!verb) continue;
      const uint32_t partition =
          layout_.PartitionOf(ring::Token{storage::TokenOfKey(verb->key)}).value;
      read.insert(partition);
      while_reading(partition);
      handover_.OnScanned(context, {.id = verb->id, .record = std::string()});
    }
    EXPECT_TRUE(handover_.done());
    return read;
  }

  OpContext Context() {
    return {.now = {},
            .options = options_,
            .peers = peers_,
            .counters = counters_,
            .clock = clock_,
            .hints = hints_,
            .budget = budget_,
            .hedges = hedges_,
            .staleness = staleness_,
            .effects = effects_,
            .inbox = inbox_,
            .router = router_,
            .hangs = hangs_,
            .receipts = receipts_,
            .drafts = drafts_,
            .outbox = outbox_,
            .recent = recent_,
            .parked = parked_,
            .excused = excused_};
  }

  // Hands over a partition of two rows, which their replicas hold. The store removes so many and
  // refuses the others. Returns whether the partition is scanned again without a pause.
  bool ScansAgainAfterRemoving(size_t rows) {
    OpContext context = Context();
    for (const PeerIndex peer : topology_.others()) peers_.Up(peer);
    handover_.NoteForeign(foreign_[0]);
    const auto scan = handover_.NextScan(context);
    storage::StoreResult page{.id = scan->id, .record = std::string()};
    for (const std::string_view key : {"a", "b"}) {
      page.rows.push_back({.key = storage::EncodeKey({storage::TokenOfKey(scan->key), "b", key}),
                           .record = std::string()});
    }
    handover_.OnScanned(context, std::move(page));
    handover_.Start(context);
    errands_.ForEach(context, [](Errand&) { return Progress::kFailed; });  // the check of the page
    effects_.clear();
    handover_.Start(context);
    for (const wire::Send& send : std::exchange(effects_.sends, {})) {
      Errand& row = *errands_.Find(std::get<wire::ReadRequest>(send.message).op);
      row.OnReadReply(context, *peers_.Find(send.to), {.same = true});
    }
    EXPECT_EQ(effects_.verbs.size(), 2u);
    for (size_t i = 0; i < effects_.verbs.size(); ++i) {
      Errand& row = *errands_.Find(effects_.verbs[i].id);
      storage::StoreResult result{.id = effects_.verbs[i].id, .record = std::string()};
      if (i >= rows) result.record = Fail(Code::kBusy, "too many writes");
      errands_.Settle(context, row, row.OnStore(context, std::move(result)));
    }
    return handover_.NextScan(context).has_value() || handover_.NextScan(context).has_value();
  }

  const ring::Layout layout_;
  const NodeOptions options_;
  Peers peers_;
  NodeCounters counters_;
  HybridClock clock_;
  HintBook hints_;
  HedgeBudget hedges_;
  BackgroundBudget budget_{{.bytes_per_second = 0}};
  Effects effects_;
  Inbox inbox_;
  HangDetector hangs_;
  Receipts receipts_{{}};
  Drafts drafts_;
  Outbox outbox_{1, {}};
  RecentRequests recent_{0};
  ParkedRequests parked_;
  ExcusedTime excused_;
  WriteRouter router_{&peers_, 1};
  Staleness staleness_;
  Topology topology_;
  const BucketTable buckets_;
  Errands errands_{16, 1, 0};
  Handover handover_;
  std::vector<uint32_t> foreign_;  // two of them, ascending
};

TEST_F(HandoverTest, DoesNotPauseWhileABusyStoreRemovesSomeRows) {
  EXPECT_TRUE(ScansAgainAfterRemoving(1));
}

TEST_F(HandoverTest, WaitsWhileASlowLinkCarriesTheRecord) {
  const PeerIndex owner = topology_.others().front();
  peers_.Up(owner);
  OpContext context = Context();
  HandoverRow row({.key = "k", .record = "r", .owners = {owner}}, topology_);
  ASSERT_EQ(row.Begin(context), Progress::kUnderWay);
  context.now.monotonic += std::chrono::minutes(1);
  peers_.NoteTransfer(owner, context.now.monotonic);
  EXPECT_EQ(row.OnTick(context), Progress::kUnderWay);
  context.now.monotonic += std::chrono::seconds(11);
  EXPECT_EQ(row.OnTick(context), Progress::kFailed);
}

TEST_F(HandoverTest, PausesWhenNoRowCanBeRemoved) { EXPECT_FALSE(ScansAgainAfterRemoving(0)); }

TEST_F(HandoverTest, LeavesAPartitionAloneWhileItsOwnersAreAbsent) {
  OpContext context = Context();
  for (const uint32_t partition : foreign_) handover_.NoteForeign(partition);
  // Each call is late enough to end any pause.
  const auto next_scan = [&] {
    std::optional<storage::StoreVerb> scan;
    for (int call = 0; call < 3 && !scan; ++call) {
      context.now.monotonic += std::chrono::seconds(2);
      scan = handover_.NextScan(context);
    }
    return scan;
  };
  const auto partition_of = [&](const storage::StoreVerb& scan) {
    return layout_.PartitionOf(ring::Token{storage::TokenOfKey(scan.key)}).value;
  };
  const auto first = next_scan();
  storage::StoreResult page{.id = first->id, .record = std::string()};
  page.rows.push_back({.key = storage::EncodeKey({storage::TokenOfKey(first->key), "b", "a"}),
                       .record = std::string()});
  handover_.OnScanned(context, std::move(page));
  handover_.Start(context);

  const std::optional<storage::StoreVerb> second = context.effects.verbs.back();
  ASSERT_EQ(partition_of(second.value()), foreign_[1]);
  handover_.OnScanned(context, {.id = second->id, .record = std::string()});
  EXPECT_FALSE(next_scan().has_value());
  EXPECT_EQ(handover_.left(), 1U);

  for (const PeerIndex peer : topology_.others()) peers_.Up(peer);
  EXPECT_EQ(partition_of(next_scan().value()), foreign_[0]);
}

TEST_F(HandoverTest, WhatIsNotedIsLookedAt) {
  EXPECT_THAT(Run([](uint32_t) {}), IsEmpty());
  handover_.NoteForeign(foreign_[0]);
  EXPECT_FALSE(handover_.done());
  EXPECT_THAT(Run([](uint32_t) {}), UnorderedElementsAre(foreign_[0]));
}

TEST_F(HandoverTest, WhatComesToThePartitionThatIsReadHasItReadAgain) {
  handover_.NoteForeign(foreign_[0]);
  int noted = 0;
  EXPECT_THAT(Run([&](uint32_t partition) {
                if (noted++ == 0) handover_.NoteForeign(partition);
              }),
              UnorderedElementsAre(foreign_[0], foreign_[0]));
}

TEST_F(HandoverTest, WhatComesToAnEarlierPartitionMeanwhileIsNotTakenForRead) {
  handover_.NoteForeign(foreign_[1]);
  EXPECT_THAT(Run([&](uint32_t partition) {
                if (partition == foreign_[1]) handover_.NoteForeign(foreign_[0]);
              }),
              UnorderedElementsAre(foreign_[0], foreign_[1]));
}

}  // namespace
}  // namespace eddy::node
