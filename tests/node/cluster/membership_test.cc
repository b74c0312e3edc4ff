// Finding, founding and entering a cluster, message by message, and what is refused on the way; the
// simulator does the rest (Dynamo, section 4.8.1).
#include <algorithm>
#include <optional>

#include <gmock/gmock.h>

#include "node/cluster/layout_stage.h"
#include "ring/layout_change.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

using cluster::LayoutStage;
using ring::LayoutChange;
using ring::LayoutHistory;
using ::testing::HasSubstr;

ring::Member NumberedMember(uint64_t k) {
  ring::Member member;
  member.id = Bench::Peer(k);
  member.name = "n" + std::to_string(k);
  member.doors.host = "127.0.0." + std::to_string(k);
  return member;
}

uint64_t CountOf(Bench& bench, const std::string& name) {
  const auto counters = wire::AddUp(bench.node().Counters(), bench.cluster().Counters());
  return std::ranges::find(counters, name, &wire::Counter::name)->value;
}

std::string NewsOf(const LayoutHistory& history) { return history.Encode(); }

class MemberTest : public ::testing::Test {
 protected:
  void SetUp() override { bench_.GrantLeases(); }
  const LayoutHistory& layouts() { return *bench_.cluster().layouts(); }
  // From another member: the next layout was decided.
  void HearOf(LayoutChange change) {
    LayoutHistory news = layouts();
    const auto members = ring::MembersAfter(news.newest(), {&change, 1});
    ASSERT_TRUE(members.has_value());
    auto plan = ring::PlanLayout({.members = *members, .previous = &news.newest()});
    ASSERT_TRUE(plan.has_value());
    ASSERT_TRUE(news.Add(plan->layout));
    bench_.Receive(Bench::Peer(2), wire::LayoutNews{.history = NewsOf(news)});
  }
  size_t BallotsAfterSomeTurns() {
    for (int turn = 0; turn < 3; ++turn) {
      bench_.Sync();
      bench_.Advance(std::chrono::milliseconds(5));
    }
    return bench_.Sent<wire::LayoutBallot>(Bench::Peer(2)).size();
  }

  Bench bench_;
};

TEST_F(MemberTest, NewsThatIsNoneChangesNothing) {
  const LayoutHistory before = layouts();
  bench_.Receive(Bench::Peer(2), wire::LayoutNews{.history = "nonsense"});
  EXPECT_EQ(CountOf(bench_, "refused_malformed"), 1u);
  bench_.Receive(Bench::Peer(2), wire::LayoutNews{.history = NewsOf(LayoutHistory(LayoutOf(5)))});
  EXPECT_EQ(CountOf(bench_, "layouts_refused"), 1u) << "another cluster's";
  EXPECT_EQ(layouts(), before);
}

TEST_F(MemberTest, HearsOfWaitingChangesInAProgressNoteOfThePreviousRelease) {
  // The format, a layout's digest, and three versions.
  const std::string note = "\2" + std::string(16, 'd') + "\1\1\1";
  bench_.Receive(Bench::Peer(3), wire::LayoutNews{.history = note, .waiting = "n2 leaves\n"});
  EXPECT_THAT(bench_.cluster().waiting().Describe(layouts().newest()),
              ::testing::ElementsAre("n2 leaves"));
  EXPECT_EQ(CountOf(bench_, "refused_malformed"), 0U);
}

TEST_F(MemberTest, CancellingAJoinRestoresEveryOwnerAndLetsTheNewNodeLeave) {
  EXPECT_FALSE(bench_.cluster().Cancel().has_value());
  const ring::Layout before = layouts().newest();
  HearOf({.kind = LayoutChange::Kind::kJoin, .id = Bench::Peer(4), .member = NumberedMember(4)});
  const auto reversal = bench_.cluster().PlanCancel();
  ASSERT_TRUE(reversal.has_value());
  EXPECT_EQ(reversal->version(), 3U);
  EXPECT_TRUE(reversal->Find(Bench::Peer(4))->leaving);
  for (uint32_t i = 0; i < before.partition_count(); ++i) {
    EXPECT_EQ(reversal->member(reversal->OwnerOf({i})), before.member(before.OwnerOf({i})));
  }
}

TEST_F(MemberTest, OnlySoManyBytesOfOrdersWait) {
  const auto defer = [&] {
    const std::string value(cluster::OrderBook::kBytesMax / 3, 'v');
    return bench_.cluster().Defer(bench_.now(), {.changes = {{"bucket/b", value}}}, "a change");
  };
  ASSERT_TRUE(defer() && defer());
  EXPECT_EQ(defer().error().code, Code::kBusy);
}

