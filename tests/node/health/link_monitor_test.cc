#include "node/health/link_monitor.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// By default both links stall for the first 400 ms of every second, and nothing explains that.
struct LinksOfANode : ::testing::Test {
  LinksOfANode() {
    for (const uint64_t number : {1U, 2U}) peers.Up(*peers.Meet(NodeId{1, number}));
  }

  void Step(PeerIndex peer) {
    const Duration phase = now.time_since_epoch() % seconds(1);
    const Duration stall = stalls[peer.value - 1];
    if (phase == Duration{}) {
      monitor.NoteNotice(now, peer, times, stall);
      const auto elapsed = static_cast<uint64_t>(now.time_since_epoch() / seconds(1));
      monitor.NoteUse(now, peer, {.is_relayed = is_relayed, .bytes = elapsed * bytes_per_second},
                      true);
    }
    if (answers_requests) peers.Took(peer, Work::kWrite, stall, now);
    if (phase >= stall) monitor.NotePong(now, peer, TagOfLastPing(peer));
  }
  NodeId TagOfLastPing(PeerIndex peer) const {
    const auto last =
        std::ranges::find(pings.rbegin(), pings.rend(), peers.IdOf(peer), &wire::Send::to);
    return last == pings.rend() ? NodeId() : std::get<wire::FailureNotice>(last->message).node;
  }
  // Whether the node was at fault at any moment.
  bool IsBlamedWithin(Duration time) {
    bool is_blamed = false;
    for (const MonotonicTime until = now + time; now < until; now += milliseconds(10)) {
      Step({1});
      Step({2});
      monitor.Tick(now, late_by, &pings);
      is_blamed |= monitor.is_at_fault();
    }
    return is_blamed;
  }

  Peers peers{NodeId{1, 9}};
  LinkMonitor monitor{&peers};
  MonotonicTime now{seconds(1)};
  std::vector<wire::Send> pings;
  std::array<Duration, 2> stalls = {milliseconds(400), milliseconds(400)};
  wire::NodeTimes times{.stalls = wire::StallTimes()};
  Duration late_by{};
  uint64_t bytes_per_second = 0;
  bool is_relayed = false;
  bool answers_requests = false;
};

TEST_F(LinksOfANode, RecurringStallsAreItsFaultAndPingsEndWithThem) {
  EXPECT_FALSE(IsBlamedWithin(seconds(5)));
  EXPECT_TRUE(IsBlamedWithin(seconds(5)));
  EXPECT_FALSE(monitor.VerdictOn({1}).is_lossy);
  stalls = {};
  IsBlamedWithin(seconds(10));
  pings.clear();
  EXPECT_FALSE(IsBlamedWithin(seconds(10)));
  EXPECT_TRUE(pings.empty());
}

TEST_F(LinksOfANode, OneLinkThatStallsIsLossyUnlessItsPeerIsAtFault) {
  stalls[1] = {};
  EXPECT_FALSE(IsBlamedWithin(seconds(20)));
  EXPECT_TRUE(monitor.VerdictOn({1}).is_lossy);
  EXPECT_FALSE(monitor.VerdictOn({2}).is_lossy);
  times.stalls->links = seconds(4);
  IsBlamedWithin(seconds(2));
  EXPECT_FALSE(monitor.VerdictOn({1}).is_lossy);
}

TEST_F(LinksOfANode, AConstantDelayMakesNoLinkLossyAfterAPingWasAnsweredTwice) {
  constexpr milliseconds kDelay{200};
  std::multimap<MonotonicTime, std::pair<PeerIndex, NodeId>> pongs;
  bool has_repeated = false;
  for (const MonotonicTime until = now + seconds(20); now < until; now += milliseconds(10)) {
    if (now.time_since_epoch() % seconds(1) == Duration{}) {
      for (const PeerIndex peer : {PeerIndex{1}, PeerIndex{2}})
        monitor.NoteNotice(now, peer, times, kDelay);
    }
    monitor.Tick(now, {}, &pings);
    for (const wire::Send& ping : std::exchange(pings, {})) {
      const std::pair pong(*peers.Find(ping.to), std::get<wire::FailureNotice>(ping.message).node);
      pongs.emplace(now + kDelay, pong);
      if (!std::exchange(has_repeated, true)) pongs.emplace(now + kDelay + milliseconds(120), pong);
    }
    while (!pongs.empty() && pongs.begin()->first <= now) {
      const auto [peer, tag] = pongs.extract(pongs.begin()).mapped();
      monitor.NotePong(now, peer, tag);
    }
    ASSERT_FALSE(monitor.VerdictOn({1}).is_lossy || monitor.VerdictOn({2}).is_lossy);
  }
  EXPECT_TRUE(monitor.is_at_fault());
}

TEST_F(LinksOfANode, OneOutageIsNoSickness) {
  stalls.fill(seconds(1));
  EXPECT_FALSE(IsBlamedWithin(seconds(8)));
  stalls = {};
  EXPECT_FALSE(IsBlamedWithin(seconds(20)));
}

TEST_F(LinksOfANode, StallsOfAllLinksBlameNoNode) {
  times.stalls->links = seconds(3);
  EXPECT_FALSE(IsBlamedWithin(seconds(30)));
}

TEST_F(LinksOfANode, BusyPeersExplainStalls) {
  times.stalls->loop = seconds(3);
  EXPECT_FALSE(IsBlamedWithin(seconds(30)));
}

TEST_F(LinksOfANode, ItsOwnLoadExplainsStalls) {
  late_by = milliseconds(100);
  EXPECT_FALSE(IsBlamedWithin(seconds(30)));
}

TEST_F(LinksOfANode, LargeValuesExplainStalls) {
  bytes_per_second = 10'000'000;
  EXPECT_FALSE(IsBlamedWithin(seconds(30)));
}

TEST_F(LinksOfANode, ARelayExplainsStalls) {
  is_relayed = true;
  EXPECT_FALSE(IsBlamedWithin(seconds(30)));
}

TEST_F(LinksOfANode, AQueueThatMovesIsNoStall) {
  answers_requests = true;
  EXPECT_FALSE(IsBlamedWithin(seconds(30)));
}

TEST_F(LinksOfANode, OlderPeersAreNotMeasured) {
  times.stalls.reset();
  EXPECT_FALSE(IsBlamedWithin(seconds(30)));
}

}  // namespace
}  // namespace eddy::node
