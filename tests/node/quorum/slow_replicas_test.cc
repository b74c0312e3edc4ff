// Promises to clients while some replica is slow: they wait for it only where the quorum cannot do
// without it.
#include <array>
#include <map>

#include "node/quorum/hedge_budget.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Nothing that others would have to answer besides.
NodeOptions WithoutBackground() {
  NodeOptions options;
  options.anti_entropy_period = options.reap_after = options.scrub_period = Duration{};
  return options;
}

// Plays the other nodes: each answers reads, writes and what is handed to it after its own time.
class Others {
 public:
  explicit Others(Bench* bench) : bench_(*bench) { bench_.GrantLeases(); }

  void Take(uint64_t peer, milliseconds time) { takes_[Bench::Peer(peer)] = time; }
  void TakeAll(milliseconds time) {
    for (const ring::Member& member : bench_.layout().members()) takes_[member.id] = time;
  }

  // Until it is answered: how long that took.
  milliseconds Run(wire::ClientRequest request) {
    const uint64_t ticket = bench_.Submit(std::move(request));
    for (milliseconds passed{0};; passed += milliseconds(1)) {
      Answer();
      if (bench_.Reply(ticket) != nullptr) {
        EXPECT_FALSE(bench_.Reply(ticket)->error.has_value());
        return passed;
      }
      if (passed > seconds(3)) ADD_FAILURE() << "no answer";
      if (passed > seconds(3)) return passed;
      bench_.Advance(milliseconds(1));
    }
  }
  // The slowest of many.
  milliseconds RunAll(int count, const wire::ClientRequest& request) {
    milliseconds slowest{0};
    for (int i = 0; i < count; ++i) slowest = std::max(slowest, Run(request));
    return slowest;
  }
  void Pass(milliseconds time) {
    for (; time > milliseconds(0); time -= milliseconds(1)) {
      bench_.Advance(milliseconds(1));
      Answer();
    }
  }

  // What a node was asked since this was looked at last.
  size_t TakeAsked(uint64_t peer) { return std::exchange(asked_[Bench::Peer(peer)], 0); }

 private:
  void Answer() {
    for (const ring::Member& member : bench_.layout().members()) {
      const NodeId peer = member.id;
      const MonotonicTime at = bench_.now().monotonic + takes_[peer];
      bench_.Sent<wire::LeaderNotice>(peer);  // the bench has answered them
      for (const auto& read : bench_.Sent<wire::ReadRequest>(peer)) {
        ++asked_[peer];
        const wire::ReadReply reply{.op = read.op, .same = read.have.has_value()};
        due_.emplace(at, std::pair(peer, reply));
      }
      for (const auto& write : bench_.Sent<wire::WriteRequest>(peer)) {
        due_.emplace(at, std::pair(peer, wire::WriteReply{.op = write.op}));
      }
      for (const auto& handed : bench_.Sent<wire::ForwardRequest>(peer)) {
        ++asked_[peer];
        due_.emplace(at, std::pair(peer, wire::ForwardReply{.op = handed.op}));
      }
    }
    while (!due_.empty() && due_.begin()->first <= bench_.now().monotonic) {
      auto reply = due_.extract(due_.begin());
      bench_.Receive(reply.mapped().first, std::move(reply.mapped().second));
    }
  }

  Bench& bench_;
  std::map<NodeId, milliseconds> takes_;
  std::map<NodeId, size_t> asked_;
  std::multimap<MonotonicTime, std::pair<NodeId, wire::PeerMessage>> due_;
};

// The other replica of "k" that a node of three asks first, and the last.
std::pair<uint64_t, uint64_t> OrderOf(Others* others) {
  others->Run(GetOf("k"));
  const bool two = others->TakeAsked(2) == 1;
  EXPECT_EQ(others->TakeAsked(3), two ? 0u : 1u);
  return two ? std::pair(2, 3) : std::pair(3, 2);
}

