#include "tests/simulator/plan.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/random.h"
#include "tests/simulator/availability/availability_plan.h"
#include "tests/simulator/redis/connection_plan.h"
#include "tests/simulator/rewind/rewind_plan.h"
#include "tests/simulator/tables/table_plan.h"

namespace eddy::sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// A length between the two, most often near the shorter: half of the draws fall into the first
// tenth.
Duration DrawLength(Random* random, Duration least, Duration most) {
  const auto low = static_cast<uint64_t>(least.count());
  const auto high = static_cast<uint64_t>(most.count());
  const bool near = random->Chance(1, 2);
  return Duration(random->Between(low, near ? low + (high - low) / 10 : high));
}

node::BucketProperties DrawQuorums(Random* random) {
  node::BucketProperties properties;
  properties.n = static_cast<uint8_t>(random->Between(1, 5));
  if (random->Chance(1, 2)) properties.r = static_cast<uint8_t>(random->Between(1, properties.n));
  if (random->Chance(1, 2)) properties.w = static_cast<uint8_t>(random->Between(1, properties.n));
  if (random->Chance(1, 8)) properties.pr = static_cast<uint8_t>(random->Between(1, properties.n));
  if (random->Chance(1, 8)) properties.pw = static_cast<uint8_t>(random->Between(1, properties.n));
  return properties;
}

