#include "node/features/leaders/leadership.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::node {
namespace {

using std::chrono::milliseconds;
using wire::Fitness;

// Three replicas of one key, numbered in the order of its preference list.
class LeadershipOfAKey : public ::testing::Test {
 protected:
  static constexpr size_t kReplicas = 3;

  struct Replica {
    explicit Replica(size_t number) : peers(IdOf(number)), leadership(&peers, 1000 * (number + 1)) {
      for (size_t other = 0; other < kReplicas; ++other) {
        const PeerIndex peer = *peers.Meet(IdOf(other));
        peers.Up(peer);
        placement.replicas.push_back(peer);
        if (other != number) others.push_back(peer);
      }
      placement.readers = kReplicas;
    }
    Peers peers;
    Leadership leadership;
    Placement placement;
    std::vector<PeerIndex> others;
    std::array<std::deque<wire::LeaderNotice>, kReplicas> inbox;  // by sender
  };

  LeadershipOfAKey() {
    for (size_t i = 0; i < kReplicas; ++i) replicas_.push_back(std::make_unique<Replica>(i));
    for (size_t i = 0; i < kReplicas; ++i) Become(i, Fitness::kFit);
    DeliverAll();
  }

  static NodeId IdOf(size_t number) { return NodeId{1, number + 1}; }
  Leadership& At(size_t number) { return replicas_[number]->leadership; }
  PeerIndex IndexAt(size_t at, size_t other) { return replicas_[at]->placement.replicas[other]; }

  void Advance(size_t number) {
    std::vector<wire::Send> sends;
    At(number).Advance(now_, replicas_[number]->others, &sends);
    for (const wire::Send& send : sends) {
      replicas_[send.to.low - 1]->inbox[number].push_back(
          std::get<wire::LeaderNotice>(send.message));
    }
  }
  void Become(size_t number, Fitness fitness, uint64_t layout = 1) {
    At(number).Want({.fitness = fitness, .layout = layout});
    Advance(number);
  }
  void BecomeWith(size_t number, Fitness fitness, wire::Penalty penalty) {
    At(number).Want({.fitness = fitness,
                     .layout = 1,
                     .candidacy = {.penalty = penalty, .eventual_penalty = penalty}});
    Advance(number);
  }
  bool Deliver(size_t from, size_t to) {
    auto& inbox = replicas_[to]->inbox[from];
    if (inbox.empty()) return false;
    At(to).Receive(now_, IndexAt(to, from), inbox.front());
    inbox.pop_front();
    Advance(to);
    return true;
  }
  void DeliverAll() {
    for (bool any = true; std::exchange(any, false);) {
      for (size_t link = 0; link < kReplicas * kReplicas; ++link) {
        any |= Deliver(link / kReplicas, link % kReplicas);
      }
    }
  }
  uint64_t BeginCommand(size_t number) { return At(number).Begin(now_ + std::chrono::minutes(1)); }
  void EndCommand(size_t number, uint64_t ticket) {
    At(number).End(ticket);
    Advance(number);
    DeliverAll();
  }

  size_t LeaderSeenBy(size_t number) {
    const Placement& placement = replicas_[number]->placement;
    return placement.PlaceOf(*At(number).LeaderOf(placement));
  }
  // The replicas that would begin a command now.
  std::vector<size_t> Acting() {
    std::vector<size_t> acting;
    for (size_t i = 0; i < kReplicas; ++i) {
      if (LeaderSeenBy(i) == i && At(i).MayLead(replicas_[i]->placement)) acting.push_back(i);
    }
    return acting;
  }
  static std::vector<size_t> Only(size_t number) { return {number}; }

