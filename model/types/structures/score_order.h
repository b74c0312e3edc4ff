// The members of a sorted set that lies in many records (model/types/chunks/chunks.h), by score and
// name. Chunks go by the hash of a name, so without this each range would read all of them. A part
// of the key's book (model/types/chunks/chunk_book.h), and like that a memory only.
//
// A chunk may be deferred: only its lowest and its highest score are known. The members beyond all
// those bounds have their final ranks, so the ends of a set are known after reading a few chunks.
// Invariant: each chunk is either deferred with true bounds, or wholly in the order.
#pragma once

#include <compare>
#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace eddy::types {

struct Ranked {
  double score = 0;  // a number
  std::string_view name;

  friend auto operator<=>(const Ranked&, const Ranked&) = default;
};

struct ScoreBounds {
  double lowest = 0;
  double highest = 0;

  friend bool operator==(const ScoreBounds&, const ScoreBounds&) = default;
};

// Numbers of members, or of chunks, at the two ends of a sorted set.
struct AtEnds {
  size_t low = 0;
  size_t high = 0;
};

class ScoreOrder {
 public:
  ScoreOrder();
  ~ScoreOrder();

  size_t size() const;
  // About what it takes.
  size_t bytes() const;
  // What the limit on members assumes for each, besides its name.
  static constexpr size_t kBytesPerMember = 40;
  // How many members have a known rank. All of them, at both ends, if no chunk is deferred.
  AtEnds Known() const;
  // In logarithmic time; good until the next change. Each counts from its end, and requires a
  // member that is known.
  Ranked FromLow(size_t place) const;
  Ranked FromHigh(size_t place) const;

  // Requires a chunk of which nothing is known yet. Only Clear undoes it, and Set ends it.
  void Defer(const std::string& chunk, size_t members, const ScoreBounds& bounds);
  bool IsDeferred(const std::string& chunk) const;
  // The deferred chunks that come next from each end. Nullopt: they begin at one score, so they
  // would make no more members known.
  std::optional<std::set<std::string>> NextDeferred(AtEnds chunks) const;
  size_t deferred_chunks() const;
  // By name; empty: there is none.
  std::string FirstDeferred() const;
  // Gives a deferred chunk its stored members. That is no change of the set, so TakeBack keeps
  // them. Does nothing for any other chunk.
  void Fill(const std::string& chunk, const std::vector<Ranked>& members);

  // Whether it knows a member of this record.
  bool Holds(const std::string& chunk) const;
  // This record holds just these members, which are in order.
  void Set(const std::string& chunk, const std::vector<Ranked>& members);
  // Of its members it has `after` in place of `before`; both are in order. Requires that it is
  // not deferred.
  void Replace(const std::string& chunk, const std::vector<Ranked>& before,
               const std::vector<Ranked>& after);
  // No record holds a member. In constant time, and Keep frees them.
  void RemoveAll();
  // What was set since the last Keep is as it was; or it stays.
  void TakeBack();
  void Keep();
  // Frees all members, for good.
  void Clear();

 private:
  struct Tree;
  std::unique_ptr<Tree> tree_;     // null until there is a member
  std::unique_ptr<Tree> removed_;  // by the first RemoveAll since the last Keep
};

// What a command has of such a set in place of its elements.
struct OrderedKey {
  const ScoreOrder& order;
  std::vector<std::string> removed = {};  // which whoever has run the command removes
  // Not zero: the reply is void, because the command needs so many more members to be known.
  AtEnds missing = {};
};

}  // namespace eddy::types
