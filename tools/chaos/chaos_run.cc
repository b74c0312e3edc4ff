#include "tools/chaos/chaos_run.h"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <map>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tools/chaos/chaos_carts.h"
#include "tools/chaos/chaos_cluster.h"
#include "tools/chaos/chaos_plan.h"
#include "tools/chaos/chaos_probes.h"
#include "tools/chaos/chaos_queues.h"
#include "tools/chaos/chaos_tables.h"
#include "tools/chaos/chaos_transactions.h"
#include "tools/chaos/chaos_workload.h"
#include "tools/ctl/interrupt.h"

namespace eddy::tools {

namespace {

using State = ChaosNode::State;
using enum ChaosFaultKind;

constexpr auto kStep = std::chrono::milliseconds(50);
constexpr auto kClusterLookedAtEvery = std::chrono::milliseconds(250);
// A fault that has to wait until all is quiet waits so long, and is then left out.
constexpr Duration kQuietMax = std::chrono::seconds(45);
constexpr size_t kMembersMin = 4;
constexpr Duration kDiskFullMin = std::chrono::seconds(2);
constexpr Duration kClockOffsetMax = std::chrono::seconds(5);
// A run of this length begins with the baseline and the lasting faults.
constexpr Duration kLastingFaultsFrom = std::chrono::seconds(60);
constexpr size_t kNodesOfTwoQuorums = 4;
constexpr Duration kLastingFaultSettles = std::chrono::seconds(12);
constexpr Duration kLastingFaultChecked = std::chrono::seconds(5);
constexpr uint32_t kSlowNodeMilliseconds = 200;

// The first requests elect leaders and open connections, which the baseline leaves out.
constexpr Duration kWarmUp = std::chrono::seconds(3);

// Of the whole machine, since it started.
struct ProcessorTicks {
  uint64_t idle = 0;
  uint64_t all = 0;
};

ProcessorTicks ReadProcessorTicks() {
  // cpu user nice system idle iowait irq softirq steal
  std::ifstream file("/proc/stat");
  std::string label;
  file >> label;
  ProcessorTicks ticks;
  uint64_t count = 0;
  for (int column = 0; column < 8 && file >> count; ++column) {
    ticks.all += count;
    if (column == 3 || column == 4) ticks.idle += count;
  }
  return ticks;
}

class Director {
 public:
  Director(const ChaosOptions& options, ChaosMachines* machines, const ChaosProgress& progress)
      : options_(options),
        progress_(progress),
        cluster_({.nodes = options.nodes,
                  .regions = options.regions,
                  .round_trip_ms = options.round_trip_ms},
                 machines),
        of_nodes_(ChaosPlan::OfNodes(options.seed)),
        of_network_(ChaosPlan::OfNetwork(options.seed, machines->HasCables())) {
    if (options.regions == 1) return;
    of_nodes_.Add(kRegionKill);
    of_network_.Add(kRegionCut);
  }

