// A put or delete without a context replaces what other replicas hold and its coordinator lacks.
#include "node/quorum/overwrite.h"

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

// Of a key with three replicas, of which `unanswered` have not replied.
std::optional<SecondRound> Planned(const lattice::Record& written,
                                   const std::vector<lattice::Record>& held, size_t unanswered) {
  std::vector<std::string> reports;
  for (const lattice::Record& record : held) reports.push_back(storage::EncodeRecord(record));
  const std::string encoded = storage::EncodeRecord(written);
  return CompleteOverwrite(
      {.written = encoded, .newest = {kOverwriter, 5}, .majority = 2, .unanswered = unanswered},
      reports);
}

// What the only replica that has replied holds after the second round; nullopt: there is none.
std::optional<lattice::Record> Completed(const lattice::Record& written, lattice::Record held) {
  const auto second = Planned(written, {held}, 1);
  if (!second) return std::nullopt;
  held.Join(*storage::DecodeRecord(second->record));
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

TEST(CompleteOverwrite, LeavesAStringThatLosesAnyway) {
  EXPECT_FALSE(Completed(NewValue(), StringAt(50)));
}

TEST(CompleteOverwrite, OutranksAStringThatAMajorityHadFirst) {
  for (const uint64_t ms : {100U, 101U, 5000U}) {
    EXPECT_EQ(Completed(NewValue(), StringAt(ms))->LastWriter({})->value, "new");
    EXPECT_TRUE(Planned(NewValue(), {StringAt(ms)}, 1)->is_guess);
    EXPECT_FALSE(Planned(NewValue(), {StringAt(ms), StringAt(ms)}, 0)->is_guess);
  }
}

TEST(CompleteOverwrite, OutranksDifferentStringsThatHidItAtAMajority) {
  const auto other =
      With({}, {.dot = {{8, 3}, 1}, .timestamp = AtMillisecond(300), .value = "old"});
  // Only the lesser one can have been acknowledged, or have replaced a string that was.
  EXPECT_EQ(Planned(NewValue(), {StringAt(200), other}, 0)->raised_to,
            Timestamp{AtMillisecond(200).value + 1});
}

TEST(CompleteOverwrite, OutranksAStringBehindWhichReadRepairHasBroughtIt) {
  lattice::Record repaired = StringAt(200);
  repaired.Join(NewValue());
  EXPECT_TRUE(Planned(NewValue(), {repaired, StringAt(200)}, 0)->raised_to);
}

TEST(CompleteOverwrite, SpreadsADeleteThatItHasMissed) {
  lattice::Record deleted = StringAt(200);
  deleted.Delete(deleted.context());
  lattice::Record lagging = StringAt(200);
  lagging.Join(*storage::DecodeRecord(Planned(NewValue(), {deleted}, 1)->record));
  EXPECT_EQ(lagging.siblings(), NewValue().siblings());
}

TEST(CompleteOverwrite, LeavesAConcurrentStringToItsTimestamp) {
  EXPECT_FALSE(Planned(NewValue(), {StringAt(101)}, 0));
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

  // One replica reports a string that would win. Returns the operation's id.
  uint64_t ReportLaterString() {
    const uint64_t op = bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).at(0).op;
    const auto now_ms = static_cast<uint64_t>(bench_.now().wall.time_since_epoch().count());
    bench_.Receive(
        Bench::Peer(2),
        wire::WriteReply{
            .op = op, .overwrites = true, .held = storage::EncodeRecord(StringAt(now_ms + 1))});
    bench_.Sync();
    return op;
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

TEST_F(OverwriteAtANode, LearnsFromTheLastReplicaThatAStringIsConcurrent) {
  const uint64_t ticket = Set();
  const uint64_t op = ReportLaterString();
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  bench_.Receive(Bench::Peer(3), wire::WriteReply{.op = op, .overwrites = true});
  EXPECT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(Bench::Peer(2)));
}

TEST_F(OverwriteAtANode, OutranksAStringIfTheLastReplicaIsSlow) {
  Set();
  ReportLaterString();
  bench_.Advance(NodeOptions().hedge_max);
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(Bench::Peer(2))) << "a guess may be wrong";
  bench_.Advance(NodeOptions().stand_in_after);
  const auto again = bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).at(0);
  EXPECT_EQ(storage::DecodeRecord(again.record)->LastWriter({})->value, "new");
}

