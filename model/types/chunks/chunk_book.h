// What the node that runs a key's commands knows of the key's chunks (model/types/chunks/chunks.h):
// what each holds in numbers, so that nobody has to read them all to count them, to find an end of
// a list, or to see that nothing is left. A memory only: whoever edits a key that has chunks writes
// the id of his book into the key's own record, so that another one sees that his own is out of
// date. Where several regions run the key's commands, each has its own id there, and its book
// follows what the others change.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/short_less.h"
#include "base/time.h"
#include "model/types/chunks/chunk_ranks.h"
#include "model/types/chunks/deleted_dots.h"
#include "model/types/chunks/doubled_elements.h"
#include "model/types/contents.h"
#include "model/types/structures/score_order.h"
#include "model/vector_clock/dot.h"

namespace eddy::types {

class ChunkBook {
 public:
  using Chunks = std::map<std::string, Contents, ShortLess>;

  explicit ChunkBook(std::string id) : id_(std::move(id)) {}

  const std::string& id() const { return id_; }
  void Rename(std::string id) { id_ = std::move(id); }
  // An id for a book of the region with this number, made of 8 random bytes.
  static std::string IdIn(uint8_t region, uint64_t random);
  // That number, of an id or of the sibling that names it.
  static uint8_t RegionOf(std::string_view id);

  // What other regions have done to the key since it was counted.
  struct ForeignChanges {
    std::set<std::string> chunks;
    bool are_counted;  // by the commands under way, so Keep forgets them
    // The book began when the key's own record showed no chunks, so none were counted. Another
    // region's first chunks may have arrived before the record that shows them.
    bool assumes_no_chunks;
  };
  // Null: only one region runs the key's commands.
  ForeignChanges* foreign() { return foreign_ ? &*foreign_ : nullptr; }
  const ForeignChanges* foreign() const { return foreign_ ? &*foreign_ : nullptr; }
  void FollowOtherRegions() { foreign_ = ForeignChanges{}; }
  // Requires FollowOtherRegions.
  void NoteForeignChange(const std::string& chunk);
  // Those chunks, and the ones that may hold the same elements.
  std::set<std::string> ChunksToRefresh() const;

  // The siblings of the key's own record that are known to have no duplicate in a chunk. A node
  // that has not seen the chunks adds elements there, and leaves the book's id as it is. Null: the
  // record is never merged, as in a linearizable bucket.
  std::vector<lattice::Dot>* checked() { return checked_ ? &*checked_ : nullptr; }
  void ExpectMerges() { checked_.emplace(); }

  // All chunks were counted.
  bool whole() const { return whole_; }
  void BecomeWhole() {
    if (!std::exchange(whole_, true)) state_ = kept_state_ = totals_.state;
  }
  // Another one after each change of the chunks or expiry of a field. That of `totals` changes once
  // more when an element gets its real dot, after it was booked.
  uint64_t state() const { return chunks_.empty() ? 0 : state_ + totals_.counts[Type::kHash]; }
  void NoteChange() { state_ += uint64_t{1} << 32; }

