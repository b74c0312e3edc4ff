#include "server/insight/verdict/liveness.h"

#include <algorithm>

#include "ring/machine_count.h"

namespace eddy::insight {

// A request for the status never fails with kConflict.
bool IsAddressTaken(const NodeView& view) {
  return view.status ? IsOtherNode(view) : view.status.error().code == Code::kConflict;
}

size_t CountNodes(const std::vector<NodeView>& views) {
  return ring::CountMachines(views, [](const NodeView& view) { return view.member.name; });
}

std::vector<std::string> WitnessesOf(const NodeView& view, const std::vector<NodeView>& views) {
  std::vector<std::string> names;
  for (const NodeView& other : views) {
    if (!HasAnswered(other)) continue;
    const auto& members = other.status->members;
    const auto seen = std::ranges::find(members, view.member.id, &wire::MemberStatus::id);
    if (seen != members.end() && seen->reachable) names.push_back(other.member.name);
  }
  return names;
}

bool IsUp(const NodeView& view, const std::vector<NodeView>& views) {
  if (HasAnswered(view)) return true;
  // Then the only report is that of the node that has listed the members.
  if (std::ranges::none_of(views, HasAnswered)) return view.member.reachable;
  return !WitnessesOf(view, views).empty();
}

std::vector<NodeView> AsMembersSeeThem(const std::vector<NodeView>& views) {
  const auto witness = std::ranges::find_if(views, HasAnswered);
  const uint64_t layout = witness == views.end() ? 0 : witness->status->layout_version;
  std::vector<NodeView> seen = views;
  for (NodeView& view : seen) {
    if (HasAnswered(view)) continue;
    if (IsUp(view, views)) {
      view.status = wire::NodeStatus{.ready = true, .layout_version = layout};
    } else if (view.ready()) {
      view.status = Fail(Code::kConflict, "another node answers at its address");
    }
  }
  return seen;
}

}  // namespace eddy::insight
