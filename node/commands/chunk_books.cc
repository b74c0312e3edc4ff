#include "node/commands/chunk_books.h"

#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "model/types/chunks/chunked_key.h"

namespace eddy::node {

types::ChunkBook* ChunkBooks::Take(const std::string& key, const lattice::Record& root,
                                   MonotonicTime now, Random* random) {
  if (const auto known = entries_.find(key); known != entries_.end()) {
    Entry& entry = known->second;
    CHECK(!entry.taken);
    const bool emptied = root.siblings().empty() && now < entry.used_at + kEmptyFor;
    if (!entry.doubted && (emptied || types::ChunkedKey::IsCurrent(*entry.book, root))) {
      entry.taken = true;
      return entry.book.get();
    }
    Erase(known);
  }
  std::string id;
  AppendU64(&id, random->Next());
  Entry& entry = entries_[key];
  entry.book = std::make_unique<types::ChunkBook>(std::move(id));
  entry.taken = true;
  entry.place = by_use_.insert(by_use_.end(), key);
  return entry.book.get();
}

void ChunkBooks::GiveBack(const std::string& key, MonotonicTime now) {
  Entry& entry = entries_.at(key);
  entry.taken = false;
  bytes_ += entry.book->bytes();
  bytes_ -= std::exchange(entry.bytes, entry.book->bytes());
  entry.used_at = now;
  by_use_.splice(by_use_.end(), by_use_, entry.place);
  for (auto oldest = by_use_.begin(); bytes_ > bytes_max_ && oldest != std::prev(by_use_.end());) {
    const auto known = entries_.find(*oldest++);
    if (!known->second.taken) Erase(known);
  }
}

void ChunkBooks::Doubt(const std::string& key) {
  if (const auto known = entries_.find(key); known != entries_.end()) known->second.doubted = true;
}

void ChunkBooks::Erase(std::map<std::string, Entry>::iterator entry) {
  bytes_ -= entry->second.bytes;
  by_use_.erase(entry->second.place);
  entries_.erase(entry);
}

}  // namespace eddy::node