TEST(SlowReplica, IsAskedAfterAQuickOneThatStillHasAPenalty) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  const auto [penalized, slow] = OrderOf(&others);
  wire::MemberReport report;
  report.node = Bench::Peer(penalized);
  report.candidacy.penalty = wire::Penalty::kSlow;
  const wire::LeaderNotice notice{
      .op = 1, .life = 1, .fitness = wire::Fitness::kFit, .reports = {report}, .clock = seconds(1)};
  bench.Receive(report.node, notice);
  others.RunAll(10, GetOf("k"));
  EXPECT_EQ(others.TakeAsked(penalized), 0u);

  others.Take(slow, milliseconds(80));
  // It answers each read before the next, so it does not count as silent.
  for (int i = 0; i < 3; ++i) {
    others.Run(GetOf("k"));
    others.Pass(milliseconds(90));
  }
  bench.Receive(report.node, notice);
  EXPECT_EQ(others.RunAll(100, GetOf("k")), milliseconds(0));
}

// Found by seed 971270351.
TEST(SlowReplica, IsAskedAfterAQuickOneWhenBothHaveAPenalty) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  const auto [slow, quick] = OrderOf(&others);
  const auto penalize_both = [&] {
    for (const uint64_t k : {2U, 3U}) {
      wire::MemberReport report;
      report.node = Bench::Peer(k);
      report.candidacy.penalty = wire::Penalty::kSlow;
      bench.Receive(report.node, wire::LeaderNotice{.op = 1,
                                                    .life = 1,
                                                    .fitness = wire::Fitness::kFit,
                                                    .reports = {report},
                                                    .clock = seconds(1)});
    }
  };
  others.Take(slow, milliseconds(80));
  for (int i = 0; i < 3; ++i) {
    others.Run(GetOf("k"));
    others.Pass(milliseconds(90));
  }
  penalize_both();
  EXPECT_EQ(others.RunAll(100, GetOf("k")), milliseconds(0));
  EXPECT_GE(others.TakeAsked(quick), 100U);
}

