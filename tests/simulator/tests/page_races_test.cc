// A page of a table races with writes. Each race runs without a bug, and with the injected bug that
// makes the page wrong, which only one seed in hundreds exposes.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "tests/simulator/tests/directed_table.h"

namespace eddy::sim {
namespace {

class PageRace {
 public:
  // Writes the last item of a partition key.
  explicit PageRace(PlantedBug bug) : table_(bug, /*reap_after=*/{}) {
    leader_ = table_.LeaderOf([this] { Put(kItemsPerPartitionKey - 1); });
    table_.RunFor(kMoment);
  }

  // A delete reaches only the leader's disk. In a later round, an update of the item reaches
  // only the next leader's. Anti-entropy then copies the delete to the third replica. Returns how
  // many items a page has without the next leader, and after its return.
  std::pair<size_t, size_t> ScanOutvotedDelete() {
    Put(0);
    table_.RunFor(kMoment);
    NodeIndex successor = leader_;
    table_.Drop([&](NodeIndex from, NodeIndex, const wire::PeerMessage& message) {
      const auto* const write = std::get_if<wire::WriteRequest>(&message);
      if (write != nullptr && write->op != 0 && !write->background && successor == leader_) {
        successor = from;
      }
      return write != nullptr || std::holds_alternative<wire::SegmentRequest>(message);
    });
    Begin(leader_, ItemOperation::Kind::kDelete);
    table_.Isolate(leader_);
    table_.RunFor(kSettlingTime);
    Begin(NodeIndex{static_cast<uint8_t>((leader_.value + 1) % 3)}, ItemOperation::Kind::kUpdate);
    table_.RunFor(kSettlingTime);
    EXPECT_NE(successor.value, leader_.value);
    table_.Drop({});
    table_.Reconnect(leader_);
    table_.Isolate(successor);
    table_.RunFor(2 * kSettlingTime);
    const size_t before = ItemsOf(table_.Call<server::ItemPage>(leader_, ScanRequest()));
    table_.Reconnect(successor);
    table_.RunFor(2 * kSettlingTime);
    return {before, ItemsOf(table_.Call<server::ItemPage>(leader_, ScanRequest()))};
  }

  // The leader lists its rows before items 0 and 1 are written, and another replica lists them
  // afterwards, but has missed item 0. Returns how many items the page has.
  size_t ScanDuringAppends() {
    std::optional<NodeIndex> asked_first;
    bool misses_writes = true;
    table_.Drop([&](NodeIndex, NodeIndex to, const wire::PeerMessage& message) {
      const auto* const list = std::get_if<wire::SegmentRequest>(&message);
      if (list != nullptr && !list->end.empty() && !asked_first) {
        asked_first = to;
        return true;
      }
      return misses_writes && asked_first && to != *asked_first && to != leader_;
    });
    const auto page = table_.Begin<server::ItemPage>(leader_, ScanRequest());
    EXPECT_TRUE(table_.RunUntil([&] { return asked_first.has_value(); }));
    Put(0);
    misses_writes = false;
    Put(1);
    const bool has_ended = table_.RunUntil([&] { return page->has_value(); });
    table_.Drop({});
    return has_ended ? ItemsOf(**page) : 0;
  }

  // A page of two items lists item 0, and a row without an item in place of item 1. Before its next
  // list is answered, items 1 and 2 are written. Returns the position of the page's last item.
  size_t ScanPastEmptyRow() {
    Put(0);
    Put(1);
    Write(1, ItemOperation::Kind::kDelete);
    table_.RunFor(kMoment);
    int lists = 0;
    table_.Drop([&](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
      const auto* const list = std::get_if<wire::SegmentRequest>(&message);
      return list != nullptr && !list->end.empty() && ++lists == 2;
    });
    const auto page = table_.Begin<server::ItemPage>(leader_, [](server::TableService* service) {
      return service->reader().Scan({.table = service->catalogue().Find(kScratchTable), .limit = 2},
                                    {});
    });
    EXPECT_TRUE(table_.RunUntil([&] { return lists == 2; }));
    Put(1);
    Put(2);
    const bool has_ended = table_.RunUntil([&] { return page->has_value(); });
    table_.Drop({});
    if (!has_ended || ItemsOf(**page) != 2) return 0;
    return PositionOf(tables::Value((**page)->items.back()));
  }

 private:
  static constexpr Duration kMoment = std::chrono::milliseconds(50);
  static constexpr Duration kSettlingTime = std::chrono::seconds(20);

  void Put(size_t item) { Write(item, ItemOperation::Kind::kPut); }
  void Write(size_t item, ItemOperation::Kind kind) {
    const auto write = WriteOf(item, {.kind = kind, .number = item + 1});
    EXPECT_TRUE(table_.Call<tables::ItemResult>(leader_, [&](server::TableService* service) {
      return service->writer().Write({service->catalogue().Find(kScratchTable), write}, {});
    }));
  }