  Result<ChaosOutcome> Run(bool has_standalone_port) {
    progress_(fmt::format("starting {} nodes", options_.nodes));
    if (Status ok = cluster_.StartAll(); !ok) return std::unexpected(ok.error());
    const std::vector<ChaosLoad> loads = CreateLoads();
    const auto has = [&](ChaosLoad wanted) { return std::ranges::count(loads, wanted) > 0; };
    began_ = ChaosClock::now();
    ChaosWorkloadOptions load{.nodes = cluster_.AddressesOfMembers(),
                              .cluster = kChaosCluster,
                              .began = began_,
                              .seed = options_.seed,
                              .clients = options_.clients,
                              .rate = options_.rate,
                              .regions = options_.regions,
                              .has_standalone_port = has_standalone_port};
    ChaosWorkload workload(load);
    workload.Start();
    std::optional<ChaosTransactions> transactions;
    std::optional<ChaosQueues> queues;
    std::optional<ChaosTables> tables;
    if (has(ChaosLoad::kTable)) tables.emplace(load);
    if (has(ChaosLoad::kTransactions)) transactions.emplace(load);
    if (has(ChaosLoad::kQueues)) queues.emplace(load);
    ChaosProbes probes(load, loads);
    ChaosCarts carts(load);
    outcome_.history.keys = workload.keys();
    if (LastingFaultsTime(options_) > Duration::zero()) RunLastingFaults(workload);
    const Duration end = Elapsed() + options_.seconds;
    ScheduleNode();
    ScheduleNetwork();
    while (Elapsed() < end && !Interrupted()) {
      StepNode();
      StepNetwork();
      Look(workload.counts());
      std::this_thread::sleep_for(kStep);
    }
    if (transactions) outcome_.history.transactions = transactions->Stop();
    if (queues) outcome_.history.queue_commands = queues->Stop();
    if (tables) tables->Stop();
    outcome_.history.probes = probes.Stop();
    carts.Stop(&outcome_.history);
    workload.Stop();
    outcome_.history.operations = workload.TakeOperations();
    outcome_.faults_ended = Elapsed();
    HealAndWait();
    // Even if they do not converge: what they show then is evidence.
    progress_("reading every key through every node");
    for (size_t i = 0; i < cluster_.nodes().size(); ++i) {
      if (!cluster_.nodes()[i].member) continue;
      auto reads = ReadAllThrough(load, outcome_.history.keys, cluster_.AddressOf(i),
                                  static_cast<uint8_t>(i + 1));
      for (ChaosOperation& read : reads) read.region = static_cast<uint8_t>(cluster_.RegionOf(i));
      std::ranges::move(reads, std::back_inserter(outcome_.history.operations));
    }
    load.nodes = cluster_.AddressesOfMembers();
    if (transactions) outcome_.history.transactions.push_back(ChaosTransactions::ReadAll(load));
    if (queues) ReadQueues(load);
    if (Status read = ChaosCarts::Verify(load, &outcome_.history.cart_promises); !read) {
      outcome_.history.carts_unread = read.error().text;
    }
    if (tables) outcome_.history.tables = tables->Finish(load.nodes);
    NoteCrashes();
    return std::move(outcome_);
  }

 private:
  // One row of the plan.
  struct Row {
    ChaosFault fault;
    Duration begin_at{};
    Duration end_at{};
    Duration waits_since{};
    bool waits = false;  // until all is quiet
    bool active = false;
    std::optional<size_t> node;
    size_t band = 0;
  };

  // Returns the workloads that can run, because an older eddyd lacks some.
  std::vector<ChaosLoad> CreateLoads() {
    std::vector<ChaosLoad> loads = {ChaosLoad::kSiblings, ChaosLoad::kSpreadKeys};
    const auto add = [&](ChaosLoad load, const Status& created) {
      if (created) return loads.push_back(load);
      outcome_.notes.push_back(fmt::format("no {}: {}", ChaosLoadName(load), created.error().text));
    };
    const std::string cache =
        fmt::format(R"({{"log":true,"bytes_max":"{}"}})", ChaosProbes::kCacheSize);
    add(ChaosLoad::kTransactions, cluster_.MakeLinearizable(ChaosTransactions::kBucket));
    add(ChaosLoad::kQueues,
        cluster_.MakeLinearizable(ChaosQueues::kLinearizableBucket, R"({"log":true})"));
    add(ChaosLoad::kCache, cluster_.MakeLinearizable(ChaosProbes::kCacheBucket, cache));
    add(ChaosLoad::kTable, ChaosTables::CreateTable(cluster_.AddressesOfMembers()));
    return loads;
  }

  void ReadQueues(const ChaosWorkloadOptions& load) {
    auto left = ChaosQueues::ReadAll(load);
    if (left) {
      std::ranges::move(*left, std::back_inserter(outcome_.history.queue_commands));
    } else {
      outcome_.history.queues_unread = left.error().text;
    }
  }

  Duration Elapsed() const {
    return std::chrono::duration_cast<Duration>(ChaosClock::now() - began_);
  }
  std::vector<ChaosNode>& nodes() { return cluster_.nodes(); }

