#include "tests/simulator/availability/availability.h"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/core.h>

#include "tests/simulator/availability/availability_plan.h"

namespace eddy::sim {

namespace {

constexpr Duration kAvailabilityTick = std::chrono::milliseconds(50);
constexpr Duration kProbePause = std::chrono::milliseconds(400);
constexpr Duration kProbeWaitMax = std::chrono::seconds(3);
constexpr size_t kProbeKeys = 3;
constexpr Duration kSlowNodeRoundTrip = std::chrono::milliseconds(200);
constexpr Duration kTunnelsCloseAfter = std::chrono::seconds(4);
// A penalty that ends moves the lead once, and the new leader may need a second round.
constexpr uint32_t kElectionRepeatsMax = 2;

}  // namespace

Availability::Availability(Setting setting)
    : setting_(std::move(setting)),
      world_(*setting_.world),
      faults_(*setting_.plan->lasting),
      tunnels_(setting_.world, setting_.network, *setting_.layout, setting_.nodes, setting_.bug) {
  if (faults_.sickness) {
    settle_time_ =
        sickness_.emplace(&world_, setting_.plan, setting_.network, setting_.nodes).SettleTime();
  }
  for (NodeIndex node; node.value < setting_.plan->nodes; ++node.value) {
    clients_.push_back({.node = node,
                        .must_be_served = MustServe(*setting_.plan, *setting_.layout, node),
                        .next_at = VirtualTime(faults_.begin / 2)});
  }
  ScheduleTick();
}

void Availability::ScheduleTick() {
  world_.Schedule(kAvailabilityTick, {.kind = Event::Kind::kAvailability, .node = {}, .peer = {}});
}

void Availability::Tick() {
  ScheduleTick();
  if (faults_.has_tunnels) tunnels_.Tick();
  if (stage_ == Stage::kHealed) return;
  // First, so that the faults meet requests in flight.
  for (Client& client : clients_) TickClient(&client);
  const Duration age = world_.now - VirtualTime(faults_.begin);
  if (stage_ == Stage::kHealthy && age >= Duration{}) {
    world_.trace.Tell(world_.now, "the lasting faults begin");
    SetFaults(true);
    stage_ = Stage::kSettling;
  }
  if (faults_.tunnels_close && age >= kTunnelsCloseAfter && !std::exchange(tunnels_closed_, true)) {
    tunnels_.CloseAll();
  }
  if (sickness_ && stage_ != Stage::kHealthy) {
    sickness_->Tick();
    if (const std::string blame = sickness_->FindFalseBlame(); !blame.empty()) Fail(blame);
  }
  if (age >= settle_time_) stage_ = Stage::kChecking;
}

void Availability::Heal() {
  if (sickness_) sickness_->Heal();
  if (std::exchange(stage_, Stage::kHealed) != Stage::kHealthy) SetFaults(false);
}

void Availability::SetFaults(bool on) {
  Network& network = *setting_.network;
  for (const auto& [from, to] : faults_.cuts) {
    on ? network.Cut({from}, {to}) : network.Mend({from}, {to});
  }
  SimNode& node = *(*setting_.nodes)[faults_.node];
  switch (faults_.impairment) {
    case Impairment::kNone:
      return;
    case Impairment::kSlow:
      return on ? network.SlowNode({faults_.node}, kSlowNodeRoundTrip / 2)
                : network.RestoreNode({faults_.node}, kSlowNodeRoundTrip / 2);
    case Impairment::kFailedDisk:
      return node.FailSyncs(on);
    case Impairment::kHangingDisk:
      return node.HangSyncs(on);
  }
}

void Availability::TickClient(Client* client) {
  const bool is_checked = stage_ == Stage::kChecking && client->must_be_served &&
                          !(sickness_ && sickness_->Affects(client->node));
  if (client->waits_since) {
    const VirtualTime settled(faults_.begin + settle_time_);
    if (is_checked && world_.now - std::max(*client->waits_since, settled) > kProbeWaitMax) {
      Fail(fmt::format("served: n{} does not answer", client->node.value));
    }
    return;
  }
  if (world_.now < client->next_at) return;
  client->waits_since = world_.now;
  const auto done = [this, client, is_checked](const std::string& error) {
    if (is_checked) CheckReply(*client, world_.now - *client->waits_since, error);
    client->waits_since.reset();
    client->next_at = world_.now + (sickness_ ? kProbePause / 4 : kProbePause);
  };
  setting_.send({.node = client->node, .key = client->probes++ % kProbeKeys, .done = done});
}

void Availability::CheckReply(const Client& client, Duration took, const std::string& error) {
  if (stage_ != Stage::kChecking) return;
  ++probes_checked_;
  if (!error.empty()) return Fail(fmt::format("served: n{} answers {}", client.node.value, error));
  const bool is_linearizable = setting_.plan->tables || setting_.plan->redis->linearizable();
  if (setting_.plan->redis && setting_.plan->redis->has_log &&
      (*setting_.nodes)[client.node.value]->leaderless_databases() > 0) {
    Fail(fmt::format("honest: n{} says that it reaches no leader", client.node.value));
  }
  const bool avoids_slow_node = is_linearizable && faults_.impairment == Impairment::kSlow &&
                                faults_.cuts.empty() && client.node.value != faults_.node;
  if ((sickness_ || avoids_slow_node) && took >= kSlowNodeRoundTrip) {
    Fail(fmt::format("prompt: a write at n{} took {} ms", client.node.value, took.count() / 1'000));
  }
}

void Availability::NoteSent(NodeIndex from, const wire::PeerMessage& message) {
  const auto* read = std::get_if<wire::ReadRequest>(&message);
  if (stage_ != Stage::kChecking || read == nullptr || !read->promise) return;
  if (std::ranges::none_of(clients_, &Client::must_be_served)) return;
  Elections& last =
      elections_.try_emplace(read->key, Elections{from, *read->promise}).first->second;
  // Without a log, even a stable leader begins new rounds, as for a key that has no value.
  const bool has_log = setting_.plan->redis && setting_.plan->redis->has_log;
  if (has_log ? last.round == *read->promise : last.candidate == from) return;
  last = {.candidate = from, .round = *read->promise, .repeats = last.repeats + 1};
  if (last.repeats <= kElectionRepeatsMax) return;
  Fail(fmt::format("elections: n{} begins election {} for {}", from.value, last.repeats + 1,
                   has_log ? "the log" : "one key"));
}

void Availability::NoteClosed(NodeIndex at, NodeIndex peer) const {
  Fail(fmt::format("closed: n{} is told that the process of n{} has ended", at.value, peer.value));
}

void Availability::Fail(const std::string& what) const {
  setting_.fail(fmt::format("{} ({})", what, DescribeLastingFaults(faults_)));
}

std::map<std::string, uint64_t> Availability::Counters() const {
  return {{"probes_checked", probes_checked_}, {"tunnels_opened", tunnels_.opened()}};
}

}  // namespace eddy::sim
