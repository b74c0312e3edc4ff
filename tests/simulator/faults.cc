#include "tests/simulator/faults.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/check.h"

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;

// How often it is looked whether a restarted node serves, and how many times at the most.
constexpr Duration kRollPeriod = milliseconds(100);
constexpr uint32_t kRollPatience = 50;

bool TakesDown(Fault fault) {
  return fault == Fault::kPowerLoss || fault == Fault::kKill || fault == Fault::kCleanStop ||
         fault == Fault::kWipe;
}

}  // namespace

Faults::Faults(World* world, const Plan& plan, FaultTarget* target, Random random)
    : world_(world), plan_(plan), target_(target), random_(random) {}

void Faults::Begin() {
  for (size_t kind = 0; kind < kFaults; ++kind) ScheduleNext(static_cast<Fault>(kind));
}

void Faults::ScheduleNext(Fault fault) {
  const auto every = plan_.faults.every[static_cast<size_t>(fault)];
  if (!every || healed_) return;
  const Duration wait(random_.Below(2 * static_cast<uint64_t>(every->count())));
  world_->Schedule(wait, Event{.kind = Event::Kind::kFaultBegins,
                               .node = {},
                               .peer = {},
                               .argument = static_cast<uint64_t>(fault)});
}

void Faults::OnEvent(const Event& event) {
  if (healed_) return;
  if (event.kind == Event::Kind::kFaultEnds) {
    const auto found = active_.extract(event.argument);
    Active& active = found.mapped();
    if (active.fault != Fault::kRolling) return Undo(active);
    // As operators do it: the next when this one serves again, or never will.
    const bool again = plan_.focus.empty()
                           ? !target_->node(active.node).ready() && active.waited++ < kRollPatience
                           : !target_->Healthy();
    if (again) return Hold(active, kRollPeriod);
    ++active.node.value;
    active.waited = 0;
    if (RollOn(&active)) Hold(active, kRollPeriod);
    return;
  }
  const auto fault = static_cast<Fault>(event.argument);
  const bool may_begin = plan_.focus.empty() || (active_.empty() && target_->Healthy());
  if (may_begin && Inject(fault)) ++counts_[static_cast<size_t>(fault)];
  ScheduleNext(fault);
}

void Faults::Jostle(NodeIndex node) {
  constexpr Duration kMoment = milliseconds(25);
  if (!plan_.faults.every[static_cast<size_t>(Fault::kClog)] || healed_) return;
  for (uint8_t i = 0; i < plan_.nodes; ++i) {
    if (i == node.value) continue;
    const Active clog{.fault = Fault::kClog,
                      .node = NodeIndex{i},
                      .peer = node,
                      .slowed = Duration(random_.Below(static_cast<uint64_t>(kMoment.count())))};
    target_->network().Slow(clog.node, clog.peer, clog.slowed);
    Hold(clog, kMoment);
  }
}