TEST_F(MemberTest, ALaterOrderEndsTheOneThatItContradicts) {
  const cluster::Orderer ann{.by = "ann", .at = bench_.now().wall};
  const LayoutChange leave{.kind = LayoutChange::Kind::kLeave, .id = Bench::Peer(3), .member = {}};
  const LayoutChange stay{
      .kind = LayoutChange::Kind::kWeight, .id = Bench::Peer(3), .member = {.weight = 50}};
  ASSERT_TRUE(bench_.cluster().Order({&leave, 1}, ann) && bench_.cluster().Order({&stay, 1}, ann));
  EXPECT_THAT(bench_.cluster().orders(), ::testing::ElementsAre(stay));
  EXPECT_NE(bench_.cluster().log().Find("n3 leaves: not carried out, because a later order "
                                        "replaces it: n3 gets weight 50"),
            nullptr);
}

TEST_F(MemberTest, TellsTheOthersThatItsWaitingChangeWasWithdrawnElsewhere) {
  bench_.cluster().Permit(bench_.now(), {.layout = 1, .waiting = {"n3 leaves: n2 is down"}});
  bench_.Sync();
  ASSERT_NE(bench_.Sent<wire::LayoutNews>(Bench::Peer(3)).back().waiting, "");

  Bench other;
  other.cluster().WithdrawAll(other.now(), {.by = "ann", .at = other.now().wall});
  other.Sync();
  bench_.Receive(Bench::Peer(2), other.Sent<wire::LayoutNews>(Bench::Peer(3)).back());
  const auto news = bench_.Sent<wire::LayoutNews>(Bench::Peer(3));
  ASSERT_FALSE(news.empty());
  EXPECT_EQ(news.back().waiting, "");
}

// It tells nobody of its layouts until their own row is written.
TEST(NewMember, WritesItsLayoutsAfterACrashThatLeftThemOnlyInTheRowOfTheSettings) {
  storage::Identity identity;
  identity.node = Bench::Self();
  AppendBytes(&identity.settings, LayoutHistory(LayoutOf(3)).Encode());
  AppendBytes(&identity.settings,
              cluster::Settings().With({.id = "1", .changes = {{"a", "b"}}})->Encode());
  cluster::Cluster member({.cluster = "test"}, NumberedMember(1), identity, Random(1));
  member.Tick({});
  cluster::Effects effects;
  member.TakeEffects(&effects);
  EXPECT_EQ(std::ranges::count(effects.verbs, storage::LayoutsRowKey(), &storage::StoreVerb::key),
            1);
}

// This node is cut off while n4 joins and is removed.
class ReturningMemberTest : public MemberTest {
 protected:
  void AskToJoin(bool waits) {
    bench_.PeerUp(join_.id);
    bench_.Receive(join_.id,
                   wire::JoinRequest{.member = join_.member, .replaces = {}, .waits = waits});
  }
  void HearOfBoth() {
    HearOf(join_);
    HearOf({.kind = LayoutChange::Kind::kRemove, .id = join_.id, .member = {}});
    bench_.cluster().Tick(bench_.now());
  }
  void HearOnlyOfTheEnd() {
    const ring::Layout& first = layouts().newest();
    const auto with = ring::PlanLayout(
        {.members = ring::MembersAfter(first, {&join_, 1}).value(), .previous = &first});
    const auto without = ring::PlanLayout({.members = first.members(), .previous = &with->layout});
    bench_.Receive(Bench::Peer(2),
                   wire::LayoutNews{.history = NewsOf(LayoutHistory(without->layout))});
    bench_.cluster().Tick(bench_.now());
  }

  const LayoutChange join_{
      .kind = LayoutChange::Kind::kJoin, .id = Bench::Peer(4), .member = NumberedMember(4)};
};

TEST_F(ReturningMemberTest, ReportsTheOrderOfAnOperatorAsFailed) {
  ASSERT_TRUE(bench_.cluster().Order({&join_, 1}, {.by = "ann", .at = bench_.now().wall}));
  HearOnlyOfTheEnd();
  EXPECT_TRUE(bench_.cluster().orders().empty());
  ASSERT_EQ(bench_.cluster().book().orders().size(), 1U);
  EXPECT_THAT(bench_.cluster().book().orders().begin()->second.failure,
              HasSubstr("n4 may have joined and left since"));

  ASSERT_TRUE(bench_.cluster().Order({&join_, 1}, {.by = "ann", .at = bench_.now().wall}));
  bench_.cluster().Tick(bench_.now());
  EXPECT_THAT(bench_.cluster().orders(), ::testing::ElementsAre(join_));
}

TEST_F(ReturningMemberTest, AdmitsTheNodeOnlyIfItAsksAgain) {
  AskToJoin(/*waits=*/false);
  HearOfBoth();
  EXPECT_TRUE(bench_.cluster().orders().empty());
  AskToJoin(/*waits=*/false);
  EXPECT_THAT(bench_.cluster().orders(), ::testing::ElementsAre(join_));
}

TEST_F(ReturningMemberTest, NoLongerOffersTheNodeToOperators) {
  AskToJoin(/*waits=*/true);
  ASSERT_THAT(bench_.cluster().StagedWith({}), ::testing::ElementsAre(join_));
  HearOfBoth();
  EXPECT_TRUE(bench_.cluster().Askers().empty());
  EXPECT_TRUE(bench_.cluster().StagedWith({}).empty());
}

