// Quorums, fallback nodes and votes where several members are cores of one machine.
#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "node/cluster/decided.h"
#include "node/routing/topology.h"
#include "ring/machine.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

// The members are Bench::Peer(1), (2), ... in this order; each machine is a zone.
ring::Layout LayoutOfCores(const std::vector<std::string>& names) {
  ring::PlanRequest request;
  for (const std::string& name : names) {
    ring::Member member;
    member.id = Bench::Peer(request.members.size() + 1);
    member.name = name;
    member.zone = ring::MachineOf(name);
    member.doors.peer = 0;
    request.members.push_back(member);
  }
  return ring::PlanLayout(request)->layout;
}

// A key of bucket "b" whose three replicas include all of these, the first of them as its leader.
std::string KeyOwnedBy(const ring::Layout& layout, const std::vector<uint64_t>& peers) {
  for (int i = 0;; ++i) {
    const std::string key = "k" + std::to_string(i);
    std::vector<NodeId> owners;
    for (const auto owner : layout.PreferenceList(layout.PartitionOf(ring::TokenOf("b", key)), 3)) {
      owners.push_back(layout.member(owner).id);
    }
    const auto owns = [&](uint64_t peer) {
      return std::ranges::count(owners, Bench::Peer(peer)) > 0;
    };
    if (owners.front() == Bench::Peer(peers.front()) && std::ranges::all_of(peers, owns))
      return key;
  }
}

void ExpectUnavailable(Bench* bench, wire::ClientRequest request) {
  const uint64_t ticket = bench->Submit(std::move(request));
  // An edit is refused at the next tick.
  bench->Advance(std::chrono::milliseconds(1));
  const wire::ClientReply* reply = bench->Reply(ticket);
  ASSERT_NE(reply, nullptr);
  ASSERT_TRUE(reply->error.has_value());
  EXPECT_EQ(reply->error->code, Code::kUnavailable) << reply->error->text;
}

TEST(Machines, AnotherCoreOfAnOwnersMachineIsNoFallback) {
  Bench bench(LayoutOfCores({"a", "a.core2", "b", "b.core2", "c", "c.core2"}), {}, {});
  bench.GrantLeases();
  bench.Sync();
  for (uint64_t peer = 3; peer <= 6; ++peer) bench.PeerDown(Bench::Peer(peer));
  const std::string key = KeyOwnedBy(bench.layout(), {1});
  ExpectUnavailable(&bench, PutOf(key, "v"));
  ExpectUnavailable(&bench, GetOf(key));
}

TEST(Machines, EachOtherMachineGivesOneFallback) {
  const ring::Layout layout =
      LayoutOfCores({"a", "a.core2", "b", "b.core2", "c", "c.core2", "d", "d.core2"});
  Peers peers(Bench::Self());
  Topology topology(LayoutOf(1), &peers);
  topology.Follow(ring::LayoutHistory(layout));
  const Placement placement = topology.Place(ring::TokenOf("b", "k"), {}, {})->placement;
  ASSERT_EQ(placement.stand_ins.size(), 1u);
  std::set<std::string_view> machines{
      ring::MachineOf(layout.Find(peers.IdOf(placement.stand_ins[0]))->name)};
  for (const PeerIndex owner : placement.replicas) {
    machines.insert(ring::MachineOf(layout.Find(peers.IdOf(owner))->name));
  }
  EXPECT_EQ(machines.size(), 4u);
}

TEST(Machines, AWriteWaitsForASecondMachine) {
  Bench bench(LayoutOfCores({"a", "a.core2", "b"}), {}, {});
  bench.GrantLeases();
  const uint64_t ticket = bench.Submit(PutOf("k", "v"));
  bench.Sync();
  for (const uint64_t peer : {2u, 3u}) {
    EXPECT_EQ(bench.Reply(ticket), nullptr);
    const auto asked = bench.Sent<wire::WriteRequest>(Bench::Peer(peer));
    ASSERT_EQ(asked.size(), 1u);
    bench.Receive(Bench::Peer(peer), wire::WriteReply{.op = asked[0].op, .error = {}});
  }
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_FALSE(bench.Reply(ticket)->error.has_value());
}

TEST(Machines, AReadWaitsForASecondMachine) {
  Bench bench(LayoutOfCores({"a", "a.core2", "b"}), {}, {});
  bench.GrantLeases();
  const uint64_t ticket = bench.Submit(GetOf("k"));
  for (const uint64_t peer : {2u, 3u}) {
    EXPECT_EQ(bench.Reply(ticket), nullptr);
    for (const auto& asked : bench.Sent<wire::ReadRequest>(Bench::Peer(peer))) {
      wire::ReadReply reply;
      reply.op = asked.op;
      bench.Receive(Bench::Peer(peer), reply);
    }
  }
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_FALSE(bench.Reply(ticket)->error.has_value());
}

TEST(Machines, TwoOwnersOnOneOfTwoMachinesAreNoQuorum) {
  for (const BucketProperties& properties :
       {BucketProperties{}, {.consistency = Consistency::kLinearizable}}) {
    BucketTable buckets;
    ASSERT_TRUE(buckets.Set("b", properties).has_value());
    Bench bench(LayoutOfCores({"a", "a.core2", "b"}), {}, buckets);
    bench.GrantLeases();
    bench.Sync();
    bench.PeerDown(Bench::Peer(3));
    ExpectUnavailable(&bench, PutOf(KeyOwnedBy(bench.layout(), {1}), "v"));
  }
}

TEST(Machines, OneMachineByItselfCountsItsCores) {
  Bench bench(LayoutOfCores({"a", "a.core2", "a.core3"}), {}, {});
  bench.GrantLeases();
  wire::ClientRequest put = PutOf("k", "v");
  put.quorum.w = 2;
  const uint64_t ticket = bench.Submit(put);
  bench.Sync();
  EXPECT_EQ(bench.Reply(ticket), nullptr);
  const auto asked = bench.Sent<wire::WriteRequest>(Bench::Peer(2));
  ASSERT_EQ(asked.size(), 1u);
  bench.Receive(Bench::Peer(2), wire::WriteReply{.op = asked[0].op, .error = {}});
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_FALSE(bench.Reply(ticket)->error.has_value());
}

TEST(Machines, AVoteNeedsAMajorityOfTheMachines) {
  const ring::Layout layout = LayoutOfCores({"a", "a.core2", "a.core3", "b", "c"});
  const std::set<NodeId> large{Bench::Peer(1), Bench::Peer(2), Bench::Peer(3)};
  const std::set<NodeId> small{Bench::Peer(4), Bench::Peer(5)};
  const cluster::Decided decided{.newest = layout};
  EXPECT_FALSE(decided.IsQuorum(large));
  EXPECT_TRUE(decided.IsQuorum(small));
}

}  // namespace
}  // namespace eddy::node
