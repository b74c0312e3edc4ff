// A workbench for one node, and the cluster whose views it follows at once: their store is real
// (over the memory engine), time is set by hand, and the other members are played by the test,
// message by message.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "node/cluster/cluster.h"
#include "node/node.h"
#include "ring/planner.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"

namespace eddy::node {

inline ring::Layout LayoutOf(size_t members, uint16_t peer_port = 0) {
  ring::PlanRequest request;
  for (uint64_t i = 0; i < members; ++i) {
    ring::Member member;
    member.id = NodeId{1, i + 1};
    member.name = "n" + std::to_string(i + 1);
    member.doors.host = "127.0.0." + std::to_string(i + 1);
    member.doors.peer = peer_port;
    request.members.push_back(member);
  }
  return ring::PlanLayout(request)->layout;
}

class Bench {
 public:
  // Without a peer port the node takes no part in gossip, and so goes by what the test says alone.
  explicit Bench(size_t members = 3, NodeOptions options = {}, BucketTable buckets = {},
                 uint16_t peer_port = 0)
      : Bench(LayoutOf(members, peer_port), options, std::move(buckets)) {}
  // Self() must be one of its members.
  Bench(ring::Layout layout, NodeOptions options, BucketTable buckets, size_t filter_bytes = 0)
      : layout_(std::move(layout)) {
    Random random(7);
    auto identity = storage::OpenIdentity(&engine_, {.cluster = "test", .node = Self()}, &random);
    EXPECT_TRUE(identity.has_value());
    lease_ = identity->lease;
    trees_.emplace(storage::TreeKeeper::Options{
        .partition_bits = layout_.partition_bits(),
        .replicas_of =
            [buckets](std::string_view bucket) { return buckets.Find(bucket).replicas().tree(); },
        .fine_slots = ring::ColocatedSlots(),
        .filter_bytes = filter_bytes});
    store_.emplace(&engine_, lease_, &*trees_);
    identity->layouts = ring::LayoutHistory(layout_).Encode();
    const ring::Member& self = *layout_.Find(Self());
    cluster_ = std::make_unique<cluster::Cluster>(cluster::Options{.cluster = "test"}, self,
                                                  *identity, random.Fork());
    node_ = std::make_unique<Node>(options, std::move(buckets), self, View(), *identity, random);
    Tick();
    for (const ring::Member& member : layout_.members()) {
      if (member.id != Self()) PeerUp(member.id);
    }
  }

  static NodeId Self() { return Peer(1); }
  static NodeId Peer(uint64_t k) { return NodeId{1, k}; }
  Now now() const { return Now{monotonic_, wall_}; }
  Node& node() { return *node_; }
  storage::Store& store() { return *store_; }
  cluster::Cluster& cluster() { return *cluster_; }
  storage::MemoryEngine& engine() { return engine_; }
  const ring::Layout& layout() const { return layout_; }

  // Every peer that was asked grants the lease: the node is ready.
  void GrantLeases() {
    for (const ring::Member& member : layout_.members()) {
      for (const auto& announced : Sent<wire::LeaseAnnouncement>(member.id)) {
        Receive(member.id, wire::LeaseAnswer{.op = announced.op, .granted = true});
      }
    }
  }

  void Advance(Duration by) {
    monotonic_ += by;
    wall_ += std::chrono::duration_cast<std::chrono::milliseconds>(by);
    Tick();
  }

  uint64_t Submit(wire::ClientRequest request) {
    node_->Submit(now(), ++ticket_, std::move(request));
    Pump();
    return ticket_;
  }
  void Receive(NodeId from, wire::PeerMessage message) {
    if (cluster::IsOfCluster(message)) {
      cluster_->Receive(now(), from, std::move(message));
    } else {
      node_->Receive(now(), from, std::move(message));
    }
    Pump();
  }
  void PeerUp(NodeId peer) {
    cluster_->PeerUp(now(), peer);
    node_->PeerUp(now(), peer);
    Pump();
  }
  void PeerDown(NodeId peer) {
    cluster_->PeerDown(peer);
    node_->PeerDown(now(), peer);
    Pump();
  }