TEST_F(ReturningMemberTest, NoLongerOffersTheNodeAfterLayoutsThatItHasMissed) {
  AskToJoin(/*waits=*/true);
  HearOnlyOfTheEnd();
  EXPECT_TRUE(bench_.cluster().Askers().empty());
  EXPECT_TRUE(bench_.cluster().StagedWith({}).empty());
}

// This node has handed over its data, while an operator's order about it waits.
class EmptiedMemberTest : public MemberTest {
 protected:
  void EmptyWith(const LayoutChange& order) {
    HearOf({.kind = LayoutChange::Kind::kLeave, .id = Bench::Self(), .member = {}});
    ASSERT_TRUE(bench_.cluster().Order({&order, 1}, {.by = "ann", .at = bench_.now().wall}));
    bench_.Receive(Bench::Peer(2),
                   wire::LayoutNews{.history = NewsOf(LayoutHistory(layouts().newest()))});
    cluster::Report report;
    report.emptied_by = layouts().newest().version();
    bench_.cluster().Follow(report);
    bench_.cluster().Tick(bench_.now());
  }
};

TEST_F(EmptiedMemberTest, StaysForANewWeight) {
  const LayoutChange stay{
      .kind = LayoutChange::Kind::kWeight, .id = Bench::Self(), .member = {.weight = 50}};
  EmptyWith(stay);
  EXPECT_THAT(bench_.cluster().orders(), ::testing::ElementsAre(stay));
}

TEST_F(EmptiedMemberTest, KeepsTheOrderThatItsRemovalEndsAsAFailure) {
  EmptyWith({.kind = LayoutChange::Kind::kZone, .id = Bench::Self(), .member = {.zone = "z9"}});
  ASSERT_EQ(bench_.cluster().book().orders().size(), 1U);
  EXPECT_THAT(bench_.cluster().book().orders().begin()->second.failure, HasSubstr("later order"));
}

TEST_F(MemberTest, ASecondReplacementTakesThePlaceOfOneThatHasDied) {
  const auto ask = [&](uint64_t k) {
    bench_.PeerUp(Bench::Peer(k));
    bench_.Receive(Bench::Peer(k),
                   wire::JoinRequest{.member = NumberedMember(k), .replaces = "n3"});
    return bench_.cluster().orders().back().member.name;
  };
  EXPECT_EQ(ask(4), "n4");
  EXPECT_EQ(ask(5), "n4");
  bench_.PeerDown(Bench::Peer(4));
  EXPECT_EQ(ask(5), "n5");
  EXPECT_EQ(bench_.cluster().orders().size(), 1U);
}

TEST(OrderBook, AClosedOrderNeverOpensAgainEvenWhenItsIdIsForgotten) {
  const auto leave = [](uint64_t k) {
    return cluster::AcceptedOrder{
        .taker = Bench::Self(),
        .change = LayoutChange{.kind = LayoutChange::Kind::kLeave, .id = Bench::Peer(k)}};
  };
  cluster::OrderBook book;
  const cluster::OrderId waits = book.Add(leave(2));
  const cluster::OrderId done = book.Add(leave(3));
  const cluster::OrderBook away = cluster::OrderBook::Decode(book.Encode()).value();
  book.Close(done);
  for (size_t i = 0; i <= cluster::OrderBook::kClosedMax; ++i) {
    if (i == 0 || i == cluster::OrderBook::kClosedMax) {
      cluster::OrderBook returned = away;
      returned.Join(book);
      book.Join(away);
      EXPECT_EQ(returned, book);
      EXPECT_THAT(book.orders(), ::testing::ElementsAre(::testing::Key(waits)));
    }
    book.Close(book.Add(leave(4)));
  }
}

TEST_F(MemberTest, ARemovalCannotBeCancelled) {
  HearOf({.kind = LayoutChange::Kind::kRemove, .id = Bench::Peer(3), .member = {}});
  const Status cancelled = bench_.cluster().Cancel();
  ASSERT_FALSE(cancelled.has_value());
  EXPECT_THAT(cancelled.error().text, HasSubstr("the removal of"));
}

TEST_F(MemberTest, WhoIsNoMemberMayAskToJoinAndNothingElse) {
  const NodeId stranger = Bench::Peer(4);
  bench_.PeerUp(stranger);
  bench_.Receive(stranger, wire::WriteRequest{.op = 1,
                                              .key = RecordKeyOf("k"),
                                              .record = storage::EncodeRecord(RecordOf(4, 1, "v")),
                                              .budget = std::chrono::seconds(1)});
  bench_.Receive(
      stranger,
      wire::LayoutBallot{.version = 2, .ballot = {.round = 9, .proposer = stranger}, .value = {}});
  EXPECT_EQ(CountOf(bench_, "refused_strangers"), 2u);
  EXPECT_EQ(bench_.Stored(RecordKeyOf("k")), lattice::Record());
  bench_.Receive(stranger, wire::JoinRequest{.op = 3, .member = NumberedMember(4), .replaces = {}});
  const auto replies = bench_.Sent<wire::JoinReply>(stranger);
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_FALSE(replies[0].error.has_value());
  EXPECT_EQ(bench_.cluster().orders().size(), 1u);
}

