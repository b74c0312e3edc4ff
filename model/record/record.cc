#include "model/record/record.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"

namespace eddy::lattice {

namespace {

// Of two siblings of one dot. They differ if an overwrite has raised the timestamp or the expiry
// was changed. The other fields break ties after corruption, so that all replicas still agree.
bool Yields(const Sibling& mine, const Sibling& theirs) {
  const auto rank = [](const Sibling& sibling) {
    return std::tie(sibling.timestamp, sibling.expires_at, sibling.value, sibling.field,
                    sibling.chain, sibling.metadata);
  };
  return rank(mine) < rank(theirs);
}

auto ChainOf(const Mark& mark) { return std::tie(mark.field, mark.seen.actor, mark.chain); }

// Of two marks of one chain.
bool Yields(const Mark& mine, const Mark& theirs) {
  return std::tie(mine.seen.counter, mine.total) < std::tie(theirs.seen.counter, theirs.total);
}

bool Precedes(const Mark& a, const Mark& b) { return ChainOf(a) < ChainOf(b); }

}  // namespace

void Record::Join(const Record& other) {
  std::vector<Sibling> kept;
  kept.reserve(siblings_.size() + other.siblings_.size());
  auto mine = siblings_.begin();
  auto theirs = other.siblings_.begin();
  while (mine != siblings_.end() || theirs != other.siblings_.end()) {
    if (theirs == other.siblings_.end() || (mine != siblings_.end() && mine->dot < theirs->dot)) {
      if (!other.context_.Covers(mine->dot)) kept.push_back(std::move(*mine));
      ++mine;
    } else if (mine == siblings_.end() || theirs->dot < mine->dot) {
      if (!context_.Covers(theirs->dot)) kept.push_back(*theirs);
      ++theirs;
    } else {
      if (Yields(*mine, *theirs)) *mine = *theirs;
      kept.push_back(std::move(*mine));
      ++mine;
      ++theirs;
    }
  }
  siblings_ = std::move(kept);
  context_.Join(other.context_);
  for (const Mark& mark : other.marks_) AddMark(mark);
}

bool Record::Includes(const Record& other) const {
  if (!context_.Covers(other.context_)) return false;
  const bool has_marks = std::ranges::all_of(other.marks_, [&](const Mark& theirs) {
    const auto mine = std::ranges::lower_bound(marks_, theirs, Precedes);
    return mine != marks_.end() && ChainOf(*mine) == ChainOf(theirs) && !Yields(*mine, theirs);
  });
  if (!has_marks) return false;
  auto theirs = other.siblings_.begin();
  return std::ranges::all_of(siblings_, [&](const Sibling& mine) {
    while (theirs != other.siblings_.end() && theirs->dot < mine.dot) ++theirs;
    if (theirs == other.siblings_.end() || mine.dot < theirs->dot) {
      return !other.context_.Covers(mine.dot);
    }
    return !Yields(mine, *theirs);
  });
}

void Record::Put(const CausalContext& seen, Sibling sibling, History history) {
  const Dot dot = sibling.dot;
  CHECK(seen.LastOf(dot.actor).last < dot.counter);
  const Author author{dot.actor, history};
  // Before the client's context joins: only what this replica itself holds proves what it
  // remembers.
  Extend(author, dot.counter, dot.counter);
  DropSeen(seen, author);
  context_.Join(seen);
  siblings_.insert(std::ranges::lower_bound(siblings_, dot, {}, &Sibling::dot), std::move(sibling));
}

void Record::Delete(const CausalContext& seen, const Author& author) {
  DropSeen(seen, author);
  context_.Join(seen);
}

void Record::Edit(const Author& author, std::span<const size_t> dropped,
                  std::vector<Sibling> added) {
  if (!dropped.empty()) {
    auto next = dropped.begin();
    size_t kept = *next;
    for (size_t place = kept; place < siblings_.size(); ++place) {
      if (next != dropped.end() && *next == place) {
        ++next;
        MarkDropped(&siblings_[place], author);
      } else {
        siblings_[kept++] = std::move(siblings_[place]);
      }
    }
    siblings_.resize(kept);
  }
  if (added.empty()) return;
  Extend(author, added.front().dot.counter, added.back().dot.counter);
  if (siblings_.empty()) return siblings_.swap(added);
  const auto place = std::ranges::lower_bound(siblings_, added.front().dot, {}, &Sibling::dot);
  siblings_.insert(place, std::make_move_iterator(added.begin()),
                   std::make_move_iterator(added.end()));
}

void Record::ChangeExpiry(const ExpiryChange& change) {
  const auto sibling = std::ranges::lower_bound(siblings_, change.dot, {}, &Sibling::dot);
  if (sibling == siblings_.end() || sibling->dot != change.dot) return;
  // Otherwise a join would keep the copy with the later expiry.
  if (change.expires_at < sibling->expires_at) ++sibling->timestamp.value;
  sibling->expires_at = change.expires_at;
}

void Record::Extend(const Author& author, uint64_t first, uint64_t last) {
  const Interval own = context_.LastOf(author.actor);
  CHECK(own.last < first);
  const bool remembered = own.last != 0 && own.last >= author.history.begin;
  context_.Add(Interval{author.actor, remembered ? own.after : first - 1, last});
}

void Record::DropSeen(const CausalContext& seen, const Author& author) {
  for (Sibling& sibling : siblings_) {
    if (sibling.chain != 0 && seen.Covers(sibling.dot)) MarkDropped(&sibling, author);
  }
  std::erase_if(siblings_, [&](const Sibling& sibling) { return seen.Covers(sibling.dot); });
}

void Record::MarkDropped(Sibling* dropped, const Author& author) {
  if (dropped->chain == 0) return;
  const Dot dot = dropped->dot;
  if (dot.actor == author.actor && dot.counter >= author.history.begin) return;
  AddMark({.field = std::move(dropped->field),
           .seen = dot,
           .chain = dropped->chain,
           .total = std::move(dropped->value)});
}

void Record::AddMark(Mark mark) {
  const auto place = std::ranges::lower_bound(marks_, mark, Precedes);
  if (place == marks_.end() || ChainOf(*place) != ChainOf(mark)) {
    marks_.insert(place, std::move(mark));
  } else if (Yields(*place, mark)) {
    *place = std::move(mark);
  }
}

const Sibling* Record::LastWriter(WallTime now) const {
  const Sibling* last = nullptr;
  for (const Sibling& sibling : siblings_) {
    // Siblings are in dot order, so >= lets the greater dot win a tie of timestamps.
    if (last == nullptr || sibling.timestamp >= last->timestamp) last = &sibling;
  }
  return last != nullptr && last->ExpiredAt(now) ? nullptr : last;
}

std::optional<Record> Record::FromParts(CausalContext context, std::vector<Sibling> siblings,
                                        std::vector<Mark> marks) {
  DotWalk walk(context);
  for (const Sibling& sibling : siblings) {
    if (!walk.Reach(sibling.dot) || sibling.chain > sibling.dot.counter) return std::nullopt;
  }
  for (size_t i = 0; i < marks.size(); ++i) {
    if (i > 0 && !Precedes(marks[i - 1], marks[i])) return std::nullopt;
    if (!context.Covers(marks[i].seen) || marks[i].chain == 0 ||
        marks[i].chain > marks[i].seen.counter) {
      return std::nullopt;
    }
  }
  Record record;
  record.context_ = std::move(context);
  record.siblings_ = std::move(siblings);
  record.marks_ = std::move(marks);
  return record;
}

}  // namespace eddy::lattice