  std::vector<size_t> Members() {
    std::vector<size_t> members;
    for (size_t i = 0; i < nodes().size(); ++i) {
      if (nodes()[i].member) members.push_back(i);
    }
    return members;
  }

  size_t OpenBand(std::string_view kind, std::string what, bool network) {
    outcome_.bands.push_back({.kind = std::string(kind),
                              .what = std::move(what),
                              .network = network,
                              .began = Elapsed(),
                              .ended = Duration(-1)});
    return outcome_.bands.size() - 1;
  }
  void CloseBand(size_t band) { outcome_.bands[band].ended = Elapsed(); }

  // --- lasting faults, one at a time

  void RunLastingFaults(const ChaosWorkload& workload) {
    RunFor(workload, kWarmUp);
    outcome_.history.baseline = Measure(workload, {});
    const size_t first = FindLeader(workload);
    NoteFailed(cluster_.Pause(first));
    const size_t second = HoldFault(workload, "long freeze", nodes()[first].name, first);
    NoteFailed(cluster_.Continue(first));
    RunFor(workload, std::chrono::seconds(2));

    // The worst link to lose is that between two nodes that could both lead.
    cluster_.SetFaults(
        {{.from = first, .to = second, .drop = true}, {.from = second, .to = first, .drop = true}});
    const std::string ends = fmt::format("{} | {}", nodes()[first].name, nodes()[second].name);
    const size_t slow = HoldFault(workload, "broken link", ends, std::nullopt);

    std::vector<LinkFault> delays;
    for (const size_t to : Members()) {
      if (to != slow) delays.push_back({.from = slow, .to = to, .delay_ms = kSlowNodeMilliseconds});
    }
    cluster_.SetFaults(std::move(delays));
    HoldFault(workload, "slow node", nodes()[slow].name, slow);
    if (options_.nodes >= kNodesOfTwoQuorums) HoldPartition(workload);
    cluster_.SetFaults({});
  }

  // The first two nodes are a write quorum, and lack all primary replicas of some keys.
  void HoldPartition(const ChaosWorkload& workload) {
    std::vector<LinkFault> cuts;
    for (const size_t other : Members()) {
      for (size_t small = 0; small < 2 && other >= 2; ++small) {
        cuts.push_back({.from = small, .to = other, .drop = true});
        cuts.push_back({.from = other, .to = small, .drop = true});
      }
    }
    cluster_.SetFaults(std::move(cuts));
    const std::string what = fmt::format("{} {} | the others", nodes()[0].name, nodes()[1].name);
    HoldFault(workload, "long partition", what, std::nullopt, true);
  }

  // Records the window in which the cluster must be available. Returns the leader at its end.
  size_t HoldFault(const ChaosWorkload& workload, std::string_view kind, const std::string& what,
                   std::optional<size_t> impaired, bool is_partition = false) {
    const size_t band = OpenBand(kind, what, !impaired);
    RunFor(workload, kLastingFaultSettles);
    ChaosWindow window = Measure(workload, {.fault = fmt::format("{} {}", kind, what),
                                            .impaired = impaired,
                                            .is_partition = is_partition});
    if (!Interrupted()) outcome_.history.windows.push_back(std::move(window));
    const size_t leader = FindLeader(workload);
    CloseBand(band);
    return leader;
  }

  ChaosWindow Measure(const ChaosWorkload& workload, ChaosWindow window) {
    const ProcessorTicks before = ReadProcessorTicks();
    window.began = Elapsed();
    for (const uint64_t each : GrowthOf("log_elections", workload, kLastingFaultChecked))
      window.elections += each;
    window.ended = Elapsed();
    if (const ProcessorTicks after = ReadProcessorTicks(); after.all > before.all) {
      window.idle_percent =
          100 * (std::max(after.idle, before.idle) - before.idle) / (after.all - before.all);
    }
    return window;
  }

  // Of the busiest log. Released versions report no leader, but all count their votes.
  size_t FindLeader(const ChaosWorkload& workload) {
    const std::vector<uint64_t> votes = GrowthOf("log_votes", workload, std::chrono::seconds(1));
    return static_cast<size_t>(std::ranges::max_element(votes) - votes.begin());
  }