  // Executes store verbs as they come, but commits only when told: what is written stays unsynced
  // until Sync.
  void Pump() {
    cluster::Effects theirs;
    Effects effects;
    do {
      node_->Follow(now(), View());
      cluster_->Follow(node_->report());
      cluster_->TakeEffects(&theirs);
      Keep(&theirs.sends);
      for (gossip::SendPacket& packet : theirs.packets) packets_.push_back(std::move(packet));
      for (gossip::Event& event : theirs.sightings) sightings_.push_back(std::move(event));
      Execute(&theirs.verbs);
      if (node_->has_groups()) node_->BeginGroups(now());
      node_->TakeEffects(&effects);
      Keep(&effects.sends);
      for (const wire::Publication& each : effects.published) {
        published_.push_back(each.kind == wire::Publication::Kind::kMissed ? "(missed)"
                                                                           : each.message);
      }
      for (ClientAnswer& answer : effects.answers) {
        EXPECT_FALSE(answers_.contains(answer.ticket)) << "answered twice";
        answers_.emplace(answer.ticket, std::move(answer.reply));
      }
      Execute(&effects.verbs);
      AcknowledgeNotices();
    } while (!theirs.empty() || !effects.empty() || node_->has_groups());
  }
  // Until it is released, the store does nothing.
  void HoldStore() { store_held_ = true; }
  const std::vector<storage::StoreVerb>& held() const { return held_; }
  void ReleaseStore() {
    store_held_ = false;
    ExecuteHeld();
  }
  // What follows from them is held in turn.
  void ExecuteHeld() {
    std::vector<storage::StoreResult> results;
    for (storage::StoreVerb& verb : std::exchange(held_, {})) {
      EXPECT_TRUE(store_->Execute(&verb, storage::Tier::kDisk, &results));
    }
    Complete(std::move(results));
    Pump();
  }
  void Sync(const Status& status = {}) {
    std::vector<storage::StoreResult> results;
    const uint64_t commit = store_->Commit(&results);
    EXPECT_TRUE(engine_.Sync().has_value());
    store_->Synced(commit, status, &results);
    Complete(std::move(results));
    Pump();
  }
  // The store forgets what it executed since the last Sync, and its results never come.
  void DropTurn() {
    trees_->ForgetAll();
    store_.emplace(&engine_, lease_, &*trees_);
  }
  // The node finds, by a write to this key, that a twin writes under its actor's name: the stored
  // record holds a dot of it that is far ahead.
  void LoseActor(const std::string& key);
  // From now on the store answers every verb with this error.
  void FailStore(Error error) { fail_store_ = std::unexpected(std::move(error)); }
  void RepairStore() { fail_store_ = {}; }

  // Whether Sent would give any.
  template <class T>
  bool HasSent(NodeId to) const {
    return std::ranges::any_of(sent_, [&](const wire::Send& send) {
      return send.to == to && std::holds_alternative<T>(send.message);
    });
  }
  // Messages of type T sent to `to` since the last call for them.
  template <class T>
  std::vector<T> Sent(NodeId to) {
    std::vector<T> found;
    std::erase_if(sent_, [&](const wire::Send& send) {
      const T* message = send.to == to ? std::get_if<T>(&send.message) : nullptr;
      if (message != nullptr) found.push_back(*message);
      return message != nullptr;
    });
    return found;
  }

  // The payloads that this node's subscribers have got.
  const std::vector<std::string>& published() const { return published_; }

  // What gossip sent since the last call, and what it found out.
  std::vector<gossip::SendPacket> TakePackets() { return std::exchange(packets_, {}); }
  std::vector<gossip::Event> TakeSightings() { return std::exchange(sightings_, {}); }
  void ReceivePacket(const gossip::Address& from, std::string_view packet) {
    cluster_->ReceivePacket(now(), from, packet);
    Pump();
  }

  // Null while the request is under way.
  const wire::ClientReply* Reply(uint64_t ticket) const {
    const auto found = answers_.find(ticket);
    return found == answers_.end() ? nullptr : &found->second;
  }

  // The record as this node's store holds it.
  lattice::Record Stored(const std::string& key) {
    std::string bytes;
    const auto presence = engine_.Get(storage::Space::kData, key, storage::Tier::kDisk, &bytes);
    EXPECT_TRUE(presence.has_value());
    if (*presence == storage::Presence::kAbsent) return {};
    EXPECT_TRUE(storage::UnsealRecord(key, &bytes).has_value());
    return *storage::DecodeRecord(bytes);
  }

