#include "server/peers/route_policy.h"

#include <optional>
#include <set>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::server {
namespace {

// A policy in a network without delays, ticked at random intervals.
struct RouteWorld {
  using Route = RoutePolicy::Route;

  RouteWorld(uint64_t seed, Route first) : random(seed), spread(random.Next()) { Take(first); }

  void Take(Route next) { policy.SetRoute(route = next); }
  void Step() {
    now += std::chrono::milliseconds(random.Between(1, 50));
    if (sends) policy.NoteSent();
    const RoutePolicy::Steps steps = policy.Tick(now);
    if (steps.ping) ++pings;
    if (steps.ping && (direct_works || route == Route::kTunnel))
      policy.NotePingAnswered(round_trip);
    if (steps.probe && direct_works) policy.NoteProbeAnswered(now);
    if (steps.leave && direct_works) Take(Route::kDirect);
    if (!steps.search) return;
    ++searches;
    const NodeId relay = policy.ChooseRelay(now, relays, spread);
    if (!reaching.contains(relay) || !policy.NoteReached(now, relay)) return;
    opened.insert(relay);
    if (tunnels_work) Take(Route::kTunnel);
  }
  // The time until the route changes, if it does so within that many milliseconds.
  std::optional<Duration> Run(uint64_t ms) {
    const MonotonicTime began = now;
    for (const Route before = route; route == before; Step()) {
      if (now - began >= std::chrono::milliseconds(ms)) return std::nullopt;
    }
    return now - began;
  }

  Random random;
  uint64_t spread;
  RoutePolicy policy;
  Route route = Route::kNone;
  MonotonicTime now;
  std::vector<NodeId> relays = {{0, 1}, {0, 2}, {0, 3}, {0, 4}};
  std::set<NodeId> reaching{relays.begin(), relays.end()};
  bool sends = true;
  Duration round_trip{};
  bool direct_works = false;
  bool tunnels_work = true;
  int pings = 0;
  int searches = 0;
  std::set<NodeId> opened;
};

void ForRouteSeeds(RoutePolicy::Route first, void (*check)(RouteWorld&)) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    RouteWorld world(seed, first);
    check(world);
  }
}

TEST(RoutePolicy, AHealthyLinkNeedsNoRelayAndAnIdleOneNoPing) {
  ForRouteSeeds(RoutePolicy::Route::kDirect, [](RouteWorld& world) {
    world.direct_works = true;
    world.sends = false;
    EXPECT_FALSE(world.Run(10'000));
    EXPECT_EQ(world.pings, 0);
    world.sends = true;
    EXPECT_FALSE(world.Run(10'000));
    EXPECT_EQ(world.searches, 0);
  });
}

TEST(RoutePolicy, ATunnelIsNeededOnlyWhileProbesFail) {
  ForRouteSeeds(RoutePolicy::Route::kTunnel, [](RouteWorld& world) {
    for (const bool works : {false, true, false}) {
      world.direct_works = works;
      EXPECT_FALSE(world.Run(5'000));
      EXPECT_EQ(world.policy.NeedsTunnel(), !works);
    }
  });
}

TEST(RoutePolicy, ASilentLinkGetsTheOnlyRelayThatReachesThePeer) {
  ForRouteSeeds(RoutePolicy::Route::kDirect, [](RouteWorld& world) {
    world.reaching = {world.relays[world.random.Below(world.relays.size())]};
    EXPECT_GE(world.Run(3'500), RoutePolicy::kSilentFor);
  });
}

TEST(RoutePolicy, APeerThatReturnsHasASecondToConnectDirectly) {
  for (const auto route : {RoutePolicy::Route::kNone, RoutePolicy::Route::kDirect}) {
    ForRouteSeeds(route, [](RouteWorld& world) {
      EXPECT_FALSE(world.Run(900));
      world.reaching.clear();
      EXPECT_FALSE(world.Run(world.random.Between(2'000, 20'000)));
      world.reaching.insert(world.relays.begin(), world.relays.end());
      EXPECT_GE(world.Run(2'000), RoutePolicy::kReachedFor);
    });
  }
}

TEST(RoutePolicy, OnlyALinkThatStaysSlowGetsATunnel) {
  ForRouteSeeds(RoutePolicy::Route::kDirect, [](RouteWorld& world) {
    world.direct_works = true;
    world.round_trip = 2 * RoutePolicy::kRoundTripMax;
    EXPECT_FALSE(world.Run(1'500));
    world.round_trip = RoutePolicy::kRoundTripMax;
    EXPECT_FALSE(world.Run(10'000));
    world.round_trip *= 2;
    EXPECT_TRUE(world.Run(3'500));
  });
}

TEST(RoutePolicy, OnlyALinkThatKeepsBreakingGetsATunnel) {
  ForRouteSeeds(RoutePolicy::Route::kDirect, [](RouteWorld& world) {
    world.direct_works = true;
    for (const uint64_t life_ms : {3'000U, 200U}) {
      EXPECT_TRUE(world.opened.empty());
      for (int i = 0; i < 20 && !world.Run(life_ms); ++i) {
        world.Take(RoutePolicy::Route::kNone);
        world.Take(RoutePolicy::Route::kDirect);
      }
    }
    EXPECT_EQ(world.route, RoutePolicy::Route::kTunnel);
  });
}

TEST(RoutePolicy, NeitherACancelledDialNorTheEndOfATunnelIsACloseByThePeer) {
  RoutePolicy policy;
  for (const auto route : {RoutePolicy::Route::kTunnel, RoutePolicy::Route::kDirect}) {
    policy.SetRoute(route);
    EXPECT_FALSE(policy.IsCloseByPeer());
    policy.NoteHeard();
    EXPECT_EQ(policy.IsCloseByPeer(), route == RoutePolicy::Route::kDirect);
  }
}

TEST(RoutePolicy, TriesEveryRelayIfTunnelsFail) {
  ForRouteSeeds(RoutePolicy::Route::kNone, [](RouteWorld& world) {
    world.tunnels_work = false;
    world.Run(7'000);
    EXPECT_EQ(world.opened, world.reaching);
  });
}

TEST(RoutePolicy, ReturnsOnlyAfterThirtySecondsWithoutAFailure) {
  ForRouteSeeds(RoutePolicy::Route::kTunnel, [](RouteWorld& world) {
    for (int flap = 0; flap < 3; ++flap) {
      world.direct_works = true;
      EXPECT_FALSE(world.Run(world.random.Between(1, 29'000)));
      world.direct_works = false;
      EXPECT_FALSE(world.Run(world.random.Between(2'100, 10'000)));
    }
    world.direct_works = true;
    EXPECT_GE(world.Run(35'000), RoutePolicy::kReturnAfter);
  });
}

}  // namespace
}  // namespace eddy::server