  // By node, while the clients run for so long.
  std::vector<uint64_t> GrowthOf(const std::string& counter, const ChaosWorkload& workload,
                                 Duration length) {
    const std::map<size_t, uint64_t> before = cluster_.ReadCounter(counter);
    RunFor(workload, length);
    std::vector<uint64_t> growth(nodes().size());
    for (const auto& [node, value] : cluster_.ReadCounter(counter)) {
      if (before.contains(node)) growth[node] = value - before.at(node);
    }
    return growth;
  }

  void RunFor(const ChaosWorkload& workload, Duration length) {
    for (const Duration end = Elapsed() + length; Elapsed() < end && !Interrupted();) {
      Look(workload.counts());
      std::this_thread::sleep_for(kStep);
    }
  }

  // --- what happens to nodes

  void ScheduleNode() {
    row_ = {};
    row_.fault = of_nodes_.Next();
    row_.begin_at = Elapsed() + row_.fault.pause;
  }

  void StepNode() {
    const Duration now = Elapsed();
    if (row_.active) {
      if (now >= row_.end_at) EndNodeFault();
    } else if (now >= row_.begin_at) {
      if (!NeedsQuiet(row_.fault.kind)) return BeginNodeFault();
      if (!row_.waits) {
        row_.waits = true;
        row_.waits_since = now;
      }
      if (IsQuiet()) {
        BeginNodeFault();
      } else if (now - row_.waits_since > kQuietMax) {
        outcome_.notes.push_back(fmt::format(
            "{:.1f} s: a {} was left out, since the replicas were "
            "not found equal within {} s",
            Seconds(now), ChaosFaultName(row_.fault.kind), kQuietMax / std::chrono::seconds(1)));
        ScheduleNode();
      }
    }
  }

  static double Seconds(Duration at) { return std::chrono::duration<double>(at).count(); }

  // Nothing is broken, nothing is moved, and all replicas were found equal since that was so. The
  // other row makes nothing new meanwhile.
  bool IsQuiet() {
    if (network_.active || !cluster_.FaultsSet()) return false;
    const auto now = ChaosClock::now();
    if (now < look_at_) return false;
    look_at_ = now + kClusterLookedAtEvery;
    if (!repair_begun_) {
      if (leaving_ || !cluster_.Ready() || !cluster_.Settled()) return false;
      repair_begun_ = cluster_.StartRepair();
      return false;
    }
    if (!cluster_.RepairedEqual()) return false;
    return cluster_.Settled();
  }

  void BeginNodeFault() {
    repair_begun_ = false;
    const ChaosFault& fault = row_.fault;
    const auto node = ChooseNode(fault);
    if (!node) {
      outcome_.notes.push_back(fmt::format("{:.1f} s: a {} was left out: no node is left for it",
                                           Seconds(Elapsed()), ChaosFaultName(fault.kind)));
      return ScheduleNode();
    }
    row_.node = node;
    row_.active = true;
    row_.end_at = Elapsed() + fault.lasts;
    row_.band = OpenBand(ChaosFaultName(fault.kind), nodes()[*node].name, false);
    switch (fault.kind) {
      case kKill:
        return NoteFailed(cluster_.Kill(*node));
      case kRegionKill:
        outcome_.bands.back().what = kChaosRegions[cluster_.RegionOf(*node)];
        for (const size_t each : cluster_.MembersIn(cluster_.RegionOf(*node)))
          NoteFailed(cluster_.Kill(each));
        return;
      case kPause:
        return NoteFailed(cluster_.Pause(*node));
      case kRestart:
        return NoteFailed(cluster_.Terminate(*node));
      case kWipe:
        NoteFailed(cluster_.Kill(*node));
        outcome_.history.disk_losses.push_back(Elapsed());
        NoteFailed(cluster_.DeleteDisk(*node));
        nodes()[*node].replaces = true;
        return;
      case kClock: {
        const auto offset = ClockOffsetOf(fault);
        outcome_.bands.back().what += fmt::format(" {:+} ms", offset.count());
        outcome_.history.clock_skew = 2 * kClockOffsetMax;
        return cluster_.SetMachine(*node, offset, false);
      }
      case kDiskFull:
        // It looks once a second.
        row_.end_at += kDiskFullMin;
        return cluster_.SetMachine(*node, {}, true);
      case kJoin:
        nodes()[*node].member = true;
        StartNode(*node);
        return;
      case kLeave:
        if (auto ok = cluster_.Leave(*node)) {
          nodes()[*node].member = false;
          leaving_ = node;
        } else {
          outcome_.notes.push_back(fmt::format("{:.1f} s: {} could not be decommissioned: {}",
                                               Seconds(Elapsed()), nodes()[*node].name,
                                               ok.error().text));
        }
        return;
      default:
        return;
    }
  }

