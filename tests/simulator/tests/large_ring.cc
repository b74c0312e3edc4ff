#include "tests/simulator/tests/large_ring.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include <fmt/core.h>

#include "base/check.h"
#include "node/node.h"
#include "ring/planner.h"
#include "storage/memory_engine.h"
#include "storage/store.h"

namespace eddy::sim {

namespace {

constexpr std::chrono::milliseconds kLargeRingStep{50};

ring::Member LargeRingMember(size_t index) {
  ring::Member member;
  member.id = LargeRing::IdOf(index);
  member.name = fmt::format("n{}", index);
  member.zone = fmt::format("z{}", index % 3);
  member.doors.host = std::to_string(index);
  return member;
}

}  // namespace

struct LargeRing::Member {
  Member(const Options& ring, size_t index, const std::string& layouts)
      : trees({.partition_bits = ring.partition_bits, .replicas_of = [](std::string_view) {
                 return node::BucketProperties().replicas().tree();
               }}) {
    Random random(index + 1);
    const ring::Member self = LargeRingMember(index);
    auto identity = storage::OpenIdentity(&engine, {.cluster = "large", .node = self.id}, &random);
    identity->layouts = layouts;
    store.emplace(&engine, identity->lease, &trees);
    cluster.emplace(
        cluster::Options{
            .cluster = "large", .founder = false, .partition_bits = ring.partition_bits},
        self, *identity, random.Fork());
    node::NodeOptions options;
    options.partition_bits = ring.partition_bits;
    options.anti_entropy_period = options.reap_after = Duration{};
    node.emplace(options, node::BucketTable(), self, cluster->View(), *identity, random);
  }

  void Execute(Now now, std::vector<storage::StoreVerb>* verbs) {
    if (verbs->empty()) return;
    std::vector<storage::StoreResult> results;
    for (storage::StoreVerb& verb : *verbs) {
      CHECK(store->Execute(&verb, storage::Tier::kDisk, &results));
    }
    const uint64_t commit = store->Commit(&results);
    store->Synced(commit, engine.Sync(), &results);
    for (storage::StoreResult& result : results) {
      if (cluster::Cluster::IsMine(result.id)) {
        cluster->Complete(now, result);
      } else {
        node->Complete(now, std::move(result));
      }
    }
  }

