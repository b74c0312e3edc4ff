#include "model/types/score_order.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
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
    size_t bytes() const { return 104 + name.size(); }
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
  size_t bytes = 0;
  uint64_t made = 0;
};

ScoreOrder::ScoreOrder() = default;
ScoreOrder::~ScoreOrder() = default;

size_t ScoreOrder::size() const { return tree_ == nullptr ? 0 : tree_->entries.size(); }
size_t ScoreOrder::bytes() const { return tree_ == nullptr ? 0 : tree_->bytes; }
Ranked ScoreOrder::At(size_t rank) const { return tree_->entries.find_by_order(rank)->ranked(); }

void ScoreOrder::Set(const std::string& chunk, const std::vector<Ranked>& members) {
  std::vector<Ranked> before;
  if (tree_ != nullptr && tree_->rows.contains(chunk)) {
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

void ScoreOrder::TakeBack() {
  if (tree_ == nullptr) return;
  using enum Tree::Change::Kind;
  for (const Tree::Change& change : std::views::reverse(tree_->changes)) {
    Tree::Row& row = tree_->rows[change.chunk];
    if (change.kind == kRemoved) tree_->Add(&row, {change.score, change.name});
    if (change.kind == kAdded) tree_->Remove(&row, {change.score, change.name});
    while (change.kind == kBegun && !row.empty()) tree_->Remove(&row, row.back()->ranked());
    if (row.empty()) tree_->rows.erase(change.chunk);
  }
  Keep();
}

void ScoreOrder::Keep() {
  if (tree_ != nullptr) tree_->changes = std::vector<Tree::Change>();
}

}  // namespace eddy::types