TEST_F(MemberTest, RefusesToLetInWhoCannotBe) {
  const NodeId stranger = Bench::Peer(4);
  bench_.PeerUp(stranger);
  bench_.Receive(stranger, wire::JoinRequest{.member = NumberedMember(5), .replaces = {}});
  EXPECT_EQ(CountOf(bench_, "refused_malformed"), 1u) << "it speaks for another one";
  ring::Member namesake = NumberedMember(4);
  namesake.name = "n2";
  bench_.Receive(stranger, wire::JoinRequest{.member = namesake, .replaces = {}});
  ring::Member unnamed = NumberedMember(4);
  bench_.Receive(stranger, wire::JoinRequest{.member = unnamed, .replaces = "n9"});
  const auto replies = bench_.Sent<wire::JoinReply>(stranger);
  ASSERT_EQ(replies.size(), 2u);
  EXPECT_THAT(replies[0].error->text, HasSubstr("--replace n2"));
  EXPECT_THAT(replies[1].error->text, HasSubstr("no member is named 'n9'"));
  EXPECT_TRUE(bench_.cluster().orders().empty());
}

TEST_F(MemberTest, WhoWantsToWaitIsKnownAndNotLetIn) {
  const NodeId stranger = Bench::Peer(4);
  bench_.PeerUp(stranger);
  bench_.Receive(stranger,
                 wire::JoinRequest{.member = NumberedMember(4), .replaces = {}, .waits = true});
  const auto replies = bench_.Sent<wire::JoinReply>(stranger);
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_THAT(replies[0].error->text, HasSubstr("eddyctl cluster replace NODE n4"));
  EXPECT_TRUE(bench_.cluster().orders().empty());
  ASSERT_EQ(bench_.cluster().Askers().size(), 1u);
  EXPECT_EQ(bench_.cluster().Askers()[0], NumberedMember(4));
  // Its next life takes the place of this one.
  const NodeId again = Bench::Peer(9);
  bench_.PeerUp(again);
  ring::Member member = NumberedMember(4);
  member.id = again;
  bench_.Receive(again, wire::JoinRequest{.member = member, .replaces = {}, .waits = true});
  ASSERT_EQ(bench_.cluster().Askers().size(), 1u);
  EXPECT_EQ(bench_.cluster().Askers()[0].id, again);
}

TEST_F(MemberTest, WhileDataMovesReadsAskWhoOwnsTheKeyBeforeAndAfter) {
  HearOf({.kind = LayoutChange::Kind::kJoin, .id = {}, .member = NumberedMember(4)});
  const ring::Layout& newest = layouts().newest();
  ASSERT_EQ(newest.members().size(), 4u);
  size_t asked = 0;
  for (int i = 0; i < 60; ++i) {
    const std::string key = "k" + std::to_string(i);
    std::vector<NodeId> owners;
    for (const auto index : newest.PreferenceList(newest.PartitionOf(ring::TokenOf("b", key)), 3)) {
      owners.push_back(newest.member(index).id);
    }
    const auto owns = [&](NodeId id) { return std::ranges::find(owners, id) != owners.end(); };
    if (!owns(Bench::Self())) continue;
    bench_.Submit(GetOf(key));
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3), Bench::Peer(4)}) {
      const size_t requests = bench_.Sent<wire::ReadRequest>(peer).size();
      EXPECT_TRUE(requests == 0 || owns(peer)) << key;
      EXPECT_TRUE(requests == 0 || peer != Bench::Peer(4)) << "it may have nothing yet";
      asked += requests;
    }
  }
  EXPECT_GT(asked, 20u);
}

