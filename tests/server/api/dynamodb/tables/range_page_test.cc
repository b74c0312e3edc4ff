// The pages of a table at one node, whose other replicas the test plays.
#include "node/features/listing/range_page.h"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/ordered_bucket.h"
#include "node/features/listing/item_list.h"
#include "server/api/dynamodb/tables/row_range.h"
#include "storage/features/voted/voted.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

using server::RowRange;
using testing::ElementsAre;

std::string OrdersBucket() { return OrderedBucket{.id = 1}.Name(); }
std::string ReadingsBucket() { return OrderedBucket{.id = 2}.Name(); }

BucketTable WithTables(std::map<uint64_t, uint64_t> newest_ids) {
  BucketTable buckets;
  buckets.SetTables(std::move(newest_ids), 3);
  return buckets;
}

std::string RowKey(const std::string& sort, const std::string& partition = "p",
                   const std::string& bucket = OrdersBucket()) {
  const std::string key =
      tables::RangeOf(partition, {tables::SortCondition::Kind::kEqual, sort}).from;
  return storage::EncodeKey({ring::TokenOf(bucket, key).value, bucket, key});
}

struct Vote {
  std::string value;  // empty: deleted
  uint64_t promised = 1;
  std::string holder = {};

  std::string Encode() const {
    lattice::Record record;
    record.Put({}, {.dot = {{9, 9}, 1}, .value = value}, {});
    if (value.empty()) record.Delete(lattice::CausalContext(record.context()));
    const std::string encoded = storage::EncodeRecord(record);
    return storage::EncodeVoted({.accepted = {{1, {{9, 9}, 1}}, 1},
                                 .promised = {promised, {{9, 9}, 1}},
                                 .record = encoded,
                                 .holder = holder});
  }
};

class RangePageTest : public testing::Test {
 protected:
  RangePageTest() { bench_.GrantLeases(); }

  // Returns the row as a replica lists it that holds the same.
  wire::SegmentRow Store(const std::string& key, const Vote& vote, bool syncs = true) {
    storage::StoreVerb verb{.key = key, .action = storage::JoinVerb{.record = vote.Encode()}};
    std::vector<storage::StoreResult> results;
    EXPECT_TRUE(bench_.store().Execute(&verb, storage::Tier::kDisk, &results));
    const uint64_t commit = bench_.store().Commit(&results);
    if (syncs) bench_.store().Synced(commit, bench_.engine().Sync(), &results);
    return {.key = key, .digest = storage::RecordDigest(vote.Encode())};
  }
  void List(bool descends = false) {
    ticket_ = bench_.Submit(
        RowRange::OfKeys(OrdersBucket(), tables::RangeOf("p", {}), descends).ListRequest(100));
  }
  // The replica that was asked, and the operation.
  std::pair<NodeId, uint64_t> Asked() {
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      for (const auto& request : bench_.Sent<wire::SegmentRequest>(peer)) return {peer, request.op};
    }
    ADD_FAILURE() << "no replica was asked";
    return {};
  }
  void Answer(wire::SegmentReply reply) {
    const auto [peer, op] = Asked();
    reply.op = op;
    bench_.Receive(peer, std::move(reply));
  }
  // A value, "deleted" or "uncertain" for each row, and "..." if more follow.
  std::vector<std::string> Listed() {
    const wire::ClientReply* const reply = bench_.Reply(ticket_);
    if (reply == nullptr || reply->error)
      return {reply == nullptr ? "no reply" : reply->error->text};
    const ItemList list = ItemList::Decode(reply->result);
    std::vector<std::string> shown;
    for (const ItemList::Row& row : list.rows) {
      const bool is_deleted = row.state == ItemList::State::kDeleted;
      shown.emplace_back(row.state == ItemList::State::kLive ? row.value
                         : is_deleted                        ? "deleted"
                                                             : "uncertain");
    }
    if (!list.is_last) shown.emplace_back("...");
    return shown;
  }
  // The rows of a bucket that the store finds in a partition, as a listing reads them.
  storage::StoreResult Scan(const std::string& bucket, ring::PartitionId partition) {
    const RowRange range = RowRange::OfTokens(bucket, ring::TokensOf(partition, 8));
    storage::StoreVerb verb{.key = range.from,
                            .action = storage::ScanVerb{.end = range.end, .bucket = bucket}};
    std::vector<storage::StoreResult> results;
    EXPECT_TRUE(bench_.store().Execute(&verb, storage::Tier::kDisk, &results));
    return results.at(0);
  }
  void Wait(std::chrono::seconds time) {
    for (auto left = time / kIdleTickPeriod; left > 0; --left) {
      bench_.Advance(kIdleTickPeriod);
      bench_.Sync();
    }
  }

  Bench bench_{3, {}, WithTables({{1, 1}, {2, 2}})};
  uint64_t ticket_ = 0;
};

