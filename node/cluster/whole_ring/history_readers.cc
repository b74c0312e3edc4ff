#include "node/cluster/whole_ring/history_readers.h"

#include <algorithm>

#include "storage/identity.h"

namespace eddy::cluster {

void HistoryReaders::Hear(NodeId node, uint32_t format) {
  if (!all_read_ && format >= storage::kFormatOfManyLayouts) readers_.insert(node);
}

void HistoryReaders::Tick(const Context& context) {
  all_read_ |= context.common_format >= storage::kFormatOfManyLayouts;
  std::erase_if(readers_, [&](NodeId id) {
    return all_read_ || (id != self_ && !context.connected.contains(id));
  });
}

std::set<NodeId> HistoryReaders::WhoMayRefuse(const ring::LayoutHistory& history,
                                              std::span<const ring::LayoutChange> changes) const {
  std::set<NodeId> doubted;
  if (all_read_ || history.live().size() < ring::LayoutHistory::kLiveMaxOfFormat19) return doubted;
  for (const ring::Member& member : history.newest().members()) {
    const auto removes_it = [&](const ring::LayoutChange& each) {
      return each.is_forced() && each.id == member.id;
    };
    if (!readers_.contains(member.id) && std::ranges::none_of(changes, removes_it)) {
      doubted.insert(member.id);
    }
  }
  return doubted;
}

}  // namespace eddy::cluster