TEST_F(MemberTest, StagedChangesAreToldAndOrderedTogetherOnceLookedAt) {
  cluster::Cluster& cluster = bench_.cluster();
  const LayoutChange leave{.kind = LayoutChange::Kind::kLeave, .id = Bench::Peer(2), .member = {}};
  LayoutChange weight{.kind = LayoutChange::Kind::kWeight, .id = Bench::Peer(3), .member = {}};
  weight.member.weight = 250;
  ASSERT_TRUE(cluster.Stage(bench_.now(), {&leave, 1}).has_value());
  const Digest before = cluster.PlanOf(cluster.StagedWith({}))->layout.digest();
  // Another member stages something, too.
  LayoutStage theirs(ActorId{5, 5});
  theirs.Add(weight, 1);
  bench_.Receive(Bench::Peer(2),
                 wire::LayoutNews{.history = NewsOf(layouts()), .stage = theirs.Encode()});
  EXPECT_EQ(cluster.StagedWith({}).size(), 2u);
  const auto news = bench_.Sent<wire::LayoutNews>(Bench::Peer(2));
  ASSERT_FALSE(news.empty());
  EXPECT_EQ(LayoutStage::Decode(news.back().stage)->size(), 2u) << "it lacks what was staged here";
  EXPECT_EQ(cluster.Commit(bench_.now(), before).error().code, Code::kConflict);
  EXPECT_TRUE(cluster.orders().empty());
  const Digest plan = cluster.PlanOf(cluster.StagedWith({}))->layout.digest();
  ASSERT_TRUE(cluster.Commit(bench_.now(), plan).has_value());
  EXPECT_EQ(cluster.orders().size(), 2u);
  EXPECT_TRUE(cluster.StagedWith({}).empty());
  EXPECT_EQ(cluster.Commit(bench_.now(), plan).error().code, Code::kConflict)
      << "nothing is staged";
}

TEST_F(MemberTest, StagesNothingThatCannotBeAndHearsOfItFromMembersAlone) {
  cluster::Cluster& cluster = bench_.cluster();
  std::vector<LayoutChange> all;
  for (const uint64_t k : {1, 2, 3}) {
    all.push_back({.kind = LayoutChange::Kind::kLeave, .id = Bench::Peer(k), .member = {}});
  }
  EXPECT_EQ(cluster.Stage(bench_.now(), all).error().code, Code::kInvalidArgument);
  EXPECT_TRUE(cluster.StagedWith({}).empty());
  LayoutStage theirs(ActorId{5, 5});
  theirs.Add(all[1], 1);
  const NodeId stranger = Bench::Peer(4);
  bench_.PeerUp(stranger);
  bench_.Receive(stranger,
                 wire::LayoutNews{.history = NewsOf(layouts()), .stage = theirs.Encode()});
  EXPECT_TRUE(cluster.StagedWith({}).empty());
  bench_.Receive(Bench::Peer(2),
                 wire::LayoutNews{.history = NewsOf(layouts()), .stage = "nonsense"});
  EXPECT_EQ(CountOf(bench_, "refused_malformed"), 1u);
}

TEST_F(MemberTest, WhoAsksIsStagedUnlessItCanNeverComeIn) {
  const NodeId stranger = Bench::Peer(4);
  bench_.PeerUp(stranger);
  ring::Member namesake = NumberedMember(4);
  namesake.name = "n2";
  bench_.Receive(stranger, wire::JoinRequest{.member = namesake, .replaces = {}, .waits = true});
  EXPECT_TRUE(bench_.cluster().StagedWith({}).empty());
  bench_.Receive(stranger,
                 wire::JoinRequest{.member = NumberedMember(4), .replaces = {}, .waits = true});
  ASSERT_EQ(bench_.cluster().StagedWith({}).size(), 1u);
  EXPECT_EQ(bench_.cluster().StagedWith({})[0].member, NumberedMember(4));
}

TEST_F(MemberTest, RemembersNoEndOfNodesThatHaveAsked) {
  size_t told = 0;
  for (uint64_t k = 0; k < 1100; ++k) {
    const NodeId stranger{9, k + 1};
    bench_.PeerUp(stranger);
    ring::Member member = NumberedMember(4);
    member.id = stranger;
    bench_.Receive(stranger, wire::JoinRequest{.member = member, .replaces = {}, .waits = true});
    bench_.PeerDown(stranger);
    bench_.Sent<wire::LayoutNews>(stranger);
    bench_.Sent<wire::LayoutNews>(Bench::Peer(3));
    for (const auto& news : bench_.Sent<wire::LayoutNews>(Bench::Peer(2))) {
      told = LayoutStage::Decode(news.stage)->told();
    }
  }
  EXPECT_EQ(told, 1024u);
  EXPECT_EQ(bench_.cluster().StagedWith({}).size(), 1u) << "its last life that was remembered";
  const LayoutChange leave{.kind = LayoutChange::Kind::kLeave, .id = Bench::Peer(2), .member = {}};
  const Status refused = bench_.cluster().Stage(bench_.now(), {&leave, 1});
  ASSERT_EQ(refused.error().code, Code::kBusy);
  EXPECT_THAT(refused.error().text, HasSubstr("--yes"));
}

TEST_F(MemberTest, WhoCannotBeLetInForItsNameIsKnownToo) {
  const NodeId stranger = Bench::Peer(4);
  bench_.PeerUp(stranger);
  ring::Member namesake = NumberedMember(4);
  namesake.name = "n2";
  bench_.Receive(stranger, wire::JoinRequest{.member = namesake, .replaces = {}});
  ASSERT_EQ(bench_.cluster().Askers().size(), 1u);
  const LayoutChange lost{
      .kind = LayoutChange::Kind::kReplace, .id = Bench::Peer(2), .member = namesake};
  EXPECT_TRUE(bench_.cluster().Order({&lost, 1}).has_value());
}