TEST_F(RangePageTest, ARowCountsOnlyIfBothHoldTheSameSettledUnlockedAndSynced) {
  const auto same = Store(RowKey("a"), {"same"});
  const auto deleted = Store(RowKey("b"), {""});
  Store(RowKey("c"), {"only here"});
  const wire::SegmentRow only_there{.key = RowKey("d"), .digest = same.digest};
  const wire::SegmentRow differs{.key = Store(RowKey("e"), {"older"}).key, .digest = same.digest};
  const auto unsettled = Store(RowKey("f"), {"unsettled", 2});
  const auto locked = Store(RowKey("g"), {"locked", 1, "a transaction"});
  const auto unsynced = Store(RowKey("h"), {"unsynced"}, false);
  Store(RowKey("a", "another partition key"), {"elsewhere"}, false);
  List();
  Answer({.rows = {same, deleted, only_there, differs, unsettled, locked, unsynced}});
  EXPECT_THAT(Listed(), ElementsAre("same", "deleted", "uncertain", "uncertain", "uncertain",
                                    "uncertain", "uncertain", "uncertain"));
}

TEST_F(RangePageTest, APageEndsWhereTheShorterListEndsInEitherDirection) {
  const auto a = Store(RowKey("a"), {"a"});
  const auto b = Store(RowKey("b"), {"b"});
  const auto c = Store(RowKey("c"), {"c"});
  List();
  Answer({.rows = {a}, .next = b.key});
  EXPECT_THAT(Listed(), ElementsAre("a", "..."));
  List(true);
  Answer({.rows = {c, b}, .next = a.key});
  EXPECT_THAT(Listed(), ElementsAre("c", "b", "..."));
}

TEST_F(RangePageTest, AnotherReplicaTakesThePlaceOfOneThatIsSlowOrDamaged) {
  const auto row = Store(RowKey("a"), {"a"});
  List();
  Asked();
  bench_.Advance(NodeOptions().hedge_max);
  Answer({.rows = {row}});
  EXPECT_THAT(Listed(), ElementsAre("a"));
  List();
  Answer({.error = Error{Code::kUnavailable, "being repaired"}});
  Answer({.rows = {row}});
  EXPECT_THAT(Listed(), ElementsAre("a"));
}

TEST_F(RangePageTest, ListingASmallBucketReadsNothingWhereItHasNoRows) {
  Wait(std::chrono::seconds(3));
  const std::string large = RowKey("a", "p", ReadingsBucket());
  const ring::PartitionId partition = bench_.layout().PartitionOf({storage::TokenOfKey(large)});
  Store(large, {"a"});
  bench_.engine().FailCall(storage::MemoryEngine::Call::kGet, 1, {Code::kIo, "it has read"});
  for (const std::string& bucket : {OrdersBucket(), std::string("plain")}) {
    EXPECT_TRUE(Scan(bucket, partition).record.has_value());
  }
  EXPECT_FALSE(Scan(ReadingsBucket(), partition).record.has_value());
}

TEST_F(RangePageTest, AScanFindsEveryRowOfItsTableBesideOthersCountedOrNot) {
  std::vector<std::string> expected;
  for (int number = 0; expected.size() < 40; ++number) {
    const std::string partition = std::to_string(number);
    const std::string key = RowKey("a", partition);
    if (bench_.layout().PartitionOf({storage::TokenOfKey(key)}).value != 0) continue;
    expected.push_back(Store(key, {"wanted"}).key);
    Store(RowKey("a", partition, ReadingsBucket()), {"other"});
    if (expected.size() == 5) Wait(std::chrono::seconds(3));
    std::ranges::sort(expected);
    std::vector<std::string> found;
    for (const storage::ScannedRow& row : Scan(OrdersBucket(), {0}).rows) found.push_back(row.key);
    ASSERT_EQ(found, expected);
  }
}

TEST_F(RangePageTest, TheRowsOfADeletedTableGoAndAreNotTakenBack) {
  const std::string key = RowKey("a");
  const std::string kept = RowKey("a", "p", ReadingsBucket());
  Store(key, {"a"});
  Store(kept, {"a"});
  bench_.node().Follow(bench_.now(), WithTables({{2, 2}}));
  Wait(std::chrono::seconds(5));
  EXPECT_TRUE(bench_.Stored(key).empty());
  Store(key, {"from a replica that is behind"});
  EXPECT_TRUE(bench_.Stored(key).empty());
  EXPECT_FALSE(bench_.Stored(kept).empty());
  List();
  EXPECT_EQ(bench_.Reply(ticket_)->error.value().reason, Reason::kTableChanged);
}

TEST(TableIds, ALeaderRefusesAWriteThatLacksAnIndexAndATableThatItDoesNotKnow) {
  const BucketTable buckets = WithTables({{1, 2}, {2, 2}});
  EXPECT_TRUE(buckets.CheckTable(OrdersBucket(), 2));
  EXPECT_EQ(buckets.CheckTable(OrdersBucket(), 1).error().code, Code::kInvalidArgument);
  EXPECT_EQ(buckets.CheckTable(OrderedBucket{.id = 3}.Name()).error().code, Code::kUnavailable);
  EXPECT_FALSE(buckets.CheckTable(OrderedBucket{.id = 0, .parent = "unknown"}.Name()));
  EXPECT_FALSE(BucketTable::IsForClients(OrdersBucket()));
}

}  // namespace
}  // namespace eddy::node
