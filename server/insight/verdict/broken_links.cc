#include "server/insight/verdict/broken_links.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"

namespace eddy::insight {

namespace {

// More would make a headline unreadable, so the other links are only counted.
constexpr size_t kCutsNamedMax = 3;

using ViewIndexes = std::set<size_t>;

// For each node, the ready nodes with which it has no link.
std::vector<ViewIndexes> UnreachedByEach(const std::vector<NodeView>& views) {
  std::vector<ViewIndexes> unreached(views.size());
  for (size_t from = 0; from < views.size(); ++from) {
    if (!views[from].ready()) continue;
    const std::set<NodeId> reached = ReachedBy(views[from], views);
    for (size_t to = 0; to < views.size(); ++to) {
      if (views[to].ready() && !reached.contains(views[to].member.id)) unreached[from].insert(to);
    }
  }
  return unreached;
}

// No node of one side reaches a node of the other.
std::string SayCutBetween(const std::vector<NodeView>& views, const ViewIndexes& one,
                          const ViewIndexes& other) {
  const auto listed = [&](const ViewIndexes& side) {
    std::vector<std::string> names;
    names.reserve(side.size());
    for (const size_t index : side) names.push_back(views[index].member.name);
    return Listed(names);
  };
  if (other.size() == 1) {
    return fmt::format("the link between {} and {} is broken", listed(one), listed(other));
  }
  return fmt::format("{} {} cut off from {}", listed(one), one.size() == 1 ? "is" : "are",
                     listed(other));
}

}  // namespace

std::string SayBrokenLinks(const std::vector<NodeView>& views) {
  std::vector<ViewIndexes> unreached = UnreachedByEach(views);
  std::vector<std::string> cuts;
  while (!unreached.empty() && cuts.size() < kCutsNamedMax) {
    // Beginning with the node that lacks the most links names the smaller side first.
    const ViewIndexes far = *std::ranges::max_element(unreached, {}, &ViewIndexes::size);
    if (far.empty()) break;
    ViewIndexes near;
    for (size_t i = 0; i < unreached.size(); ++i) {
      if (unreached[i] == far) near.insert(i);
    }
    cuts.push_back(SayCutBetween(views, near, far));
    for (const size_t one : near) {
      unreached[one].clear();
      for (const size_t other : far) unreached[other].erase(one);
    }
  }
  size_t ends = 0;
  for (const ViewIndexes& each : unreached) ends += each.size();
  if (const size_t links = ends / 2; links > 0) {
    cuts.push_back(fmt::format("{} more {} broken", links, links == 1 ? "link is" : "links are"));
  }
  return fmt::format("{}", fmt::join(cuts, ", and "));
}

}  // namespace eddy::insight
