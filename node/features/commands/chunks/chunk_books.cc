#include "node/features/commands/chunks/chunk_books.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "model/types/chunks/chunked_key.h"
#include "storage/records/key.h"

namespace eddy::node {

template <class IsCurrent>
types::ChunkBook* ChunkBooks::TakeIf(const std::string& key, IsCurrent is_current) {
  if (const auto known = entries_.find(key); known != entries_.end()) {
    Entry& entry = known->second;
    CHECK(!entry.taken);
    if (!entry.doubted && is_current(entry)) {
      entry.taken = true;
      return entry.book.get();
    }
    Erase(known);
  }
  Entry& entry = entries_[key];
  entry.book = std::make_unique<types::ChunkBook>("");
  entry.taken = true;
  entry.place = by_use_.insert(by_use_.end(), key);
  return entry.book.get();
}

bool ChunkBooks::TakeChanges(Entry* entry) const {
  types::ChunkBook& book = *entry->book;
  if (entry->changed.empty()) return true;
  for (const std::string& chunk : std::exchange(entry->changed, {})) book.NoteForeignChange(chunk);
  size_t bytes = 0;
  for (const std::string& chunk : book.ChunksToRefresh()) {
    const auto known = book.chunks().find(chunk);
    if (known != book.chunks().end()) bytes += known->second.bytes;
  }
  return book.foreign()->chunks.size() <= kChangedChunksMax && bytes <= refresh_bytes_max_;
}

types::ChunkBook* ChunkBooks::Take(const std::string& key, const lattice::Record& root,
                                   std::optional<ring::RegionId> region, MonotonicTime now,
                                   Random* random) {
  types::ChunkBook* const book = TakeIf(key, [&](Entry& entry) {
    if (region.has_value() != (entry.book->foreign() != nullptr)) return false;
    const bool emptied =
        root.siblings().empty() && now < entry.used_at + kEmptyFor && entry.changed.empty();
    return emptied || (types::ChunkedKey::IsCurrent(*entry.book, root) && TakeChanges(&entry));
  });
  if (book->id().empty()) {
    book->Rename(types::ChunkBook::IdIn(region ? region->value : 0, random->Next()));
    book->ExpectMerges();
    if (region) book->FollowOtherRegions();
  }
  return book;
}

types::ChunkBook* ChunkBooks::TakeVersion(const std::string& key, std::string_view version) {
  types::ChunkBook* const book = TakeIf(
      key, [&](const Entry& entry) { return !version.empty() && entry.book->id() == version; });
  book->Rename(std::string(version));
  if (version.empty()) {
    book->BecomeWhole();
    book->BecomeOrdered();
  }
  return book;
}

void ChunkBooks::GiveBack(const std::string& key, MonotonicTime now) {
  Entry& entry = entries_.at(key);
  entry.taken = false;
  Weigh(key, &entry);
  entry.used_at = now;
  by_use_.splice(by_use_.end(), by_use_, entry.place);
  for (auto oldest = orders_by_use_.begin();
       order_bytes_ > order_bytes_max_ && oldest != std::prev(orders_by_use_.end());) {
    const auto known = entries_.find(*oldest++);
    if (known->second.taken) continue;
    known->second.book->DropOrder();
    Weigh(known->first, &known->second);
  }
  // One order may be larger than all are meant to be.
  const auto is_full = [&] {
    return bytes_ > kCountsBytesMax + std::max(order_bytes_max_, order_bytes_);
  };
  for (auto oldest = by_use_.begin(); is_full() && oldest != std::prev(by_use_.end());) {
    const auto known = entries_.find(*oldest++);
    if (!known->second.taken) Erase(known);
  }
}

void ChunkBooks::Weigh(const std::string& key, Entry* entry) {
  const size_t order_bytes = entry->book->order().bytes();
  if (entry->order_bytes > 0 && order_bytes > 0) {
    orders_by_use_.splice(orders_by_use_.end(), orders_by_use_, entry->order_place);
  } else if (entry->order_bytes > 0) {
    orders_by_use_.erase(entry->order_place);
  } else if (order_bytes > 0) {
    entry->order_place = orders_by_use_.insert(orders_by_use_.end(), key);
  }
  order_bytes_ += order_bytes;
  order_bytes_ -= std::exchange(entry->order_bytes, order_bytes);
  bytes_ += entry->book->bytes();
  bytes_ -= std::exchange(entry->bytes, entry->book->bytes());
}

void ChunkBooks::Doubt(const std::string& key) {
  if (const auto known = entries_.find(key); known != entries_.end()) known->second.doubted = true;
}

void ChunkBooks::DoubtAllOf(std::string_view bucket) {
  for (auto& [key, entry] : entries_) entry.doubted |= storage::BucketIn(key) == bucket;
}

void ChunkBooks::NoteDeleted(const std::string& key, const types::DeletedDots& unswept) {
  const auto known = entries_.find(key);
  if (known != entries_.end()) known->second.doubted |= known->second.book->deleted() != unswept;
}

void ChunkBooks::NoteEmpty(const std::string& key) {
  const auto known = entries_.find(key);
  if (known == entries_.end()) return;
  const types::ChunkBook& book = *known->second.book;
  known->second.doubted |= !book.whole() || !book.chunks().empty();
}

void ChunkBooks::NoteChanged(std::string_view chunk_key) {
  const auto known = entries_.find(storage::KeyWithoutChunk(chunk_key));
  if (known == entries_.end()) return;
  Entry& entry = known->second;
  const std::string_view chunk = storage::ChunkIn(chunk_key);
  entry.doubted |= entry.book->foreign() == nullptr || types::IsOfPending(chunk) ||
                   entry.changed.size() == kChangedChunksMax;
  if (!entry.doubted) entry.changed.emplace(chunk);
}

void ChunkBooks::NoteMissedWrites() {
  for (auto& [key, entry] : entries_) entry.doubted |= entry.book->foreign() != nullptr;
}

void ChunkBooks::Erase(std::map<std::string, Entry>::iterator entry) {
  bytes_ -= entry->second.bytes;
  order_bytes_ -= entry->second.order_bytes;
  if (entry->second.order_bytes > 0) orders_by_use_.erase(entry->second.order_place);
  by_use_.erase(entry->second.place);
  entries_.erase(entry);
}

}  // namespace eddy::node
