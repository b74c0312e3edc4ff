// A put or delete without a context replaces what other replicas hold and its coordinator lacks.
#include "node/requests/overwrite.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/node/bench.h"

namespace eddy::node {
namespace {

constexpr ActorId kOverwriter{8, 1};
constexpr ActorId kOtherWriter{8, 2};

Timestamp AtMillisecond(uint64_t ms) { return {ms << 16}; }

lattice::Record With(lattice::Record record, lattice::Sibling sibling) {
  const lattice::Author author{sibling.dot.actor, {}};
  record.Edit(author, {}, {std::move(sibling)});
  return record;
}
lattice::Record HashAt(uint64_t ms, lattice::Record base = {}) {
  return With(
      std::move(base),
      {.dot = {kOtherWriter, 1}, .timestamp = AtMillisecond(ms), .value = "old", .field = "hf"});
}
lattice::Record StringAt(uint64_t ms) {
  return With({}, {.dot = {kOtherWriter, 1}, .timestamp = AtMillisecond(ms), .value = "old"});
}
lattice::Record NewValue() {
  return With({}, {.dot = {kOverwriter, 5}, .timestamp = AtMillisecond(100), .value = "new"});
}

// What the replica holds after the second round; nullopt: there is none.
std::optional<lattice::Record> Completed(const lattice::Record& written, lattice::Record held) {
  const std::string encoded = storage::EncodeRecord(written);
  const auto second = CompleteOverwrite(
      {.written = encoded, .newest = {kOverwriter, 5}, .age = std::chrono::milliseconds(10)},
      std::vector{storage::EncodeRecord(held)});
  if (!second) return std::nullopt;
  held.Join(*storage::DecodeRecord(*second));
  return held;
}

TEST(CompleteOverwrite, DropsFieldsWhateverTheirTimestamps) {
  for (const uint64_t ms : {50U, 500U}) {
    EXPECT_EQ(Completed(NewValue(), HashAt(ms))->siblings(), NewValue().siblings());
  }
}

TEST(CompleteOverwrite, MarksHowFarACounterHadCome) {
  const auto record = Completed(
      NewValue(),
      With({}, {.dot = {kOtherWriter, 3}, .timestamp = {}, .value = "total", .chain = 3}));
  EXPECT_EQ(record->siblings(), NewValue().siblings());
  EXPECT_EQ(record->marks().at(0).total, "total");
}

TEST(CompleteOverwrite, KeepsWhatMayHaveBeenBuiltOnTheNewValue) {
  EXPECT_FALSE(Completed(NewValue(), HashAt(101, NewValue())));
  EXPECT_TRUE(Completed(NewValue(), HashAt(99, NewValue())));
}

TEST(CompleteOverwrite, LeavesStringsToTheirTimestampsWhileClocksAgree) {
  EXPECT_FALSE(Completed(NewValue(), StringAt(50)));
  EXPECT_FALSE(Completed(NewValue(), StringAt(110)));
}

TEST(CompleteOverwrite, OutranksAStringFromAClockThatIsAhead) {
  EXPECT_EQ(Completed(NewValue(), StringAt(5000))->LastWriter({})->value, "new");
}

TEST(CompleteOverwrite, DeletesAllButTheCoordinatorsLaterWrites) {
  EXPECT_TRUE(Completed({}, StringAt(50))->IsTombstone());
  EXPECT_FALSE(
      Completed({}, With({}, {.dot = {kOverwriter, 6}, .timestamp = {}, .value = "later"})));
}

class OverwriteAtANode : public ::testing::Test {
 protected:
  OverwriteAtANode() { bench_.GrantLeases(); }

  uint64_t Set() {
    return bench_.Submit(
        {.bucket = "redis", .key = "k", .action = wire::PutAction{.value = "new"}});
  }

  Bench bench_{3};
};

TEST_F(OverwriteAtANode, TakesOneRoundWhereTheCoordinatorHeldEverything) {
  const uint64_t ticket = Set();
  const auto write = bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).at(0);
  bench_.Receive(Bench::Peer(2), wire::WriteReply{.op = write.op, .overwrites = true});
  bench_.Sync();
  EXPECT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(Bench::Peer(2)));
}

TEST_F(OverwriteAtANode, IsAnsweredOnlyWhenTheSecondRoundHasItsQuorum) {
  const uint64_t ticket = Set();
  const auto write = bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).at(0);
  bench_.Receive(Bench::Peer(2),
                 wire::WriteReply{
                     .op = write.op, .overwrites = true, .held = storage::EncodeRecord(HashAt(1))});
  bench_.Sync();
  bench_.Sync();
  bench_.Receive(Bench::Peer(3), wire::WriteReply{.op = write.op, .overwrites = true});
  EXPECT_EQ(bench_.Reply(ticket), nullptr) << "a late reply to the first round does not count";
  bench_.Receive(Bench::Peer(3), wire::WriteReply{.op = write.op});
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.Reply(ticket)->error);
  lattice::Record replica = HashAt(1);
  replica.Join(
      *storage::DecodeRecord(bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).at(0).record));
  EXPECT_EQ(replica, bench_.Stored(write.key));
  EXPECT_EQ(replica.siblings().size(), 1u);
}

TEST_F(OverwriteAtANode, IsToldOnlyWhatItHasNotSeen) {
  const auto held_after = [&](const lattice::Record& record) {
    bench_.Receive(Bench::Peer(2), wire::WriteRequest{.op = 1,
                                                      .key = RecordKeyOf("k"),
                                                      .record = storage::EncodeRecord(record),
                                                      .budget = std::chrono::seconds(1),
                                                      .overwrites = true});
    bench_.Sync();
    return bench_.Sent<wire::WriteReply>(Bench::Peer(2)).at(0).held;
  };
  EXPECT_EQ(held_after(HashAt(1)), "");
  EXPECT_EQ(held_after(NewValue()), storage::EncodeRecord(HashAt(1)));
  EXPECT_EQ(held_after(HashAt(1, NewValue())), "");
}

}  // namespace
}  // namespace eddy::node