  std::vector<std::unique_ptr<Replica>> replicas_;
  MonotonicTime now_{std::chrono::seconds(1)};
};

TEST_F(LeadershipOfAKey, PassesToTheNextReplicaOnlyAfterTheRunningCommands) {
  EXPECT_EQ(Acting(), Only(0));
  const uint64_t command = BeginCommand(0);
  Become(0, Fitness::kFull);
  DeliverAll();
  EXPECT_TRUE(Acting().empty());
  EndCommand(0, command);
  EXPECT_EQ(Acting(), Only(1));
  for (size_t i = 0; i < kReplicas; ++i) {
    EXPECT_EQ(LeaderSeenBy(i), 1u);
    EXPECT_FALSE(At(i).handing_over());
  }
}

TEST_F(LeadershipOfAKey, ReturnsOnlyAfterTheSuccessorsCommands) {
  Become(0, Fitness::kAbsent);
  DeliverAll();
  const uint64_t command = BeginCommand(1);
  Become(0, Fitness::kFit);
  DeliverAll();
  EXPECT_TRUE(Acting().empty());
  EndCommand(1, command);
  EXPECT_EQ(Acting(), Only(0));
}

TEST_F(LeadershipOfAKey, LeavesASlowReplicaAndReturnsWithoutAnOverlap) {
  for (const size_t leader : {0U, 1U}) {
    const uint64_t command = BeginCommand(leader);
    BecomeWith(0, Fitness::kFit, leader == 0 ? wire::Penalty::kSlow : wire::Penalty::kNone);
    DeliverAll();
    EXPECT_TRUE(Acting().empty());
    EndCommand(leader, command);
    EXPECT_EQ(Acting(), Only(1 - leader));
  }
}

TEST_F(LeadershipOfAKey, StaysWithASlowReplicaThatIsAlone) {
  BecomeWith(0, Fitness::kFit, wire::Penalty::kSlow);
  for (const PeerIndex other : replicas_[0]->others) replicas_[0]->peers.Down(other);
  EXPECT_EQ(Acting(), Only(0));
}

TEST_F(LeadershipOfAKey, StaysWithTheFirstReplicaWhenAllDisksAreFull) {
  for (size_t i = 0; i < kReplicas; ++i) Become(i, Fitness::kFull);
  DeliverAll();
  EXPECT_EQ(Acting(), Only(0));
}

TEST_F(LeadershipOfAKey, WaitsForCommandsOfTheOlderLayout) {
  Become(0, Fitness::kFit, 2);
  Become(1, Fitness::kFit, 2);
  DeliverAll();
  EXPECT_TRUE(Acting().empty());
  const uint64_t command = BeginCommand(2);  // it does not have the layout yet
  Become(2, Fitness::kFit, 2);
  DeliverAll();
  EXPECT_TRUE(Acting().empty());
  EndCommand(2, command);
  EXPECT_EQ(Acting(), Only(0));
}

TEST_F(LeadershipOfAKey, ADatabaseWaitsOnlyForItsOwnEarlierCommands) {
  const MonotonicTime deadline = now_ + std::chrono::minutes(1);
  At(0).Begin(deadline);
  At(0).Begin(deadline, "redis:2");
  const uint64_t own = At(0).Begin(deadline, "redis:1");
  const uint64_t later = At(0).Begin(deadline, "redis:1");
  EXPECT_FALSE(At(0).HaveEndedBefore(later, "redis:1"));
  At(0).End(own);
  EXPECT_TRUE(At(0).HaveEndedBefore(later, "redis:1"));
}

TEST_F(LeadershipOfAKey, DoesNotWaitForEverForAHungReplica) {
  Become(0, Fitness::kFit, 2);
  now_ += Leadership::kHandoverMax - milliseconds(1);
  Advance(0);
  EXPECT_TRUE(Acting().empty());
  now_ += milliseconds(1);
  Advance(0);
  EXPECT_EQ(Acting(), Only(0));
  EXPECT_FALSE(At(0).handing_over());
}

TEST_F(LeadershipOfAKey, AStoppingReplicaFinishesTheCommandsThatWaitForLaggingDisks) {
  const auto let_pass = [&](Duration time) {
    now_ += time;
    Advance(0);
    DeliverAll();
  };
  At(0).Begin(now_ + std::chrono::seconds(2));
  At(0).Tell({.sync_lags = true});
  let_pass(std::chrono::seconds(3));
  Become(0, Fitness::kAbsent);
  for (int second = 0; second < 10; ++second) let_pass(std::chrono::seconds(1));
  EXPECT_TRUE(Acting().empty());
  At(0).Tell({});
  let_pass(Leadership::kHandoverMax);
  EXPECT_EQ(Acting(), Only(1));
}

TEST_F(LeadershipOfAKey, RepeatsALostNoticeAndIgnoresALateOne) {
  Become(0, Fitness::kAbsent);
  const wire::LeaderNotice late = replicas_[1]->inbox[0].back();
  replicas_[1]->inbox[0].clear();
  now_ += milliseconds(100);
  Advance(0);
  DeliverAll();
  EXPECT_EQ(Acting(), Only(1));
  Become(0, Fitness::kFit);
  DeliverAll();
  replicas_[1]->inbox[0].push_back(late);
  DeliverAll();
  EXPECT_EQ(Acting(), Only(0));
}

TEST_F(LeadershipOfAKey, StaysWithAStoppingReplicaUntilThatResigns) {
  replicas_[1]->peers.Believe(IndexAt(1, 0), gossip::Liveness::kLeft);
  EXPECT_EQ(LeaderSeenBy(1), 0u);
}

TEST_F(LeadershipOfAKey, DoesNotGoToAReplicaThatHasOnlyConnected) {
  At(1).Reset(IndexAt(1, 0));
  EXPECT_EQ(LeaderSeenBy(1), 1u);
}

class LeadershipOfALog : public LeadershipOfAKey {
 protected:
  LeadershipOfALog() {
    now_ += std::chrono::seconds(1);
    for (size_t i = 0; i < kReplicas; ++i) {
      replicas_[i]->placement.linearizable = true;
      Advance(i);
    }
    DeliverAll();
  }

