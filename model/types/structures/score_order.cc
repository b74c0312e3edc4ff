#include "model/types/structures/score_order.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <limits>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <utility>

#include "model/types/structures/packed_members.h"

namespace eddy::types {

struct ScoreOrder::Tree {
  // For taking it back.
  struct Change {
    enum class Kind : uint8_t { kAdded, kRemoved, kBegun };  // the last: its chunk was empty
    Kind kind;
    std::string chunk;
    double score = 0;
    std::string name = {};
  };

  struct Deferred {
    size_t members;
    ScoreBounds bounds;
  };
  // With its three nodes.
  static constexpr size_t kDeferredBytes = 240;
  using ChunksByScore = std::set<std::pair<double, std::string>>;

  void Defer(const std::string& chunk, const Deferred& known) {
    deferred.emplace(chunk, known);
    by_lowest.emplace(known.bounds.lowest, chunk);
    by_highest.emplace(-known.bounds.highest, chunk);
    deferred_members += known.members;
  }

  // Nullopt: the chunk was not deferred.
  std::optional<Deferred> EndDeferral(const std::string& chunk) {
    const auto node = deferred.extract(chunk);
    if (node.empty()) return std::nullopt;
    const Deferred& known = node.mapped();
    by_lowest.erase({known.bounds.lowest, chunk});
    by_highest.erase({-known.bounds.highest, chunk});
    deferred_members -= known.members;
    return known;
  }

  PackedMembers entries;
  std::vector<Change> changes;  // since the last Keep
  std::map<std::string, Deferred> deferred;
  ChunksByScore by_lowest;
  ChunksByScore by_highest;  // negated
  size_t deferred_members = 0;
  std::vector<std::pair<std::string, Deferred>> were_deferred;  // at the last Keep
};

ScoreOrder::ScoreOrder() = default;
ScoreOrder::~ScoreOrder() = default;

size_t ScoreOrder::size() const {
  return tree_ == nullptr ? 0 : tree_->entries.size() + tree_->deferred_members;
}

size_t ScoreOrder::bytes() const {
  return tree_ == nullptr ? 0
                          : tree_->entries.bytes() + tree_->deferred.size() * Tree::kDeferredBytes;
}

AtEnds ScoreOrder::Known() const {
  if (tree_ == nullptr || tree_->deferred.empty()) return {size(), size()};
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const double highest = -tree_->by_highest.begin()->first;
  AtEnds known{.low = tree_->entries.CountBelow(tree_->by_lowest.begin()->first)};
  if (highest < kInfinity) {
    known.high =
        tree_->entries.size() - tree_->entries.CountBelow(std::nextafter(highest, kInfinity));
  }
  return known;
}

Ranked ScoreOrder::FromLow(size_t place) const { return tree_->entries.At(place); }

Ranked ScoreOrder::FromHigh(size_t place) const {
  return FromLow(tree_->entries.size() - 1 - place);
}

void ScoreOrder::Defer(const std::string& chunk, size_t members, const ScoreBounds& bounds) {
  if (tree_ == nullptr) tree_ = std::make_unique<Tree>();
  tree_->Defer(chunk, {members, bounds});
}

bool ScoreOrder::IsDeferred(const std::string& chunk) const {
  return tree_ != nullptr && tree_->deferred.contains(chunk);
}

std::optional<std::set<std::string>> ScoreOrder::NextDeferred(AtEnds chunks) const {
  std::set<std::string> names;
  const auto take = [&](const Tree::ChunksByScore& from, size_t count) {
    auto next = from.begin();
    for (; count > 0 && next != from.end(); --count, ++next) names.insert(next->second);
    return next == from.begin() || next == from.end() || next->first > from.begin()->first;
  };
  const bool helps = take(tree_->by_lowest, chunks.low) && take(tree_->by_highest, chunks.high);
  return helps ? std::optional(std::move(names)) : std::nullopt;
}

size_t ScoreOrder::deferred_chunks() const { return tree_ == nullptr ? 0 : tree_->deferred.size(); }

std::string ScoreOrder::FirstDeferred() const {
  return deferred_chunks() == 0 ? std::string() : tree_->deferred.begin()->first;
}

void ScoreOrder::Fill(const std::string& chunk, const std::vector<Ranked>& members) {
  if (tree_ != nullptr && tree_->EndDeferral(chunk)) tree_->entries.Add(chunk, members);
}

bool ScoreOrder::Holds(const std::string& chunk) const {
  return tree_ != nullptr && tree_->entries.Holds(chunk);
}

void ScoreOrder::Set(const std::string& chunk, const std::vector<Ranked>& members) {
  if (tree_ == nullptr) return Replace(chunk, {}, members);
  if (const auto known = tree_->EndDeferral(chunk))
    tree_->were_deferred.emplace_back(chunk, *known);
  std::vector<Ranked> before = tree_->entries.Of(chunk);
  if (before == members) return;
  std::ranges::sort(before);
  Replace(chunk, before, members);
}

void ScoreOrder::Replace(const std::string& chunk, const std::vector<Ranked>& before,
                         const std::vector<Ranked>& after) {
  if (before == after) return;
  if (tree_ == nullptr) tree_ = std::make_unique<Tree>();
  using enum Tree::Change::Kind;
  std::vector<Ranked> gone;
  std::vector<Ranked> come;
  std::ranges::set_difference(before, after, std::back_inserter(gone));
  std::ranges::set_difference(after, before, std::back_inserter(come));
  // The names may be borrowed from the order, where a removal can move them.
  std::vector<Tree::Change> removals;
  removals.reserve(gone.size());
  for (const Ranked& member : gone) {
    removals.push_back({kRemoved, chunk, member.score, std::string(member.name)});
  }
  for (Tree::Change& removal : removals) {
    if (const auto score = tree_->entries.Remove(chunk, {removal.score, removal.name})) {
      tree_->changes.emplace_back(std::move(removal)).score = *score;
    }
  }
  if (Holds(chunk)) {
    for (const Ranked& member : come) {
      tree_->changes.push_back({kAdded, chunk, member.score, std::string(member.name)});
    }
  } else {
    // So a set that is being counted is not in memory twice.
    tree_->changes.push_back({kBegun, chunk});
  }
  tree_->entries.Add(chunk, come);
}

void ScoreOrder::RemoveAll() {
  if (removed_ == nullptr) removed_.swap(tree_);
  tree_.reset();
}

void ScoreOrder::TakeBack() {
  if (removed_ != nullptr) tree_ = std::move(removed_);
  if (tree_ == nullptr) return;
  using enum Tree::Change::Kind;
  for (const Tree::Change& change : std::views::reverse(tree_->changes)) {
    const Ranked member{change.score, change.name};
    if (change.kind == kRemoved) tree_->entries.Add(change.chunk, std::span(&member, 1));
    if (change.kind == kAdded) tree_->entries.Remove(change.chunk, member);
    if (change.kind == kBegun) tree_->entries.RemoveAllOf(change.chunk);
  }
  for (const auto& [chunk, known] : tree_->were_deferred) tree_->Defer(chunk, known);
  Keep();
}

void ScoreOrder::Clear() {
  tree_.reset();
  removed_.reset();
}

void ScoreOrder::Keep() {
  removed_.reset();
  if (tree_ == nullptr) return;
  tree_->changes = std::vector<Tree::Change>();
  tree_->were_deferred.clear();
}

}  // namespace eddy::types