  storage::MemoryEngine engine;
  storage::TreeKeeper trees;
  std::optional<storage::Store> store;
  std::optional<cluster::Cluster> cluster;
  std::optional<node::Node> node;
  bool is_connected = false;  // to all others that are
  uint64_t views = 0;         // that the node has got
};

LargeRing::LargeRing(const Options& options) : options_(options) {
  ring::PlanRequest request{.partition_bits = options.partition_bits};
  for (size_t i = 0; i < options.members; ++i) request.members.push_back(LargeRingMember(i));
  const std::string layouts = ring::LayoutHistory(ring::PlanLayout(request)->layout).Encode();
  for (size_t i = 0; i < options.members; ++i) Start(layouts);
}

LargeRing::~LargeRing() = default;

const ring::LayoutHistory& LargeRing::layouts() const { return *members_[0]->cluster->layouts(); }

bool LargeRing::AllAgree(const std::function<bool(const cluster::Cluster&)>& holds) const {
  return std::ranges::all_of(layouts().newest().members(), [&](const ring::Member& member) {
    const cluster::Cluster& its = *members_[member.id.low]->cluster;
    return down_.contains(member.id.low) || (its.layouts() != nullptr && holds(its));
  });
}

void LargeRing::Start(const std::string& layouts) {
  members_.push_back(std::make_unique<Member>(options_, members_.size(), layouts));
  if (!layouts.empty()) Connect(members_.size() - 1);
}

void LargeRing::StartJoiner() {
  Start("");
  const size_t joiner = members_.size() - 1;
  // Like eddyd, it knows only its seed until it has a layout.
  members_[0]->cluster->PeerUp(now_, IdOf(joiner));
  members_[0]->node->PeerUp(now_, IdOf(joiner));
  members_[joiner]->cluster->PeerUp(now_, IdOf(0));
  members_[joiner]->node->PeerUp(now_, IdOf(0));
}

void LargeRing::OrderLeave(size_t index) {
  const ring::LayoutChange leave{
      .kind = ring::LayoutChange::Kind::kLeave, .id = IdOf(index), .member = {}};
  CHECK(members_[0]->cluster->Order({&leave, 1}).has_value());
}

void LargeRing::Connect(size_t index) {
  members_[index]->is_connected = true;
  for (size_t other = 0; other < members_.size(); ++other) {
    if (other == index || !members_[other]->is_connected) continue;
    for (const auto& [one, peer] : {std::pair(index, other), std::pair(other, index)}) {
      members_[one]->cluster->PeerUp(now_, IdOf(peer));
      members_[one]->node->PeerUp(now_, IdOf(peer));
    }
  }
}

void LargeRing::Disconnect(size_t index) {
  members_[index]->is_connected = false;
  for (size_t other = 0; other < members_.size(); ++other) {
    if (other == index) continue;
    for (const auto& [one, peer] : {std::pair(index, other), std::pair(other, index)}) {
      members_[one]->cluster->PeerDown(IdOf(peer));
      members_[one]->node->PeerDown(now_, IdOf(peer));
    }
  }
  // It has told each connection of the end of the others, and none of them delivers that.
  Perform(index);
}

void LargeRing::SetDown(const std::set<size_t>& down) {
  down_ = down;
  for (const size_t index : down) Disconnect(index);
}

bool LargeRing::RunUntil(std::chrono::seconds limit, const std::function<bool()>& is_done) {
  for (auto steps = limit / kLargeRingStep; steps > 0; --steps) {
    if (is_done()) return true;
    Step();
  }
  return false;
}

void LargeRing::Run(std::chrono::seconds length) {
  RunUntil(length, [] { return false; });
}

void LargeRing::Step() {
  now_.monotonic += kLargeRingStep;
  now_.wall += kLargeRingStep;
  cost_.time += kLargeRingStep;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (down_.contains(i)) continue;
    Member& member = *members_[i];
    if (!member.is_connected && member.cluster->layouts() != nullptr) Connect(i);
    member.cluster->Tick(now_);
    if (std::exchange(member.views, member.cluster->views()) != member.cluster->views()) {
      member.node->Follow(now_, member.cluster->View());
    }
    member.node->Tick(now_);
    member.cluster->Follow(member.node->report());
    Perform(i);
  }
  // Replies arrive within the same step.
  while (!receivers_.empty()) Perform(receivers_.extract(receivers_.begin()).value());
}

void LargeRing::Perform(size_t index) {
  Member& member = *members_[index];
  cluster::Effects theirs;
  node::Effects effects;
  do {
    member.cluster->TakeEffects(&theirs);
    member.node->TakeEffects(&effects);
    member.Execute(now_, &theirs.verbs);
    member.Execute(now_, &effects.verbs);
    Send(index, &theirs.sends);
    Send(index, &effects.sends);
    for (const gossip::SendPacket& packet : theirs.packets) {
      cost_.bytes += packet.bytes.size();
      const size_t to = std::stoul(packet.to.host);
      if (down_.contains(to)) continue;
      receivers_.insert(to);
      members_[to]->cluster->ReceivePacket(now_, {std::to_string(index), packet.to.port},
                                           packet.bytes);
    }
  } while (!theirs.empty() || !effects.empty());
}

void LargeRing::Send(size_t from, std::vector<wire::Send>* sends) {
  for (wire::Send& send : *sends) {
    std::string frame;
    CHECK(encoder_.AppendPeerMessage(send.message, &frame).has_value());
    std::move(send).Unfold([&](NodeId to, wire::PeerMessage&& message) {
      if (down_.contains(from) || down_.contains(to.low)) return;
      cost_.bytes += frame.size();
      receivers_.insert(to.low);
      Member& receiver = *members_[to.low];
      if (cluster::IsOfCluster(message)) {
        receiver.cluster->Receive(now_, IdOf(from), std::move(message));
      } else {
        receiver.node->Receive(now_, IdOf(from), std::move(message));
      }
    });
  }
}

}  // namespace eddy::sim
