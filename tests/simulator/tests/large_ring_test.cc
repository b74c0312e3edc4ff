// What membership and gossip cost in a large cluster. The members are cluster::Cluster alone, with
// no data, on a network that loses nothing. EDDY_RING_MEMBERS=300 prints the figures for that size.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/check.h"
#include "node/cluster/cluster.h"
#include "ring/planner.h"
#include "wire/codec.h"

namespace eddy::sim {
namespace {

class LargeRing {
 public:
  static constexpr std::chrono::milliseconds kStep{50};

  explicit LargeRing(size_t size) {
    ring::PlanRequest request;
    for (size_t i = 0; i < size; ++i) request.members.push_back(MemberAt(i));
    const std::string layouts = ring::LayoutHistory(ring::PlanLayout(request)->layout).Encode();
    for (size_t i = 0; i < size; ++i) Start(layouts);
    for (size_t i = 0; i < size; ++i) ConnectToEarlier(i);
  }

  // Each of these returns when every member knows the result.
  void Join() {
    const size_t joiner = members_.size();
    Start("");
    Connect(joiner, 0);
    RunUntil([](const cluster::Cluster& each) { return each.layouts() != nullptr; });
    ConnectToEarlier(joiner);
    RunUntil([](const cluster::Cluster& each) { return each.layouts()->oldest().version() == 2; });
  }
  void KillLast() {
    const NodeId dead = members_.back().id();
    members_.pop_back();
    RunUntil([&](const cluster::Cluster& each) {
      const gossip::MemberState* const state = each.swim()->Find(dead);
      return state != nullptr && state->liveness == gossip::Liveness::kDead;
    });
  }
  void Idle(std::chrono::seconds length) {
    for (auto steps = length / kStep; steps > 0; --steps) Step();
  }

  struct Cost {
    uint64_t bytes = 0;
    std::chrono::milliseconds time{};
  };
  // Since the last call.
  Cost TakeCost() { return std::exchange(cost_, Cost()); }

 private:
  static ring::Member MemberAt(size_t index) {
    ring::Member member;
    member.id = NodeId{1, index};
    member.name = fmt::format("n{}", index);
    member.doors.host = std::to_string(index);
    return member;
  }

  void Start(const std::string& layouts) {
    const ring::Member self = MemberAt(members_.size());
    cluster::Options options;
    options.cluster = "large";
    options.founder = false;
    storage::Identity identity;
    identity.node = self.id;
    identity.layouts = layouts;
    members_.emplace_back(options, self, identity, Random(members_.size() + 1));
  }
  void Connect(size_t one, size_t other) {
    members_[one].PeerUp(now_, members_[other].id());
    members_[other].PeerUp(now_, members_[one].id());
    for (const size_t sender : {one, other, one}) Perform(sender);
  }
  void ConnectToEarlier(size_t index) {
    for (size_t other = 0; other < index; ++other) Connect(index, other);
  }

  template <class Condition>
  void RunUntil(Condition holds) {
    for (int steps = 0; !std::ranges::all_of(members_, holds); ++steps) {
      CHECK(steps * kStep < std::chrono::minutes(5));
      Step();
    }
  }
  void Step() {
    now_.monotonic += kStep;
    now_.wall += kStep;
    cost_.time += kStep;
    for (cluster::Cluster& member : members_) {
      member.Tick(now_);
      const ring::LayoutHistory* const layouts = member.layouts();
      if (layouts == nullptr) continue;
      member.Follow({.progress = {.acked = layouts->newest().version(),
                                  .synced = layouts->AckedByAll(),
                                  .reading = layouts->SyncedByAll()}});
    }
    for (size_t i = 0; i < members_.size(); ++i) Perform(i);
  }

  void Perform(size_t index) {
    cluster::Cluster& member = members_[index];
    cluster::Effects effects;
    member.TakeEffects(&effects);
    for (const storage::StoreVerb& verb : effects.verbs) {
      member.Complete(now_, {.id = verb.id, .record = std::string()});
    }
    for (wire::Send& send : effects.sends) {
      std::string frame;
      CHECK(encoder_.AppendPeerMessage(send.message, &frame).has_value());
      std::move(send).Unfold([&](NodeId to, wire::PeerMessage&& message) {
        cost_.bytes += frame.size();
        if (to.low < members_.size())
          members_[to.low].Receive(now_, member.id(), std::move(message));
      });
    }
    for (const gossip::SendPacket& packet : effects.packets) {
      cost_.bytes += packet.bytes.size();
      const size_t to = std::stoul(packet.to.host);
      if (to >= members_.size()) continue;
      members_[to].ReceivePacket(now_, {std::to_string(index), packet.to.port}, packet.bytes);
    }
  }

  std::deque<cluster::Cluster> members_;
  wire::Encoder encoder_;
  Now now_{.monotonic = MonotonicTime() + std::chrono::hours(1),
           .wall = WallTime() + std::chrono::hours(1)};
  Cost cost_;
};

// Prints the figures, and returns the bytes of the join.
uint64_t MeasureRing(size_t size) {
  constexpr std::chrono::seconds kIdle{30};  // gossip's period of full exchanges
  LargeRing members(size - 1);
  members.Idle(kIdle);
  members.TakeCost();
  members.Idle(kIdle);
  const uint64_t idle =
      members.TakeCost().bytes / (size - 1) / static_cast<uint64_t>(kIdle.count());
  members.Join();
  const LargeRing::Cost join = members.TakeCost();
  members.KillLast();
  fmt::print("{} members: idle {} B/s each; a join {} kB in all, {} ms; a death known in {} ms\n",
             size, idle, join.bytes / 1000, join.time.count(), members.TakeCost().time.count());
  return join.bytes;
}

TEST(LargeRings, TheTrafficOfAJoinIsAtMostQuadratic) {
  const char* const wanted = std::getenv("EDDY_RING_MEMBERS");  // NOLINT(concurrency-mt-unsafe)
  const size_t size = wanted != nullptr ? std::stoul(wanted) : 48;
  constexpr size_t kBaseSize = 12;
  EXPECT_LE(MeasureRing(size) / (size * size), MeasureRing(kBaseSize) / (kBaseSize * kBaseSize));
}

}  // namespace
}  // namespace eddy::sim