TEST(SlowReplica, IsAskedLastAndFirstAgainWhenItIsWell) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  const auto [first, last] = OrderOf(&others);
  others.Take(first, milliseconds(50));
  EXPECT_LE(others.RunAll(3, GetOf("k")), milliseconds(20)) << "one more is asked";
  others.Pass(milliseconds(60));
  others.TakeAsked(first);
  EXPECT_LE(others.RunAll(1'000, GetOf("k")), milliseconds(0)) << "nobody waits for it";
  others.Pass(milliseconds(2'000));
  EXPECT_LE(others.TakeAsked(first), 5u);

  others.Take(first, milliseconds(0));
  for (int i = 0; i < 40; ++i) {
    others.Run(GetOf("k"));
    others.Pass(milliseconds(100));
  }
  others.TakeAsked(first);
  others.TakeAsked(last);
  others.RunAll(10, GetOf("k"));
  EXPECT_EQ(others.TakeAsked(first), 10u);
  EXPECT_EQ(others.TakeAsked(last), 0u);
}

// What is late is so by what 19 in 20 reads take the one that can be asked instead.
TEST(SlowReplica, IsGivenASecondOneWhenItIsLate) {
  for (const milliseconds usual : {milliseconds(1), milliseconds(40)}) {
    Bench bench(3, WithoutBackground());
    Others others(&bench);
    const auto [first, last] = OrderOf(&others);
    others.TakeAll(usual);
    others.RunAll(300, GetOf("k"));
    others.Take(first, seconds(1));
    // One of these may be a test of the other replica.
    const milliseconds took = others.RunAll(2, GetOf("k"));
    const milliseconds late = std::max(usual, milliseconds(5));
    EXPECT_GE(took, (late + usual) * 9 / 10);
    EXPECT_LE(took, late + usual + milliseconds(3));
  }
}

TEST(SlowReplica, IsWaitedForWhereTheQuorumNeedsIt) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  others.Take(2, milliseconds(50));
  auto request = GetOf("k");
  request.quorum.r = 3;
  EXPECT_EQ(others.RunAll(5, request), milliseconds(50));
}

TEST(SlowReplica, IsRepairedByTheReadsThatTestIt) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  const auto [first, last] = OrderOf(&others);
  others.Take(first, milliseconds(30));
  others.RunAll(5, GetOf("k"));
  others.Pass(milliseconds(2'000));
  // A record that the others hold, and that it has missed.
  bench.Receive(Bench::Peer(last),
                wire::WriteRequest{.op = 77,
                                   .key = RecordKeyOf("k"),
                                   .record = storage::EncodeRecord(RecordOf(1, 1, "v")),
                                   .budget = seconds(1)});
  bench.Sync();
  const uint64_t ticket = bench.Submit(GetOf("k"));
  const auto test = bench.Sent<wire::ReadRequest>(Bench::Peer(first));
  const auto read = bench.Sent<wire::ReadRequest>(Bench::Peer(last));
  ASSERT_EQ(test.size(), 1u);
  ASSERT_EQ(read.size(), 1u);
  bench.Receive(Bench::Peer(last), wire::ReadReply{.op = read[0].op, .same = true});
  ASSERT_NE(bench.Reply(ticket), nullptr);
  bench.Receive(Bench::Peer(first), wire::ReadReply{.op = test[0].op});
  EXPECT_EQ(bench.Sent<wire::WriteRequest>(Bench::Peer(first)).size(), 1u);
}

TEST(SlowReplica, MakesAClusterThatIsLateAltogetherNoTwiceAsBusy) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  others.RunAll(100, GetOf("k"));
  others.TakeAsked(2);
  others.TakeAsked(3);
  // Suddenly all take ten times what is late, with many reads under way at once.
  constexpr size_t kReads = 5'000;
  others.TakeAll(milliseconds(60));
  for (size_t i = 0; i < kReads; ++i) {
    bench.Submit(GetOf("k" + std::to_string(i)));
    if (i % 20 == 0) others.Pass(milliseconds(1));
  }
  others.Pass(milliseconds(200));
  const size_t asked = others.TakeAsked(2) + others.TakeAsked(3);
  EXPECT_GE(asked, kReads);
  EXPECT_LE(asked, kReads + kReads / 10 + HedgeBudget::kSavedMost);
}

// Its disk hangs, but it answers one read from memory, so it does not count as silent.
TEST(SlowReplica, ThatAnswersOnlySomeReadsFailsNoneWhenTheHedgesAreUsedUp) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  const uint64_t hanging = OrderOf(&others).first;
  others.Take(hanging, milliseconds(3));
  bench.Submit(GetOf("k"));
  others.Pass(milliseconds(1));
  others.Take(hanging, seconds(60));
  std::vector<uint64_t> tickets(size_t{2} * HedgeBudget::kSavedMost);
  for (uint64_t& ticket : tickets) ticket = bench.Submit(GetOf("k"));
  others.Pass(std::chrono::duration_cast<milliseconds>(NodeOptions().deadline_default));
  const auto has_failed = [&](uint64_t ticket) {
    return bench.Reply(ticket) == nullptr || bench.Reply(ticket)->error.has_value();
  };
  EXPECT_EQ(std::ranges::count_if(tickets, has_failed), 0);
}

TEST(SlowStore, OfTheCoordinatorKeepsNoReadWaitingThatTheOthersCanAnswer) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  others.RunAll(10, GetOf("k"));
  bench.HoldStore();
  EXPECT_LE(others.RunAll(5, GetOf("k")), milliseconds(20));
  others.Pass(milliseconds(100));
  bench.ReleaseStore();
  bench.HoldStore();
  // It is known to be slow now.
  EXPECT_EQ(others.RunAll(50, GetOf("k")), milliseconds(0));
  EXPECT_LE(bench.held().size(), 1u);
  bench.ReleaseStore();
  for (int i = 0; i < 40; ++i) {
    others.Run(GetOf("k"));
    others.Pass(milliseconds(100));
  }
  others.TakeAsked(2);
  others.TakeAsked(3);
  others.RunAll(10, GetOf("k"));
  EXPECT_EQ(others.TakeAsked(2) + others.TakeAsked(3), 10u) << "it asks itself first again";
}

TEST(SlowStore, OfTheCoordinatorStillSparesAReadOfAnOutlineTheValue) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  others.RunAll(10, GetOf("k"));
  bench.HoldStore();
  others.Run(GetOf("k"));
  others.Pass(milliseconds(100));
  bench.ReleaseStore();
  others.RunAll(10, GetOf("k"));
  wire::ClientRequest head = GetOf("k");
  std::get<wire::GetAction>(head.action).wants_outline = true;
  bench.Submit(head);
  std::vector<bool> has_digest;
  for (const uint64_t peer : {2U, 3U}) {
    for (const auto& read : bench.Sent<wire::ReadRequest>(Bench::Peer(peer))) {
      has_digest.push_back(read.have.has_value());
    }
  }
  EXPECT_EQ(has_digest, std::vector{true});
}

