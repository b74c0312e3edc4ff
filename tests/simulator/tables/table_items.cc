#include "tests/simulator/tables/table_items.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>
#include <vector>

#include "model/tables/number.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

namespace {

using tables::Expression;
using tables::Operator;

constexpr std::array<std::string_view, kIndexedAttributes> kIndexAttributes = {"first", "second"};
// So that some sort keys are negative.
constexpr int64_t kFirstSortKey = -2;

std::string NumberValue(int64_t number) {
  return tables::MakeValue(tables::Type::kNumber, tables::NumberOf(number));
}

int64_t NumberIn(tables::Value item, std::string_view attribute) {
  return tables::WholePartOf(item.Find(attribute).payload()).value();
}

// So far from the time of the run that no clock matters. 0: the item has no such attribute.
int64_t ExpiryOf(ItemState::Life life) {
  constexpr std::array<int, 4> kDaysFromNow = {0, 1, -1, -6 * 365};
  const WallTime at = kWallAtStart + std::chrono::days(kDaysFromNow[static_cast<size_t>(life)]);
  return at == kWallAtStart ? 0 : at.time_since_epoch() / std::chrono::seconds(1);
}

Expression OnAttribute(Operator op, std::string_view attribute, std::optional<int64_t> number) {
  Expression expression = Expression::Of(op, {Expression::OfAttribute(attribute)});
  if (number)
    expression.operands.push_back({.op = Operator::kValue, .value = NumberValue(*number)});
  return expression;
}

Expression UpdateOf(size_t item, const ItemOperation& operation, int64_t amount) {
  std::vector<Expression> actions;
  const auto set = [&](std::string_view attribute, int64_t number) {
    actions.push_back(number == 0 ? OnAttribute(Operator::kRemove, attribute, {})
                                  : OnAttribute(Operator::kSet, attribute, number));
  };
  set("writer", static_cast<int64_t>(operation.number));
  constexpr uint64_t kRanks = 7;
  set("rank", static_cast<int64_t>(1 + (MovesInIndex(item, 1) ? operation.number : item) % kRanks));
  for (size_t i = 0; i < kIndexedAttributes; ++i) {
    if (const auto key = operation.index_keys[i]) set(kIndexAttributes[i], *key);
  }
  if (operation.life) set(kExpiryAttribute, ExpiryOf(*operation.life));
  if (operation.kind == ItemOperation::Kind::kUpdate) {
    actions.push_back(OnAttribute(Operator::kAdd, "updates", 1));
  }
  if (amount != 0) actions.push_back(OnAttribute(Operator::kAdd, "balance", amount));
  return Expression::Of(Operator::kUpdate, std::move(actions));
}

}  // namespace

insight::Table DefinitionOfTable(std::string_view name, std::string parent) {
  insight::Table table{.name = std::string(name),
                       .parent = std::move(parent),
                       .keys = {{"partition", tables::Type::kNumber},
                                tables::KeyAttribute{"position", tables::Type::kNumber}}};
  if (name != kLogTable) table.indexes.push_back(DefinitionOfIndex(0));
  if (name == kItemsTable) table.ttl_attribute = kExpiryAttribute;
  return table;
}

insight::TableIndex DefinitionOfIndex(size_t index) {
  const std::string attribute(kIndexAttributes[index]);
  insight::TableIndex definition{.name = attribute, .keys = {{attribute, tables::Type::kNumber}}};
  if (index > 0) definition.keys.sort = {"rank", tables::Type::kNumber};
  return definition;
}

std::string PartitionKeyOf(size_t partition) {
  return tables::NumberOf(static_cast<int64_t>(partition));
}

std::string SortKeyOf(size_t position) {
  return tables::NumberOf(kFirstSortKey + static_cast<int64_t>(position));
}

std::string KeyAttributesAt(size_t partition, size_t position) {
  const std::string first = tables::MakeValue(tables::Type::kNumber, PartitionKeyOf(partition));
  const std::string second = tables::MakeValue(tables::Type::kNumber, SortKeyOf(position));
  return tables::MakeMap(
      {{"partition", tables::Value(first)}, {"position", tables::Value(second)}});
}

std::string KeyAttributesOf(size_t item) {
  return KeyAttributesAt(item / kItemsPerPartitionKey, item % kItemsPerPartitionKey);
}

size_t PositionOf(tables::Value item) {
  return static_cast<size_t>(NumberIn(item, "position") - kFirstSortKey);
}

size_t NumberOfItem(tables::Value item) {
  return static_cast<size_t>(NumberIn(item, "partition")) * kItemsPerPartitionKey +
         PositionOf(item);
}

tables::ItemWrite WriteOf(size_t item, const ItemOperation& operation, int64_t amount) {
  using Kind = tables::ItemWrite::Kind;
  tables::ItemWrite write{.kind = Kind::kCheck,
                          .item = KeyAttributesOf(item),
                          .returns = tables::ItemWrite::Returns::kAllOld,
                          .returns_old_on_failure = true};
  if (operation.kind == ItemOperation::Kind::kPut) {
    write.kind = Kind::kPut;
    write.item =
        tables::ApplyUpdate(UpdateOf(item, operation, 0), tables::Value(write.item)).value();
  } else if (operation.kind == ItemOperation::Kind::kUpdate) {
    write.kind = Kind::kUpdate;
    write.update = UpdateOf(item, operation, amount);
  } else if (operation.kind == ItemOperation::Kind::kDelete) {
    write.kind = Kind::kDelete;
  }
  if (const std::optional<uint64_t> writer = operation.only_after) {
    write.condition = *writer == 0
                          ? OnAttribute(Operator::kNotExists, "writer", {})
                          : OnAttribute(Operator::kEqual, "writer", static_cast<int64_t>(*writer));
  }
  return write;
}

ItemState StateOf(tables::Value item) {
  using enum ItemState::Life;
  ItemState state{.writer = static_cast<uint64_t>(NumberIn(item, "writer")),
                  .updates = static_cast<uint64_t>(NumberIn(item, "updates"))};
  for (size_t i = 0; i < kIndexedAttributes; ++i) {
    state.index_keys[i] = static_cast<uint8_t>(NumberIn(item, kIndexAttributes[i]));
  }
  for (const ItemState::Life life : {kRenewed, kExpired, kAncient}) {
    if (NumberIn(item, kExpiryAttribute) == ExpiryOf(life)) state.life = life;
  }
  return state;
}

int64_t BalanceOf(tables::Value item) { return NumberIn(item, "balance"); }

}  // namespace eddy::sim
