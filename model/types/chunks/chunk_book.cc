#include "model/types/chunks/chunk_book.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "base/bytes.h"
#include "base/check.h"
#include "model/types/chunks/chunks.h"

namespace eddy::types {

namespace {

std::string LastChunkReachedBy(const ChunkBook::Chunks::value_type& chunk) {
  return ChunkFrom(SeriesOf(chunk.first), chunk.second.last_entry);
}

// Follows the random bytes of an id, before the region. The first region's ids have neither, like
// those of a cluster without regions.
constexpr char kRegionSeparator = '@';
constexpr size_t kRandomIdBytes = 8;

}  // namespace

std::string ChunkBook::IdIn(uint8_t region, uint64_t random) {
  std::string id;
  AppendU64(&id, random);
  if (region != 0) id += {kRegionSeparator, static_cast<char>(region)};
  return id;
}

uint8_t ChunkBook::RegionOf(std::string_view id) {
  // The sibling may have one more byte. The version of a linearizable key is longer still.
  const bool has_region = id.size() >= kRandomIdBytes + 2 && id.size() <= kRandomIdBytes + 3 &&
                          id[kRandomIdBytes] == kRegionSeparator;
  return has_region ? static_cast<uint8_t>(id[kRandomIdBytes + 1]) : 0;
}

void ChunkBook::NoteForeignChange(const std::string& chunk) {
  foreign_->chunks.insert(chunk);
  foreign_->are_counted = false;
}

std::set<std::string> ChunkBook::ChunksToRefresh() const {
  std::set<std::string> chunks = foreign_->chunks;
  for (const std::string& chunk : foreign_->chunks) {
    for (std::string& relative : RelativesOf(chunk)) {
      if (chunks_.contains(relative)) chunks.insert(std::move(relative));
    }
  }
  return chunks;
}

ChunkBook::Place ChunkBook::PlaceOf(Type type, size_t rank) {
  if (!ranks_ || ranks_->type() != type) {
    ranks_.emplace(type);
    for (const auto& [chunk, contents] : chunks_) ranks_->Change(chunk, {}, contents.counts);
  }
  const ChunkRanks::Start start = ranks_->StartOf(rank);
  rank -= start.elements_before;
  for (auto chunk = chunks_.lower_bound(start.chunk);; ++chunk) {
    CHECK(chunk != chunks_.end());
    if (rank < chunk->second.counts[type]) return {chunk->first, rank};
    rank -= chunk->second.counts[type];
  }
}

void ChunkBook::Set(const std::string& chunk, const Contents& contents) {
  const auto [entry, is_new] = chunks_.try_emplace(chunk);
  if (entry->second != contents) {
    before_.emplace_back(chunk, Replace(entry, contents));
  } else if (is_new) {
    chunks_.erase(entry);
  }
}

Contents ChunkBook::Replace(Chunks::iterator entry, const Contents& contents) {
  const std::string& chunk = entry->first;
  const bool is_of_stream = IsOfStream(chunk);
  if (!expiring_.empty()) expiring_.erase(chunk);
  if (!overlapping_.empty()) overlapping_.erase(chunk);
  Contents before = std::exchange(entry->second, contents);
  totals_.Subtract(before);
  if (ranks_) ranks_->Change(chunk, before.counts, contents.counts);
  if (contents.empty()) {
    entry = chunks_.erase(entry);
  } else {
    totals_.Add(contents);
    totals_.written_at = std::max(totals_.written_at, contents.written_at);
    if (contents.until != lattice::Sibling::kNever) expiring_.insert(chunk);
    NoteOverlap(entry);
  }
  if (is_of_stream && entry != chunks_.begin()) NoteOverlap(std::prev(entry));
  return before;
}

void ChunkBook::NoteOverlap(Chunks::const_iterator chunk) {
  if (!IsOfStream(chunk->first)) return;
  overlapping_.erase(chunk->first);
  const auto next = std::next(chunk);
  if (next != chunks_.end() && next->first <= LastChunkReachedBy(*chunk)) {
    overlapping_.insert(chunk->first);
  }
}

template <class Count>
std::set<std::string> ChunkBook::ChunksOf(std::string_view series, const StreamRange& range,
                                          Count count) const {
  if (range.first > range.last) return {};
  const std::string low = ChunkFrom(series, range.first);
  auto begin = chunks_.upper_bound(low);
  if (begin != chunks_.begin() && std::prev(begin)->first.starts_with(series)) --begin;
  auto end = chunks_.upper_bound(ChunkFrom(series, range.last));
  std::set<std::string> names;
  size_t sure = 0;
  // The entries of a chunk that overlaps later ones count once the walk has passed all of those.
  std::multimap<std::string, size_t> by_last_reached;
  while (begin != end) {
    while (!by_last_reached.empty() && by_last_reached.begin()->first < begin->first) {
      sure += by_last_reached.extract(by_last_reached.begin()).mapped();
    }
    if (sure >= range.count) break;
    const auto& [name, contents] = range.backwards ? *--end : *begin++;
    const size_t wanted = count(contents);
    if (contents.last_entry < range.first || wanted == 0) continue;
    names.insert(name);
    const bool is_within =
        (name > low || range.first.IsZero()) && contents.last_entry <= range.last;
    if (!is_within) continue;
    if (range.backwards || !overlapping_.contains(name)) {
      sure += wanted;
    } else {
      by_last_reached.emplace(ChunkFrom(series, contents.last_entry), wanted);
    }
  }
  // Where it has stopped on its way back, the answer lies behind the chunks that it has not taken.
  const std::string from = range.backwards && begin != end ? end->first : low;
  auto name = overlapping_.lower_bound(std::string(series));
  for (; name != overlapping_.end() && *name < from; ++name) {
    const auto& chunk = *chunks_.find(*name);
    if (count(chunk.second) > 0 && LastChunkReachedBy(chunk) >= from) names.insert(*name);
  }
  return names;
}

std::set<std::string> ChunkBook::ChunksOf(const StreamRange& range) const {
  return ChunksOf(kEntrySeries, range, [&](const Contents& in) {
    return range.writer == 0 ? in.counts[Type::kStream] : in.writers.Of(range.writer).entries;
  });
}

std::set<std::string> ChunkBook::ChunksOf(const PendingRange& range) const {
  const std::string series = PendingSeries(range.group);
  const auto count = [&](const Contents& in) { return in.pending.Of(range.group, range.consumer); };
  std::set<std::string> names;
  if (count(totals_) > 0) names = ChunksOf(series, range.ids, count);
  if (range.ids.first != range.ids.last) return names;
  const auto next = chunks_.upper_bound(ChunkFrom(series, range.ids.first));
  if (next != chunks_.begin() && std::prev(next)->first.starts_with(series)) {
    names.insert(std::prev(next)->first);
  }
  return names;
}

std::set<std::string> ChunkBook::ChunksOfConsumer(const std::optional<std::string>& name) const {
  const std::string prefix = name ? ChunkOfConsumer(*name) : std::string(kConsumerChunks);
  std::set<std::string> names;
  auto chunk = chunks_.lower_bound(prefix);
  for (; chunk != chunks_.end() && chunk->first.starts_with(prefix); ++chunk) {
    names.insert(chunk->first);
  }
  return names;
}

std::set<std::string> ChunkBook::OverlappingPending() const {
  std::set<std::string> names;
  for (const std::string& name : overlapping_) {
    if (!IsOfPending(name)) continue;
    auto chunk = chunks_.find(name);
    const auto end = chunks_.upper_bound(LastChunkReachedBy(*chunk));
    for (; chunk != end; ++chunk) names.insert(chunk->first);
  }
  return names;
}

void ChunkBook::TakeBack() {
  // A count that has not ended may have deferred some chunks.
  ordered_ ? order_.TakeBack() : order_.Clear();
  doubled_.TakeBack();
  state_ = kept_state_;
  pending_settled_ = kept_pending_settled_;
  if (foreign_) foreign_->are_counted = false;
  for (; !before_.empty(); before_.pop_back()) {
    Replace(chunks_.try_emplace(before_.back().first).first, before_.back().second);
  }
}

WallTime ChunkBook::NextExpiry(WallTime now) const {
  if (now < expiry_noted_at_ + std::chrono::seconds(1)) return expiry_noted_at_;
  WallTime first = lattice::Sibling::kNever;
  for (const std::string& chunk : expiring_) {
    first = std::min(first, chunks_.find(chunk)->second.until);
  }
  return first;
}

std::vector<std::string> ChunkBook::Outdated(WallTime now) const {
  std::vector<std::string> chunks;
  for (const std::string& chunk : expiring_) {
    if (chunks_.find(chunk)->second.until <= now) chunks.push_back(chunk);
  }
  return chunks;
}

}  // namespace eddy::types