TEST_F(OverwriteAtANode, WaitsForAnAvoidedReplicaButNotForOneWithThePenaltySlow) {
  Set();
  ReportLaterString();
  uint64_t term = 0;
  for (const wire::Penalty penalty : {wire::Penalty::kAvoided, wire::Penalty::kSlow}) {
    wire::LeaderNotice notice{.op = ++term, .life = 1, .fitness = wire::Fitness::kFit};
    notice.reports.push_back(
        {.node = Bench::Peer(3), .fitness = notice.fitness, .candidacy = {.penalty = penalty}});
    bench_.Receive(Bench::Peer(3), std::move(notice));
    bench_.Advance(2 * kTickPeriod);
    EXPECT_EQ(bench_.HasSent<wire::WriteRequest>(Bench::Peer(2)), penalty == wire::Penalty::kSlow);
  }
}

TEST_F(OverwriteAtANode, IsNotShownToAReaderWhoseOwnReplicaHadAWinnerFirst) {
  const uint64_t ticket =
      bench_.Submit({.bucket = "redis", .key = "k", .action = wire::GetAction{}});
  const NodeId asked = Bench::Peer(bench_.HasSent<wire::ReadRequest>(Bench::Peer(2)) ? 2 : 3);
  const wire::ReadRequest read = bench_.Sent<wire::ReadRequest>(asked).at(0);
  bench_.Receive(asked, wire::WriteRequest{.key = read.key,
                                           .record = storage::EncodeRecord(StringAt(101)),
                                           .budget = std::chrono::seconds(1)});
  bench_.Receive(asked,
                 wire::ReadReply{.op = read.op, .record = storage::EncodeRecord(NewValue())});
  bench_.Sync();
  ASSERT_EQ(bench_.Reply(ticket), nullptr) << "the winner is on one replica only";
  bench_.Receive(asked, wire::WriteReply{.op = read.op});
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->siblings.at(0).value, "old");
}

class DeleteAmongSiblings : public OverwriteAtANode {
 protected:
  uint64_t Delete(wire::QuorumOptions quorum = {}) {
    const uint64_t ticket = bench_.Submit(
        {.bucket = "carts", .key = "k", .quorum = quorum, .action = wire::DeleteAction{}});
    op_ = bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).at(0).op;
    bench_.Sync();
    return ticket;
  }
  void Acknowledge(uint64_t peer, std::string held = {}) {
    bench_.Receive(Bench::Peer(peer),
                   wire::WriteReply{.op = op_, .overwrites = true, .held = std::move(held)});
    bench_.Sync();
  }

  uint64_t op_ = 0;
};

TEST_F(DeleteAmongSiblings, TakesOneRoundWhereTheReplicasAgree) {
  const uint64_t ticket = Delete();
  Acknowledge(2);
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.Reply(ticket)->error);
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(Bench::Peer(2)));
}

TEST_F(DeleteAmongSiblings, ConsultsRReplicasIfWIsSmallerAndRemovesWhatTheLastOneHolds) {
  const uint64_t ticket = Delete({.r = 3, .w = 1});
  Acknowledge(2);
  ASSERT_EQ(bench_.Reply(ticket), nullptr);
  Acknowledge(3, storage::EncodeRecord(StringAt(1)));
  ASSERT_EQ(bench_.Reply(ticket), nullptr);
  lattice::Record replica = StringAt(1);
  replica.Join(
      *storage::DecodeRecord(bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).at(0).record));
  EXPECT_TRUE(replica.IsTombstone());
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
