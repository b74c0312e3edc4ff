#include "model/types/chunks/pending_search.h"

#include <algorithm>
#include <iterator>

namespace eddy::types {

PendingSearch::PendingSearch(const std::set<PendingRange>& ranges) : ranges_(ranges) {
  for (const PendingRange& range : ranges) {
    Group& group = groups_[range.group];
    group.first = std::min(group.first, range.ids.first);
    group.last = std::max(group.last, range.ids.last);
  }
}

void PendingSearch::Add(const lattice::Record& record, size_t number) {
  auto group = groups_.end();
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (!IsPendingEntry(sibling.field)) continue;
    const std::string_view name = GroupOfPending(sibling.field);
    if (group == groups_.end() || group->first != name) group = groups_.find(name);
    if (group == groups_.end()) continue;
    const StreamId id = IdOfEntry(sibling.field);
    if (id < group->second.first || id > group->second.last) continue;
    group->second.candidates.push_back({id, &sibling, number});
  }
}

size_t PendingSearch::candidates() const {
  size_t count = 0;
  for (const auto& [name, group] : groups_) count += group.candidates.size();
  return count;
}

std::vector<PendingSearch::Found> PendingSearch::Find() {
  for (auto& [name, group] : groups_) {
    if (std::ranges::is_sorted(group.candidates, {}, &Found::id)) continue;
    // They come in a few sorted runs, which suit a merge sort.
    std::ranges::stable_sort(group.candidates, {}, &Found::id);
  }
  std::vector<Found> found;
  for (const PendingRange& range : ranges_) {
    if (range.ids.first > range.ids.last) continue;
    const std::vector<Found>& all = groups_[range.group].candidates;
    auto begin = std::ranges::lower_bound(all, range.ids.first, {}, &Found::id);
    auto end = std::ranges::upper_bound(all, range.ids.last, {}, &Found::id);
    for (size_t sure = 0; begin != end && sure < range.ids.count;) {
      const StreamId id = range.ids.backwards ? std::prev(end)->id : begin->id;
      // Concurrent deliveries of one entry: the command has to see all of them, or none.
      const auto siblings = std::ranges::equal_range(begin, end, id, {}, &Found::id);
      range.ids.backwards ? end = siblings.begin() : begin = siblings.end();
      const auto wanted = std::ranges::count_if(siblings, [&](const Found& one) {
        return !range.consumer || ConsumerOfPending(one.sibling->value) == *range.consumer;
      });
      if (wanted > 0) found.insert(found.end(), siblings.begin(), siblings.end());
      if (wanted == std::ssize(siblings)) ++sure;
    }
  }
  return found;
}

}  // namespace eddy::types
