#include "server/api/dynamodb/partiql/key_ranges.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "server/api/dynamodb/requests/key_checks.h"
#include "server/api/dynamodb/requests/page_requests.h"

namespace eddy::dynamodb::partiql {

using tables::Expression;
using tables::KeyRange;
using tables::Operator;
using tables::SortCondition;
using tables::Value;

namespace {

// For all partition keys of a statement together. Conditions beyond it only filter.
constexpr size_t kSortRangesMax = 1000;

// The values with which the condition compares that attribute. Empty: it does something else.
std::span<const Expression> ValuesComparedWith(const tables::KeyAttribute& attribute,
                                               const Expression& condition) {
  if (condition.operands.size() < 2) return {};
  const tables::Path& path = condition.operands.front().path;
  if (path.size() != 1 || path.front().name != attribute.name) return {};
  const auto values = std::span(condition.operands).subspan(1);
  const auto is_value = [](const Expression& operand) { return operand.op == Operator::kValue; };
  return std::ranges::all_of(values, is_value) ? values : std::span<const Expression>();
}

// The values of which the attribute has to be one. Empty: the condition says no such thing.
std::span<const Expression> ValuesRequiredOf(const tables::KeyAttribute& attribute,
                                             const Expression& condition) {
  if (condition.op != Operator::kEqual && condition.op != Operator::kIn) return {};
  return ValuesComparedWith(attribute, condition);
}

void CheckKeyValue(const tables::KeyAttribute& attribute, size_t bytes_max, Value value,
                   Validation* validation) {
  if (value.type() != attribute.type) {
    validation->Refuse(
        "Key attribute's data type should match its data type in table's schema: Key {}",
        attribute.name);
  }
  CheckKeyLength(attribute.name, value, bytes_max, validation);
}

// Encoded, ascending and distinct. nullopt: the condition allows any.
using PartitionKeys = std::optional<std::vector<std::string_view>>;

PartitionKeys PartitionKeysOf(const tables::KeyAttribute& attribute, const Expression& condition) {
  if (condition.op == Operator::kAnd) {
    PartitionKeys common;
    for (const Expression& operand : condition.operands) {
      PartitionKeys keys = PartitionKeysOf(attribute, operand);
      if (!keys) continue;
      if (common) {
        std::erase_if(*keys, [&](auto key) { return !std::ranges::binary_search(*common, key); });
      }
      common = std::move(keys);
    }
    return common;
  }
  std::vector<std::string_view> any;
  if (condition.op == Operator::kOr) {
    for (const Expression& operand : condition.operands) {
      const PartitionKeys keys = PartitionKeysOf(attribute, operand);
      if (!keys) return std::nullopt;
      std::ranges::copy(*keys, std::back_inserter(any));
    }
  } else {
    for (const Expression& value : ValuesRequiredOf(attribute, condition)) {
      any.emplace_back(value.value);
    }
    if (any.empty()) return std::nullopt;
  }
  std::ranges::sort(any);
  any.erase(std::ranges::unique(any).begin(), any.end());
  return any;
}

using KeyRanges = std::vector<KeyRange>;

KeyRanges Disjoint(KeyRanges ranges) {
  std::ranges::sort(ranges, {}, &KeyRange::from);
  KeyRanges merged;
  for (KeyRange& range : ranges) {
    if (merged.empty() || merged.back().end < range.from) {
      merged.push_back(std::move(range));
    } else if (merged.back().end < range.end) {
      merged.back().end = std::move(range.end);
    }
  }
  return merged;
}

KeyRanges Intersection(const KeyRanges& left, const KeyRanges& right) {
  KeyRanges common;
  auto one = left.begin();
  auto other = right.begin();
  while (one != left.end() && other != right.end()) {
    const std::string& from = std::max(one->from, other->from);
    const std::string& end = std::min(one->end, other->end);
    if (from < end) common.push_back({from, end});
    ++(one->end < other->end ? one : other);
  }
  return common;
}

// Finds the ranges of sort keys that a condition allows under each partition key.
class RangeFinder {
 public:
  RangeFinder(const tables::KeySchema& keys, Validation* validation)
      : keys_(keys), validation_(validation) {}

  // nullopt: all of them.
  std::optional<KeyRanges> Find(const Expression& condition, Value partition) {
    if (condition.op == Operator::kAnd) return OfAll(condition.operands, partition);
    if (condition.op == Operator::kOr) return OfAny(condition.operands, partition);
    if (Excludes(condition, partition)) return KeyRanges();
    return keys_.sort ? OfComparison(condition, partition) : std::nullopt;
  }

