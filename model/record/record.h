// A record: what one replica holds for one key. A causal context says which writes it has seen; the
// siblings are those of them that no later write replaced (Dynamo, section 4.4; as dotted version
// vector sets of Almeida, Baquero et al., with intervals). A record with a context and no siblings
// is the tombstone of a deleted key.
//
// A key may have fields: the elements of a hash, a set or a list (model/types/elements.h). Each
// sibling is of one; those of different fields do not replace each other unless a write says so.
// And a field may be a number that several nodes add to: then a sibling is what one of them has
// added so far, and a mark says how much of that somebody had seen who set or deleted the number
// (model/types/structures/number.h).
//
// Invariants: siblings are sorted by dot, their dots are distinct, and the context covers each of
// them and of the marks.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/hybrid_clock.h"
#include "base/time.h"
#include "model/record/metadata.h"
#include "model/vector_clock/causal_context.h"
#include "model/vector_clock/dot.h"

namespace eddy::lattice {

struct Sibling {
  Dot dot;
  Timestamp timestamp;
  // Absent for every reader from this moment of wall time on; kNever for a value without expiry.
  WallTime expires_at = kNever;
  std::string value;
  // Which part of the key it is; empty: the key's plain value.
  std::string field = {};
  // Not 0: `value` is a running total. An actor's next one replaces the last, and all of them are
  // one chain, named by the counter of its first dot.
  uint64_t chain = 0;
  Metadata metadata = {};  // only without a field and a chain

  static constexpr WallTime kNever = WallTime::max();

  bool ExpiredAt(WallTime now) const { return expires_at <= now; }

  friend bool operator==(const Sibling&, const Sibling&) = default;
};

// How far back a node's memory of a key is known to be whole: it has forgotten nothing since it
// minted the dot with this counter. A history begins anew at every start that no clean stop
// preceded, and when a write to the store failed or the store was healed; and for one key, whenever
// its record comes into being where none was.
struct History {
  uint64_t begin = 1;
};

// Who writes, and how far back what he has written is sure to be remembered here.
struct Author {
  ActorId actor;
  History history;
};

// How far a chain of running totals had come when somebody removed it. What its actor adds without
// having seen that counts from there.
struct Mark {
  std::string field;
  Dot seen;  // the last of the chain
  uint64_t chain = 0;
  std::string total;

  friend bool operator==(const Mark&, const Mark&) = default;
};

struct ExpiryChange {
  Dot dot;
  WallTime expires_at;
};

class Record {
 public:
  Record() = default;

  const CausalContext& context() const { return context_; }
  const std::vector<Sibling>& siblings() const { return siblings_; }
  // By field, actor and chain, each once.
  const std::vector<Mark>& marks() const { return marks_; }
  // Nothing was ever seen: the same as no record at all.
  bool empty() const { return context_.empty(); }
  bool IsTombstone() const { return !context_.empty() && siblings_.empty(); }

  // The least upper bound: a sibling stays if both hold it, or if the other has not seen it;
  // contexts unite, and of two marks of a chain the later one stays.
  void Join(const Record& other);
  // Whether joining `other` would change nothing here.
  bool Includes(const Record& other) const;

  // A write at the coordinating replica. Drops the siblings that `seen` covers and adds `sibling`
  // under its fresh dot. Requires sibling.dot.counter greater than every counter of that actor in
  // this record and in `seen`.
  //
  // The dot extends the actor's last interval only if that interval's end was minted within
  // `history`; otherwise it opens one of its own, so no interval ever spans a moment at which this
  // node could have forgotten something. Without this rule a replica that lost its record would
  // claim, by its next write, to have seen what it forgot, and erase it from the others (Riak's
  // vnode amnesia and doomstone, riak_kv issue 679).
  void Put(const CausalContext& seen, Sibling sibling, History history);

  // A delete: drops the siblings that `seen` covers and remembers `seen`. A concurrent write
  // survives it. Mints no dot, so deleting twice is deleting once.
  void Delete(const CausalContext& seen, const Author& author = {});

  // A write of some fields at the coordinating replica: drops the siblings at these places, in
  // ascending order, and adds others under fresh dots of the author's, ascending too. It has seen
  // exactly what this replica holds: a context from elsewhere would claim that fields were removed
  // which this replica has never had. Dots as with Put.
  void Edit(const Author& author, std::span<const size_t> dropped, std::vector<Sibling> added);

  // Gives a sibling another expiry under the same dot, so that whatever replaces or removes the
  // sibling also ends the change. Does nothing if the sibling is gone.
  void ChangeExpiry(const ExpiryChange& change);

  // The sibling that a reader of an `lww` bucket gets: the greatest by (timestamp, dot); null when
  // there is none, or when it has expired (what it won over does not come back). Time decides here
  // only because siblings are concurrent by construction.
  const Sibling* LastWriter(WallTime now) const;

  // For the last use of a record: leaves that sibling without its value.
  std::string TakeValue(size_t place) { return std::move(siblings_[place].value); }

  friend bool operator==(const Record&, const Record&) = default;

  // Makes a record from parts, for decoders: nullopt if they break an invariant.
  static std::optional<Record> FromParts(CausalContext context, std::vector<Sibling> siblings,
                                         std::vector<Mark> marks = {});

 private:
  friend class Excerpt;

  void DropSeen(const CausalContext& seen, const Author& author);
  // Notes how far the chain of a running total had come that is dropped. Not where the author began
  // it and remembers all of it: then nobody can add to it any more.
  void MarkDropped(Sibling* dropped, const Author& author);
  void AddMark(Mark mark);
  // The author has written the dots from `first` on to `last`.
  void Extend(const Author& author, uint64_t first, uint64_t last);

  CausalContext context_;
  std::vector<Sibling> siblings_;
  std::vector<Mark> marks_;
};

}  // namespace eddy::lattice
