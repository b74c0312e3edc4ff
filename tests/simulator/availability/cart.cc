#include "tests/simulator/availability/cart.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/types/elements.h"
#include "model/types/structures/registers.h"
#include "storage/records/record_codec.h"

namespace eddy::sim {

namespace {

constexpr std::string_view kCountedElement = "count";
constexpr int64_t kOldCount = 100;

std::set<std::string> ItemsOfSiblings(const wire::ClientReply& read) {
  std::set<std::string> items;
  for (const wire::ShownSibling& sibling : read.siblings) {
    for (const auto item : std::views::split(sibling.value, ',')) {
      items.emplace(item.begin(), item.end());
    }
  }
  return items;
}

int64_t EstimateOfItems(const std::set<std::string>& items) {
  types::Registers registers;
  for (const std::string& item : items) registers.Add(item);
  return registers.Estimate();
}

}  // namespace

Cart::Cart(std::string key, Random* random)
    : key_(std::move(key)),
      kind_(static_cast<Kind>(random->Below(5))),
      past_(is_collection() ? static_cast<Past>(random->Below(5)) : Past::kAbsent),
      old_items_(random->Chance(1, 2) ? 1 : 12) {
  if (past_ != Past::kAlive && past_ != Past::kExpiring) return;
  for (size_t item = 0; item < old_items_; ++item) least_.items.insert(fmt::format("old{}", item));
  if (kind_ == Kind::kHash || kind_ == Kind::kSortedSet) least_.count = kOldCount;
  most_ = least_;
}

std::vector<Cart::Words> Cart::Preparation() const {
  std::vector<Words> commands;
  for (size_t number = 0; past_ != Past::kAbsent && number < old_items_; ++number) {
    const std::string item = fmt::format("old{}", number);
    // A list shows only if the key has no hash, set or sorted set.
    commands.push_back(refuses_additions() ? Words{"RPUSH", item} : CommandOf({.item = item}));
  }
  if (commands.empty() || refuses_additions()) return commands;
  const std::string count = std::to_string(kOldCount);
  if (kind_ == Kind::kHash) commands.push_back({"HINCRBY", std::string(kCountedElement), count});
  if (kind_ == Kind::kSortedSet) commands.push_back({"ZADD", count, std::string(kCountedElement)});
  if (past_ == Past::kExpiring) commands.push_back({"EXPIRE", "86400"});
  if (past_ == Past::kExpired) commands.push_back({"PEXPIRE", "200"});
  return commands;
}

Cart::Addition Cart::DrawAddition(Random* random) {
  const bool has_numbers = kind_ == Kind::kHash || kind_ == Kind::kSortedSet;
  return {.item = fmt::format("new{}", ++additions_),
          .increments = has_numbers && random->Chance(1, 2)};
}

Cart::Words Cart::CommandOf(const Addition& addition) const {
  const std::string name = addition.increments ? std::string(kCountedElement) : addition.item;
  if (kind_ == Kind::kHash) return {addition.increments ? "HINCRBY" : "HSET", name, "1"};
  if (kind_ == Kind::kSortedSet) return {addition.increments ? "ZINCRBY" : "ZADD", "1", name};
  return {kind_ == Kind::kSet ? "SADD" : "PFADD", name};
}

void Cart::Note(const Addition& addition, bool is_acknowledged) {
  const auto add = [&](Expected* expected) {
    if (addition.increments) {
      ++expected->count;
    } else {
      expected->items.insert(addition.item);
    }
  };
  add(&most_);
  if (is_acknowledged) add(&least_);
}

std::string Cart::Merge(const wire::ClientReply& read, const std::string& item) {
  std::set<std::string> items = ItemsOfSiblings(read);
  items.insert(item);
  return fmt::format("{}", fmt::join(items, ","));
}

std::string Cart::Check(const wire::ClientReply& read, WallTime now) const {
  if (read.error) return "it cannot be read: " + read.error->text;
  if (!is_collection()) return CheckItems(ItemsOfSiblings(read), 0);
  const lattice::Record record = storage::DecodeRecord(read.result).value_or(lattice::Record());
  const types::Elements key(record, now);
  if (refuses_additions()) {
    const bool is_unchanged = key.type() == types::Type::kList && key.size() == old_items_;
    return is_unchanged ? "" : fmt::format("unseen: its list is a {}", NameOf(key.type()));
  }
  if ((key.expires_at() != lattice::Sibling::kNever) != (past_ == Past::kExpiring)) {
    return "unseen: its expiry has changed";
  }
  if (kind_ == Kind::kHyperLogLog) {
    const types::Elements::Element* const sketch = key.Find({});
    const int64_t estimate = sketch == nullptr ? 0 : types::Registers(sketch->value).Estimate();
    const bool fits =
        estimate >= EstimateOfItems(least_.items) && estimate <= EstimateOfItems(most_.items);
    return fits ? "" : fmt::format("kept: it counts {} of {}", estimate, least_.items.size());
  }
  std::set<std::string> items;
  int64_t count = 0;
  for (const types::Elements::Element* element : key.All()) {
    if (element->name != kCountedElement) {
      items.emplace(element->name);
    } else {
      count = kind_ == Kind::kHash ? types::ParseInteger(element->value).value_or(-1)
                                   : static_cast<int64_t>(element->score);
    }
  }
  return CheckItems(items, count);
}

std::string Cart::CheckItems(const std::set<std::string>& items, int64_t count) const {
  for (const std::string& item : least_.items) {
    if (!items.contains(item)) return fmt::format("kept: it lacks {}", item);
  }
  for (const std::string& item : items) {
    if (!most_.items.contains(item)) return fmt::format("unseen: it has {}", item);
  }
  if (count >= least_.count && count <= most_.count) return {};
  return fmt::format("kept: it counts {}, and not {} to {}", count, least_.count, most_.count);
}

}  // namespace eddy::sim
