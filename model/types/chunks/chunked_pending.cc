// The pending entries of a stream that lies in several records: which of them a command sees, and
// where a new one goes. A claim replaces a pending entry, so the new one may lie elsewhere.
#include <algorithm>
#include <iterator>
#include <ranges>
#include <tuple>
#include <utility>

#include "model/types/chunks/chunked_key.h"
#include "model/types/chunks/pending_search.h"
#include "model/types/structures/stream.h"

namespace eddy::types {

namespace {

// How many chunks of pending entries one turn moves out of the key's own record.
constexpr size_t kPendingChunksMovedMax = 64;

PendingRange RangeOfOne(const lattice::Sibling& pending) {
  const StreamId id = IdOfEntry(pending.field);
  return {std::string(GroupOfPending(pending.field)), {id, id}};
}

}  // namespace

// A node that has just started may not know yet that all are upgraded. Such a chunk proves it.
bool ChunkedKey::ChunksPending() const {
  return limits_.chunks_pending || !book_->totals().pending.empty();
}

std::vector<ChunkedKey::Seen> ChunkedKey::PendingIn(const std::set<std::string>& chunks) {
  std::vector<Seen> all;
  const auto take = [&](Rows::value_type* row) {
    for (const lattice::Sibling& sibling : row->second.record().siblings()) {
      if (IsPendingEntry(sibling.field)) all.push_back({&sibling, row});
    }
  };
  take(own_row());
  for (const std::string& chunk : chunks) take(RowOf(chunk));
  const auto order = [](const Seen& one) { return std::tie(one.sibling->field, one.sibling->dot); };
  if (!std::ranges::is_sorted(all, {}, order)) std::ranges::sort(all, {}, order);
  return all;
}

void ChunkedKey::GatherPending(const std::set<PendingRange>& ranges, std::vector<Seen>* seen) {
  if (ranges.empty()) return;
  std::set<std::string> chunks;
  for (const PendingRange& range : ranges) chunks.merge(book_->ChunksOf(range));
  std::vector<Rows::value_type*> rows = {own_row()};
  for (const std::string& chunk : chunks) rows.push_back(RowOf(chunk));
  PendingSearch search(ranges);
  for (size_t i = 0; i < rows.size(); ++i) search.Add(rows[i]->second.record(), i);
  for (const PendingSearch::Found& found : search.Find()) {
    seen->push_back({found.sibling, rows[found.record]});
  }
}

ChunkedKey::Rows::value_type* ChunkedKey::PlaceOfPending(std::string_view field,
                                                         const ChangesOf& changes) {
  if (!ChunksPending()) return own_row();
  // Entries that fill the key's own record do not count, so that a few pending ones need no chunk.
  const Contents& own = root().contents;
  const size_t others = own.siblings - own.pending.total();
  if (HasRoom(*own_row(), others + limits_.elements, changes)) return own_row();
  levels_ = std::max(levels_, 1U);
  const std::string series = PendingSeries(GroupOfPending(field));
  const StreamId id = IdOfEntry(field);
  // The last chunk that may hold it, which the command has read.
  const auto last = std::prev(rows_.upper_bound(ChunkFrom(series, id)));
  if (!last->first.starts_with(series)) return RowOf(ChunkFrom(series, {}));
  if (HasRoom(*last, limits_.elements, changes)) return &*last;
  // A name that depends on the full chunk and not on this id: entries that are acknowledged at once
  // then use one chunk again and again, and do not leave a tombstone each.
  const StreamId full_until = last->second.contents.last_entry;
  const bool follows = id > full_until && !changes.contains(&*last);
  return RowOf(ChunkFrom(series, follows ? *NextOf(full_until) : id));
}

bool ChunkedKey::SettlePending() {
  if (book_->pending_settled()) return true;
  std::set<std::string> chunks = book_->OverlappingPending();
  if (!book_->totals().pending.empty()) {
    for (const Seen& own : PendingIn({})) chunks.merge(book_->ChunksOf(RangeOfOne(*own.sibling)));
  }
  if (!HasAll(chunks)) return false;
  book_->SettlePending();
  if (chunks.empty()) return true;
  const std::vector<Seen> all = PendingIn(chunks);
  ChangesOf changes;
  for (auto begin = all.begin(), end = begin; begin != all.end(); begin = end) {
    end = std::find_if(begin, all.end(), [&](const Seen& one) {
      return one.sibling->field != begin->sibling->field;
    });
    const auto latest = std::ranges::max_element(begin, end, {}, [](const Seen& one) {
      return std::tie(one.sibling->timestamp, one.sibling->dot);
    });
    for (const Seen& one : std::ranges::subrange(begin, end)) {
      if (one.row != latest->row) changes[one.row].dropped.push_back(one.sibling->dot);
    }
  }
  for (auto& [row, change] : changes) {
    std::ranges::sort(change.dropped);
    Change(row, std::move(change));
  }
  return true;
}

bool ChunkedKey::MovePending() {
  if (book_ == nullptr || !MayMove() || !ChunksPending() || limits_.elements == 0) return true;
  if (moved_pending_ || root().contents.pending.total() <= size_t{3} * limits_.elements)
    return true;
  std::vector<Seen> own = PendingIn({});
  own.resize(std::min(own.size(), kPendingChunksMovedMax * limits_.elements));
  std::set<PendingRange> ranges;
  std::set<std::string> chunks;
  for (const Seen& one : own) {
    chunks.merge(book_->ChunksOf(*ranges.insert(RangeOfOne(*one.sibling)).first));
  }
  if (!HasAll(chunks)) return false;
  moved_pending_ = true;
  std::vector<Seen> seen;
  GatherPending(ranges, &seen);
  View(std::move(seen));
  terms_.dots = view_.siblings().size();
  Elements key(view_, terms_, beyond_);
  if (key.type() != Type::kStream) return true;
  for (const Elements::Element* element : key.All()) {
    if (element->name.starts_with('p')) {
      key.Set(Type::kStream, element->name, std::string(element->value));
    }
  }
  Finish(&key);
  return true;
}

}  // namespace eddy::types