TEST_F(MemberTest, VotesOnlyWhenItsPromiseIsDurable) {
  const wire::LayoutBallot ballot{
      .op = 5, .version = 2, .ballot = {.round = 1, .proposer = Bench::Peer(2)}, .value = {}};
  bench_.Receive(Bench::Peer(2), ballot);
  EXPECT_TRUE(bench_.Sent<wire::LayoutVote>(Bench::Peer(2)).empty());
  bench_.Sync();
  const auto votes = bench_.Sent<wire::LayoutVote>(Bench::Peer(2));
  ASSERT_EQ(votes.size(), 1u);
  EXPECT_TRUE(votes[0].granted);
}

TEST_F(MemberTest, VotesOnlyWhenTheDecisionsBeforeAreDurable) {
  // The second layout is written only when the first one has been.
  HearOf({.kind = LayoutChange::Kind::kJoin, .member = NumberedMember(4)});
  HearOf({.kind = LayoutChange::Kind::kJoin, .member = NumberedMember(5)});
  bench_.Receive(
      Bench::Peer(2),
      wire::LayoutBallot{.version = 4, .ballot = {.round = 1, .proposer = Bench::Peer(2)}});
  for (int syncs = 0; !bench_.HasSent<wire::LayoutVote>(Bench::Peer(2)); ++syncs) {
    ASSERT_LT(syncs, 3);
    bench_.Sync();
  }
  EXPECT_EQ(bench_.cluster().View().stored_epoch, layouts().epoch());
}

TEST_F(MemberTest, WhilePartitionsMoveANewAddressWaitsAndAJoinDoesNot) {
  HearOf({.kind = LayoutChange::Kind::kJoin, .member = NumberedMember(4)});
  LayoutChange order{
      .kind = LayoutChange::Kind::kJoin, .id = Bench::Self(), .member = NumberedMember(1)};
  order.member.doors.host = "127.0.1.1";
  ASSERT_TRUE(bench_.cluster().Order({&order, 1}).has_value());
  EXPECT_EQ(BallotsAfterSomeTurns(), 0U);
  order = {.kind = LayoutChange::Kind::kJoin, .id = Bench::Peer(5), .member = NumberedMember(5)};
  ASSERT_TRUE(bench_.cluster().Order({&order, 1}).has_value());
  EXPECT_GT(BallotsAfterSomeTurns(), 0U);
}

TEST_F(MemberTest, WhilePartitionsMoveAForcedLayoutNeedsAllThatStay) {
  HearOf({.kind = LayoutChange::Kind::kJoin, .member = NumberedMember(4)});
  const std::vector<LayoutChange> lost = {
      {.kind = LayoutChange::Kind::kRemove, .id = Bench::Peer(2), .member = {}},
      {.kind = LayoutChange::Kind::kRemove, .id = Bench::Peer(3), .member = {}}};
  const Status refused = bench_.cluster().Force(bench_.now(), lost);
  ASSERT_FALSE(refused.has_value());
  EXPECT_THAT(refused.error().text, HasSubstr("Start n4, or name it as lost too"));
  bench_.PeerUp(Bench::Peer(4));
  EXPECT_TRUE(bench_.cluster().Force(bench_.now(), lost).has_value());
}

TEST_F(MemberTest, AForcedLayoutNeedsNobodyAndRemovesOthersAlone) {
  const auto removal = [](NodeId id) {
    return LayoutChange{.kind = LayoutChange::Kind::kRemove, .id = id, .member = {}};
  };
  const LayoutChange self = removal(Bench::Self());
  EXPECT_EQ(bench_.cluster().Force(bench_.now(), {&self, 1}).error().code, Code::kInvalidArgument);
  const LayoutChange leave{.kind = LayoutChange::Kind::kLeave, .id = Bench::Peer(2), .member = {}};
  EXPECT_EQ(bench_.cluster().Force(bench_.now(), {&leave, 1}).error().code, Code::kInvalidArgument);
  const LayoutChange stranger = removal(Bench::Peer(9));
  EXPECT_FALSE(bench_.cluster().Force(bench_.now(), {&stranger, 1}).has_value());
  EXPECT_EQ(layouts().newest().version(), 1u);

  const std::vector<LayoutChange> lost = {removal(Bench::Peer(2)), removal(Bench::Peer(3))};
  ASSERT_TRUE(bench_.cluster().Force(bench_.now(), lost).has_value());
  EXPECT_EQ(layouts().newest().version(), 2u);
  EXPECT_EQ(layouts().newest().members().size(), 1u);
  EXPECT_EQ(CountOf(bench_, "layouts_forced"), 1u);
}

TEST_F(MemberTest, ServesNoMoreOnceItIsOut) {
  HearOf({.kind = LayoutChange::Kind::kRemove, .id = Bench::Self(), .member = {}});
  std::string_view reason;
  EXPECT_FALSE(bench_.node().Ready(&reason));
  EXPECT_THAT(std::string(reason), HasSubstr("removed"));
  const uint64_t ticket = bench_.Submit(GetOf("k"));
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->error->code, Code::kUnavailable);
}

