// Streams in situations that random faults rarely bring about. Where an injected bug is named, the
// test also shows that it would notice that bug.
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "base/ordered_bucket.h"
#include "server/api/dynamodb/streams/stream_shard.h"
#include "storage/records/key.h"
#include "tests/simulator/tests/directed_table.h"

namespace eddy::sim {
namespace {

class StreamRace {
 public:
  // Enough for failure detection, a backfill or anti-entropy.
  static constexpr Duration kSettlingTime = std::chrono::seconds(20);
  static constexpr Duration kMoment = std::chrono::milliseconds(50);

  explicit StreamRace(PlantedBug bug = PlantedBug::kNone) : table(bug, Duration{}) {
    leader = table.LeaderOf([this] { Put(NodeIndex{0}, 1); });
    other = NodeIndex{static_cast<uint8_t>((leader.value + 1) % 3)};
    table.RunFor(kMoment);
  }

  void Put(NodeIndex at, uint64_t number) {
    table.Write(at, {.kind = ItemOperation::Kind::kPut, .number = number});
  }
  Result<tables::ItemResult> Write(const tables::ItemWrite& write) {
    return table.Call<tables::ItemResult>(other, [&](server::TableService* service) {
      return service->writer().Write({service->catalogue().Find(kScratchTable), write}, {});
    });
  }

  void BeginEnabling(std::chrono::seconds retention = std::chrono::hours(24)) {
    table.Change(other, [retention](std::optional<insight::Table>* definition) {
      (*definition)->stream = insight::TableStream{.retention = retention};
      return Status();
    });
    stream = Service(other).catalogue().FindStream(table.Definition(other)->stream.value().id);
  }
  void Await(insight::Stream::State state) {
    const server::Catalogue& catalogue = Service(other).catalogue();
    EXPECT_TRUE(table.RunUntil(
        [&] { return catalogue.StateOf(*catalogue.FindStream(stream->id)) == state; }));
  }
  void Enable(std::chrono::seconds retention = std::chrono::hours(24)) {
    BeginEnabling(retention);
    Await(insight::Stream::State::kEnabled);
    table.RunFor(std::chrono::seconds(2));
  }

  // Items can be written, but no row of the stream.
  void StallMovers() {
    table.Drop([](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
      const auto* const write = std::get_if<wire::WriteRequest>(&message);
      return write != nullptr && IsStreamBucket(storage::BucketIn(write->key));
    });
  }
  NodeIndex Mover() {
    NodeIndex index;
    while (!server::StreamShard(&Service(index).context(), *stream, 0).IsTended()) ++index.value;
    return index;
  }

  // All records from the first one that has not expired.
  server::ShardPage ReadAll(NodeIndex at) {
    server::ShardPage all;
    all.next = table
                   .Call<tables::StreamPosition>(at,
                                                 [this](server::TableService* service) {
                                                   return service->stream_reader().First(stream, 0);
                                                 })
                   .value();
    for (;;) {
      const auto read = [&](server::TableService* service) {
        return service->stream_reader().Read(stream, 0, all.next, 1000);
      };
      const server::ShardPage page = table.Call<server::ShardPage>(at, read).value();
      all.records.insert(all.records.end(), page.records.begin(), page.records.end());
      all.is_closed = page.is_closed;
      if (std::exchange(all.next, page.next) == page.next) return all;
    }
  }
  std::vector<uint64_t> Writers(NodeIndex at) {
    std::vector<uint64_t> writers;
    for (const tables::StreamRecord& record : ReadAll(at).records) {
      writers.push_back(StateOf(tables::Value(record.new_image)).writer);
    }
    return writers;
  }
  uint64_t WriterOfItem() {
    const auto item = table.Call<std::string>(other, [this](server::TableService* service) {
      const std::string key = *tables::KeyOf(stream->keys, tables::Value(KeyAttributesOf(0)));
      return service->reader().Get({service->catalogue().Find(kScratchTable), key});
    });
    return StateOf(tables::Value(item.value())).writer;
  }
  server::TableService& Service(NodeIndex at) {
    server::TableService* service = nullptr;
    table.At(at).CallTables([&](SimTables* host) { service = &host->service(); });
    return *service;
  }