bool Faults::Inject(Fault fault) {
  Active active{.fault = fault, .node = DrawNode(), .peer = DrawNode()};
  const auto least = static_cast<uint64_t>(plan_.faults.lasts.least.count());
  const auto most = static_cast<uint64_t>(plan_.faults.lasts.most.count());
  Duration lasts(random_.Between(least, most));
  SimNode& node = target_->node(active.node);
  const bool linked = active.node != active.peer;
  switch (fault) {
    case Fault::kPowerLoss:
    case Fault::kKill:
    case Fault::kCleanStop:
    case Fault::kWipe:
      if (!TakeDownOne(&active)) return false;
      break;
    case Fault::kPause:
      if (!node.running() || node.paused(world_->now)) return false;
      node.Pause(world_->now + lasts);
      return true;
    case Fault::kSplit: {
      const auto has_bridge = [](const auto& each) { return each.second.bridge != 0; };
      if (std::ranges::any_of(active_, has_bridge)) return false;
      const uint64_t machines = random_.Below(uint64_t{1} << plan_.nodes);
      for (uint32_t i = 0; i < plan_.nodes; ++i) {
        active.group |= (machines >> plan_.MachineOf(i) & 1) << i;
      }
      DrawBridge(&active);
      // Until the connections that were cut have timed out.
      if (active.bridge != 0) lasts *= 4;
      if (active.bridge != 0 && plan_.regions->restarts_behind_cut) {
        Active restart{.fault = Fault::kKill, .node = active.peer, .peer = {}};
        if (TakeDownOne(&restart)) Hold(restart, milliseconds(50));
      }
      SetSplit(active, true);
      break;
    }
    case Fault::kZone:
      for (uint8_t i = 0; i < plan_.nodes; ++i) {
        const ring::Member& member = target_->node(NodeIndex{i}).member();
        const bool within =
            member.zone == node.member().zone && member.region == node.member().region;
        if (within) active.group |= uint64_t{1} << i;
      }
      SetSplit(active, true);
      break;
    case Fault::kRolling:
      active.node = {};
      if (!RollOn(&active)) return false;
      Hold(active, kRollPeriod);
      return true;
    case Fault::kDrift: {
      const int64_t most_ppm = plan_.drift_ppm_max;
      node.SetDrift(static_cast<int64_t>(random_.Below(static_cast<uint64_t>(2 * most_ppm + 1))) -
                    most_ppm);
      return true;
    }
    case Fault::kOneWay:
      if (!linked) return false;
      target_->network().Cut(active.node, active.peer);
      break;
    case Fault::kClog:
      if (!linked) return false;
      active.slowed = milliseconds(random_.Between(10, 1'000));
      target_->network().Slow(active.node, active.peer, active.slowed);
      break;
    case Fault::kSlowNode:
      active.slowed = milliseconds(random_.Between(5, 300));
      target_->network().SlowNode(active.node, active.slowed);
      break;
    case Fault::kReset:
      if (!linked) return false;
      target_->network().Reset(active.node, active.peer);
      return true;
    case Fault::kSlowDisk:
      node.SlowDisk(true);
      break;
    case Fault::kIoError:
      if (!node.running()) return false;
      target_->FailStore(active.node);
      return true;
    case Fault::kLeave:
      return target_->Leave(active.node);
    case Fault::kReplace:
      return target_->Replace(active.node);
    case Fault::kDiskFull:
      if (node.disk_full()) return false;
      node.FillDisk(true);
      break;
    case Fault::kRot:
      return target_->Rot(active.node);
    case Fault::kClockJump: {
      if (plan_.focus == kFocusWrongClock) {
        // Only peers can tell a node that its clock is wrong.
        if (plan_.nodes == 1) return false;
        active.node = NodeIndex{static_cast<uint8_t>(plan_.seed % plan_.nodes)};
        target_->node(active.node).SetSkew(std::chrono::hours(random_.Chance(1, 2) ? 2 : -2));
        break;
      }
      if (plan_.clock_skew_max.count() == 0) return false;
      const int64_t most_ms = plan_.clock_skew_max.count();
      node.SetSkew(milliseconds(
          static_cast<int64_t>(random_.Below(static_cast<uint64_t>(2 * most_ms + 1))) - most_ms));
      return true;
    }
    case Fault::kRollback:
      // Always the same one, because nobody can help it if all replicas of a key go back in time.
      active.node = NodeIndex{static_cast<uint8_t>(plan_.seed % plan_.nodes)};
      if (!TakeSnapshot(active.node)) return false;
      lasts = milliseconds(random_.Between(1'000, 6'000));
      break;
    case Fault::kLostReplies:
      target_->LoseReplies(true);
      break;
    case Fault::kStorm: {
      const auto lost = static_cast<uint32_t>(random_.Below(2'000));
      const auto repeated = static_cast<uint32_t>(random_.Below(2'000));
      target_->network().Storm(lost, repeated, milliseconds(random_.Between(1, 500)));
      break;
    }
  }
  Hold(active, lasts);
  if (world_->trace.told()) {
    world_->trace.Tell(world_->now, "{} of n{} (n{}, {:b}) for {} ms",
                       kFaultNames[static_cast<size_t>(fault)], active.node.value,
                       active.peer.value, active.group, lasts.count() / 1'000);
  }
  return true;
}

void Faults::Hold(const Active& active, Duration lasts) {
  const uint64_t number = next_active_++;
  active_.emplace(number, active);
  world_->Schedule(
      lasts,
      Event{.kind = Event::Kind::kFaultEnds, .node = active.node, .peer = {}, .argument = number});
}

bool Faults::RollOn(Active* active) {
  for (; active->node.value < plan_.nodes; ++active->node.value) {
    const SimNode& node = target_->node(active->node);
    if (!node.running() || node.stopping()) continue;
    target_->TakeDown(active->node, Fault::kCleanStop);
    return true;
  }
  return false;
}

bool Faults::TakeDownOne(Active* active) {
  // The first that runs, from a random place on.
  for (uint32_t i = 0; i < plan_.nodes; ++i) {
    const NodeIndex index{static_cast<uint8_t>((active->node.value + i) % plan_.nodes)};
    const SimNode& node = target_->node(index);
    if (!node.running() || node.stopping()) continue;
    const bool wipe = active->fault == Fault::kWipe;
    if (wipe && counts_[static_cast<size_t>(Fault::kWipe)] >= plan_.faults.wipes_max) return false;
    if (wipe && !target_->MayLose(index)) return false;
    active->node = index;
    // A process ends by itself; power and disks are the machine's.
    const bool of_machine = wipe || active->fault == Fault::kPowerLoss;
    for (uint8_t core = 0; core < plan_.nodes; ++core) {
      const bool shares = of_machine && plan_.MachineOf(core) == plan_.MachineOf(index.value);
      const SimNode& other = target_->node(NodeIndex{core});
      if (core != index.value && !(shares && other.running())) continue;
      active->group |= uint64_t{1} << core;
      target_->TakeDown(NodeIndex{core}, active->fault);
    }
    return true;
  }
  return false;
}

bool Faults::TakeSnapshot(NodeIndex node) {
  if (snapshot_ || !target_->node(node).running() || target_->node(node).stopping()) return false;
  target_->TakeDown(node, Fault::kKill);
  snapshot_ = target_->node(node).CopyDisk();
  target_->BringUp(node);
  return true;
}

void Faults::RollBack(Active active) {
  SimNode& node = target_->node(active.node);
  if (!active.is_on_snapshot) {
    SwapDisk(active.node);
    active.is_on_snapshot = true;
    if (!healed_) return Hold(active, milliseconds(random_.Between(500, 3'000)));
  }
  // A node that has missed a removal of tombstones waits for its operator.
  if (node.LacksRoundOf(*snapshot_)) SwapDisk(active.node);
  snapshot_.reset();
}

void Faults::SwapDisk(NodeIndex index) {
  target_->TakeDown(index, Fault::kRollback);
  SimNode& node = target_->node(index);
  node.RestoreDisk(std::exchange(*snapshot_, node.CopyDisk()));
  target_->BringUp(index);
}

void Faults::Undo(const Active& active) {
  switch (active.fault) {
    case Fault::kRollback:
      return RollBack(active);
    case Fault::kSplit:
    case Fault::kZone:
      return SetSplit(active, false);
    case Fault::kRolling:
      return;  // whoever stopped comes back by itself
    case Fault::kOneWay:
      return target_->network().Mend(active.node, active.peer);
    case Fault::kClog:
      return target_->network().Restore(active.node, active.peer, active.slowed);
    case Fault::kSlowNode:
      return target_->network().RestoreNode(active.node, active.slowed);
    case Fault::kSlowDisk:
      return target_->node(active.node).SlowDisk(false);
    case Fault::kDiskFull:
      return target_->node(active.node).FillDisk(false);
    case Fault::kClockJump:
      return target_->node(active.node).SetSkew({});
    case Fault::kLostReplies:
      return target_->LoseReplies(false);
    case Fault::kStorm:
      return target_->network().Calm();
    default:
      CHECK(TakesDown(active.fault));
      for (uint8_t i = 0; i < plan_.nodes; ++i) {
        if ((active.group >> i & 1) != 0) target_->BringUp(NodeIndex{i});
      }
  }
}

void Faults::DrawBridge(Active* split) const {
  if (!plan_.regions || plan_.seed % 4 != 2) return;
  const std::vector<uint32_t>& region_of = plan_.regions->region_of;
  const uint32_t divided = region_of[split->peer.value];
  if (divided == 0) return;
  split->group = split->bridge = uint64_t{1} << split->peer.value;
  for (uint32_t i = 0; i < plan_.nodes; ++i) {
    if (region_of[i] == 0) split->group |= uint64_t{1} << i;
    if (region_of[i] == divided && std::has_single_bit(split->bridge)) {
      split->bridge |= uint64_t{1} << i;
    }
  }
}

void Faults::SetSplit(const Active& split, bool cut) {
  for (uint8_t a = 0; a < plan_.nodes; ++a) {
    for (uint8_t b = 0; b < plan_.nodes; ++b) {
      const bool is_bridge = (split.bridge >> a & split.bridge >> b & 1) != 0;
      if (is_bridge || (split.group >> a & 1) == (split.group >> b & 1)) continue;
      if (cut) {
        target_->network().Cut(NodeIndex{a}, NodeIndex{b});
      } else {
        target_->network().Mend(NodeIndex{a}, NodeIndex{b});
      }
    }
  }
}

void Faults::Heal() {
  healed_ = true;
  for (const auto& [number, active] : active_) Undo(active);
  active_.clear();
}

}  // namespace eddy::sim
