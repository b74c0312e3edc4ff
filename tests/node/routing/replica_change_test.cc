// Whom the move of a partition needs.
#include "node/routing/replica_change.h"

#include <cstdint>
#include <set>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

bool CoversChange(const ReplicaChange& change, const std::set<uint16_t>& done,
                  const std::set<uint16_t>& removed = {}) {
  return change.IsCovered([&](PeerIndex peer) { return !removed.contains(peer.value); },
                          [&](PeerIndex peer) { return done.contains(peer.value); });
}

TEST(ReplicaChange, NeedsTheLeaverAndAMajority) {
  const ReplicaChange change{.n = {}, .from = {{1}, {2}, {3}}, .to = {{4}, {2}, {3}}};
  EXPECT_TRUE(CoversChange(change, {1, 2}));
  EXPECT_FALSE(CoversChange(change, {2, 3}));
  EXPECT_FALSE(CoversChange(change, {1}));
}

TEST(ReplicaChange, NeedsAllSurvivorsOfARemoval) {
  const ReplicaChange change{.n = {}, .from = {{1}, {2}, {3}}, .to = {{4}, {2}, {3}}};
  EXPECT_TRUE(CoversChange(change, {2, 3}, {1}));
  EXPECT_FALSE(CoversChange(change, {2}, {1}));
  EXPECT_TRUE(CoversChange(change, {}, {1, 2, 3}));
}

TEST(ReplicaChange, ReplicasThatStayCopyOnlyIfTheListShrinksOrTheZonesNarrow) {
  const ReplicaChange grows{.n = {}, .from = {{1}, {2}}, .to = {{1}, {2}, {3}}};
  EXPECT_FALSE(grows.MustCopy({1}));
  EXPECT_TRUE(grows.MustCopy({3}));
  const ReplicaChange shrinks{.n = {}, .from = grows.to, .to = grows.from};
  EXPECT_TRUE(shrinks.MustCopy({1}));
  EXPECT_FALSE(shrinks.MustCopy({3}));
  const ReplicaChange narrows{.n = {}, .from = {{1}, {2}}, .to = {{1}, {3}}, .narrows_zones = true};
  EXPECT_TRUE(narrows.MustCopy({1}));
  EXPECT_FALSE(narrows.MustCopy({2}));
}

}  // namespace
}  // namespace eddy::node
