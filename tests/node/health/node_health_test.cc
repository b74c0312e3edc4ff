#include "node/health/node_health.h"

#include <array>
#include <chrono>
#include <span>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class HealthOfANode : public ::testing::Test {
 protected:
  HealthOfANode() {
    peers_.fill({.times = {.sync = milliseconds(2), .round_trip = milliseconds(1)},
                 .round_trip = milliseconds(1)});
  }

  wire::Penalty PenaltyAfter(Duration time, Duration late_by = {}) {
    for (const MonotonicTime until = now_ + time; now_ < until;) {
      now_ += milliseconds(100);
      ++store_.syncs;
      health_.NoteStore(store_);
      health_.Tick(now_, late_by, peers_);
    }
    return health_.penalty();
  }

  NodeHealth health_;
  StoreState store_{.last_sync = milliseconds(2)};
  std::array<NodeHealth::Peer, 2> peers_;
  MonotonicTime now_{seconds(1)};
};

TEST_F(HealthOfANode, APenaltyDoublesUpToItsLimitAndAQuietHourResetsIt) {
  for (const int length : {30, 60, 120, 240, 480, 960, 960}) {
    health_.Penalise(now_, wire::Penalty::kCutOff);
    EXPECT_EQ(PenaltyAfter(seconds(length - 1)), wire::Penalty::kCutOff);
    EXPECT_EQ(PenaltyAfter(seconds(1)), wire::Penalty::kNone);
  }
  PenaltyAfter(NodeHealth::kForgetsAfter);
  health_.Penalise(now_, wire::Penalty::kCutOff);
  EXPECT_EQ(PenaltyAfter(NodeHealth::kPenaltyMin), wire::Penalty::kNone);
}

TEST_F(HealthOfANode, ALastingFailureCountsOnceAndCannotBePardoned) {
  store_.has_error = true;
  PenaltyAfter(seconds(100));
  health_.Pardon();
  EXPECT_EQ(health_.penalty(), wire::Penalty::kStoreFailed);
  store_.has_error = false;
  EXPECT_EQ(PenaltyAfter(seconds(29)), wire::Penalty::kStoreFailed);
  EXPECT_FALSE(health_.store_failed());
  EXPECT_EQ(PenaltyAfter(seconds(1)), wire::Penalty::kNone);
}

TEST_F(HealthOfANode, AnOutdatedDiskCountsAsFailedUntilItHasCaughtUp) {
  health_.NoteOutdatedDisk(true);
  EXPECT_EQ(PenaltyAfter(seconds(100)), wire::Penalty::kStoreFailed);
  EXPECT_TRUE(health_.store_failed());
  health_.NoteOutdatedDisk(false);
  EXPECT_EQ(PenaltyAfter(NodeHealth::kPenaltyMin), wire::Penalty::kNone);
}

TEST_F(HealthOfANode, ALongSyncIsAFailureUnlessThePeersSyncsLagToo) {
  store_.syncing_for = NodeHealth::kSyncHangsAfter;
  peers_[0].times.sync_lags = true;
  EXPECT_EQ(PenaltyAfter(seconds(1)), wire::Penalty::kNone);
  peers_[0].times.sync_lags = false;
  EXPECT_EQ(PenaltyAfter(seconds(1)), wire::Penalty::kStoreFailed);
  EXPECT_TRUE(health_.store_failed());
}

TEST_F(HealthOfANode, ALongSyncIsAFailureOnlyLaterIfEveryVoteNeedsThisNode) {
  const auto has_failed_after = [&](Duration syncing_for) {
    health_.NoteStore({.syncing_for = syncing_for});
    health_.Tick(now_, {}, std::span(peers_).first(1));
    return health_.store_failed();
  };
  EXPECT_FALSE(has_failed_after(seconds(4)));
  EXPECT_TRUE(has_failed_after(NodeHealth::kSyncSurelyHangsAfter));
}

TEST_F(HealthOfANode, IsSlowByItsNetworkButNotByOneLinkOrItsOwnLoad) {
  peers_[0].round_trip = milliseconds(200);
  EXPECT_EQ(PenaltyAfter(seconds(20)), wire::Penalty::kNone);
  peers_[1].round_trip = milliseconds(200);
  EXPECT_EQ(PenaltyAfter(seconds(20), milliseconds(100)), wire::Penalty::kNone);
  EXPECT_EQ(PenaltyAfter(seconds(4)), wire::Penalty::kNone);
  EXPECT_EQ(PenaltyAfter(seconds(4)), wire::Penalty::kSlow);
}

TEST_F(HealthOfANode, IsSlowIfOnlyItsOwnSyncsKeepStalling) {
  for (const int shared : {5, 0}) {
    for (NodeHealth::Peer& peer : peers_)
      peer.times.stalls = wire::StallTimes{.syncs = seconds(shared)};
    for (int i = 0; i < 12; ++i) {
      store_.syncing_for = milliseconds(500);
      PenaltyAfter(milliseconds(500));
      store_.syncing_for = {};
      PenaltyAfter(milliseconds(500));
    }
    EXPECT_EQ(health_.penalty(), shared > 0 ? wire::Penalty::kNone : wire::Penalty::kSlow);
  }
}

TEST_F(HealthOfANode, IsSlowIfItAloneKeepsWaitingForAProcessor) {
  Duration used{};
  const auto penalty_after_late_ticks = [&](Duration work, Duration lost_by_peers) {
    constexpr Duration kLateBy = milliseconds(300);
    for (NodeHealth::Peer& peer : peers_)
      peer.times.stalls = wire::StallTimes{.loop = lost_by_peers};
    for (int i = 0; i < 30; ++i) {
      health_.NoteCpuTime(used += work);
      health_.Tick(now_ += milliseconds(100), {}, peers_);
      health_.NoteCpuTime(used);
      health_.Tick(now_ += kLateBy, kLateBy, peers_);
    }
    return health_.penalty();
  };
  EXPECT_EQ(penalty_after_late_ticks(milliseconds(50), {}), wire::Penalty::kNone) << "its own load";
  EXPECT_EQ(penalty_after_late_ticks(milliseconds(1), seconds(3)), wire::Penalty::kNone);
  EXPECT_EQ(penalty_after_late_ticks(milliseconds(1), {}), wire::Penalty::kSlow);
}

TEST_F(HealthOfANode, StallsThatComeAndGoAreOneFault) {
  for (const bool stall : {true, false, true, false, true, false}) {
    health_.NoteLinksStall(stall);
    EXPECT_EQ(PenaltyAfter(seconds(10)), wire::Penalty::kSlow);
    EXPECT_EQ(health_.WasJustSlow(now_), stall);
  }
  EXPECT_EQ(PenaltyAfter(seconds(20)), wire::Penalty::kNone);
}

TEST_F(HealthOfANode, IsSlowByItsDiskOnlyIfThePeersDisksAreQuick) {
  store_.last_sync = peers_[0].times.sync = milliseconds(100);
  EXPECT_EQ(PenaltyAfter(seconds(20)), wire::Penalty::kNone);
  peers_[0].times.sync = milliseconds(2);
  EXPECT_EQ(PenaltyAfter(seconds(6)), wire::Penalty::kSlow);
}

}  // namespace
}  // namespace eddy::node