  // Those that hold something.
  const Chunks& chunks() const { return chunks_; }
  const Contents& totals() const { return totals_; }
  // Of a sorted set. What the key's own record holds is set by whoever is about to look at it.
  // Knows the chunks only while `ordered`.
  ScoreOrder& order() { return order_; }
  bool ordered() const { return ordered_; }
  // The order holds or defers all stored chunks now. That cannot be taken back.
  void BecomeOrdered() {
    ordered_ = true;
    order_.Keep();
    doubled_.SuspectAll();
  }
  void DropOrder() {
    ordered_ = false;
    order_.Clear();
  }
  // Commands that have run before it was whole.
  size_t uncounted_commands() const { return uncounted_commands_; }
  void NoteUncountedCommand() { ++uncounted_commands_; }
  // About what it takes.
  size_t bytes() const {
    const size_t checked = checked_ ? checked_->size() * sizeof(lattice::Dot) : 0;
    return 270 * (chunks_.size() + 1) + 80 * unswept_.size() + order_.bytes() + checked +
           doubled_.bytes() + (ranks_ ? ranks_->bytes() : 0);
  }
  // It has counted the chunks without these dots.
  DeletedDots& deleted() { return deleted_; }
  // The chunks that still store some of them; all such chunks once it is whole.
  std::set<std::string>& unswept() { return unswept_; }
  // `chunks` and `totals` count these once for each record, and the order has them apart.
  DoubledElements& doubled() { return doubled_; }
  // More of them whose names are not known yet: their fingerprints, by chunk.
  std::map<std::string, std::vector<uint32_t>>& suspects() { return suspects_; }
  // Those in which elements have expired since they were counted.
  std::vector<std::string> Outdated(WallTime now) const;
  // Such a chunk is counted again, which leaves no other trace of its expired elements.
  void NoteExpiry(WallTime now) { expiry_noted_at_ = now; }
  // When the first element expires. For a second after NoteExpiry, the time of that call.
  WallTime NextExpiry(WallTime now) const;

  struct Place {
    std::string chunk;
    size_t rank = 0;  // among the elements of that chunk
  };
  // Of the element of this type that has `rank` others before it, in the order of
  // the chunks. Requires that there is one.
  Place PlaceOf(Type type, size_t rank);

  // Chunks of a stream that hold all its entries of that range, and few others.
  std::set<std::string> ChunksOf(const StreamRange& range) const;
  // Likewise. For a range of one id also the chunk to which that pending entry would be added.
  std::set<std::string> ChunksOf(const PendingRange& range) const;
  // Those that may hold this consumer (NameOfConsumer); nullopt: any consumer.
  std::set<std::string> ChunksOfConsumer(const std::optional<std::string>& name) const;
  // Whether some of its entries belong to a later chunk.
  bool Overlaps(const std::string& chunk) const { return overlapping_.contains(chunk); }
  // Chunks whose pending entries may lie in another chunk too.
  std::set<std::string> OverlappingPending() const;
  // No pending entry lies in two records.
  bool pending_settled() const { return pending_settled_; }
  void SettlePending() { pending_settled_ = true; }

  void Set(const std::string& chunk, const Contents& contents);
  // What was set since the last Keep is as it was; or it stays.
  void TakeBack();
  void Keep() {
    before_.clear();
    kept_state_ = state_;
    kept_pending_settled_ = pending_settled_;
    order_.Keep();
    doubled_.Keep();
    if (foreign_ && std::exchange(foreign_->are_counted, false)) foreign_->chunks.clear();
  }

 private:
  // Returns what the chunk held before.
  Contents Replace(Chunks::iterator entry, const Contents& contents);
  // Whether it reaches into the next one is noted anew.
  void NoteOverlap(Chunks::const_iterator chunk);
  // `count(Contents)`: how many of the wanted entries a chunk of the series holds.
  template <class Count>
  std::set<std::string> ChunksOf(std::string_view series, const StreamRange& range,
                                 Count count) const;

  std::string id_;
  std::optional<ForeignChanges> foreign_;
  std::optional<std::vector<lattice::Dot>> checked_;
  bool whole_ = false;
  bool ordered_ = false;
  size_t uncounted_commands_ = 0;
  uint64_t state_ = 0;
  uint64_t kept_state_ = 0;
  bool pending_settled_ = false;
  bool kept_pending_settled_ = false;
  Chunks chunks_;
  Contents totals_;
  ScoreOrder order_;
  std::optional<ChunkRanks> ranks_;  // from the first PlaceOf on
  std::set<std::string> expiring_;   // those with elements that do
  WallTime expiry_noted_at_;
  DeletedDots deleted_;
  std::set<std::string> unswept_;
  DoubledElements doubled_;
  std::map<std::string, std::vector<uint32_t>> suspects_;
  // Of a stream: those with entries that belong to a later chunk, which another replica began.
  std::set<std::string> overlapping_;
  std::vector<std::pair<std::string, Contents>> before_;
};

}  // namespace eddy::types
