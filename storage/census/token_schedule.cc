#include "storage/census/token_schedule.h"

#include <algorithm>
#include <utility>

namespace eddy::storage {

void TokenSchedule::Add(uint32_t partition, uint64_t token, WallTime due) {
  Partition& into = partitions_[partition];
  into.next_due = std::min(into.next_due, due);
  const bool may_be_cancelled =
      !into.cancelled.empty() && into.cancelled.back().second == into.entries.size();
  if (!into.entries.empty() && into.entries.back().span == TokenSpan{token, token} &&
      !may_be_cancelled) {
    into.entries.back().due = std::min(into.entries.back().due, due);
    return;
  }
  into.entries.push_back({{token, token}, due});
  ++size_;
  if (into.entries.size() >= kPartitionEntriesMax) Halve(&into);
  // One entry for each partition is the least that it can do with.
  if (size_ <= std::max(entries_max_, partitions_.size())) return;
  Halve(&*std::ranges::max_element(partitions_, {},
                                   [](const Partition& each) { return each.entries.size(); }));
}

void TokenSchedule::Cancel(uint32_t partition, uint64_t token) {
  Partition& from = partitions_[partition];
  from.cancelled.emplace_back(token, from.entries.size());
  if (2 * from.cancelled.size() > from.entries.size()) DropCancelled(&from);
}

void TokenSchedule::DropCancelled(Partition* partition) {
  if (partition->cancelled.empty()) return;
  auto cancelled = std::exchange(partition->cancelled, {});
  std::ranges::sort(cancelled);
  std::vector<Entry>& entries = partition->entries;
  size_t kept = 0;
  for (size_t place = 0; place < entries.size(); ++place) {
    const TokenSpan span = entries[place].span;
    const auto later = std::ranges::upper_bound(cancelled, std::pair(span.first, place));
    const bool is_cancelled =
        span.first == span.last && later != cancelled.end() && later->first == span.first;
    if (!is_cancelled) entries[kept++] = entries[place];
  }
  size_ -= entries.size() - kept;
  entries.resize(kept);
}

void TokenSchedule::Halve(Partition* partition) {
  const size_t size_before = size_;
  DropCancelled(partition);
  std::vector<Entry>& entries = partition->entries;
  if (size_before - size_ >= entries.size() / 2) return;
  const size_t wanted = entries.size() / 2;
  std::ranges::sort(entries, {}, [](const Entry& entry) { return entry.span.first; });
  const auto join_where = [&entries](auto joins) {
    std::vector<Entry> joined{entries.front()};
    for (size_t i = 1; i < entries.size(); ++i) {
      Entry& last = joined.back();
      if (!joins(last, entries[i])) {
        joined.push_back(entries[i]);
        continue;
      }
      last.span.last = std::max(last.span.last, entries[i].span.last);
      last.due = std::min(last.due, entries[i].due);
    }
    entries = std::move(joined);
  };
  size_ -= entries.size();
  join_where(
      [](const Entry& last, const Entry& next) { return next.span.first <= last.span.last; });
  if (entries.size() > wanted) {
    // Closing the narrowest gaps adds the fewest tokens that need no visit.
    std::vector<uint64_t> gaps;
    for (size_t i = 1; i < entries.size(); ++i) {
      gaps.push_back(entries[i].span.first - entries[i - 1].span.last);
    }
    const auto widest = gaps.begin() + static_cast<std::ptrdiff_t>(entries.size() - wanted - 1);
    std::ranges::nth_element(gaps, widest);
    join_where([gap = *widest](const Entry& last, const Entry& next) {
      return next.span.first - last.span.last <= gap;
    });
  }
  size_ += entries.size();
}

void TokenSchedule::Take(uint32_t partition, WallTime now, std::vector<TokenSpan>* spans) {
  Partition& from = partitions_[partition];
  if (from.next_due > now) return;
  DropCancelled(&from);
  from.next_due = WallTime::max();
  size_ -= std::erase_if(from.entries, [&](const Entry& entry) {
    if (entry.due <= now) {
      spans->push_back(entry.span);
      return true;
    }
    from.next_due = std::min(from.next_due, entry.due);
    return false;
  });
  if (2 * from.entries.size() < from.entries.capacity()) from.entries.shrink_to_fit();
}

void NormalizeSpans(std::vector<TokenSpan>* spans) {
  std::ranges::sort(*spans, {}, &TokenSpan::first);
  std::vector<TokenSpan> joined;
  for (const TokenSpan& span : *spans) {
    if (joined.empty() || span.first > joined.back().last) {
      joined.push_back(span);
    } else {
      joined.back().last = std::max(joined.back().last, span.last);
    }
  }
  *spans = std::move(joined);
}

}  // namespace eddy::storage
