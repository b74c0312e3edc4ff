#include "tests/server/verdict/node_network.h"

#include <algorithm>
#include <chrono>

#include "base/check.h"
#include "storage/identity.h"

namespace eddy::server {

namespace {

constexpr Duration kNetworkTick = std::chrono::milliseconds(100);

}  // namespace

NodeNetwork::NodeNetwork(ring::Layout layout, const node::BucketTable& buckets)
    : layout_(std::move(layout)),
      now_{MonotonicTime(std::chrono::seconds(100)),
           WallTime(std::chrono::seconds(1'700'000'000))} {
  Random random(1);
  for (const ring::Member& member : layout_.members()) {
    Host& host = hosts_[member.id];
    auto identity =
        storage::OpenIdentity(&host.engine, {.cluster = "test", .node = member.id}, &random);
    CHECK(identity.has_value());
    host.trees = std::make_unique<storage::TreeKeeper>(
        storage::TreeKeeper::Options{.partition_bits = layout_.partition_bits(),
                                     .replicas_of = [buckets](std::string_view name) {
                                       return buckets.Find(name).replicas().tree();
                                     }});
    host.store = std::make_unique<storage::Store>(&host.engine, identity->lease, host.trees.get());
    cluster::View view{.layouts = ring::LayoutHistory(layout_), .member = true};
    host.node =
        std::make_unique<node::Node>(node::NodeOptions{.partition_bits = layout_.partition_bits()},
                                     buckets, member, std::move(view), *identity, random.Fork());
    host.node->Tick(now_);
  }
  for (auto& [id, host] : hosts_) {
    for (const ring::Member& other : layout_.members()) {
      if (other.id != id) host.node->PeerUp(now_, other.id);
    }
  }
  Pass(std::chrono::seconds(1));
  CHECK(std::ranges::all_of(Views(), &insight::NodeView::ready));
}

void NodeNetwork::Stop(NodeId id) {
  hosts_.at(id).is_stopped = true;
  for (auto& [other, host] : hosts_) {
    if (!host.is_stopped) host.node->PeerDown(now_, id, true);
  }
}

void NodeNetwork::FillDisk(NodeId id) {
  hosts_.at(id).is_full = true;
  hosts_.at(id).node->NoRoom(true, true);
  hosts_.at(id).store->RefuseNewValues(Error{Code::kUnavailable, "disk full"}, false);
}

void NodeNetwork::Cut(NodeId a, NodeId b) {
  cuts_.insert({{a, b}, {b, a}});
  hosts_.at(a).node->PeerDown(now_, b);
  hosts_.at(b).node->PeerDown(now_, a);
}

bool NodeNetwork::Connects(NodeId a, NodeId b) const {
  return !hosts_.at(a).is_stopped && !hosts_.at(b).is_stopped && !cuts_.contains({a, b});
}

void NodeNetwork::Pass(Duration time) {
  for (const MonotonicTime end = now_.monotonic + time; now_.monotonic < end;) {
    now_.monotonic += kNetworkTick;
    now_.wall += std::chrono::duration_cast<std::chrono::milliseconds>(kNetworkTick);
    for (auto& [id, host] : hosts_) {
      if (!host.is_stopped) host.node->Tick(now_);
    }
    Settle();
  }
}

wire::ClientReply NodeNetwork::Ask(NodeId id, wire::ClientRequest request) {
  reply_.reset();
  request.id = {1, ++ticket_};
  hosts_.at(id).node->Submit(now_, ticket_, std::move(request));
  Settle();
  while (!reply_) Pass(kNetworkTick);
  return *reply_;
}

void NodeNetwork::Settle() {
  for (bool is_busy = true; is_busy;) {
    is_busy = false;
    for (auto& [id, host] : hosts_) is_busy |= !host.is_stopped && RunHost(id, &host);
  }
}

bool NodeNetwork::RunHost(NodeId id, Host* host) {
  if (host->node->has_groups()) host->node->BeginGroups(now_);
  node::Effects effects;
  host->node->TakeEffects(&effects);
  if (effects.empty()) return false;
  for (node::ClientAnswer& answer : effects.answers) reply_ = std::move(answer.reply);
  for (wire::Send& send : effects.sends) {
    std::move(send).Unfold([&](NodeId to, wire::PeerMessage message) {
      if (Connects(id, to)) hosts_.at(to).node->Receive(now_, id, std::move(message));
    });
  }
  std::vector<storage::StoreResult> results;
  for (storage::StoreVerb& verb : effects.verbs) {
    if (host->is_full && storage::NeedsRoom(verb)) {
      results.push_back({verb.id, storage::Stage::kApplied, Fail(Code::kUnavailable, "disk full")});
    } else {
      CHECK(host->store->Execute(&verb, storage::Tier::kDisk, &results));
    }
  }
  if (!effects.verbs.empty()) {
    const uint64_t commit = host->store->Commit(&results);
    host->store->Synced(commit, host->engine.Sync(), &results);
  }
  for (storage::StoreResult& result : results) host->node->Complete(now_, std::move(result));
  return true;
}

std::vector<insight::NodeView> NodeNetwork::Views() const {
  const auto status_of = [](const ring::Member& member, bool reachable) {
    return wire::MemberStatus{.id = member.id,
                              .name = member.name,
                              .zone = member.zone,
                              .weight = member.weight,
                              .reachable = reachable,
                              .region = member.region};
  };
  std::vector<insight::NodeView> views;
  for (const ring::Member& member : layout_.members()) {
    const Host& host = hosts_.at(member.id);
    std::string_view reason;
    wire::NodeStatus status{.node = member.id,
                            .ready = host.node->Ready(&reason),
                            .layout_version = layout_.version(),
                            .partitions = layout_.partition_count(),
                            .counters = {{"now_out_of_room", host.is_full ? 1U : 0U}}};
    for (const ring::Member& other : layout_.members()) {
      status.members.push_back(
          status_of(other, other.id == member.id || Connects(member.id, other.id)));
    }
    for (const ring::Layout::Region& region : layout_.regions()) {
      if (layout_.has_regions()) status.regions.push_back(region.name());
    }
    for (uint32_t i = 0; i < layout_.partition_count(); ++i) {
      for (const ring::MemberIndex owner : host.node->layout().PreferenceList({i}, 3)) {
        status.owners.push_back(owner.value);
      }
    }
    views.push_back({status_of(member, true), std::move(status)});
    if (host.is_stopped) views.back().status = Fail(Code::kUnavailable, "connection refused");
  }
  return views;
}

}  // namespace eddy::server