 private:
  // The peers do not gossip, so no second clock would confirm this node's.
  cluster::View View() const {
    cluster::View view = cluster_->View();
    view.doubts_time &= cluster_->clock().error().count() != 0;
    return view;
  }
  void Tick() {
    cluster_->Tick(now());
    node_->Tick(now());
    Pump();
  }
  void Keep(std::vector<wire::Send>* sends) {
    for (wire::Send& send : *sends) {
      std::move(send).Unfold([&](NodeId to, wire::PeerMessage message) {
        // These are about the disk's generation, which a new directory does not wait for.
        const auto* const lease = std::get_if<wire::LeaseAnnouncement>(&message);
        if (lease != nullptr && lease->actor == ActorId{Self().high, Self().low}) return;
        const auto* const notice = std::get_if<wire::LeaderNotice>(&message);
        if (notice != nullptr && notice->wants_reply) notices_.emplace_back(to, *notice);
        sent_.push_back({to, std::move(message)});
      });
    }
  }
  // The peers are fit and agree to every handover, until a test announces a later term for them.
  void AcknowledgeNotices() {
    for (const auto& [peer, notice] : std::exchange(notices_, {})) {
      node_->Receive(now(), peer,
                     wire::LeaderNotice{.op = 0,
                                        .life = 1,
                                        .fitness = wire::Fitness::kFit,
                                        .acknowledged = notice.life + notice.op});
    }
  }
  void Execute(std::vector<storage::StoreVerb>* verbs) {
    std::vector<storage::StoreResult> results;
    for (storage::StoreVerb& verb : *verbs) {
      if (store_held_) {
        held_.push_back(std::move(verb));
        continue;
      }
      if (!fail_store_.has_value()) {
        results.push_back({verb.id, storage::Stage::kApplied, fail_store_});
        results.back().record = std::unexpected(fail_store_.error());
        continue;
      }
      EXPECT_TRUE(store_->Execute(&verb, storage::Tier::kDisk, &results));
    }
    Complete(std::move(results));
  }
  void Complete(std::vector<storage::StoreResult> results) {
    for (storage::StoreResult& result : results) {
      if (cluster::Cluster::IsMine(result.id)) {
        cluster_->Complete(now(), result);
      } else {
        node_->Complete(now(), std::move(result));
      }
    }
  }

  ring::Layout layout_;
  storage::MemoryEngine engine_;
  storage::Lease lease_;
  std::optional<storage::TreeKeeper> trees_;
  std::optional<storage::Store> store_;
  Result<std::string> fail_store_;
  bool store_held_ = false;
  std::vector<storage::StoreVerb> held_;
  std::unique_ptr<cluster::Cluster> cluster_;
  std::unique_ptr<Node> node_;
  MonotonicTime monotonic_{std::chrono::seconds(100)};
  WallTime wall_{std::chrono::seconds(1'700'000'000)};
  uint64_t ticket_ = 0;
  std::vector<wire::Send> sent_;
  std::vector<std::string> published_;
  std::vector<std::pair<NodeId, wire::LeaderNotice>> notices_;  // to be acknowledged
  std::vector<gossip::SendPacket> packets_;
  std::vector<gossip::Event> sightings_;
  std::map<uint64_t, wire::ClientReply> answers_;
};

inline wire::ClientRequest GetOf(const std::string& key) {
  return {.bucket = "b", .key = key, .action = wire::GetAction{}};
}
inline wire::ClientRequest PutOf(const std::string& key, const std::string& value,
                                 const std::string& context = {}) {
  return {.bucket = "b", .key = key, .action = wire::PutAction{.value = value, .context = context}};
}
inline std::string RecordKeyOf(const std::string& key) {
  return storage::EncodeKey({ring::TokenOf("b", key).value, "b", key});
}
inline void Bench::LoseActor(const std::string& key) {
  lattice::Record ahead;
  ahead.Put({}, {.dot = {node_->actor(), 1'000'000'000}, .timestamp = {1}, .value = "twin"}, {});
  std::string stored = storage::EncodeRecord(ahead);
  storage::SealRecord(RecordKeyOf(key), 1, &stored);
  EXPECT_TRUE(
      engine_.Write({{storage::Space::kData, RecordKeyOf(key), stored}}, storage::Logging::kLogged)
          .has_value());
  const uint64_t ticket = Submit(PutOf(key, "too late"));
  ASSERT_NE(Reply(ticket), nullptr);
  EXPECT_EQ(Reply(ticket)->error->code, Code::kUnavailable);
  Sync();
}
// A record with one sibling, as another node would have written it.
inline lattice::Record RecordOf(uint64_t actor, uint64_t counter, const std::string& value) {
  lattice::Record record;
  record.Put({}, {.dot = {ActorId{9, actor}, counter}, .timestamp = {1}, .value = value}, {});
  return record;
}

}  // namespace eddy::node