std::vector<BucketPlan> DrawBuckets(Random* random) {
  std::vector<BucketPlan> buckets;
  // Two that every run has, since most users will have no other.
  buckets.push_back({"siblings", {}});
  buckets.push_back({"lww", {.conflict = node::Conflict::kLastWriter}});
  if (random->Chance(1, 2)) {
    BucketPlan drawn{"drawn", DrawQuorums(random)};
    if (random->Chance(1, 3)) drawn.properties.conflict = node::Conflict::kLastWriter;
    buckets.push_back(drawn);
  }
  if (random->Chance(1, 3)) {
    BucketPlan expiring{"expiring", {}};
    if (random->Chance(1, 2)) expiring.properties.conflict = node::Conflict::kLastWriter;
    expiring.properties.ttl = milliseconds(random->Between(50, 5'000));
    buckets.push_back(expiring);
  }
  if (random->Chance(1, 4)) {
    BucketPlan light{"light", {}};
    light.properties.durability =
        random->Chance(1, 2) ? storage::Durability::kOs : storage::Durability::kMemory;
    buckets.push_back(light);
  }
  return buckets;
}

NetworkPlan DrawNetwork(Random* random) {
  NetworkPlan network;
  network.delay.least = microseconds(random->Between(20, 300));
  network.delay.most = network.delay.least + DrawLength(random, microseconds(50), milliseconds(20));
  network.stall_before_reset = {milliseconds(random->Between(200, 2'000)), seconds(4)};
  // Some networks let no datagram through.
  network.datagrams_lost_per_10000 =
      random->Chance(1, 8) ? 10'000 : static_cast<uint32_t>(random->Below(1'000));
  network.reconnect = {milliseconds(20), milliseconds(random->Between(50, 1'000))};
  return network;
}

DiskPlan DrawDisk(Random* random) {
  DiskPlan disk;
  disk.sync.least = microseconds(random->Between(50, 1'000));
  disk.sync.most = disk.sync.least + DrawLength(random, microseconds(100), milliseconds(20));
  disk.turn = {microseconds(0), microseconds(random->Between(0, 50))};
  if (random->Chance(1, 4)) disk.turn.most = milliseconds(2);
  if (random->Chance(1, 3)) disk.commit.most = microseconds(random->Between(1, 2'000));
  if (random->Chance(1, 3)) disk.miss_per_1000 = static_cast<uint32_t>(random->Between(1, 300));
  disk.fetch = {microseconds(80), milliseconds(random->Between(1, 10))};
  return disk;
}

WorkloadPlan DrawWorkload(Random* random) {
  WorkloadPlan workload;
  workload.clients = static_cast<uint32_t>(random->Between(1, 16));
  workload.keys_per_bucket = static_cast<uint32_t>(random->Between(1, 30));
  if (random->Chance(1, 2)) workload.hot_percent = static_cast<uint32_t>(random->Between(10, 90));
  // Each kind of operation is left out now and then, but for the two that everything rests on.
  WorkloadPlan::Mix& mix = workload.mix;
  for (uint32_t* weight :
       {&mix.get_then_delete, &mix.put_seen, &mix.put_blind, &mix.delete_blind, &mix.bad}) {
    if (random->Chance(1, 3)) *weight = 0;
  }
  if (random->Chance(1, 3)) workload.expiring_percent = static_cast<uint32_t>(random->Below(30));
  if (random->Chance(1, 3)) workload.own_quorum_percent = static_cast<uint32_t>(random->Below(60));
  if (random->Chance(1, 4)) workload.large_percent = static_cast<uint32_t>(random->Below(10));
  workload.attempts_max = static_cast<uint32_t>(random->Between(1, 4));
  if (random->Chance(1, 2)) workload.impatient_percent = static_cast<uint32_t>(random->Below(25));
  workload.deadline.least = milliseconds(random->Between(20, 300));
  workload.deadline.most = milliseconds(random->Between(300, 3'000));
  return workload;
}

FaultPlan DrawFaults(Random* random, bool has_storms) {
  FaultPlan faults;
  // One run in twelve has none: what fails there fails anywhere.
  const bool calm = random->Chance(1, 12);
  for (size_t kind = 0; kind < static_cast<size_t>(Fault::kReplace); ++kind) {
    const bool on = random->Chance(1, 3);
    const Duration every = DrawLength(random, milliseconds(500), seconds(20));
    if (on && !calm) faults.every[kind] = every;
  }
  // A run disturbs either its connections or its datagrams.
  faults.every[static_cast<size_t>(has_storms ? Fault::kReset : Fault::kStorm)].reset();
  if (has_storms && !calm) faults.every[static_cast<size_t>(Fault::kStorm)] = seconds(2);
  faults.lasts = {milliseconds(random->Between(5, 300)), milliseconds(random->Between(300, 8'000))};
  faults.wipes_max = static_cast<uint32_t>(random->Between(1, 2));
  return faults;
}

// Likewise a draw of its own.
void DrawFullDisks(Random random, Plan* plan) {
  if (!random.Chance(1, 4)) return;
  plan->faults.every[static_cast<size_t>(Fault::kDiskFull)] =
      DrawLength(&random, milliseconds(500), seconds(10));
}

// Its own draw, so that what a seed says otherwise stays as it was. What rots must be found without
// a read.
void DrawRot(Random random, Plan* plan) {
  plan->node.scrub_period = Duration{};
  if (!random.Chance(1, 4)) return;
  plan->faults.every[static_cast<size_t>(Fault::kRot)] =
      DrawLength(&random, milliseconds(200), seconds(10));
  plan->node.scrub_period = DrawLength(&random, milliseconds(100), seconds(5));
}

// Likewise.
void DrawColdStarts(Random random, Plan* plan) { plan->disk.cold_starts = random.Chance(1, 2); }

// Likewise. Clocks of no machine are as bad as the worst of these.
void DrawDrift(Random random, Plan* plan) {
  if (!random.Chance(1, 4)) return;
  plan->drift_ppm_max = static_cast<uint32_t>(random.Between(10, 50'000));
  plan->faults.every[static_cast<size_t>(Fault::kDrift)] =
      DrawLength(&random, milliseconds(200), seconds(10));
}

void DrawLostZones(Random random, Plan* plan) {
  if (plan->zones == 1 || !random.Chance(1, 4)) return;
  plan->faults.every[static_cast<size_t>(Fault::kZone)] =
      DrawLength(&random, seconds(1), seconds(20));
}

// One machine returns to its snapshots again and again. The run has only plain keys and one layout,
// because an old disk may also have forgotten votes on layouts and settings.
void DrawRollbacks(Random random, Plan* plan) {
  const bool is_plain =
      plan->machine_of.empty() && !plan->redis && plan->focus.empty() && plan->nodes >= 3;
  if (!is_plain || !random.Chance(1, 4)) return;
  auto& every = plan->faults.every;
  every[static_cast<size_t>(Fault::kRollback)] = milliseconds(500);
  for (const Fault fault :
       {Fault::kWipe, Fault::kLeave, Fault::kReplace, Fault::kRot, Fault::kDrift}) {
    every[static_cast<size_t>(fault)].reset();
  }
  // Tombstones are removed only while all members are up.
  for (size_t kind = 0; kind < static_cast<size_t>(Fault::kRollback); ++kind) {
    if (every[kind]) *every[kind] += seconds(10);
  }
  plan->founders = plan->nodes;
  plan->found = false;
  plan->joining = Plan::Joining::kFreely;
  plan->node.reap_after = milliseconds(random.Between(100, 500));
  // Clocks must differ by less than that, as they do with the real setting.
  plan->clock_skew_max = {};
  plan->drift_ppm_max = 0;
  // A node that serves before it has heard any other member cannot know that its disk is old.
  plan->node.lease_wait = seconds(30);
  plan->settings_change = plan->replicas_change = false;
  plan->edits = plan->registers = plan->claims = plan->transactions = false;
  std::erase_if(plan->buckets, [](const BucketPlan& bucket) { return bucket.moves; });
  for (BucketPlan& bucket : plan->buckets) {
    bucket.properties.n = std::max<uint8_t>(bucket.properties.n, 2);
  }
}

// In some runs with zones, the first bucket takes no write that only one zone has.
void DrawZoneQuorum(Random random, Plan* plan) {
  // The other zone may consist of the node that limps.
  if (plan->zones == 2) plan->limp = Limp::kNone;
  node::BucketProperties& first = plan->buckets.front().properties;
  const bool fits = plan->zones > 1 && !plan->MembersChange() && plan->limp == Limp::kNone &&
                    first.n > 1 && !first.one_order() && !plan->redis;
  if (fits && random.Chance(1, 2)) first.w_zones = 2;
}

// Restarts one after the other, in some runs for the sake of another version.
void DrawUpgrades(Random random, Plan* plan) {
  if (!random.Chance(1, 4)) return;
  plan->faults.every[static_cast<size_t>(Fault::kRolling)] =
      DrawLength(&random, seconds(1), seconds(20));
  plan->mixed = random.Chance(1, 2);
}

// How soon a node asks somebody else.
void DrawPatience(Random random, Plan* plan) {
  if (!random.Chance(1, 4)) return;
  plan->node.hedge_min = milliseconds(random.Between(1, 20));
  plan->node.hedge_max = milliseconds(random.Between(20, 500));
  plan->node.stand_in_after = milliseconds(random.Between(20, 1'000));
}

// Most bugs show in few nodes, and sooner there.
std::optional<uint32_t> DrawManyNodes(Random random) {
  constexpr uint32_t kMany = 10;
  if (!random.Chance(1, 300)) return std::nullopt;
  return static_cast<uint32_t>(random.Between(kMany, kNodesMax));
}

// Some machines run several members, mostly not the same number. The first nodes are one of each.
void DrawCores(Random random, const PlanOptions& options, Plan* plan) {
  if (!random.Chance(1, 3)) return;
  if (!options.nodes) plan->nodes = static_cast<uint32_t>(random.Between(4, 8));
  if (plan->nodes < 2) return;
  const uint64_t wanted = random.Chance(3, 4) ? random.Between(3, 4) : random.Between(1, 2);
  const uint64_t machines = std::min<uint64_t>(wanted, plan->nodes - 1);
  if (random.Chance(1, 2)) plan->zones = 3;
  for (uint32_t i = 0; i < plan->nodes; ++i) {
    plan->machine_of.push_back(i < machines ? i : static_cast<uint32_t>(random.Below(machines)));
  }
}

void DrawSlowNodes(Random random, Plan* plan) {
  if (!random.Chance(1, 4)) return;
  plan->faults.every[static_cast<size_t>(Fault::kSlowNode)] =
      DrawLength(&random, milliseconds(500), seconds(10));
}

// Where all take their time, nobody could tell who is slow: so the network and the disks are quick.
// And where another replica has lost something, the slow one cannot be done without.
void DrawLimp(Random random, Plan* plan) {
  constexpr uint32_t kNodesMost = 9;
  if (plan->faults.every[static_cast<size_t>(Fault::kRot)]) return;
  // Nor where the other replicas are cores of one machine.
  if (!plan->machine_of.empty()) return;
  if (plan->nodes < 3 || plan->nodes > kNodesMost || !random.Chance(1, 4)) return;
  plan->limp = random.Chance(1, 2) ? Limp::kNetwork : Limp::kDisk;
  plan->network.delay = {microseconds(50), microseconds(random.Between(60, 1'000))};
  plan->disk.sync = {microseconds(100), milliseconds(random.Between(1, 3))};
  plan->disk.turn.most = microseconds(50);
  plan->disk.commit.most = std::min<Duration>(plan->disk.commit.most, microseconds(500));
  plan->disk.fetch.most = milliseconds(2);
}

// Who founds the cluster, and whether members come and go. Where they do, no bucket has more
// replicas than there are always members, so that what a quorum says stays the same.
void DrawMembership(Random* random, Plan* plan) {
  constexpr uint32_t kMembersMin = 3;
  plan->founders = plan->nodes;
  plan->node.partition_bits = plan->partition_bits;
  auto& every = plan->faults.every;
  const bool changes = plan->nodes >= kMembersMin && random->Chance(1, 2);
  if (!changes) every[static_cast<size_t>(Fault::kLeave)].reset();
  // The loss of one of two cannot be voted on, and of one alone there is nothing left.
  if (plan->nodes < kMembersMin) every[static_cast<size_t>(Fault::kWipe)].reset();
  if (!changes) return;
  plan->founders = static_cast<uint32_t>(random->Between(kMembersMin, plan->nodes));
  plan->found = random->Chance(1, 3);
  for (BucketPlan& bucket : plan->buckets) {
    node::BucketProperties& has = bucket.properties;
    has.n = std::min<uint8_t>(has.n, kMembersMin);
    for (auto* figure : {&has.r, &has.w}) {
      if (*figure) *figure = std::min(**figure, has.n);
    }
    has.pr = std::min(has.pr, has.n);
    has.pw = std::min(has.pw, has.n);
  }
}

// A node is as late as the thread that it shares with others.
void DrawViews(Random random, Plan* plan) {
  plan->views.most = random.Chance(3, 4) ? Duration(random.Between(1, 5'000))
                                         : Duration(milliseconds(random.Between(5, 1'000)));
}

// Whoever reads page by page has several of them also where there is little to read.
void DrawPages(Random random, Plan* plan) {
  if (random.Chance(1, 3)) plan->disk.page_rows_max = static_cast<uint32_t>(random.Between(1, 4));
}

// Likewise.
void DrawReplicaChanges(Random random, Plan* plan) {
  if (!random.Chance(1, 3)) return;
  plan->replicas_change = true;
  BucketPlan moving{.name = std::string(kMovingBucket), .properties = {}, .moves = true};
  if (random.Chance(1, 3)) moving.properties.conflict = node::Conflict::kLastWriter;
  moving.properties.n =
      static_cast<uint8_t>(random.Between(plan->ReplicasLeast(), plan->ReplicasMost()));
  plan->buckets.push_back(std::move(moving));
}

// In some runs where members come and go they come by order, and take over from each other.
void DrawJoining(Random* random, Plan* plan) {
  const auto& every = plan->faults.every;
  const bool go = every[static_cast<size_t>(Fault::kLeave)].has_value();
  if ((plan->founders == plan->nodes && !go) || random->Chance(1, 2)) return;
  plan->joining = random->Chance(1, 2) ? Plan::Joining::kWaiting : Plan::Joining::kOrdered;
  plan->faults.every[static_cast<size_t>(Fault::kReplace)] =
      DrawLength(random, milliseconds(200), seconds(5));
}

// Replaces all that the seed has drawn about faults, members and other clients.
void Focus(std::string_view focus, Random* random, const PlanOptions& options, Plan* plan) {
  Plan focused;
  focused.seed = plan->seed;
  focused.focus = focus;
  const uint64_t nodes = random->Between(focus == "leave" ? 4 : 3, 5);
  focused.founders = focused.nodes = options.nodes ? plan->nodes : static_cast<uint32_t>(nodes);
  focused.zones = plan->zones;
  focused.partition_bits = std::min(plan->partition_bits, 3u);
  focused.node = plan->node;
  focused.node.partition_bits = focused.partition_bits;
  focused.node.recent_requests_max = node::NodeOptions().recent_requests_max;
  // The guarantees beside a slow node rest on this wait.
  focused.node.stand_in_after = node::NodeOptions().stand_in_after;
  focused.node.operations_max =
      focus == kFocusOverload ? random->Between(8, 12) : node::NodeOptions().operations_max;
  focused.buckets = {{"siblings", {}}};
  focused.network = plan->network;
  focused.disk = plan->disk;
  focused.views = plan->views;
  focused.codec = plan->codec;
  focused.workload = plan->workload;
  focused.workload.keys_per_bucket = 4;
  focused.workload.operations_per_second = options.operations_per_second.value_or(10);
  focused.faults.lasts = {plan->faults.lasts.least, milliseconds(random->Between(300, 4'000))};
  if (const auto kind = std::ranges::find(kFaultNames, focus); kind != kFaultNames.end()) {
    focused.faults.every[static_cast<size_t>(kind - kFaultNames.begin())] = milliseconds(500);
  }
  auto& every = focused.faults.every;
  if (focus == kFocusFreeze) {
    every[static_cast<size_t>(Fault::kPause)] = seconds(2);
    focused.faults.lasts = {seconds(9), seconds(14)};
  }
  Random clocks(plan->seed ^ 0x636c6f63);
  if (focus == kFocusWrongClock) {
    focused.node.reap_after = milliseconds(clocks.Between(100, 2'000));
    every[static_cast<size_t>(Fault::kClockJump)] = milliseconds(500);
  } else if (clocks.Chance(1, 2)) {
    // No guarantee of a focused run depends on the clocks.
    focused.clock_skew_max = milliseconds(clocks.Between(1, 4'000));
    every[static_cast<size_t>(Fault::kClockJump)] = seconds(1);
  }
  *plan = std::move(focused);
}

// Half of the runs keep the limits that eddyd has.
void DrawLogLimits(Random random, Plan* plan) {
  const size_t row_kept_bytes_max = random.Below(uint64_t{4} << random.Below(8));
  const size_t log_pages_max = random.Between(1, 8);
  if (random.Chance(1, 2)) return;
  plan->node.row_kept_bytes_max = row_kept_bytes_max;
  plan->node.log_pages_max = log_pages_max;
}

PlanOptions WithAnyFocus(PlanOptions options) {
  options.focus = kFocusAny;
  return options;
}

// The last reads of Redis clients take whole collections, and need anti-entropy to have made the
// replicas equal.
void DrawRedis(Random random, const PlanOptions& options, Plan* plan) {
  const bool linearizable = options.linearizable || options.log;
  const std::string_view drawn = kFocuses[random.Below(kFocuses.size())];
  if (random.Chance(1, 4) || !options.focus.empty()) {
    Focus(options.focus.empty() || options.focus == kFocusAny ? drawn : options.focus, &random,
          options, plan);
  } else if (!random.Chance(1, 5) && !linearizable) {
    return;
  }
  plan->redis = {.database = static_cast<uint32_t>(random.Below(3)),
                 .burst_every = milliseconds(plan->focus.empty() ? 160 : 80),
                 .burst_max = plan->focus == kFocusOverload ? 8u : 3u};
  if (linearizable) plan->redis->database = RedisPlan::kLinearizableDatabase;
  plan->redis->has_log = options.log;
  // A SET and a clearly later change must fit into one partition, after its sides have noticed it.
  if (plan->focus == "split" && !plan->redis->linearizable() && options.seed % 4 == 0) {
    plan->faults.lasts = {seconds(6), seconds(9)};
  }
  DrawLogLimits(Random(options.seed ^ 0x70616765), plan);
  plan->node.chunks.reach_bytes = node::NodeOptions().chunks.reach_bytes;
  if (plan->node.anti_entropy_period == Duration{} || !plan->focus.empty()) {
    plan->node.anti_entropy_period = seconds(random.Between(2, 6));
  }
  if (options.seed % 2 == 0) return;
  // The checker of log entries runs only in odd seeds without a cache.
  if (options.log && Random(options.seed ^ 0x656e7472).Chance(1, 2)) return;
  plan->redis->cache = plan->redis->database != 0 && random.Chance(2, 3) ? 0u : 3u;
  // By the seed, so that the draws below stay as they were.
  const uint64_t variant = options.seed / 2;
  plan->redis->eviction =
      static_cast<node::EvictionPolicy>(variant % node::kEvictionPolicyNames.size());
  // Without lists of keys, the evictor reads the disk.
  if (variant % 3 == 0) plan->node.cache_lists_bytes_max = 200;
  // So that slow replicas get hints early.
  if (random.Chance(1, 2)) plan->node.lingering_bytes_max = random.Below(500);
}

Plan DrawPlanWithAdmission(PlanOptions options) {
  options.admission = false;
  options.log = true;
  Plan plan = DrawPlan(options.focus.empty() ? WithAnyFocus(options) : options);
  // These clients make so many keys that, at a few rows a page, their KEYS would outlast the run.
  plan.disk.page_rows_max = Plan().disk.page_rows_max;
  Random random(options.seed ^ 0x61646d69);
  const Duration stall_at = milliseconds(random.Between(4'000, 8'000));
  plan.admission = {.request_bytes = random.Between(8'000, 64'000),
                    .stall = {stall_at, stall_at + DrawLength(&random, Duration{}, seconds(12))}};
  return plan;
}

}  // namespace

std::string Plan::NameOf(uint32_t index) const {
  const uint32_t machine = MachineOf(index);
  return machine == index ? fmt::format("n{}", index) : fmt::format("n{}.core{}", machine, index);
}

Plan DrawPlan(const PlanOptions& options) {
  if (options.rewind) return DrawRewindPlan(options);
  if (options.sickness) return DrawSicknessPlan(options);
  if (options.availability) return DrawAvailabilityPlan(options);
  if (options.connections) return DrawConnectionPlan(options);
  if (options.admission) return DrawPlanWithAdmission(options);
  Random random(options.seed);
  Plan plan;
  plan.seed = options.seed;
  plan.nodes =
      static_cast<uint32_t>(random.Chance(3, 4) ? random.Between(3, 5) : random.Between(1, 9));
  plan.nodes = DrawManyNodes(Random(options.seed ^ 0x6d616e79)).value_or(plan.nodes);
  if (options.nodes) plan.nodes = std::clamp(*options.nodes, 1u, kNodesMax);
  plan.zones = static_cast<uint32_t>(random.Between(1, 3));
  DrawCores(Random(options.seed ^ 0x636f7265), options, &plan);
  plan.partition_bits = static_cast<unsigned>(random.Between(0, 6));
  plan.node.lease_wait = milliseconds(random.Between(100, 1'000));
  // So that the sets that clients make lie in several records.
  plan.node.chunks.elements = 4;
  // So that short lists and streams are trimmed by clearings too, and deletes take several batches.
  if (plan.seed % 3 == 1) {
    plan.node.chunks.deleted_directly_max = 0;
    plan.node.chunks.cleared_bytes_max = 100;
    plan.node.chunks.swept_chunks_max = 1;
  }
  // And that a turn has no room for all commands on one.
  if (options.seed % 11 < 5) plan.node.chunks.reach_bytes = 0;
  // So that score orders are built, and commands on several elements run, in slices.
  if (options.seed % 7 == 3) plan.node.chunks.slice_elements = 2;
  plan.node.patch_bytes_min = 0;
  // Here a turn is one event, and seldom has a second read.
  plan.node.lone_reads = options.seed % 5 == 0 ? 1 : 0;
  if (random.Chance(1, 6)) plan.node.operations_max = random.Between(8, 40);
  if (random.Chance(1, 6)) plan.node.recent_requests_max = random.Between(1, 40);
  plan.node.anti_entropy_period = Duration{};
  if (random.Chance(1, 2)) {
    plan.node.anti_entropy_period = DrawLength(&random, milliseconds(200), seconds(20));
    plan.node.tree_age_max = random.Chance(1, 3) ? seconds(random.Between(1, 20)) : Duration{};
    plan.converge_unread = random.Chance(3, 4);
  }
  plan.buckets = DrawBuckets(&random);
  const bool has_storms = !random.Chance(3, 4);
  plan.network = DrawNetwork(&random);
  // Tombstones are removed only while gossip takes all members for alive.
  plan.node.reap_after = Duration{};
  if (!has_storms && random.Chance(1, 2)) {
    plan.node.reap_after = DrawLength(&random, milliseconds(100), seconds(5));
  }
  plan.disk = DrawDisk(&random);
  plan.workload = DrawWorkload(&random);
  if (options.operations_per_second) {
    plan.workload.operations_per_second = *options.operations_per_second;
  }
  plan.faults = DrawFaults(&random, has_storms);
  if (random.Chance(1, 2)) plan.clock_skew_max = milliseconds(random.Between(1, 60'000));
  plan.codec = random.Chance(1, 16);
  DrawMembership(&random, &plan);
  if (random.Chance(1, 6)) plan.hint_bytes_max = random.Between(1, 4'000);
  if (random.Chance(1, 4)) {
    for (BucketPlan& bucket : plan.buckets) {
      bucket.properties.siblings_max = static_cast<uint32_t>(random.Between(1, 6));
    }
  }
  DrawJoining(&random, &plan);
  DrawRot(Random(options.seed ^ 0x726f74), &plan);
  DrawFullDisks(Random(options.seed ^ 0x66756c6c), &plan);
  DrawDrift(Random(options.seed ^ 0x64726966), &plan);
  DrawColdStarts(Random(options.seed ^ 0x636f6c64), &plan);
  DrawLostZones(Random(options.seed ^ 0x7a6f6e65), &plan);
  DrawUpgrades(Random(options.seed ^ 0x75706772), &plan);
  DrawPatience(Random(options.seed ^ 0x70617469), &plan);
  DrawViews(Random(options.seed ^ 0x76696577), &plan);
  DrawPages(Random(options.seed ^ 0x70616765), &plan);
  DrawSlowNodes(Random(options.seed ^ 0x736c6f77), &plan);
  DrawLimp(Random(options.seed ^ 0x6c696d70), &plan);
  plan.settings_change = Random(options.seed ^ 0x73657474).Chance(1, 3);
  DrawReplicaChanges(Random(options.seed ^ 0x7265706c), &plan);
  plan.edits = Random(options.seed ^ 0x65646974).Chance(1, 3);
  plan.registers = Random(options.seed ^ 0x72656773).Chance(1, 3);
  plan.claims = plan.registers && options.seed % 2 == 0;
  plan.transactions = Random(options.seed ^ 0x74786e73).Chance(1, 3);
  DrawRedis(Random(options.seed ^ 0x72657370), options, &plan);
  if (!options.tables) DrawRollbacks(Random(options.seed ^ 0x736e6170), &plan);
  DrawZoneQuorum(Random(options.seed ^ 0x777a6f6e), &plan);
  for (size_t kind = 0; kind < kFaults; ++kind) {
    if (options.without[kind]) plan.faults.every[kind].reset();
  }
  plan.sessions = plan.focus.empty() && Random(options.seed ^ 0x73657373).Chance(1, 2) &&
                  !plan.faults.every[static_cast<size_t>(Fault::kRollback)];
  if (options.tables) AddTables(options, &plan);
  // Limits that only large databases reach.
  if (Random limits(options.seed ^ 0x6c696d69); limits.Chance(1, 2)) {
    plan.scan_changes_max = limits.Between(1, 3);
    plan.node.garbage_entries_max = limits.Between(4, 64);
    const Duration period = plan.node.anti_entropy_period;
    plan.converges_under_writes = period > Duration{} && period <= seconds(6);
  }
  return plan;
}

std::string DescribePlan(const Plan& plan) {
  const auto ms = [](Duration length) { return static_cast<double>(length.count()) / 1'000.0; };
  std::string text = fmt::format(
      "{} nodes ({} {}founders{}) in {} zones, 2^{} partitions; network {}..{} ms; sync {}..{} "
      "ms\n",
      plan.nodes, plan.founders, plan.found ? "empty " : "",
      plan.joining == Plan::Joining::kFreely ? "" : ", others by order", plan.zones,
      plan.partition_bits, ms(plan.network.delay.least), ms(plan.network.delay.most),
      ms(plan.disk.sync.least), ms(plan.disk.sync.most));
  if (const auto& regions = plan.regions) {
    constexpr std::array kChanges = {"they stay", "the last is added", "the last is drained",
                                     "the last is lost", "a bucket moves between them"};
    text += fmt::format("{} regions{}, {} ms one way; {}; by node:", regions->count,
                        regions->has_arbiter ? " and an arbiter" : "", ms(regions->one_way),
                        kChanges[static_cast<size_t>(regions->change)]);
    for (const uint32_t region : regions->region_of) text += fmt::format(" {}", region);
    for (const auto& [is_so, words] :
         {std::pair(regions->is_calm, "; no faults"),
          {regions->strands_writes, "; writes are stranded"},
          {regions->moves_homes, "; homes move"},
          {regions->closes_bucket, "; a bucket is closed"},
          {regions->returns, "; the last region returns from the past"}}) {
      if (is_so) text += words;
    }
    text += fmt::format("; outboxes of {} bytes\n", plan.node.outbox_bytes_max);
  }
  if (!plan.machine_of.empty()) {
    text += "machines with several cores:";
    for (uint32_t i = 0; i < plan.nodes; ++i) text += " " + plan.NameOf(i);
    text += '\n';
  }
  if (plan.node.anti_entropy_period > Duration{}) {
    text += fmt::format("anti-entropy each {} ms{}\n", ms(plan.node.anti_entropy_period),
                        plan.converge_unread ? ", and no read at the end" : "");
  }
  if (plan.node.reap_after > Duration{}) {
    text += fmt::format("tombstones are removed after {} ms\n", ms(plan.node.reap_after));
  }
  if (plan.hint_bytes_max != storage::HintLedger::kBytesMaxDefault) {
    text += fmt::format("at most {} bytes of hints for each node\n", plan.hint_bytes_max);
  }
  if (plan.node.scrub_period > Duration{}) {
    text += fmt::format("scrub every {} ms\n", ms(plan.node.scrub_period));
  }
  if (plan.clock_skew_max > Duration{}) {
    text += fmt::format("clocks are up to {} ms ahead or behind\n", ms(plan.clock_skew_max));
  }
  if (plan.drift_ppm_max > 0) {
    text += fmt::format("clocks are up to {} millionths too fast or slow\n", plan.drift_ppm_max);
  }
  if (plan.node.hedge_max != node::NodeOptions().hedge_max) {
    text +=
        fmt::format("another replica is asked after {}..{} ms, a fallback node after {} ms\n",
                    ms(plan.node.hedge_min), ms(plan.node.hedge_max), ms(plan.node.stand_in_after));
  }
  if (plan.limp != Limp::kNone) {
    text += fmt::format("at the end one node's {} is slow\n",
                        plan.limp == Limp::kDisk ? "disk" : "network");
  }
  if (plan.views.most > milliseconds(5)) {
    text += fmt::format("nodes hear of their cluster after up to {} ms\n", ms(plan.views.most));
  }
  if (plan.settings_change) text += "settings change\n";
  if (plan.replicas_change) text += "replication factors change\n";
  if (plan.edits) text += "clients count and collect\n";
  if (plan.registers) text += "clients use a linearizable bucket\n";
  if (plan.claims) text += "clients race for keys that come and go\n";
  if (plan.sessions) text += "clients have sessions\n";
  if (plan.transactions) text += "clients use transactions\n";
  if (plan.rewinds) text += "backups are rewound\n";
  if (plan.has_ledger) text += "a client keeps a ledger in a logged database\n";
  if (plan.redis) {
    text += fmt::format("Redis clients use database {}{}\n", plan.redis->database,
                        plan.redis->has_log          ? ", which has a replicated log"
                        : plan.redis->linearizable() ? ", which is linearizable"
                                                     : "");
    if (plan.redis->cache)
      text += fmt::format("database {} has a size limit and {}\n", *plan.redis->cache,
                          NameOf(plan.redis->eviction));
  }
  if (const auto& admission = plan.admission) {
    text += fmt::format("requests share {} bytes; writes stall {}..{} ms after a start\n",
                        admission->request_bytes, ms(admission->stall.least),
                        ms(admission->stall.most));
  }
  if (plan.lasting)
    text += fmt::format("lasting faults {}\n", DescribeLastingFaults(*plan.lasting));
  if (plan.tables) text += DescribeTables(plan);
  if (!plan.focus.empty()) text += fmt::format("one fault at a time: {}\n", plan.focus);
  if (plan.node.operations_max != node::NodeOptions().operations_max) {
    text += fmt::format("at most {} operations in flight on a node\n", plan.node.operations_max);
  }
  if (plan.mixed) text += "nodes of two versions\n";
  for (const BucketPlan& bucket : plan.buckets) {
    const node::BucketProperties& has = bucket.properties;
    text += fmt::format("bucket {}: n={}", bucket.name, has.n);
    if (has.r) text += fmt::format(" r={}", *has.r);
    if (has.w) text += fmt::format(" w={}", *has.w);
    if (has.ttl.count() != 0) text += fmt::format(" ttl={} ms", has.ttl.count());
    if (has.conflict == node::Conflict::kLastWriter) text += " lww";
    if (has.siblings_max != node::BucketProperties().siblings_max) {
      text += fmt::format(" siblings<={}", has.siblings_max);
    }
    if (has.durability) text += fmt::format(" durability={}", static_cast<int>(*has.durability));
    text += '\n';
  }
  text += fmt::format(
      "{} clients, {} keys a bucket, {} operations a second\nfaults:", plan.workload.clients,
      plan.workload.keys_per_bucket, plan.workload.operations_per_second);
  for (size_t kind = 0; kind < kFaults; ++kind) {
    if (const auto every = plan.faults.every[kind]) {
      text += fmt::format(" {} (every {:.1f} s)", kFaultNames[kind], ms(*every) / 1'000.0);
    }
  }
  return text + "\n";
}

}  // namespace eddy::sim