  std::optional<size_t> ChooseNode(const ChaosFault& fault) {
    std::vector<size_t> choice;
    for (size_t i = 0; i < nodes().size(); ++i) {
      const ChaosNode& node = nodes()[i];
      const bool fits = fault.kind == kJoin ? node.state == State::kAbsent && !node.member
                                            : node.state == State::kRunning && !node.unplugged;
      const bool stays = fault.kind != kWipe && fault.kind != kLeave ? true : node.member;
      const bool is_needed = fault.kind == kLeave &&
                             cluster_.MembersIn(cluster_.RegionOf(i)).size() <= kChaosRegionNodes;
      if (fits && stays && !is_needed) choice.push_back(i);
    }
    if (fault.kind == kLeave && Members().size() <= kMembersMin) return std::nullopt;
    if (choice.empty()) return std::nullopt;
    return choice[fault.draw % choice.size()];
  }

  // Either way, from the smallest that tells up to the most: as many small ones as large ones.
  static std::chrono::milliseconds ClockOffsetOf(const ChaosFault& fault) {
    Random random(fault.draw);
    const auto most = static_cast<uint64_t>(kClockOffsetMax / std::chrono::milliseconds(1));
    const auto offset = static_cast<int64_t>(
        std::max<uint64_t>(random.Between(1, most) >> random.Between(0, 8), 1));
    return std::chrono::milliseconds(random.Below(2) == 0 ? offset : -offset);
  }

  void EndNodeFault() {
    const size_t node = *row_.node;
    switch (row_.fault.kind) {
      case kKill:
      case kWipe:
        StartNode(node);
        break;
      case kRegionKill:
        for (const size_t each : cluster_.MembersIn(cluster_.RegionOf(node))) StartNode(each);
        break;
      case kPause:
        NoteFailed(cluster_.Continue(node));
        break;
      case kClock:
      case kDiskFull:
        cluster_.SetMachine(node, {}, false);
        break;
      case kRestart:
        if (!cluster_.Ended(node)) return;  // and looked at again
        StartNode(node);
        break;
      default:
        break;
    }
    CloseBand(row_.band);
    ScheduleNode();
  }

  void StartNode(size_t node) { NoteFailed(cluster_.Start(node)); }

  // What a machine was told, and could not do.
  void NoteFailed(const Status& ok) {
    if (ok) return;
    outcome_.notes.push_back(fmt::format("{:.1f} s: {}", Seconds(Elapsed()), ok.error().text));
  }

  // A node that was told to leave has nothing left: it goes, and its disk with it.
  void RetireLeaver() {
    if (!leaving_ || nodes()[*leaving_].state != State::kRunning) return;
    if (!cluster_.Settled()) return;
    const size_t node = *leaving_;
    NoteFailed(cluster_.Kill(node));
    NoteFailed(cluster_.DeleteDisk(node));
    nodes()[node].state = State::kAbsent;
    nodes()[node].faults_set = true;
    leaving_.reset();
  }

  // --- what happens to the network

  void ScheduleNetwork() {
    network_ = {};
    network_.fault = of_network_.Next();
    network_.begin_at = Elapsed() + network_.fault.pause;
  }

