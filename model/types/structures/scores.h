// Ranges of a sorted set: by score, by member or by rank, as Redis commands name them.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "model/types/elements.h"
#include "model/types/run.h"
#include "model/types/structures/score_order.h"

namespace eddy::types {

// "5", "(5", "-inf": from or to a score, without it where there is a bracket.
struct ScoreBound {
  double score = 0;
  bool excluded = false;
};
std::optional<ScoreBound> ReadScoreBound(std::string_view word);

// "[a", "(a", "-", "+": from or to a member; - is before all, + behind.
struct MemberBound {
  std::string_view member;
  bool excluded = false;
  int infinite = 0;  // -1 or 1
};
std::optional<MemberBound> ReadMemberBound(std::string_view word);

// The members by score, those of one score by name; none of a key of another type. Borrows from it.
std::vector<Ranked> ByScore(const Elements& key);

// The same as a command sees it, of a key in one record or in many. Ranks count from 0.
class Ranking {
 public:
  // `ordered`: null: the key shows all its members.
  Ranking(Elements* key, OrderedKey* ordered);

  int64_t size() const;
  // What these cannot tell yet is noted in OrderedKey::missing, and the result is then anything.
  Ranked At(int64_t rank) const;
  int64_t RankOf(const Elements::Element& member) const;
  Range Between(const ScoreBound& low, const ScoreBound& high) const;
  // As in Redis, it means something only where all have one score.
  Range Between(const MemberBound& low, const MemberBound& high) const;
  // Ranks stay as they are.
  void Remove(const Range& ranks);

 private:
  // Of the first ones.
  template <class Holds>
  int64_t CountWhile(Holds holds) const;

  Elements& key_;
  OrderedKey* const ordered_;
  std::vector<Ranked> all_;
  AtEnds known_;  // of `ordered_`
};

}  // namespace eddy::types