TEST(SlowStore, OfTheCoordinatorLetsAnotherOwnerCoordinateWrites) {
  Bench bench(3, WithoutBackground());
  Others others(&bench);
  const auto handed_on = [&] {
    return bench.HasSent<wire::ForwardRequest>(Bench::Peer(2)) ||
           bench.HasSent<wire::ForwardRequest>(Bench::Peer(3));
  };
  others.RunAll(10, PutOf("k", "v"));
  bench.HoldStore();
  auto slow = PutOf("k", "slow");
  slow.id = {5, 1};
  const uint64_t ticket = bench.Submit(slow);
  EXPECT_FALSE(handed_on());
  others.Pass(milliseconds(300));
  bench.ReleaseStore();
  others.Pass(milliseconds(10));
  ASSERT_NE(bench.Reply(ticket), nullptr);
  auto next = PutOf("k", "next");
  next.id = {5, 2};
  bench.Submit(next);
  EXPECT_TRUE(handed_on());
  others.Pass(milliseconds(10));
  // What was begun here is recognised here, and what was handed on where that is.
  bench.Submit(slow);
  EXPECT_FALSE(handed_on());
  others.Pass(milliseconds(30'000));
  for (int i = 0; i < 10; ++i) {
    others.Run(PutOf("k", "v"));
    others.Pass(milliseconds(20'000));
  }
  bench.Submit(PutOf("k", "here again"));
  EXPECT_FALSE(handed_on());
  bench.Submit(next);
  EXPECT_TRUE(handed_on());
}

// A key that node 1 of 5 does not hold, and the first two of its preference list.
std::array<uint64_t, 2> FindElsewhere(const ring::Layout& layout, std::string* key) {
  for (int i = 0;; ++i) {
    *key = "k" + std::to_string(i);
    const auto list = layout.PreferenceList(layout.PartitionOf(ring::TokenOf("b", *key)), 3);
    const auto number = [&](size_t place) { return layout.member(list[place]).id.low; };
    if (number(0) != 1 && number(1) != 1 && number(2) != 1) return {number(0), number(1)};
  }
}

TEST(SlowCoordinator, IsHandedNothingThatAQuickerOwnerCanCoordinate) {
  for (const bool write : {false, true}) {
    Bench bench(5, WithoutBackground());
    Others others(&bench);
    std::string key;
    const auto [first, second] = FindElsewhere(bench.layout(), &key);
    const auto request = write ? PutOf(key, "v") : GetOf(key);
    others.RunAll(10, request);
    EXPECT_EQ(others.TakeAsked(first), 10u);
    others.Take(first, milliseconds(50));
    others.RunAll(2, request);
    others.Pass(milliseconds(100));
    others.TakeAsked(first);
    EXPECT_EQ(others.RunAll(500, request), milliseconds(0)) << write;
    EXPECT_LE(others.TakeAsked(first), 1u) << write;

    // A write that finds out that it is slow still waits for it, but that is seldom.
    int slow = 0;
    for (int i = 0; i < 3'000; ++i) {
      slow += others.Run(request) > milliseconds(0) ? 1 : 0;
      others.Pass(milliseconds(10));
    }
    EXPECT_LE(slow, write ? 5 : 0);
    others.Take(first, milliseconds(0));
    for (int i = 0; i < 400; ++i) {
      others.Run(request);
      others.Pass(milliseconds(100));
    }
    others.TakeAsked(first);
    others.RunAll(10, request);
    EXPECT_EQ(others.TakeAsked(first), 10u) << write;
  }
}

TEST(SlowCoordinator, GetsTheRetryOfAWriteThatItWasHanded) {
  Bench bench(5, WithoutBackground());
  Others others(&bench);
  std::string key;
  const auto [first, second] = FindElsewhere(bench.layout(), &key);
  auto request = PutOf(key, "v");
  request.id = {5, 1};
  others.Take(first, milliseconds(50));
  others.Run(request);
  others.TakeAsked(first);
  others.Run(PutOf(key, "others"));
  EXPECT_EQ(others.TakeAsked(first), 0u);
  others.Run(request);
  EXPECT_EQ(others.TakeAsked(first), 1u) << "only there is it recognised";
}

}  // namespace
}  // namespace eddy::node
