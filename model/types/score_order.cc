#include "model/types/score_order.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <iterator>
#include <limits>
#include <map>
#include <optional>
#include <ranges>
#include <unordered_map>
#include <utility>

#include <ext/pb_ds/assoc_container.hpp>
#include <ext/pb_ds/tree_policy.hpp>

namespace eddy::types {

struct ScoreOrder::Tree {
  struct Entry {
    double score;
    std::string name;
    uint64_t number;  // two records may hold the same, until that is settled

    Ranked ranked() const { return {score, name}; }
    // With its node, and its place in a row.
    size_t bytes() const { return kBytesPerMember + name.size(); }
    friend auto operator<=>(const Entry&, const Entry&) = default;
  };
  // libstdc++'s red-black tree whose nodes count what is below them.
  using Entries =
      __gnu_pbds::tree<Entry, __gnu_pbds::null_type, std::less<>, __gnu_pbds::rb_tree_tag,
                       __gnu_pbds::tree_order_statistics_node_update>;
  using Row = std::vector<Entries::iterator>;  // in order

  // For taking it back.
  struct Change {
    enum class Kind : uint8_t { kAdded, kRemoved, kBegun };  // the last: all of its row is new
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

  void EndDeferral(const std::string& chunk) {
    const auto node = deferred.extract(chunk);
    if (node.empty()) return;
    const Deferred& known = node.mapped();
    by_lowest.erase({known.bounds.lowest, chunk});
    by_highest.erase({-known.bounds.highest, chunk});
    deferred_members -= known.members;
    were_deferred.emplace_back(chunk, known);
  }

  size_t CountBelow(double score) const { return entries.order_of_key({score, {}, 0}); }

  static Ranked RankedOf(const Entries::iterator& entry) { return entry->ranked(); }

  void Add(Row* row, const Ranked& member) {
    const auto entry = entries.insert({member.score, std::string(member.name), ++made}).first;
    bytes += entry->bytes();
    row->insert(std::ranges::lower_bound(*row, member, {}, RankedOf), entry);
  }

  // The score that it had; nullopt: it was not there.
  std::optional<double> Remove(Row* row, const Ranked& member) {
    const auto is_it = [&](const Entries::iterator& entry) { return entry->name == member.name; };
    auto place = std::ranges::lower_bound(*row, member, {}, RankedOf);
    // A sum of increments may differ in its last digit, by the order of their dots.
    if (place == row->end() || !is_it(*place)) place = std::ranges::find_if(*row, is_it);
    if (place == row->end()) return std::nullopt;
    const double score = (*place)->score;
    bytes -= (*place)->bytes();
    entries.erase(*place);
    row->erase(place);
    return score;
  }

  Entries entries;
  std::unordered_map<std::string, Row> rows;  // lookup only
  std::vector<Change> changes;                // since the last Keep
  std::map<std::string, Deferred> deferred;
  ChunksByScore by_lowest;
  ChunksByScore by_highest;  // negated
  size_t deferred_members = 0;
  std::vector<std::pair<std::string, Deferred>> were_deferred;  // at the last Keep
  size_t bytes = 0;
  uint64_t made = 0;
};

ScoreOrder::ScoreOrder() = default;
ScoreOrder::~ScoreOrder() = default;

size_t ScoreOrder::size() const {
  return tree_ == nullptr ? 0 : tree_->entries.size() + tree_->deferred_members;
}

size_t ScoreOrder::bytes() const {
  return tree_ == nullptr ? 0 : tree_->bytes + tree_->deferred.size() * Tree::kDeferredBytes;
}

AtEnds ScoreOrder::Known() const {
  if (tree_ == nullptr || tree_->deferred.empty()) return {size(), size()};
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const double highest = -tree_->by_highest.begin()->first;
  AtEnds known{.low = tree_->CountBelow(tree_->by_lowest.begin()->first)};
  if (highest < kInfinity) {
    known.high = tree_->entries.size() - tree_->CountBelow(std::nextafter(highest, kInfinity));
  }
  return known;
}

Ranked ScoreOrder::FromLow(size_t place) const {
  return tree_->entries.find_by_order(place)->ranked();
}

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

bool ScoreOrder::Holds(const std::string& chunk) const {
  return tree_ != nullptr && tree_->rows.contains(chunk);
}

void ScoreOrder::Set(const std::string& chunk, const std::vector<Ranked>& members) {
  if (tree_ != nullptr) tree_->EndDeferral(chunk);
  std::vector<Ranked> before;
  if (Holds(chunk)) {
    std::ranges::transform(tree_->rows[chunk], std::back_inserter(before), Tree::RankedOf);
  }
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
  Tree::Row& row = tree_->rows[chunk];
  for (const Ranked& member : gone) {
    std::string name(member.name);  // which may be borrowed from the entry
    if (const auto score = tree_->Remove(&row, member)) {
      tree_->changes.push_back({kRemoved, chunk, *score, std::move(name)});
    }
  }
  // So a set that is being counted is not in memory twice.
  const bool begins = row.empty();
  if (begins) tree_->changes.push_back({kBegun, chunk});
  for (const Ranked& member : come) {
    tree_->Add(&row, member);
    if (!begins) tree_->changes.push_back({kAdded, chunk, member.score, std::string(member.name)});
  }
  if (row.empty()) tree_->rows.erase(chunk);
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
    Tree::Row& row = tree_->rows[change.chunk];
    if (change.kind == kRemoved) tree_->Add(&row, {change.score, change.name});
    if (change.kind == kAdded) tree_->Remove(&row, {change.score, change.name});
    while (change.kind == kBegun && !row.empty()) tree_->Remove(&row, row.back()->ranked());
    if (row.empty()) tree_->rows.erase(change.chunk);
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
