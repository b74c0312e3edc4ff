// What membership and gossip cost in a large cluster. EDDY_RING_MEMBERS=300 prints the figures for
// that size.
#include "tests/simulator/tests/large_ring.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>

#include <fmt/core.h>
#include <gtest/gtest.h>

namespace eddy::sim {
namespace {

constexpr std::chrono::seconds kGossipRound{30};  // the period of full exchanges
constexpr std::chrono::minutes kRingChangeMax{10};

size_t WantedRingSize(size_t otherwise) {
  const char* const wanted = std::getenv("EDDY_RING_MEMBERS");  // NOLINT(concurrency-mt-unsafe)
  return wanted != nullptr ? std::stoul(wanted) : otherwise;
}

bool HasSettledWith(const LargeRing& members, size_t size) {
  const ring::Layout& newest = members.layouts().newest();
  return newest.version() > 1 && newest.members().size() == size &&
         std::ranges::none_of(newest.members(), &ring::Member::leaving) &&
         members.AllAgree([&](const cluster::Cluster& each) {
           return each.layouts()->oldest().version() == newest.version() && each.orders().empty();
         });
}

// Prints the figures, and returns the bytes of the join.
uint64_t MeasureRing(size_t size) {
  LargeRing members({.members = size - 1});
  members.Run(kGossipRound);
  members.TakeCost();
  members.Run(kGossipRound);
  const uint64_t idle =
      members.TakeCost().bytes / (size - 1) / static_cast<uint64_t>(kGossipRound.count());
  members.StartJoiner();
  EXPECT_TRUE(members.RunUntil(kRingChangeMax, [&] { return HasSettledWith(members, size); }));
  const LargeRing::Cost join = members.TakeCost();
  members.SetDown({size - 1});
  EXPECT_TRUE(members.RunUntil(kGossipRound, [&] {
    return members.AllAgree([&](const cluster::Cluster& each) {
      const gossip::MemberState* const state = each.swim()->Find(LargeRing::IdOf(size - 1));
      return state != nullptr && state->liveness == gossip::Liveness::kDead;
    });
  }));
  fmt::print("{} members: idle {} B/s each; a join {} kB in all, {} ms; a death known in {} ms\n",
             size, idle, join.bytes / 1000, join.time.count(), members.TakeCost().time.count());
  return join.bytes;
}

// A thirtieth of the members join and as many leave. A hundredth are down, others every minute.
// False: that has not ended in time.
bool MeasureChurn(size_t size) {
  constexpr std::chrono::minutes kOutage{1};
  const size_t changes = std::max<size_t>(size / 30, 1);
  const size_t absent = std::max<size_t>(size / 100, 1);
  LargeRing members(
      {.members = size, .partition_bits = static_cast<unsigned>(std::bit_width(4 * size))});
  members.Run(std::chrono::seconds(5));
  members.TakeCost();
  size_t next_down = 1;
  const auto change_outage = [&] {
    std::set<size_t> down;
    while (down.size() < absent) down.insert(1 + next_down++ % (size - changes - 1));
    members.SetDown(down);
  };
  change_outage();
  for (size_t i = 0; i < changes; ++i) {
    members.StartJoiner();
    members.OrderLeave(size - 1 - i);
  }
  bool has_ended = false;
  for (int outage = 0; !has_ended && outage * kOutage < kRingChangeMax; ++outage) {
    if (outage > 0) change_outage();
    has_ended = members.RunUntil(kOutage, [&] { return HasSettledWith(members, size); });
    const auto states = members.layouts().table().states();
    const auto waits = [&](const ring::PartitionState& state) {
      return state.serving < members.layouts().newest().version();
    };
    fmt::print("minute {}: {} of {} partitions have not switched\n", outage + 1,
               std::ranges::count_if(states, waits), states.size());
  }
  const LargeRing::Cost cost = members.TakeCost();
  fmt::print("{} members: {} after {} ms and {} kB\n", size, has_ended ? "ended" : "not ended",
             cost.time.count(), cost.bytes / 1000);
  return has_ended;
}

TEST(LargeRings, TheTrafficOfAJoinIsAtMostQuadratic) {
  const size_t size = WantedRingSize(48);
  constexpr size_t kBaseSize = 12;
  EXPECT_LE(MeasureRing(size) / (size * size), MeasureRing(kBaseSize) / (kBaseSize * kBaseSize));
}

TEST(LargeRings, MembersThatStartTogetherSendEachOtherLittle) {
  constexpr size_t kSize = 64;
  LargeRing members({.members = kSize});
  members.Run(std::chrono::seconds(3));
  EXPECT_LE(members.TakeCost().bytes / (kSize * kSize), 64 << 10);
}

TEST(LargeRings, MembersComeAndGoWhileSomeAreAlwaysDown) {
  EXPECT_TRUE(MeasureChurn(WantedRingSize(30)));
}

}  // namespace
}  // namespace eddy::sim