// --- Before there is a cluster

class StrangerTest : public ::testing::Test {
 protected:
  void Make(bool founder, std::vector<std::string> seeds = {"n2", "n3"}) {
    cluster_.emplace(
        cluster::Options{
            .founder = founder, .seeds = std::move(seeds), .found_after = std::chrono::seconds(1)},
        NumberedMember(1), storage::Identity(), Random(1));
    Tick({});
  }
  void Tick(Duration by) {
    now_ += by;
    cluster_->Tick(Now{now_, {}});
    // What it writes is durable at once.
    for (Take(); !effects_.verbs.empty(); Take()) {
      for (const storage::StoreVerb& verb : effects_.verbs) {
        cluster_->Complete(Now{now_, {}}, {verb.id, storage::Stage::kDurable, std::string()});
      }
    }
  }
  void Take() {
    cluster_->TakeEffects(&effects_);
    for (wire::Send& send : effects_.sends) {
      std::move(send).Unfold(
          [&](NodeId to, wire::PeerMessage message) { sent_.push_back({to, std::move(message)}); });
    }
  }
  void Receive(uint64_t from, wire::PeerMessage message) {
    cluster_->PeerUp(Now{now_, {}}, Bench::Peer(from));
    cluster_->Receive(Now{now_, {}}, Bench::Peer(from), std::move(message));
  }

  std::optional<cluster::Cluster> cluster_;
  MonotonicTime now_{std::chrono::seconds(5)};
  cluster::Effects effects_;
  std::vector<wire::Send> sent_;
};

TEST_F(StrangerTest, FoundsWithAllWhenEverySeedHasAsked) {
  Make(true);
  Receive(2, wire::JoinRequest{.member = NumberedMember(2), .replaces = {}});
  Receive(4, wire::JoinRequest{.member = NumberedMember(4), .replaces = {}});
  Tick(std::chrono::milliseconds(5));
  EXPECT_EQ(cluster_->layouts(), nullptr) << "n3 is a seed and has not asked";
  Receive(3, wire::JoinRequest{.member = NumberedMember(3), .replaces = {}});
  Tick(std::chrono::milliseconds(5));
  ASSERT_NE(cluster_->layouts(), nullptr);
  EXPECT_EQ(cluster_->layouts()->newest().members().size(), 4u);
  EXPECT_TRUE(std::ranges::any_of(sent_, [](const wire::Send& send) {
    return send.to == Bench::Peer(3) && std::holds_alternative<wire::LayoutNews>(send.message);
  })) << "they are told at once";
}

TEST_F(StrangerTest, FoundsWithSeedsThatWaitAndWithoutOthersThatDo) {
  Make(true);
  for (const uint64_t k : {2, 3, 4}) {
    Receive(k, wire::JoinRequest{.member = NumberedMember(k), .replaces = {}, .waits = true});
  }
  Tick(std::chrono::milliseconds(5));
  ASSERT_NE(cluster_->layouts(), nullptr);
  EXPECT_EQ(cluster_->layouts()->newest().members().size(), 3u);
  EXPECT_EQ(cluster_->layouts()->newest().Find(Bench::Peer(4)), nullptr);
}

// One that is silent may know the cluster to which this node belonged before it lost its disk.
TEST_F(StrangerTest, FoundsNothingWhileASeedIsSilentAndSaysWhatToDo) {
  Make(true);
  Receive(2, wire::JoinRequest{.member = NumberedMember(2), .replaces = {}});
  Tick(std::chrono::milliseconds(5));
  EXPECT_THAT(cluster_->View().awaits, HasSubstr("waiting for n3, "));
  EXPECT_THAT(cluster_->View().awaits, HasSubstr("eddyctl cluster bootstrap"));
  // Also when the one that is there has found a cluster meanwhile, and asks here no more.
  Tick(std::chrono::hours(1));
  Receive(3, wire::JoinRequest{.member = NumberedMember(3), .replaces = {}});
  Tick(std::chrono::milliseconds(500));
  EXPECT_EQ(cluster_->layouts(), nullptr);
  EXPECT_THAT(cluster_->View().awaits, HasSubstr("waiting for n2, "));
}

TEST_F(StrangerTest, FoundsWithoutASeedWhenItIsTold) {
  Make(true);
  Receive(2, wire::JoinRequest{.member = NumberedMember(2), .replaces = {}});
  ASSERT_TRUE(cluster_->Found(Now{now_, {}}).has_value());
  EXPECT_EQ(cluster_->layouts()->newest().members().size(), 2u);
  EXPECT_EQ(cluster_->Found(Now{now_, {}}).error().code, Code::kConflict) << "there is one now";
}

