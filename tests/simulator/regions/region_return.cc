#include "tests/simulator/regions/region_return.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "tests/simulator/regions/region_plan.h"

namespace eddy::sim {

namespace {

constexpr std::string_view kReturnedKeyMark = "returned";
constexpr uint32_t kReturnLifeSeconds = 5;

}  // namespace

RegionReturn::RegionReturn(const Plan* plan, FaultTarget* machines, RegionClients* clients)
    : plan_(*plan), machines_(*machines), clients_(*clients) {
  for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
    if (plan_.regions->region_of[node.value] + 1 == plan_.regions->count) members_.push_back(node);
  }
}

bool RegionReturn::Continue() {
  const bool has_ended =
      plan_.regions->change == RegionPlan::Change::kLose ? ContinueLost() : ContinueTwin();
  ++seconds_;
  return has_ended;
}

bool RegionReturn::ContinueLost() {
  if (seconds_ == 0) StartAll();
  if (seconds_ < 2 * kReturnLifeSeconds) return false;
  for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
    if (std::ranges::count(members_, node) > 0 || !machines_.node(node).Stores(kReturnedKeyMark))
      continue;
    clients_.Violated(
        fmt::format("lost: n{} has taken a write from a region that was given up", node.value));
  }
  return true;
}

bool RegionReturn::ContinueTwin() {
  if (seconds_ == 0) {
    KillAll();
    for (const NodeIndex node : members_) snapshots_.push_back(machines_.node(node).CopyDisk());
    StartAll();
  } else if (seconds_ == kReturnLifeSeconds) {
    KillAll();
    for (size_t i = 0; i < members_.size(); ++i)
      machines_.node(members_[i]).RestoreDisk(std::move(snapshots_[i]));
    // Then it hears only the witnesses that were restored with it.
    if (plan_.seed % 2 == 0) CutOff();
    StartAll();
  }
  return seconds_ == 3 * kReturnLifeSeconds;
}

void RegionReturn::StartAll() {
  for (const NodeIndex node : members_) machines_.BringUp(node);
}

void RegionReturn::KillAll() {
  for (const NodeIndex node : members_) {
    if (machines_.node(node).running()) machines_.TakeDown(node, Fault::kKill);
  }
}

void RegionReturn::CutOff() {
  for (NodeIndex other; other.value < plan_.nodes; ++other.value) {
    if (std::ranges::count(members_, other) > 0) continue;
    for (const NodeIndex node : members_) {
      machines_.network().Cut(node, other);
      machines_.network().Cut(other, node);
    }
  }
}

void RegionReturn::Write() {
  const size_t number = writes_++;
  clients_.Ask(members_[number % members_.size()],
               {.bucket = std::string(kEverywhereBucket),
                .key = fmt::format("{}{}", kReturnedKeyMark, number),
                .action = wire::PutAction{.value = "v", .context = {}}},
               [](const wire::ClientReply& /*reply*/) {});
}

void RegionReturn::Applied(const AppliedWrite& write) {
  if (write.sibling == nullptr) return;
  if (key_of_.try_emplace(write.sibling->dot, write.key).first->second == write.key) return;
  clients_.Violated(fmt::format("twin: two keys were written with counter {} of one actor",
                                write.sibling->dot.counter));
}

}  // namespace eddy::sim
