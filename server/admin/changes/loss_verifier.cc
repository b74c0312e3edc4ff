#include "server/admin/changes/loss_verifier.h"

#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include "ring/machine.h"

namespace eddy::server {

namespace {

constexpr uint32_t kFormatOfVerifications = 21;

// In the order in which they report.
std::vector<const ring::Member*> VerifyingMembers(const LossList& list,
                                                  const ring::Layout& layout) {
  std::vector<const ring::Member*> members;
  for (const ring::Member& member : layout.members()) {
    if (list.Concerns(layout.RegionOf(member).id())) members.push_back(&member);
  }
  return members;
}

}  // namespace

nlohmann::ordered_json ShowVerification(const cluster::Cluster& cluster, const node::Node& node) {
  const LossList list = LossList::Of(cluster.settings());
  if (list.empty()) return nullptr;
  std::set<std::string> removed;
  for (const auto& [machine, layout] : list.removed) removed.insert(machine.name);
  std::set<std::string> blocked_by;
  for (const ring::Member* member : VerifyingMembers(list, cluster.layouts()->newest())) {
    if ((member->id != node.id() && !node.Reachable(member->id)) || node.IsFull(member->id))
      blocked_by.emplace(ring::MachineOf(member->name));
  }
  // A member of the previous release sends no report.
  return {{"removed", removed},
          {"blocked_by", blocked_by},
          {"awaits_upgrade", cluster.common_format() < kFormatOfVerifications}};
}

std::optional<LossList> LossVerifier::Report(Now now, const LossList& list,
                                             const ring::LayoutHistory& layouts, node::Node* node) {
  // Each look visits all partitions of the node.
  constexpr std::chrono::milliseconds kLookPeriod{20};
  if (list.empty() || layouts.live().size() > 1) {
    copies_since_.reset();
    return std::nullopt;
  }
  if (now.monotonic < look_at_) return std::nullopt;
  look_at_ = now.monotonic + kLookPeriod;
  const ring::Layout& layout = layouts.newest();
  const std::vector<const ring::Member*> members = VerifyingMembers(list, layout);
  const size_t reports =
      list.verification.layout == layout.version() ? list.verification.reports : 0;
  if (reports < members.size()) copies_since_.reset();
  std::string_view reason;
  if (members.empty() || !node->Ready(&reason) || node->layout().version() != layout.version())
    return std::nullopt;

  if (reports < members.size()) {
    // The outbox, whose mark this is, holds no copy.
    if (node->HasLeftovers(/*mark=*/0)) return std::nullopt;
  } else {
    if (!copies_since_) copies_since_ = now.monotonic;
    const ring::Member* const self = layout.Find(node->id());
    if (self == nullptr || !list.Concerns(layout.RegionOf(*self).id()) ||
        !node->CopyFromReplicas(now, *copies_since_)) {
      return std::nullopt;
    }
  }
  if (members[reports % members.size()]->id != node->id()) return std::nullopt;
  if (reports + 1 >= 2 * members.size()) return LossList();
  LossList reported = list;
  reported.verification = {.layout = layout.version(), .reports = reports + 1};
  return reported;
}

}  // namespace eddy::server