TEST_F(StrangerTest, IsNotToldToFoundWhereAnotherOneIsToDoIt) {
  Make(false, {"n2", "n3"});
  Receive(2, wire::JoinRequest{.member = NumberedMember(2), .replaces = {}});
  const Status first_is_up = cluster_->Found(Now{now_, {}});
  ASSERT_FALSE(first_is_up.has_value());
  EXPECT_THAT(first_is_up.error().text, HasSubstr("n2 comes first"));
  EXPECT_THAT(first_is_up.error().text, HasSubstr("--node 127.0.0.2:"));
  // When that one is gone, it may.
  Tick(std::chrono::minutes(1));
  Receive(3, wire::JoinRequest{.member = NumberedMember(3), .replaces = {}});
  ASSERT_TRUE(cluster_->Found(Now{now_, {}}).has_value());
  EXPECT_EQ(cluster_->layouts()->newest().members().size(), 2u);
}

TEST_F(StrangerTest, FoundsAloneWithoutOtherSeedsOnceItHasListened) {
  Make(true, {});
  Tick(std::chrono::milliseconds(5));
  Tick(std::chrono::milliseconds(900));
  EXPECT_EQ(cluster_->layouts(), nullptr) << "who belongs to its cluster may be about to call";
  Tick(std::chrono::milliseconds(100));
  ASSERT_NE(cluster_->layouts(), nullptr);
  EXPECT_EQ(cluster_->layouts()->newest().members().size(), 1u);
}

TEST_F(StrangerTest, FoundsNothingWhereThereIsACluster) {
  Make(true);
  // It lost its disk: the cluster goes on with the node that it was.
  ring::PlanRequest request;
  for (const uint64_t k : {2, 3, 9}) request.members.push_back(NumberedMember(k));
  const LayoutHistory theirs(ring::PlanLayout(request)->layout);
  Receive(2, wire::LayoutNews{.history = NewsOf(theirs)});
  Receive(3, wire::JoinReply{.error = Error{Code::kInvalidArgument, "say --replace n1"}});
  Tick(std::chrono::seconds(60));
  EXPECT_EQ(cluster_->layouts(), nullptr);
  EXPECT_EQ(cluster_->View().awaits, "say --replace n1");
  const Status told = cluster_->Found(Now{now_, {}});
  ASSERT_FALSE(told.has_value());
  EXPECT_THAT(told.error().text, HasSubstr("there is a cluster already"));
}

// All that it keeps of partitions was laid out for others.
TEST_F(StrangerTest, BelongsToNoClusterWithAnotherNumberOfPartitions) {
  Make(false);
  ring::PlanRequest request{.partition_bits = 2};
  for (const uint64_t k : {1, 2, 3}) request.members.push_back(NumberedMember(k));
  Receive(2, wire::LayoutNews{.history = NewsOf(LayoutHistory(ring::PlanLayout(request)->layout))});
  EXPECT_EQ(cluster_->layouts(), nullptr);
  EXPECT_EQ(cluster_->other_partition_bits(), 2u);
}

// Who waits for a place would otherwise count as one that knows of no cluster.
TEST_F(StrangerTest, AsksOnlyThoseWhoKnowTheClusterOnceItHasHeardOfIt) {
  Make(false);
  cluster_->PeerUp(Now{now_, {}}, Bench::Peer(2));
  ring::PlanRequest request;
  for (const uint64_t k : {3, 9}) request.members.push_back(NumberedMember(k));
  Receive(3, wire::LayoutNews{.history = NewsOf(LayoutHistory(ring::PlanLayout(request)->layout))});
  sent_.clear();
  for (int i = 0; i < 5; ++i) Tick(std::chrono::milliseconds(500));
  size_t asked = 0;
  for (const wire::Send& send : sent_) {
    if (!std::holds_alternative<wire::JoinRequest>(send.message)) continue;
    EXPECT_EQ(send.to, Bench::Peer(3));
    ++asked;
  }
  EXPECT_GT(asked, 2u);
}

TEST_F(StrangerTest, AsksWhomItReachesUntilALayoutHasIt) {
  Make(false);
  Tick(std::chrono::seconds(60));
  EXPECT_EQ(cluster_->layouts(), nullptr) << "it is not for it to found one";
  cluster_->PeerUp(Now{now_, {}}, Bench::Peer(2));
  Tick(std::chrono::milliseconds(5));
  EXPECT_TRUE(std::ranges::any_of(sent_, [](const wire::Send& send) {
    const auto* asks = std::get_if<wire::JoinRequest>(&send.message);
    return send.to == Bench::Peer(2) && asks != nullptr && asks->member == NumberedMember(1);
  }));
  Receive(2, wire::LayoutNews{.history = NewsOf(LayoutHistory(LayoutOf(3)))});
  ASSERT_NE(cluster_->layouts(), nullptr);
  EXPECT_NE(cluster_->layouts()->newest().Find(Bench::Self()), nullptr);
}

}  // namespace
}  // namespace eddy::node