  void StepNetwork() {
    const Duration now = Elapsed();
    if (network_.active) {
      if (now < network_.end_at) return;
      cluster_.SetFaults({});
      PlugAll();
      CloseBand(network_.band);
      ScheduleNetwork();
    } else if (now >= network_.begin_at && !row_.waits) {
      network_.active = true;
      network_.end_at = now + network_.fault.lasts;
      if (network_.fault.kind == kUnplug) return UnplugSome();
      auto [faults, what] = FaultsOf(network_.fault);
      network_.band = OpenBand(ChaosFaultName(network_.fault.kind), std::move(what), true);
      cluster_.SetFaults(std::move(faults));
    }
  }

  // Fewer than half of the nodes: each for itself, since the cable of each is pulled.
  void UnplugSome() {
    std::vector<size_t> choice;
    for (size_t i = 0; i < nodes().size(); ++i) {
      if (nodes()[i].state == State::kRunning) choice.push_back(i);
    }
    Random random(network_.fault.draw);
    for (size_t i = choice.size(); i > 1; --i) {
      std::swap(choice[i - 1], choice[random.Below(i)]);
    }
    const size_t most = std::max<size_t>(1, (Members().size() - 1) / 2);
    choice.resize(std::min(choice.size(), random.Between(1, most)));
    std::vector<std::string> names;
    for (const size_t node : choice) names.push_back(nodes()[node].name);
    network_.band =
        OpenBand(ChaosFaultName(kUnplug), fmt::format("{}", fmt::join(names, " ")), true);
    for (const size_t node : choice) NoteFailed(cluster_.Unplug(node));
  }

  void PlugAll() {
    for (size_t i = 0; i < nodes().size(); ++i) {
      if (nodes()[i].unplugged) NoteFailed(cluster_.Plug(i));
    }
  }

  std::pair<std::vector<LinkFault>, std::string> FaultsOf(const ChaosFault& fault) {
    if (fault.kind == kRegionCut) {
      const size_t region = fault.draw % options_.regions;
      return {cluster_.CutAround(region), std::string(kChaosRegions[region])};
    }
    std::vector<size_t> members = Members();
    if (leaving_) members.push_back(*leaving_);
    Random random(fault.draw);
    for (size_t i = members.size(); i > 1; --i) {
      std::swap(members[i - 1], members[random.Below(i)]);
    }
    // The first `count` of them on one side.
    const size_t count = fault.kind == kIsolate ? 1 : random.Between(1, members.size() / 2);
    std::vector<LinkFault> faults;
    const auto add = [&](size_t from, size_t to) {
      LinkFault link{.from = from, .to = to};
      if (fault.kind == kDelay) {
        link.delay_ms = static_cast<uint32_t>(random.Between(5, 400));
      } else if (fault.kind == kLoss) {
        link.lose_per_mille = static_cast<uint32_t>(random.Between(1, 100));
      } else {
        link.drop = true;
      }
      faults.push_back(link);
    };
    for (size_t i = 0; i < members.size(); ++i) {
      for (size_t j = 0; j < members.size(); ++j) {
        if (i == j) continue;
        const bool crosses = (i < count) != (j < count);
        const bool there = i < count;
        // Delay and loss are of all that one side sends, also within it.
        const bool hit = fault.kind == kDelay || fault.kind == kLoss ? there
                         : fault.kind == kOneWay                     ? crosses && there
                                                                     : crosses;
        if (hit) add(members[i], members[j]);
      }
    }
    std::vector<std::string> side;
    std::vector<std::string> others;
    for (size_t i = 0; i < members.size(); ++i) {
      (i < count ? side : others).push_back(nodes()[members[i]].name);
    }
    const char* sign = fault.kind == kOneWay ? "cannot send to" : "|";
    std::string what = fmt::format("{}", fmt::join(side, " "));
    if (fault.kind == kPartition || fault.kind == kOneWay) {
      what += fmt::format(" {} {}", sign, fmt::join(others, " "));
    }
    return {std::move(faults), std::move(what)};
  }

  // --- watching

  void NoteCrashes() {
    while (auto crash = cluster_.Crashed()) outcome_.crashes.push_back(*std::move(crash));
  }

