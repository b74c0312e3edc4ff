#include "server/api/dynamodb/partiql/selection.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "base/text/base64.h"
#include "server/api/dynamodb/partiql/key_ranges.h"

namespace eddy::dynamodb::partiql {

namespace {

void ChooseIndex(std::string_view name, PageQuery* query, Validation* validation) {
  const insight::TableIndex* const index = query->page.index = query->page.table->FindIndex(name);
  if (index == nullptr) {
    validation->Refuse("The table does not have the specified index");
  } else if (!index->is_local && query->is_consistent) {
    validation->Refuse("Strongly consistent read is not supported on Global Secondary Indexes");
  } else if (index->id == 0) {
    validation->Refuse("Cannot read from backfilling global secondary index: {}", name);
  }
}

bool DescendsBy(const Statement& select, const tables::KeyAttribute& attribute) {
  const auto order = std::ranges::find(select.order, attribute.name, &Statement::Order::attribute);
  return order != select.order.end() && order->descends;
}

void ArrangeRanges(const Statement& select, std::vector<Partition> partitions, Selection* selection,
                   Validation* validation) {
  const tables::KeySchema& keys = selection->query.keys();
  if (partitions.size() > 1 && !select.order.empty() &&
      select.order.front().attribute != keys.partition.name) {
    validation->Refuse(
        "Must have hash key in ORDER BY clause when more than one hash key condition specified in "
        "WHERE clause.");
  }
  selection->query.reverse = keys.sort && DescendsBy(select, *keys.sort);
  if (DescendsBy(select, keys.partition)) std::ranges::reverse(partitions);
  for (Partition& partition : partitions) {
    if (selection->query.reverse) std::ranges::reverse(partition.ranges);
    std::ranges::move(partition.ranges, std::back_inserter(selection->ranges));
    selection->partitions.push_back(std::move(partition.key));
  }
}

}  // namespace

std::string Selection::TokenAt(size_t range, std::string_view last_key) const {
  std::string bytes;
  AppendU64(&bytes, fingerprint);
  AppendVarint(&bytes, range);
  AppendBytes(&bytes, last_key);
  return EncodeBase64(bytes, Base64::kStandard);
}

void Selection::ResumeAt(std::string_view token, Validation* validation) {
  const std::string bytes = DecodeBase64(token, Base64::kStandard).value_or("");
  ByteReader reader(bytes);
  const uint64_t issued_for = reader.U64();
  first_range = reader.Varint();
  query.page.start = reader.Bytes();
  if (reader.AtEnd() && issued_for != fingerprint) {
    return validation->Refuse("NextToken does not match request");
  }
  const tables::Value start(query.page.start);
  bool is_valid = reader.AtEnd() && first_range < range_count();
  if (is_valid && start) {
    Validation of_start;
    CheckStart(query, &of_start);
    const std::optional<std::string> key = tables::KeyOf(query.keys(), start);
    is_valid = start.IsWellFormed() && of_start.ok() && key &&
               (scans || ranges[first_range].Contains(*key));
  }
  if (!is_valid) validation->Refuse("Invalid NextToken");
}

void CheckOrder(const Statement& select, const tables::KeySchema& keys, Validation* validation) {
  for (const Statement::Order& order : select.order) {
    if (IsKeyAttribute(keys, order.attribute)) continue;
    validation->Refuse("Variable reference {} in ORDER BY clause must be part of the primary key",
                       order.attribute);
  }
}

Selection PlanSelection(Statement select, PageQuery query, Validation* validation) {
  if (!select.index.empty()) ChooseIndex(select.index, &query, validation);
  if (!validation->ok()) return {};
  query.projection = std::move(select.columns);
  query.shows_columns = true;
  std::optional<std::vector<Partition>> partitions;
  if (!select.conditions.empty()) {
    query.filter = tables::Expression::Of(tables::Operator::kAnd, std::move(select.conditions));
    partitions = PartitionsToRead(query.keys(), *query.filter, validation);
  }
  if (!select.order.empty() && !query.filter) {
    validation->Refuse("Must have WHERE clause in the statement when using ORDER BY clause.");
  } else if (!select.order.empty() && !partitions) {
    validation->Refuse(
        "Must have at least one non-optional hash key condition in WHERE clause when using ORDER "
        "BY clause.");
  }
  CheckOrder(select, query.keys(), validation);
  if (partitions) CheckFilterIsProjected(query, validation);
  ChooseAttributes(/*wants_all=*/false, &query, validation);
  Selection selection{.query = std::move(query), .scans = !partitions};
  if (partitions) ArrangeRanges(select, *std::move(partitions), &selection, validation);
  return selection;
}

}  // namespace eddy::dynamodb::partiql
