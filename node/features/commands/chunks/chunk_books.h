// The books (model/types/chunks/chunk_book.h) that this node keeps of large collections whose
// commands it runs: those used last, up to a number of bytes. The score order of a sorted set goes
// before its book does, because it takes far more and few commands need it. Part of the node, on
// its thread.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/time.h"
#include "model/record/record.h"
#include "model/types/chunks/chunk_book.h"
#include "model/types/chunks/chunks.h"
#include "ring/region.h"

namespace eddy::node {

class ChunkBooks {
 public:
  explicit ChunkBooks(const types::ChunkLimits& limits)
      : order_bytes_max_(limits.order_bytes), refresh_bytes_max_(limits.reach_bytes / 2) {}

  // The book of this key; one that begins anew where somebody else has edited the key since, by
  // what its own record says. Whoever holds the key's queue has it alone until he gives it back.
  // `region`: this node's, if others run the key's commands too.
  types::ChunkBook* Take(const std::string& key, const lattice::Record& root,
                         std::optional<ring::RegionId> region, MonotonicTime now, Random* random);
  // Likewise in a linearizable bucket, where a book is that of one version of the key
  // (storage/features/voted/chunk_log.h).
  types::ChunkBook* TakeVersion(const std::string& key, std::string_view version);
  void GiveBack(const std::string& key, MonotonicTime now);
  // A chunk is not as it was booked: who takes it next begins anew.
  void Doubt(const std::string& key);
  void DoubtAllOf(std::string_view bucket);
  // Doubts a book that has counted the chunks without other dots than these.
  void NoteDeleted(const std::string& key, const types::DeletedDots& unswept);
  // Both require that the key's book is taken. Its count has left a primary replica out.
  void NotePartialCount(const std::string& key) { entries_.at(key).is_partial = true; }
  bool HasPartialCount(const std::string& key) const { return entries_.at(key).is_partial; }
  // Doubts a book that has any chunks.
  void NoteEmpty(const std::string& key);
  // Another node's write has changed the chunk with this record key. A book that follows other
  // regions counts only that chunk again, and any other is doubted.
  void NoteChanged(std::string_view chunk_key);
  // This node may have missed writes that the other replicas of its region have. Those of other
  // regions do not show in the key's own record, so all books that follow them are doubted.
  void NoteMissedWrites();

  size_t order_bytes() const { return order_bytes_; }

 private:
  static constexpr size_t kCountsBytesMax = size_t{16} << 20;
  static constexpr size_t kChangedChunksMax = 1024;
  // For so long a key that has nothing left is taken for what this node has left of it. What
  // somebody has added elsewhere at the same time shows after that.
  static constexpr Duration kEmptyFor = std::chrono::minutes(1);

  struct Entry {
    std::unique_ptr<types::ChunkBook> book;
    bool taken = false;
    bool doubted = false;
    bool is_partial = false;
    std::set<std::string> changed = {};  // chunks, since it was last taken
    size_t bytes = 0;                    // when it was given back
    size_t order_bytes = 0;              // of those
    MonotonicTime used_at;
    std::list<std::string>::iterator place = {};
    std::list<std::string>::iterator order_place = {};  // while order_bytes > 0
  };

  // Takes the key's book if `is_current(Entry)`, and else a new one.
  template <class IsCurrent>
  types::ChunkBook* TakeIf(const std::string& key, IsCurrent is_current);
  void Erase(std::map<std::string, Entry>::iterator entry);

  // Counts the entry as it is now, and as the one that was used last among those with an order.
  void Weigh(const std::string& key, Entry* entry);

  // Hands the changed chunks to the book. False: it is quicker to count all chunks.
  bool TakeChanges(Entry* entry) const;

  const size_t order_bytes_max_;
  const size_t refresh_bytes_max_;
  std::map<std::string, Entry> entries_;
  std::list<std::string> by_use_;  // the oldest first
  std::list<std::string> orders_by_use_;
  size_t bytes_ = 0;
  size_t order_bytes_ = 0;
};

}  // namespace eddy::node