  void Look(const ChaosWorkload::Counts& counts) {
    NoteCrashes();
    const auto now = ChaosClock::now();
    if (now < tell_at_) return;
    tell_at_ = now + std::chrono::seconds(1);
    cluster_.Tick();
    RetireLeaver();
    std::vector<std::string> broken;
    for (const ChaosBand& band : outcome_.bands) {
      if (band.ended < Duration::zero()) broken.push_back(band.kind + " " + band.what);
    }
    if (row_.waits && !row_.active) broken.emplace_back("(waiting for equal replicas)");
    const uint64_t done = counts.done;
    progress_(fmt::format(
        "{:4.0f} s  {:5} op/s  {} done  {} not done  {} unknown  {}", Seconds(Elapsed()),
        done - done_before_, done, counts.not_done.load(), counts.unknown.load(),
        broken.empty() ? std::string("all is well") : fmt::format("{}", fmt::join(broken, ", "))));
    done_before_ = done;
  }

  void HealAndWait() {
    const auto healed = ChaosClock::now();
    const auto deadline = healed + options_.converge_max;
    cluster_.SetFaults({});
    if (row_.active && nodes()[*row_.node].state == State::kPaused) {
      NoteFailed(cluster_.Continue(*row_.node));
    }
    PlugAll();
    for (size_t i = 0; i < nodes().size(); ++i) {
      const ChaosNode& node = nodes()[i];
      if (node.clock_offset.count() != 0 || node.disk_full) cluster_.SetMachine(i, {}, false);
    }
    for (ChaosBand& band : outcome_.bands) {
      if (band.ended < Duration::zero()) band.ended = Elapsed();
    }
    repair_begun_ = false;
    while (ChaosClock::now() < deadline) {
      for (size_t i = 0; i < nodes().size(); ++i) {
        if (nodes()[i].state == State::kDown && cluster_.Ended(i)) StartNode(i);
      }
      NoteCrashes();
      cluster_.Tick();
      RetireLeaver();
      if (!repair_begun_) {
        const bool settled = !leaving_ && cluster_.FaultsSet() && cluster_.Ready() &&
                             cluster_.Settled() && cluster_.RegionsHaveAll(Since(healed));
        repair_begun_ = settled && cluster_.StartRepair();
      } else if (cluster_.RepairedEqual()) {
        outcome_.converged_in = std::chrono::duration_cast<Duration>(ChaosClock::now() - healed);
        return;
      }
      progress_(fmt::format("healed, {:.0f} s ago: waiting until {}",
                            std::chrono::duration<double>(ChaosClock::now() - healed).count(),
                            repair_begun_ ? "all replicas are equal" : "the cluster is settled"));
      std::this_thread::sleep_for(kClusterLookedAtEvery);
    }
  }

  const ChaosOptions options_;
  const ChaosProgress& progress_;
  ChaosCluster cluster_;
  ChaosPlan of_nodes_;
  ChaosPlan of_network_;
  ChaosClock::time_point began_;
  ChaosOutcome outcome_;

  Row row_;      // of nodes
  Row network_;  // of the network
  std::optional<size_t> leaving_;
  bool repair_begun_ = false;
  ChaosClock::time_point look_at_;
  ChaosClock::time_point tell_at_;
  uint64_t done_before_ = 0;
};

}  // namespace

std::chrono::seconds LastingFaultsTime(const ChaosOptions& options) {
  if (options.seconds < kLastingFaultsFrom || options.regions > 1) return {};
  constexpr Duration kBetweenFaults = std::chrono::seconds(6);  // to find leaders, and to thaw one
  const int faults = options.nodes >= kNodesOfTwoQuorums ? 4 : 3;
  return std::chrono::ceil<std::chrono::seconds>(kWarmUp + kLastingFaultChecked + kBetweenFaults +
                                                 faults *
                                                     (kLastingFaultSettles + kLastingFaultChecked));
}

Result<ChaosOutcome> RunChaos(const ChaosOptions& options, ChaosMachines* machines,
                              const ChaosProgress& progress) {
  return Director(options, machines, progress).Run(machines->HasStandalonePort());
}

}  // namespace eddy::tools