  DirectedTable table;
  NodeIndex leader;
  NodeIndex other;
  server::StreamRef stream;
};

using StreamWriters = std::vector<uint64_t>;

// A put reaches only the leader's disk before the stream is enabled. Then the leader returns, and
// its put spreads without an event unless it was outvoted.
uint64_t WriterAfterStrandedPut(PlantedBug bug) {
  StreamRace race(bug);
  race.table.Drop([](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
    return std::holds_alternative<wire::WriteRequest>(message) ||
           std::holds_alternative<wire::SegmentRequest>(message);
  });
  race.table.Begin<tables::ItemResult>(
      race.leader, DirectedTable::WriteRequest({.kind = ItemOperation::Kind::kPut, .number = 2}));
  race.table.RunFor(StreamRace::kMoment);
  race.BeginEnabling();
  race.table.RunFor(StreamRace::kMoment);
  race.table.Isolate(race.leader);
  race.table.Drop({});
  race.Await(insight::Stream::State::kEnabled);
  EXPECT_EQ(race.WriterOfItem(), 1U);
  race.table.Reconnect(race.leader);
  race.table.RunFor(StreamRace::kSettlingTime);
  EXPECT_EQ(race.Writers(race.other), StreamWriters());
  return race.WriterOfItem();
}

TEST(StreamRaces, NoWriteWithoutAnEventIsDecidedAfterEnabling) {
  EXPECT_EQ(WriterAfterStrandedPut(PlantedBug::kNone), 1U);
  EXPECT_EQ(WriterAfterStrandedPut(PlantedBug::kEnableWithoutVotes), 2U);
}

StreamWriters RecordsAfterLossOfLeader(PlantedBug bug) {
  StreamRace race(bug);
  race.Enable();
  race.Put(race.leader, 2);
  race.table.Kill(race.leader);
  race.table.RunFor(std::chrono::seconds(10));
  return race.Writers(race.other);
}

TEST(StreamRaces, OtherReplicasReportTheEventsOfALostLeader) {
  EXPECT_EQ(RecordsAfterLossOfLeader(PlantedBug::kNone), StreamWriters{2});
  EXPECT_EQ(RecordsAfterLossOfLeader(PlantedBug::kOnlyLeaderMarks), StreamWriters());
}

TEST(StreamRaces, AnotherReplicaTakesOverFromAMoverWithAFullDisk) {
  StreamRace race;
  race.Enable();
  race.table.At(race.Mover()).FillDisk(true);
  race.table.RunFor(std::chrono::seconds(3));
  race.Put(race.other, 2);
  race.table.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(race.Writers(race.other), StreamWriters{2});
}

TEST(StreamRaces, StreamsWithOneShardSpreadOverItsReplicas) {
  StreamRace race;
  race.Enable();
  std::set<unsigned> movers;
  for (insight::Stream stream = *race.stream; stream.id < 20; ++stream.id) {
    race.stream = std::make_shared<const insight::Stream>(stream);
    movers.insert(race.Mover().value);
  }
  EXPECT_EQ(movers.size(), 3U);
}

StreamWriters RecordsAfterCrashOfAll(PlantedBug bug) {
  StreamRace race(bug);
  race.Enable();
  race.Put(race.leader, 2);
  for (NodeIndex index; index.value < 3; ++index.value) race.table.Kill(index);
  for (NodeIndex index; index.value < 3; ++index.value) race.table.Start(index);
  race.table.RunFor(StreamRace::kSettlingTime);
  return race.Writers(race.other);
}

TEST(StreamRaces, MarksSurviveACrashOfAllNodes) {
  EXPECT_EQ(RecordsAfterCrashOfAll(PlantedBug::kNone), StreamWriters{2});
  EXPECT_EQ(RecordsAfterCrashOfAll(PlantedBug::kMarksInMemory), StreamWriters());
}

// The mover is away while another node stores batches, and until those have expired. So the number
// of its next batch is free again.
bool AppendsUnderExpiredNumber(PlantedBug bug) {
  StreamRace race(bug);
  race.Enable(std::chrono::seconds(2));
  for (const uint64_t number : {2U, 3U}) {
    race.Put(race.other, number);
    race.table.RunFor(std::chrono::seconds(1));
  }
  race.table.RunFor(StreamRace::kSettlingTime);
  EXPECT_EQ(race.Writers(race.other), StreamWriters());
  server::StreamShard shard(&race.Service(race.other).context(), *race.stream, 0);
  const Status appended = race.table.Call<void>(race.other, [&](server::TableService*) {
    return shard.Append(2, tables::StreamBatch().Encode());
  });
  return appended.has_value();
}

TEST(StreamRaces, AStalledMoverLearnsThatItsNumberHasExpired) {
  EXPECT_FALSE(AppendsUnderExpiredNumber(PlantedBug::kNone));
  EXPECT_TRUE(AppendsUnderExpiredNumber(PlantedBug::kFloorUnchecked));
}

// A second mover takes the number of a batch that the first has stored.
StreamWriters RecordsAfterSecondMover(PlantedBug bug) {
  StreamRace race(bug);
  race.Enable();
  race.Put(race.other, 2);
  race.table.RunFor(std::chrono::seconds(1));
  server::StreamShard shard(&race.Service(race.other).context(), *race.stream, 0);
  const Status appended = race.table.Call<void>(race.other, [&](server::TableService*) {
    return shard.Append(1, tables::StreamBatch().Encode());
  });
  EXPECT_EQ(appended.has_value(), bug != PlantedBug::kNone);
  return race.Writers(race.other);
}

TEST(StreamRaces, ASecondMoverReplacesNoBatch) {
  EXPECT_EQ(RecordsAfterSecondMover(PlantedBug::kNone), StreamWriters{2});
  EXPECT_EQ(RecordsAfterSecondMover(PlantedBug::kBatchUnconditional), StreamWriters());
}

TEST(StreamRaces, AnIdleMoverExpiresTheBatchOfASecondOne) {
  StreamRace race;
  race.Enable(std::chrono::seconds(5));
  tables::StreamBatch batch;
  batch.Add({.id = 1, .key = "item"});
  server::StreamShard shard(&race.Service(race.other).context(), *race.stream, 0);
  ASSERT_TRUE(race.table.Call<void>(
      race.other, [&](server::TableService*) { return shard.Append(1, batch.Encode()); }));
  race.table.RunFor(StreamRace::kSettlingTime);
  EXPECT_TRUE(race.ReadAll(race.other).records.empty());
}

// As after an attempt to close the stream that has failed at its last step.
TEST(StreamRaces, AnEventBehindAClosingBatchDoesNotKeepTheStreamOpen) {
  StreamRace race;
  race.Enable();
  server::StreamShard shard(&race.Service(race.other).context(), *race.stream, 0);
  ASSERT_TRUE(race.table.Call<void>(race.other, [&](server::TableService*) {
    return shard.Append(1, tables::StreamBatch{.is_closing = true}.Encode());
  }));
  race.Put(race.other, 2);
  race.table.Change(race.other, [](std::optional<insight::Table>* table) {
    (*table)->stream.reset();
    return Status();
  });
  race.Await(insight::Stream::State::kDisabled);
  race.table.RunFor(StreamRace::kSettlingTime);
  EXPECT_EQ(race.table.At(race.other).UnmovedEvents(), "");
}

// An item's trim reaches only its leader, and a batch with another item follows. Then the leader is
// lost, and a new mover finds the event in the item again.
StreamWriters RecordsAfterLostTrim(PlantedBug bug) {
  StreamRace race(bug);
  race.Enable();
  std::string row;
  bool is_written = false;
  race.table.Drop([&](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
    const auto* const write = std::get_if<wire::WriteRequest>(&message);
    if (write != nullptr && row.empty()) row = write->key;
    return write != nullptr && is_written && write->key == row;
  });
  race.Put(race.leader, 2);
  is_written = true;
  race.table.RunFor(2 * StreamRace::kMoment);
  EXPECT_TRUE(race.Write(WriteOf(1, {.kind = ItemOperation::Kind::kPut, .number = 3})));
  race.table.RunFor(2 * StreamRace::kMoment);
  for (NodeIndex index; index.value < 3; ++index.value) race.table.Kill(index);
  race.table.Drop({});
  for (NodeIndex index; index.value < 3; ++index.value) {
    if (index != race.leader) race.table.Start(index);
  }
  race.table.RunFor(StreamRace::kSettlingTime);
  return race.Writers(race.other);
}

TEST(StreamRaces, ANewMoverRepeatsNoEventWhoseTrimWasLost) {
  EXPECT_EQ(RecordsAfterLostTrim(PlantedBug::kNone), (StreamWriters{2, 3}));
  EXPECT_EQ(RecordsAfterLostTrim(PlantedBug::kUntrimmedNotCarried), (StreamWriters{2, 3, 2}));
}

// The mover cannot read the item for a while.
StreamWriters RecordsAfterDisabling(PlantedBug bug) {
  StreamRace race(bug);
  race.Enable();
  race.table.Drop([](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
    const auto* const read = std::get_if<wire::ReadRequest>(&message);
    return read != nullptr && !IsStreamBucket(storage::BucketIn(read->key));
  });
  race.Put(race.leader, 2);
  race.table.Change(race.other, [](std::optional<insight::Table>* table) {
    (*table)->stream.reset();
    return Status();
  });
  race.table.RunFor(std::chrono::seconds(5));
  race.table.Drop({});
  race.Await(insight::Stream::State::kDisabled);
  race.Put(race.other, 3);
  race.table.RunFor(StreamRace::kSettlingTime);
  EXPECT_TRUE(race.ReadAll(race.other).is_closed);
  EXPECT_EQ(race.table.At(race.other).UnmovedEvents(), "");
  return race.Writers(race.other);
}

TEST(StreamRaces, AStreamIsClosedAfterItsLastEvent) {
  EXPECT_EQ(RecordsAfterDisabling(PlantedBug::kNone), StreamWriters{2});
  EXPECT_EQ(RecordsAfterDisabling(PlantedBug::kCloseWithoutScan), StreamWriters());
}

// The mover cannot read the item until long after its table was deleted.
StreamWriters RecordsAfterDeletion(PlantedBug bug, std::chrono::seconds retention) {
  StreamRace race(bug);
  race.Enable(retention);
  race.table.Drop([](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
    const auto* const read = std::get_if<wire::ReadRequest>(&message);
    return read != nullptr && !IsStreamBucket(storage::BucketIn(read->key));
  });
  race.Put(race.leader, 2);
  const server::TableRef former = race.table.Definition(race.other);
  race.table.Change(race.other, [](std::optional<insight::Table>* table) {
    table->reset();
    return Status();
  });
  EXPECT_FALSE(
      race.table.At(race.leader).buckets().CheckTable(former->Bucket(), former->newest_id));
  race.table.RunFor(StreamRace::kSettlingTime);
  race.table.Drop({});
  race.Await(insight::Stream::State::kDisabled);
  EXPECT_TRUE(race.table.At(race.other).buckets().dropped_tables().Contains(former->id));
  return race.Writers(race.other);
}

TEST(StreamRaces, ADeletedTableKeepsItsItemsUntilTheirEventsHaveMovedOrExpired) {
  EXPECT_EQ(RecordsAfterDeletion(PlantedBug::kNone, std::chrono::hours(1)), StreamWriters{2});
  EXPECT_EQ(RecordsAfterDeletion(PlantedBug::kCloseWithoutScan, std::chrono::hours(1)),
            StreamWriters());
  EXPECT_EQ(RecordsAfterDeletion(PlantedBug::kNone, std::chrono::seconds(14)), StreamWriters());
}

TEST(StreamRaces, OnlyAConsumerThatHasMissedARecordFindsItTrimmed) {
  constexpr std::chrono::seconds kRetention{10};
  StreamRace race;
  race.Enable(kRetention);
  race.Put(race.other, 2);
  race.table.RunFor(std::chrono::seconds(1));
  const server::ShardPage seen = race.ReadAll(race.other);
  const tables::StreamPosition last = seen.records.at(0).position;
  // Long enough for the empty batch behind the record to expire too, once another follows it.
  race.table.RunFor(4 * kRetention);
  race.Put(race.other, 3);
  const auto read = [&](tables::StreamPosition from) {
    return race.table
        .Call<server::ShardPage>(race.other,
                                 [&](server::TableService* service) {
                                   return service->stream_reader().Read(race.stream, 0, from, 10);
                                 })
        .value();
  };
  for (int second = 1; second < kRetention.count(); ++second) {
    race.table.RunFor(std::chrono::seconds(1));
    EXPECT_TRUE(read(last).is_trimmed);
    EXPECT_EQ(read(last.Next()).records.size(), 1U);
    EXPECT_EQ(read(seen.next).records.size(), 1U);
  }
  race.table.RunFor(2 * kRetention);
  EXPECT_TRUE(read(seen.next).is_trimmed);
}

TEST(StreamRaces, TheStreamOfADeletedTableIsClosedAndStaysReadableUntilItExpires) {
  StreamRace race;
  race.Enable(std::chrono::seconds(60));
  race.Put(race.other, 2);
  race.table.RunFor(std::chrono::seconds(1));
  race.table.Change(race.other, [](std::optional<insight::Table>* table) {
    table->reset();
    return Status();
  });
  race.Await(insight::Stream::State::kDisabled);
  EXPECT_EQ(race.Writers(race.leader), StreamWriters{2});
  EXPECT_TRUE(race.ReadAll(race.leader).is_closed);
  EXPECT_TRUE(
      race.table.RunUntil([&] { return race.table.At(race.other).RowsOfTables().empty(); }));
  EXPECT_TRUE(race.Service(race.other).catalogue().streams().empty());
}

TEST(StreamRaces, ARecordArrivesSoonAndAnIdleStreamSendsNothing) {
  StreamRace race;
  race.Enable();
  race.Put(race.other, 2);
  race.table.RunFor(std::chrono::milliseconds(100));
  EXPECT_EQ(race.Writers(race.other), StreamWriters{2});
  race.table.RunFor(std::chrono::seconds(2));
  const server::StreamReport report = race.Service(race.Mover()).ReportStreams().at(0);
  EXPECT_EQ(report.stored_records, 1U);
  EXPECT_EQ(report.delay, Duration::zero());
  size_t requests = 0;
  race.table.Drop([&](NodeIndex, NodeIndex, const wire::PeerMessage& message) {
    requests += std::holds_alternative<wire::WriteRequest>(message) ||
                std::holds_alternative<wire::ReadRequest>(message);
    return false;
  });
  race.table.RunFor(std::chrono::seconds(60));
  EXPECT_EQ(requests, 0U);
}

std::string ItemWithText(std::string_view key, std::string_view text) {
  const std::string first = tables::MakeValue(tables::Type::kString, key);
  const std::string second = tables::MakeValue(tables::Type::kString, text);
  return tables::MakeMap({{"id", tables::Value(first)}, {"text", tables::Value(second)}});
}

void UseTextKeys(StreamRace* race) {
  race->table.Change(race->other, [](std::optional<insight::Table>* table) {
    *table = insight::Table{.name = std::string(kScratchTable), .keys = {{"id"}}};
    return Status();
  });
}

TEST(StreamRaces, AnItemRefusesWritesWhileItsEventsCannotMove) {
  StreamRace race;
  UseTextKeys(&race);
  race.Enable();
  race.StallMovers();
  const auto version = [](char letter) { return ItemWithText("a", std::string(390'000, letter)); };
  for (const char letter : {'a', 'b', 'c', 'd'}) ASSERT_TRUE(race.Write({.item = version(letter)}));
  EXPECT_EQ(race.Write({.item = version('e')}).error().code, Code::kBusy);
  race.table.RunFor(std::chrono::seconds(5));
  const server::StreamReport report = race.Service(race.other).ReportStreams().at(0);
  EXPECT_EQ(report.waiting_items, 1U);
  EXPECT_GE(report.delay, std::chrono::seconds(5));
  race.table.Drop({});
  race.table.RunFor(StreamRace::kSettlingTime);
  EXPECT_TRUE(race.Write({.item = version('e')}));
  race.table.RunFor(std::chrono::seconds(1));
  const std::vector<tables::StreamRecord> records = race.ReadAll(race.other).records;
  ASSERT_EQ(records.size(), 5U);
  for (size_t place = 1; place < records.size(); ++place) {
    EXPECT_TRUE(records[place].old_image == records[place - 1].new_image &&
                records[place].new_image == version(static_cast<char>('a' + place)));
  }
}

TEST(StreamRaces, MoreMarksThanMemoryHoldsAreReadFromTheDisk) {
  constexpr size_t kKeyBytes = 2000;
  constexpr size_t kItems = server::StreamMarks::kBytesMax / kKeyBytes + 200;
  StreamRace race;
  UseTextKeys(&race);
  race.Enable();
  race.StallMovers();
  for (size_t item = 0; item < kItems; ++item) {
    const std::string key = std::to_string(item) + std::string(kKeyBytes, 'k');
    race.table.Begin<tables::ItemResult>(race.other, [key](server::TableService* service) {
      return service->writer().Write(
          {service->catalogue().Find(kScratchTable), {.item = ItemWithText(key, "")}}, {});
    });
    race.table.RunFor(std::chrono::milliseconds(1));
  }
  race.table.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(race.Service(race.other).ReportStreams().at(0).waiting_items, kItems);
  race.table.Drop({});
  race.table.RunFor(StreamRace::kSettlingTime);
  EXPECT_EQ(race.ReadAll(race.other).records.size(), kItems);
  EXPECT_EQ(race.table.At(race.other).UnmovedEvents(), "");
}

}  // namespace
}  // namespace eddy::sim
