#include "tests/simulator/availability/availability_plan.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/random.h"
#include "tests/simulator/machines.h"

namespace eddy::sim {

namespace {

LastingFaults DrawLastingFaults(Random* random, uint32_t nodes) {
  LastingFaults faults;
  faults.begin = std::chrono::milliseconds(random->Between(2'000, 3'000));
  faults.has_tunnels = random->Chance(3, 4);
  faults.tunnels_close = random->Chance(1, 2);
  faults.node = static_cast<uint8_t>(random->Below(nodes));
  const bool impairs = random->Chance(1, 2);
  if (impairs) faults.impairment = static_cast<Impairment>(random->Between(1, 3));
  if (impairs && random->Chance(2, 3)) return faults;
  for (uint64_t left = random->Between(1, nodes - 1); left > 0; --left) {
    const auto from = static_cast<uint8_t>(random->Below(nodes));
    const auto to = static_cast<uint8_t>((from + random->Between(1, nodes - 1)) % nodes);
    faults.cuts.emplace(from, to);
    if (random->Chance(1, 2)) faults.cuts.emplace(to, from);
  }
  return faults;
}

bool ReachesDespiteCuts(const Plan& plan, uint8_t from, uint8_t to) {
  const auto is_linked = [&cuts = plan.lasting->cuts](uint8_t a, uint8_t b) {
    return !cuts.contains({a, b}) && !cuts.contains({b, a});
  };
  for (uint8_t relay = 0; plan.lasting->has_tunnels && relay < plan.nodes; ++relay) {
    if (is_linked(from, relay) && is_linked(relay, to)) return true;
  }
  return is_linked(from, to);
}

bool MustServeFrom(const Plan& plan, const std::vector<uint8_t>& replicas, uint8_t node) {
  const LastingFaults& faults = *plan.lasting;
  const auto reaches_majority = [&](uint8_t from, bool counts_slow) {
    const auto counts = [&](uint8_t replica) {
      const Impairment impairment = faults.ImpairmentOf(replica);
      return ReachesDespiteCuts(plan, from, replica) &&
             (impairment == Impairment::kNone || (counts_slow && impairment == Impairment::kSlow));
    };
    return 2 * std::ranges::count_if(replicas, counts) > std::ssize(replicas);
  };
  bool has_leader = false;
  for (const uint8_t replica : replicas) {
    if (faults.HasBadDisk(replica) || !reaches_majority(replica, true)) continue;
    if (!ReachesDespiteCuts(plan, node, replica)) return false;
    has_leader |=
        faults.ImpairmentOf(replica) == Impairment::kNone && reaches_majority(replica, false);
  }
  return has_leader && reaches_majority(node, false);
}

}  // namespace

Plan DrawAvailabilityPlan(const PlanOptions& options) {
  using std::chrono::microseconds;
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  Random random(options.seed ^ 0x61'7661'696c);
  Plan plan;
  plan.seed = options.seed;
  const auto nodes = static_cast<uint32_t>(random.Chance(2, 3) ? 3 : random.Between(4, 5));
  plan.founders = plan.nodes = std::clamp(options.nodes.value_or(nodes), 3U, kNodesMax);
  plan.partition_bits = plan.node.partition_bits = plan.nodes == 3 ? 2 : 3;
  plan.node.anti_entropy_period = seconds(6);
  plan.node.reap_after = plan.node.scrub_period = Duration{};
  plan.node.chunks.elements = 4;
  plan.buckets = {{"siblings", {}}};
  plan.network.delay = {microseconds(50), microseconds(random.Between(100, 2'000))};
  plan.network.stall_before_reset = {seconds(1), seconds(3)};
  plan.network.reconnect = {milliseconds(50), milliseconds(500)};
  plan.disk.sync = {microseconds(100), microseconds(random.Between(200, 4'000))};
  plan.disk.turn.most = microseconds(50);
  plan.disk.fetch = {microseconds(80), milliseconds(1)};
  plan.views.most = milliseconds(1);
  plan.workload.clients = plan.workload.keys_per_bucket = 2;
  plan.workload.operations_per_second = options.operations_per_second.value_or(2);
  plan.workload.deadline = {milliseconds(300), seconds(2)};
  plan.lasting = DrawLastingFaults(&random, plan.nodes);
  if (options.tables) {
    TablePlan& tables = plan.tables.emplace();
    tables.deadline = plan.node.deadline_default;
    tables.pause_max = seconds(4);
    tables.transactions = random.Chance(1, 2);
  } else {
    RedisPlan& redis = plan.redis.emplace();
    if (options.log || options.linearizable) redis.database = RedisPlan::kLinearizableDatabase;
    redis.has_log = options.log;
    redis.burst_every = milliseconds(500);
    redis.burst_max = 2;
  }
  return plan;
}

Plan DrawSicknessPlan(const PlanOptions& options) {
  Random random(options.seed ^ 0x7369'636b);
  PlanOptions base = options;
  const uint64_t bucket = random.Below(4);
  base.log = bucket == 0;
  base.tables = bucket == 1;
  base.linearizable = false;
  Plan plan = DrawAvailabilityPlan(base);
  LastingFaults& faults = *plan.lasting;
  faults = {.begin = faults.begin, .node = faults.node};
  SicknessPlan& sickness = faults.sickness.emplace();
  sickness.symptom =
      static_cast<Symptom>(random.Between(0, std::to_underlying(Symptom::kBusyCores)));
  sickness.hits_relay = sickness.symptom < Symptom::kStallingDisk && random.Chance(1, 3);
  if (sickness.hits_relay) {
    faults.cuts.emplace(faults.node, static_cast<uint8_t>((faults.node + 1U) % plan.nodes));
    // Three nodes have no other relay.
    sickness.cut_heals = plan.nodes == 3 || random.Chance(1, 3);
  }
  return plan;
}

std::string DescribeLastingFaults(const LastingFaults& faults) {
  constexpr std::array kWords = {"", "is slow", "has a failed disk", "has a hanging disk"};
  std::string text = faults.has_tunnels ? "with tunnels" : "without tunnels";
  if (faults.impairment != Impairment::kNone) {
    text += fmt::format(", n{} {}", faults.node, kWords[std::to_underlying(faults.impairment)]);
  }
  if (const auto& sickness = faults.sickness) {
    constexpr std::array kSymptoms = {
        "is delayed",          "loses incoming packets", "loses outgoing packets", "loses packets",
        "has a stalling disk", "has one lossy link",     "shares busy cores"};
    text += fmt::format(", {} {}{}",
                        sickness->hits_relay ? "the relay" : fmt::format("n{}", faults.node),
                        kSymptoms[std::to_underlying(sickness->symptom)],
                        sickness->cut_heals ? " once the cut has healed" : "");
  }
  for (const auto& [from, to] : faults.cuts) text += fmt::format(", n{} -> n{} is cut", from, to);
  return text;
}

bool MustServe(const Plan& plan, const ring::Layout& layout, NodeIndex node) {
  for (uint32_t partition = 0; partition < layout.partition_count(); ++partition) {
    std::vector<uint8_t> replicas;
    for (const ring::MemberIndex member :
         layout.PreferenceList(ring::PartitionId{partition}, node::BucketProperties().n)) {
      replicas.push_back(Machines::IndexOf(layout.member(member).id).value);
    }
    if (!MustServeFrom(plan, replicas, node.value)) return false;
  }
  return !plan.lasting->HasBadDisk(node.value);
}

}  // namespace eddy::sim