  void Disconnect(size_t one, size_t other) {
    for (const auto& [at, peer] : {std::pair(one, other), std::pair(other, one)}) {
      replicas_[at]->peers.Down(IndexAt(at, peer));
      At(at).Reset(IndexAt(at, peer));
      Advance(at);
    }
  }
  void Declare(size_t number, const wire::Candidacy& candidacy) {
    At(number).Want({.fitness = Fitness::kFit, .layout = 1, .candidacy = candidacy});
    Advance(number);
    DeliverAll();
  }
};

TEST_F(LeadershipOfALog, StaysWithOneReplicaBesideABrokenLink) {
  Disconnect(0, 1);
  EXPECT_EQ(Acting(), Only(0));
  DeliverAll();
  EXPECT_EQ(Acting(), Only(0));
  EXPECT_FALSE(At(1).ElectedOf(replicas_[1]->placement).has_value());
  EXPECT_TRUE(At(2).ElectedOf(replicas_[2]->placement) == IndexAt(2, 0));
  Declare(0, {.penalty = wire::Penalty::kSlow});
  EXPECT_EQ(Acting(), Only(1));
}

TEST_F(LeadershipOfALog, PassesOnAtOnceWhenAMajorityHasFoundTheLeaderHung) {
  replicas_[1]->peers.NoteHung(IndexAt(1, 0));
  EXPECT_EQ(LeaderSeenBy(1), 1U);
  EXPECT_TRUE(At(1).MayLead(replicas_[1]->placement));
}

TEST_F(LeadershipOfALog, WaitsForTheCommandsOfAnAvoidedLeaderButNotForAFailedStore) {
  const uint64_t ticket = BeginCommand(0);
  Declare(0, {.penalty = wire::Penalty::kAvoided});
  EXPECT_TRUE(Acting().empty());
  EndCommand(0, ticket);
  EXPECT_EQ(Acting(), Only(1));
  BeginCommand(1);
  Declare(1, {.penalty = wire::Penalty::kStoreFailed, .store_failed = true});
  EXPECT_EQ(Acting(), Only(2));
}

TEST_F(LeadershipOfALog, AStoppingReplicaLeadsIfNoOtherCan) {
  Disconnect(0, 2);
  Disconnect(1, 2);
  Become(1, Fitness::kAbsent);
  Become(0, Fitness::kAbsent);
  DeliverAll();
  EXPECT_EQ(LeaderSeenBy(0), 0U);
  EXPECT_TRUE(At(0).MayLead(replicas_[0]->placement));
}

TEST_F(LeadershipOfALog, ARestartDoesNotMoveEventualKeys) {
  Declare(0, {.penalty = wire::Penalty::kRestarted});
  EXPECT_EQ(Acting(), Only(1));
  for (const auto& replica : replicas_) replica->placement.linearizable = false;
  EXPECT_EQ(Acting(), Only(0));
}

TEST_F(LeadershipOfAKey, NeverOverlapsInAnyOrderOfEvents) {
  Random random(1);
  std::array<std::deque<uint64_t>, kReplicas> running;
  size_t begun = 0;
  for (int step = 0; step < 50'000; ++step) {
    const size_t i = random.Below(kReplicas);
    if (random.Chance(1, 40)) {
      const wire::Penalty penalty =
          random.Chance(1, 3) ? wire::Penalty::kSlow : wire::Penalty::kNone;
      BecomeWith(i, static_cast<Fitness>(random.Below(3)), penalty);
    } else if (!running[i].empty() && random.Chance(1, 3)) {
      At(i).End(running[i].front());
      running[i].pop_front();
      Advance(i);
    } else if (random.Chance(1, 5) && std::ranges::count(Acting(), i) > 0) {
      for (size_t other = 0; other < kReplicas; ++other) {
        ASSERT_TRUE(other == i || running[other].empty()) << "at step " << step;
      }
      running[i].push_back(BeginCommand(i));
      ++begun;
    } else {
      Deliver(random.Below(kReplicas), i);
    }
  }
  EXPECT_GT(begun, 500u);
}

TEST(LeadershipOfALargeRing, PassesOnALongReportOnlyOnceItsMemberHasHadTimeToConnect) {
  const MonotonicTime start{std::chrono::seconds(1)};
  Peers peers(NodeId{1, 1});
  Leadership leadership(&peers, 1);
  const std::vector<PeerIndex> members = {*peers.Meet({1, 2}), *peers.Meet({1, 3})};
  std::vector<wire::MemberReport> reports = {{.node = {1, 2}, .lacks = {NodeId{1, 3}}},
                                             {.node = {1, 3}}};
  for (uint64_t i = 0; i < 100; ++i) reports[1].lacks.push_back({2, i});
  for (size_t i = 0; i < members.size(); ++i) {
    peers.Up(members[i], start);
    leadership.Receive(start, members[i], {.life = 1, .reports = {reports[i]}});
  }
  const auto reports_sent_at = [&](MonotonicTime now) {
    std::vector<wire::Send> sends;
    leadership.Advance(now, members, &sends);
    return std::get<wire::LeaderNotice>(sends.at(0).message).reports.size();
  };
  EXPECT_EQ(reports_sent_at(start), 1U);
  EXPECT_EQ(reports_sent_at(start + std::chrono::seconds(3)), 2U);
}

}  // namespace
}  // namespace eddy::node
