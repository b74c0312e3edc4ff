#include "tests/simulator/tables/item_history.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/core.h>

namespace eddy::sim {

namespace {

// nullopt: the operation cannot take place in this state.
std::optional<ItemState> StateAfter(const ItemOperation& operation, const ItemState& state) {
  if (operation.found && *operation.found != state) return std::nullopt;
  if (operation.kind == ItemOperation::Kind::kNotInIndex) {
    for (size_t i = 0; i < kIndexedAttributes; ++i) {
      if (operation.index_keys[i] == state.index_keys[i]) return std::nullopt;
    }
  }
  const bool holds = operation.only_after.value_or(state.writer) == state.writer;
  if (holds == (operation.outcome == ItemOperation::Outcome::kConditionFailed)) return std::nullopt;
  return operation.Changes() ? operation.AppliedTo(state) : state;
}

// Follows all orders at once, and places each operation as late as it can (Lowe, "Testing for
// linearizability", 2017).
class ItemOrders {
 public:
  explicit ItemOrders(const std::vector<ItemOperation>& history) : history_(history) {}

  void Begin(size_t operation) { open_.insert(operation); }

  // False: no order is left, and nothing has changed.
  bool End(size_t operation) {
    std::set<Prefix> seen;
    std::set<Prefix> placed;
    std::vector<Prefix> pending(prefixes_.begin(), prefixes_.end());
    while (!pending.empty()) {
      Prefix prefix = std::move(pending.back());
      pending.pop_back();
      PlaceReads(&prefix);
      if (prefix.placed.erase(operation) > 0) {
        placed.insert(std::move(prefix));
      } else if (seen.insert(prefix).second) {
        Extend(prefix, &pending);
      }
    }
    if (placed.empty()) return false;
    open_.erase(operation);
    prefixes_.clear();
    std::ranges::copy_if(placed, std::back_inserter(prefixes_), [&](const Prefix& prefix) {
      return std::ranges::none_of(placed, [&](const Prefix& other) { return other.Beats(prefix); });
    });
    return true;
  }

  const ItemState& some_state() const { return prefixes_.front().state; }

 private:
  // The beginning of an order. It has all operations that have ended, and these open ones.
  struct Prefix {
    ItemState state = {};
    std::set<size_t> placed = {};
    std::set<size_t> placed_unknown = {};

    // It can do all that the other can, because it has more writes to spare.
    bool Beats(const Prefix& other) const {
      return state == other.state && placed_unknown.size() < other.placed_unknown.size() &&
             placed == other.placed && std::ranges::includes(other.placed_unknown, placed_unknown);
    }
    friend auto operator<=>(const Prefix&, const Prefix&) = default;
  };

  // Placing a read as soon as it fits rules out no order.
  void PlaceReads(Prefix* prefix) const {
    for (const size_t each : open_) {
      if (!history_[each].Changes() && StateAfter(history_[each], prefix->state)) {
        prefix->placed.insert(each);
      }
    }
  }

  void Extend(const Prefix& prefix, std::vector<Prefix>* longer) const {
    if (prefix.state.life == ItemState::Life::kExpired) longer->emplace_back(prefix).state = {};
    for (const size_t each : open_) {
      const ItemOperation& write = history_[each];
      if (!write.Changes() || prefix.placed.contains(each)) continue;
      const std::optional<ItemState> after = StateAfter(write, prefix.state);
      if (!after || prefix.placed_unknown.contains(each)) continue;
      Prefix& next = longer->emplace_back(prefix);
      next.state = *after;
      const bool is_unknown = write.outcome == ItemOperation::Outcome::kUnknown;
      (is_unknown ? next.placed_unknown : next.placed).insert(each);
    }
  }

  const std::vector<ItemOperation>& history_;
  std::set<size_t> open_;
  std::vector<Prefix> prefixes_{1};
};

}  // namespace

ItemState ItemOperation::AppliedTo(ItemState before) const {
  if (kind == Kind::kDelete) return {};
  ItemState after = kind == Kind::kPut ? ItemState() : before;
  after.writer = number;
  if (kind == Kind::kUpdate) ++after.updates;
  for (size_t i = 0; i < kIndexedAttributes; ++i) {
    after.index_keys[i] = index_keys[i].value_or(after.index_keys[i]);
  }
  after.life = life.value_or(after.life);
  return after;
}

std::string Describe(const ItemState& state) {
  static constexpr std::array kLives = {"", ", renewed", ", expired", ", ancient"};
  if (state.writer == 0) return "no item";
  return fmt::format("the item of #{} ({} updates, index keys {} and {}{})", state.writer,
                     state.updates, state.index_keys[0], state.index_keys[1],
                     kLives[static_cast<size_t>(state.life)]);
}

std::string Describe(const ItemOperation& operation) {
  static constexpr std::array kKinds = {"read", "absence from an index", "put", "update", "delete",
                                        "check"};
  static constexpr std::array kOutcomes = {"done", "its condition failed", "unknown outcome"};
  std::string text =
      fmt::format("#{} {}", operation.number, kKinds[static_cast<size_t>(operation.kind)]);
  for (size_t i = 0; i < kIndexedAttributes; ++i) {
    if (const auto key = operation.index_keys[i])
      text += fmt::format(", key {} of index {}", *key, i);
  }
  if (operation.only_after) text += fmt::format(", only after #{}", *operation.only_after);
  text += fmt::format(": {}", kOutcomes[static_cast<size_t>(operation.outcome)]);
  return operation.found ? text + ", found " + Describe(*operation.found) : text;
}

std::string CheckItemHistory(const std::vector<ItemOperation>& history) {
  // At one time, beginnings come before ends.
  std::vector<std::tuple<VirtualTime, bool, size_t>> moments;
  for (size_t i = 0; i < history.size(); ++i) {
    moments.emplace_back(history[i].began, false, i);
    if (history[i].outcome == ItemOperation::Outcome::kUnknown) continue;
    moments.emplace_back(history[i].ended, true, i);
  }
  std::ranges::sort(moments);
  ItemOrders search(history);
  for (const auto& [time, ends, operation] : moments) {
    if (!ends) {
      search.Begin(operation);
    } else if (!search.End(operation)) {
      return fmt::format("{}: no order explains {}, after {}", history[operation].rule,
                         Describe(history[operation]), Describe(search.some_state()));
    }
  }
  return {};
}

}  // namespace eddy::sim
