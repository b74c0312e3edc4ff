// Writes that do not know a new index race with its backfill. Each race runs without a bug, where
// the index must agree with the table, and with the injected bug that makes it miss the item.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>

#include <gtest/gtest.h>

#include "node/health/node_health.h"
#include "tests/simulator/tests/directed_table.h"

namespace eddy::sim {
namespace {

class BackfillRace {
 public:
  explicit BackfillRace(PlantedBug bug) : table_(bug, /*reap_after=*/{}) {
    leader_ = table_.LeaderOf([this] {
      table_.Write(NodeIndex{0}, {.kind = ItemOperation::Kind::kPut, .number = 1});
      table_.Write(NodeIndex{0}, {.kind = ItemOperation::Kind::kDelete, .number = 2});
    });
    table_.RunFor(kMoment);
    other_ = NodeIndex{static_cast<uint8_t>((leader_.value + 1) % 3)};
  }

  // The leader is away when the index is added, and writes the item before it hears of that.
  void WriteAtUninformedLeader() {
    table_.Drop([this](NodeIndex, NodeIndex to, const wire::PeerMessage& message) {
      return to == leader_ && (std::holds_alternative<wire::LayoutNews>(message) ||
                               std::holds_alternative<wire::LayoutBallot>(message) ||
                               std::holds_alternative<wire::LayoutVote>(message));
    });
    table_.Isolate(leader_);
    table_.RunFor(kSettlingTime);
    AddIndex();
    table_.RunFor(kSettlingTime);
    table_.Reconnect(leader_);
    table_.RunFor(kSettlingTime + node::NodeHealth::kPenaltyMin);
    EXPECT_EQ(table_.Definition(leader_)->indexes.size(), 1U);
    table_.Write(leader_, IndexedPut());
    table_.Drop({});
    AwaitIndex();
    table_.RunFor(kSettlingTime);
  }

  // A put reaches only the leader's disk. The backfill lists the other two replicas, which agree
  // that the item is deleted. Then the leader returns, and its put spreads unless it was outvoted.
  void StrandWriteAtLeader() {
    table_.Drop([](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
      return std::holds_alternative<wire::WriteRequest>(message) ||
             std::holds_alternative<wire::SegmentRequest>(message);
    });
    table_.Begin<tables::ItemResult>(leader_, DirectedTable::WriteRequest(IndexedPut()));
    table_.RunFor(kMoment);
    AddIndex();
    table_.RunFor(kMoment);
    table_.Isolate(leader_);
    table_.Drop({});
    table_.RunFor(kSettlingTime);
    AwaitIndex();
    table_.Reconnect(leader_);
    table_.RunFor(kSettlingTime);
  }

  size_t ItemsInTable() { return Scan({.table = table_.Definition(leader_)}); }
  size_t ItemsInIndex() {
    const server::TableRef known = table_.Definition(leader_);
    return Scan({.table = known, .index = &known->indexes.at(1)});
  }

 private:
  static constexpr Duration kMoment = std::chrono::milliseconds(50);
  // Enough for failure detection, a backfill or anti-entropy.
  static constexpr Duration kSettlingTime = std::chrono::seconds(20);

  static ItemOperation IndexedPut() {
    ItemOperation put{.kind = ItemOperation::Kind::kPut, .number = 3};
    put.index_keys[1] = uint8_t{1};
    return put;
  }

  void AddIndex() {
    table_.Change(other_, [](std::optional<insight::Table>* table) {
      (*table)->indexes.push_back(DefinitionOfIndex(1));
      return Status();
    });
  }

  void AwaitIndex() {
    EXPECT_TRUE(
        table_.RunUntil([this] { return table_.Definition(other_)->indexes.at(1).id != 0; }));
  }

  size_t Scan(server::PageRequest request) {
    size_t items = 0;
    do {
      const auto page = table_.Call<server::ItemPage>(leader_, [&](server::TableService* service) {
        return service->reader().Scan(request, {});
      });
      if (!page) {
        ADD_FAILURE() << page.error().text;
        break;
      }
      items += page->items.size();
      request.start = page->last_key;
    } while (!request.start.empty());
    return items;
  }

  DirectedTable table_;
  NodeIndex leader_;
  NodeIndex other_;
};

TEST(BackfillRaces, TheIndexHasTheWriteOfAnUninformedLeader) {
  BackfillRace race(PlantedBug::kNone);
  race.WriteAtUninformedLeader();
  EXPECT_EQ(race.ItemsInTable(), 1U);
  EXPECT_EQ(race.ItemsInIndex(), 1U);
}

TEST(BackfillRaces, AnUnfencedBackfillMissesTheWriteOfAnUninformedLeader) {
  BackfillRace race(PlantedBug::kBackfillUnfenced);
  race.WriteAtUninformedLeader();
  EXPECT_EQ(race.ItemsInTable(), 1U);
  EXPECT_EQ(race.ItemsInIndex(), 0U);
}

TEST(BackfillRaces, TheVoteOnADeletedItemDiscardsAStrandedWrite) {
  BackfillRace race(PlantedBug::kNone);
  race.StrandWriteAtLeader();
  EXPECT_EQ(race.ItemsInTable(), 0U);
  EXPECT_EQ(race.ItemsInIndex(), 0U);
}

TEST(BackfillRaces, ABackfillThatSkipsDeletedItemsMissesAStrandedWrite) {
  BackfillRace race(PlantedBug::kBackfillSkipsDeleted);
  race.StrandWriteAtLeader();
  EXPECT_EQ(race.ItemsInTable(), 1U);
  EXPECT_EQ(race.ItemsInIndex(), 0U);
}

}  // namespace
}  // namespace eddy::sim
