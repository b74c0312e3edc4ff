#include "storage/census/token_schedule.h"

#include <algorithm>
#include <utility>

#include "base/flat_map.h"

namespace eddy::storage {

void TokenSchedule::Add(uint32_t partition, uint64_t token, WallTime due) {
  Partition& into = partitions_[partition];
  into.next_due = std::min(into.next_due, due);
  const bool may_be_cancelled =
      !into.cancelled.empty() && into.cancelled.back().second == into.entries.size();
  if (!into.entries.empty() && into.entries.back().token == token && !may_be_cancelled) {
    into.entries.back().due = std::min(into.entries.back().due, due);
    return;
  }
  if (const auto cell = into.ranges.find(token >> shift_); cell != into.ranges.end()) {
    const Range& range = cell->second;
    if (range.due <= due && range.span.first <= token && token <= range.span.last) return;
  }
  into.entries.push_back({token, due});
  // An eighth of the size is for ranges.
  const size_t size_max = std::min(entries_max_, kEntriesMax);
  if (++entries_ > size_max - size_max / 8) MergeLatest(size_max * 2 / 3);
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
    const uint64_t token = entries[place].token;
    const auto later = std::ranges::upper_bound(cancelled, std::pair(token, place));
    const bool is_cancelled = later != cancelled.end() && later->first == token;
    if (!is_cancelled) entries[kept++] = entries[place];
  }
  entries_ -= entries.size() - kept;
  entries.resize(kept);
}

void TokenSchedule::DropDuplicates(Partition* partition) {
  std::vector<Entry>& entries = partition->entries;
  FlatMap<uint64_t, uint32_t> places;
  uint32_t kept = 0;
  for (const Entry entry : entries) {
    if (const uint32_t* const place = places.Find(entry.token)) {
      entries[*place].due = std::min(entries[*place].due, entry.due);
    } else {
      places[entry.token] = kept;
      entries[kept++] = entry;
    }
  }
  entries_ -= entries.size() - kept;
  entries.resize(kept);
}

void TokenSchedule::MergeLatest(size_t entries_kept) {
  std::vector<WallTime> times;
  for (Partition& partition : partitions_) {
    DropCancelled(&partition);
    DropDuplicates(&partition);
    for (const Entry& entry : partition.entries) times.push_back(entry.due);
  }
  if (times.size() <= entries_kept) return;
  const auto first_merged = times.begin() + static_cast<std::ptrdiff_t>(entries_kept);
  std::ranges::nth_element(times, first_merged);
  const size_t ranges_max = std::min(entries_max_ / 8, kRangesMax);
  for (Partition& partition : partitions_) {
    entries_ -= std::erase_if(partition.entries, [&](const Entry& entry) {
      if (entry.due < *first_merged) return false;
      AddRange(&partition, {{entry.token, entry.token}, entry.due});
      // One range for each partition is the least that it can do with.
      while (ranges_ > std::max(ranges_max, partitions_.size()) && shift_ < 63) WidenCells();
      return true;
    });
    if (2 * partition.entries.size() < partition.entries.capacity())
      partition.entries.shrink_to_fit();
  }
}

void TokenSchedule::AddRange(Partition* partition, const Range& range) {
  const auto [cell, is_new] = partition->ranges.try_emplace(range.span.first >> shift_, range);
  if (is_new) ++ranges_;
  Range& merged = cell->second;
  merged.span.first = std::min(merged.span.first, range.span.first);
  merged.span.last = std::max(merged.span.last, range.span.last);
  merged.due = std::min(merged.due, range.due);
}

void TokenSchedule::WidenCells() {
  ++shift_;
  ranges_ = 0;
  for (Partition& partition : partitions_) {
    for (const auto& [cell, range] : std::exchange(partition.ranges, {}))
      AddRange(&partition, range);
  }
}

void TokenSchedule::Take(uint32_t partition, WallTime now, std::vector<TokenSpan>* spans) {
  Partition& from = partitions_[partition];
  if (from.next_due > now) return;
  DropCancelled(&from);
  from.next_due = WallTime::max();
  const auto take = [&](const Range& range) {
    if (range.due <= now) {
      spans->push_back(range.span);
      return true;
    }
    from.next_due = std::min(from.next_due, range.due);
    return false;
  };
  entries_ -= std::erase_if(from.entries, [&](const Entry& entry) {
    return take({{entry.token, entry.token}, entry.due});
  });
  ranges_ -= std::erase_if(from.ranges, [&](const auto& cell) { return take(cell.second); });
  if (ranges_ == 0) shift_ = kFinestShift;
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