  // On the condition that item 0 is as it was put.
  void Begin(NodeIndex at, ItemOperation::Kind kind) {
    table_.Begin<tables::ItemResult>(
        at, DirectedTable::WriteRequest({.kind = kind, .number = 9, .only_after = 1}));
    table_.RunFor(kMoment);
  }

  static DirectedTable::Request<server::ItemPage> ScanRequest() {
    return [](server::TableService* service) {
      return service->reader().Scan({.table = service->catalogue().Find(kScratchTable)}, {});
    };
  }

  static size_t ItemsOf(const Result<server::ItemPage>& page) {
    EXPECT_TRUE(page.has_value()) << page.error().text;
    return page ? page->items.size() : 0;
  }

  DirectedTable table_;
  NodeIndex leader_;
};

TEST(PageRaces, AnItemThatAPageShowsAsDeletedStaysDeleted) {
  const auto [before, after] = PageRace(PlantedBug::kNone).ScanOutvotedDelete();
  EXPECT_EQ(before, 1U);
  EXPECT_EQ(after, 1U);
}

TEST(PageRaces, TheItemReturnsIfThePageHidesTombstonesOrTrustsUnsettledRows) {
  for (const auto bug : {PlantedBug::kPageHidesTombstones, PlantedBug::kPageTrustsUnsettled}) {
    const auto [before, after] = PageRace(bug).ScanOutvotedDelete();
    EXPECT_EQ(before, 1U);
    EXPECT_EQ(after, 2U);
  }
}

TEST(PageRaces, APageThatShowsAnItemShowsThoseWrittenBeforeIt) {
  EXPECT_EQ(PageRace(PlantedBug::kNone).ScanDuringAppends(), 3U);
}

TEST(PageRaces, APageShowsAnItemThatIsWrittenWhereItsFirstListHasEnded) {
  EXPECT_EQ(PageRace(PlantedBug::kNone).ScanPastEmptyRow(), 1U);
}

TEST(PageRaces, APageThatListsOnlyOnceSkipsAnItem) {
  EXPECT_EQ(PageRace(PlantedBug::kPageListsOnce).ScanDuringAppends(), 2U);
}

// Writers stop naming the entries of a deleted index, so those that are left are incomplete.
TEST(PageRaces, APageFailsIfItsIndexIsDeletedBeforeItEnds) {
  constexpr NodeIndex kReader{0};
  DirectedTable cluster(PlantedBug::kNone, /*reap_after=*/{});
  ItemOperation put{.kind = ItemOperation::Kind::kPut, .number = 1};
  put.index_keys[0] = 1;
  cluster.Write(kReader, put);
  const server::TableRef known = cluster.Definition(kReader);
  cluster.Drop([](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
    return std::holds_alternative<wire::ReadReply>(message);
  });
  const auto page = cluster.Begin<server::ItemPage>(kReader, [&](server::TableService* service) {
    return service->reader().Scan({.table = known, .index = &known->indexes.front()}, {});
  });
  cluster.RunFor(std::chrono::milliseconds(20));
  cluster.Change(kReader, [](std::optional<insight::Table>* table) {
    (*table)->indexes.clear();
    return Status();
  });
  ASSERT_FALSE(page->has_value());
  cluster.SendDropped();
  ASSERT_TRUE(cluster.RunUntil([&] { return page->has_value(); }));
  EXPECT_FALSE((*page)->has_value());
}

TEST(PageRaces, APageThatRunsOutOfTimeRemovesTheStaleEntriesOfItsLastItem) {
  constexpr NodeIndex kReader{0};
  DirectedTable cluster(PlantedBug::kNone, /*reap_after=*/{});
  ItemOperation put{.kind = ItemOperation::Kind::kPut, .number = 1};
  put.index_keys[0] = 1;
  cluster.Write(kReader, put);
  server::TableService* service = nullptr;
  cluster.At(kReader).CallTables([&](SimTables* host) { service = &host->service(); });
  server::TableContext hurried(&service->context().host(), /*deadline=*/{}, Random(1));
  server::IndexEntries entries(&hurried, &service->catalogue());
  server::ItemReader reader(&hurried, &service->catalogue(), &entries);

  const server::TableRef table = cluster.Definition(kReader);
  const insight::TableIndex& index = table->indexes.front();
  const std::string item = WriteOf(0, put).item;
  std::vector<tables::Entry> stale;
  for (uint64_t random = 1; random <= 4; ++random) {
    stale.push_back(
        {index.id, *tables::KeyOf(index.keys, tables::Value(item)), {hurried.now().wall, random}});
  }
  ASSERT_TRUE(cluster.Call<void>(kReader, [&](server::TableService*) {
    return entries.Write(table, *tables::KeyOf(table->keys, tables::Value(item)), stale, {});
  }));
  const auto page = cluster.Call<server::ItemPage>(kReader, [&](server::TableService*) {
    return reader.Scan({.table = table, .index = &index, .limit = 2}, {});
  });
  EXPECT_EQ(page.value().items.size(), 1U);
  cluster.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(hurried.counters().entries_removed, stale.size());
  hurried.Close();
}

}  // namespace
}  // namespace eddy::sim