 private:
  bool Excludes(const Expression& condition, Value partition) const {
    const auto values = ValuesRequiredOf(keys_.partition, condition);
    const auto is_it = [&](const Expression& value) { return Value(value.value) == partition; };
    return !values.empty() && std::ranges::none_of(values, is_it);
  }

  std::optional<KeyRanges> OfAll(std::span<const Expression> conditions, Value partition) {
    // First, so that the conditions for other partition keys use up no ranges.
    for (const Expression& condition : conditions) {
      if (Excludes(condition, partition)) return KeyRanges();
    }
    std::optional<KeyRanges> common;
    for (const Expression& condition : conditions) {
      std::optional<KeyRanges> ranges = Find(condition, partition);
      if (!ranges) continue;
      common = common ? Intersection(*common, *ranges) : *std::move(ranges);
      if (common->empty()) break;
    }
    return common;
  }

  std::optional<KeyRanges> OfAny(std::span<const Expression> conditions, Value partition) {
    KeyRanges any;
    for (const Expression& condition : conditions) {
      std::optional<KeyRanges> ranges = Find(condition, partition);
      if (!ranges) return std::nullopt;
      std::ranges::move(*ranges, std::back_inserter(any));
    }
    return Disjoint(std::move(any));
  }

  std::optional<KeyRanges> OfComparison(const Expression& condition, Value partition) {
    const bool is_list = condition.op == Operator::kIn;
    const auto kind = SortKindOf(is_list ? Operator::kEqual : condition.op);
    const auto values = ValuesComparedWith(*keys_.sort, condition);
    if (!kind || values.empty() || values.size() > ranges_left_) return std::nullopt;
    ranges_left_ -= values.size();
    KeyRanges ranges;
    for (const Expression& value : values) {
      CheckKeyValue(*keys_.sort, tables::kSortKeyBytesMax, Value(value.value), validation_);
    }
    if (!validation_->ok()) return ranges;
    for (const Expression& value : is_list ? values : values.first(1)) {
      SortCondition sort{*kind, std::string(Value(value.value).payload())};
      if (kind == SortCondition::Kind::kBetween) sort.upper = Value(values.back().value).payload();
      ranges.push_back(tables::RangeOf(partition.payload(), sort));
    }
    return Disjoint(std::move(ranges));
  }

  const tables::KeySchema& keys_;
  Validation* const validation_;
  size_t ranges_left_ = kSortRangesMax;
};

}  // namespace

std::optional<std::string> TakeKey(const tables::KeySchema& keys,
                                   std::vector<Expression>* conditions, Validation* validation) {
  const auto equality_on = [conditions](const tables::KeyAttribute& attribute) {
    return std::ranges::find_if(*conditions, [&](const Expression& condition) {
      return condition.op == Operator::kEqual && !ValuesComparedWith(attribute, condition).empty();
    });
  };
  if (equality_on(keys.partition) == conditions->end()) return std::nullopt;
  if (keys.sort && equality_on(*keys.sort) == conditions->end()) return std::nullopt;
  std::vector<std::pair<std::string_view, Value>> attributes;
  attributes.reserve(2);
  ForEachKey(keys, [&](const tables::KeyAttribute& attribute, size_t bytes_max) {
    const Value value(equality_on(attribute)->operands.back().value);
    CheckKeyValue(attribute, bytes_max, value, validation);
    attributes.emplace_back(attribute.name, value);
  });
  std::string key = tables::MakeMap(std::move(attributes));
  ForEachKey(keys, [&](const tables::KeyAttribute& attribute, size_t /*bytes_max*/) {
    conditions->erase(equality_on(attribute));
  });
  return key;
}

std::optional<std::vector<Partition>> PartitionsToRead(const tables::KeySchema& keys,
                                                       const Expression& condition,
                                                       Validation* validation) {
  const PartitionKeys values = PartitionKeysOf(keys.partition, condition);
  if (!values) return std::nullopt;
  if (values->size() > kPartitionsMax) {
    validation->Refuse("Too many decomposed read operations for a given query.");
  }
  RangeFinder finder(keys, validation);
  std::vector<Partition> partitions;
  for (const std::string_view encoded : *values) {
    const Value value(encoded);
    CheckKeyValue(keys.partition, tables::kPartitionKeyBytesMax, value, validation);
    if (!validation->ok()) break;
    std::optional<KeyRanges> ranges = finder.Find(condition, value);
    if (!ranges) ranges.emplace().push_back(tables::RangeOf(value.payload(), {}));
    partitions.push_back({std::string(encoded), *std::move(ranges)});
  }
  return partitions;
}

}  // namespace eddy::dynamodb::partiql
