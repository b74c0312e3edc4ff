#include "model/types/chunks/chunk_book.h"

#include <algorithm>
#include <iterator>

#include "model/types/chunks/chunks.h"

namespace eddy::types {

void ChunkBook::Set(const std::string& chunk, const Contents& contents) {
  const auto known = chunks_.find(chunk);
  const Contents before = known == chunks_.end() ? Contents() : known->second;
  if (before == contents) return;
  before_.emplace_back(chunk, before);
  Replace(chunk, contents);
}

void ChunkBook::Replace(const std::string& chunk, const Contents& contents) {
  expiring_.erase(chunk);
  overlapping_.erase(chunk);
  auto entry = chunks_.try_emplace(chunk).first;
  totals_.Subtract(std::exchange(entry->second, contents));
  if (contents.empty()) {
    entry = chunks_.erase(entry);
  } else {
    totals_.Add(contents);
    totals_.written_at = std::max(totals_.written_at, contents.written_at);
    if (contents.until != lattice::Sibling::kNever) expiring_.insert(chunk);
    NoteOverlap(entry);
  }
  if (IsOfStream(chunk) && entry != chunks_.begin()) NoteOverlap(std::prev(entry));
}

void ChunkBook::NoteOverlap(Chunks::const_iterator chunk) {
  if (!IsOfStream(chunk->first)) return;
  overlapping_.erase(chunk->first);
  const auto next = std::next(chunk);
  if (next != chunks_.end() && next->first <= ChunkFrom(chunk->second.last_entry)) {
    overlapping_.insert(chunk->first);
  }
}

std::set<std::string> ChunkBook::ChunksOf(const StreamRange& range) const {
  const std::string low = ChunkFrom(range.first);
  auto begin = chunks_.upper_bound(low);
  if (begin != chunks_.begin() && IsOfStream(std::prev(begin)->first)) --begin;
  auto end = chunks_.upper_bound(ChunkFrom(range.last));
  std::set<std::string> names;
  size_t sure = 0;
  while (begin != end && sure < range.count) {
    const auto& [name, contents] = range.backwards ? *--end : *begin++;
    if (contents.last_entry < range.first) continue;
    names.insert(name);
    const bool is_within = name > low && contents.last_entry <= range.last;
    if (is_within && !overlapping_.contains(name)) sure += contents.counts[Type::kStream];
  }
  // Where it has stopped on its way back, the answer lies behind the chunks that it has not taken.
  const std::string from = range.backwards && begin != end ? end->first : low;
  for (const std::string& name : overlapping_) {
    if (name >= from) break;
    if (ChunkFrom(chunks_.find(name)->second.last_entry) >= from) names.insert(name);
  }
  return names;
}

void ChunkBook::TakeBack() {
  order_.TakeBack();
  state_ = kept_state_;
  for (; !before_.empty(); before_.pop_back()) {
    Replace(before_.back().first, before_.back().second);
  }
}

std::vector<std::string> ChunkBook::Outdated(WallTime now) const {
  std::vector<std::string> chunks;
  for (const std::string& chunk : expiring_) {
    if (chunks_.find(chunk)->second.until <= now) chunks.push_back(chunk);
  }
  return chunks;
}

}  // namespace eddy::types
