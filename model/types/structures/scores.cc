#include "model/types/structures/scores.h"

#include <algorithm>
#include <cmath>

namespace eddy::types {

namespace {

constexpr size_t kMembersNearAnEnd = 16;

// Two sides of a partition may have added both infinities.
Ranked RankedOf(const Elements::Element& member) {
  return {std::isnan(member.score) ? 0 : member.score, member.name};
}

}  // namespace

std::optional<ScoreBound> ReadScoreBound(std::string_view word) {
  const bool excluded = word.starts_with('(');
  const auto score = ParseScore(word.substr(excluded ? 1 : 0));
  if (!score) return std::nullopt;
  return ScoreBound{*score, excluded};
}

std::optional<MemberBound> ReadMemberBound(std::string_view word) {
  if (word == "-") return MemberBound{.infinite = -1};
  if (word == "+") return MemberBound{.infinite = 1};
  if (!word.starts_with('[') && !word.starts_with('(')) return std::nullopt;
  return MemberBound{.member = word.substr(1), .excluded = word[0] == '('};
}

std::vector<Ranked> ByScore(const Elements& key) {
  std::vector<Ranked> all;
  if (key.type() != Type::kSortedSet) return all;
  all.reserve(key.size());
  for (const Elements::Element* member : key.All()) all.push_back(RankedOf(*member));
  std::ranges::sort(all);
  return all;
}

Ranking::Ranking(Elements* key, OrderedKey* ordered)
    : key_(*key), ordered_(key->type() == Type::kSortedSet ? ordered : nullptr) {
  if (ordered_ == nullptr) all_ = ByScore(key_);
  if (ordered_ != nullptr) known_ = ordered_->order.Known();
}

int64_t Ranking::size() const {
  return static_cast<int64_t>(ordered_ == nullptr ? all_.size() : ordered_->order.size());
}

Ranked Ranking::At(int64_t rank) const {
  const auto place = static_cast<size_t>(rank);
  if (ordered_ == nullptr) return all_[place];
  const size_t from_high = ordered_->order.size() - 1 - place;
  if (place < known_.low) return ordered_->order.FromLow(place);
  if (from_high < known_.high) return ordered_->order.FromHigh(from_high);
  AtEnds& missing = ordered_->missing;
  if (place <= from_high) {
    missing.low = std::max(missing.low, place + 1 - known_.low);
  } else {
    missing.high = std::max(missing.high, from_high + 1 - known_.high);
  }
  return {};
}

template <class Holds>
int64_t Ranking::CountWhile(Holds holds) const {
  int64_t least = 0;
  int64_t most = size();
  if (ordered_ != nullptr && known_.low < ordered_->order.size()) {
    const auto low = static_cast<int64_t>(known_.low);
    const auto high = static_cast<int64_t>(known_.high);
    if (low > 0 && !holds(At(low - 1))) {
      most = low;
    } else if (high > 0 && holds(At(most - high))) {
      least = most - high;
    } else {
      // The place may be near an end. Once it is known not to be, all members are needed.
      const bool has_tried = std::min(known_.low, known_.high) >= kMembersNearAnEnd;
      const size_t wanted = has_tried ? ordered_->order.size() : kMembersNearAnEnd;
      ordered_->missing = {wanted - std::min(wanted, known_.low),
                           wanted - std::min(wanted, known_.high)};
      return 0;
    }
  }
  while (least < most) {
    const int64_t middle = least + (most - least) / 2;
    if (holds(At(middle))) {
      least = middle + 1;
    } else {
      most = middle;
    }
  }
  return least;
}

int64_t Ranking::RankOf(const Elements::Element& member) const {
  return CountWhile([own = RankedOf(member)](const Ranked& other) { return other < own; });
}

Range Ranking::Between(const ScoreBound& low, const ScoreBound& high) const {
  const auto below = [&](double score, bool or_at) {
    return CountWhile(
        [=](const Ranked& one) { return or_at ? one.score <= score : one.score < score; });
  };
  return {below(low.score, low.excluded), below(high.score, !high.excluded) - 1};
}

Range Ranking::Between(const MemberBound& low, const MemberBound& high) const {
  const auto below = [&](const MemberBound& bound, bool or_at) -> int64_t {
    if (bound.infinite != 0) return bound.infinite < 0 ? 0 : size();
    return CountWhile([&](const Ranked& one) {
      return or_at ? one.name <= bound.member : one.name < bound.member;
    });
  };
  return {below(low, low.excluded), below(high, !high.excluded) - 1};
}

void Ranking::Remove(const Range& ranks) {
  for (int64_t rank = ranks.first; rank <= ranks.last; ++rank) {
    if (ordered_ == nullptr) {
      key_.Remove(key_.Find(At(rank).name));
    } else {
      ordered_->removed.emplace_back(At(rank).name);
    }
  }
}

}  // namespace eddy::types
