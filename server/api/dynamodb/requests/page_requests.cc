#include "server/api/dynamodb/requests/page_requests.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "server/api/dynamodb/requests/attribute_values.h"
#include "server/api/dynamodb/requests/expressions.h"

namespace eddy::dynamodb {

using insight::TableIndex;
using tables::KeyComparison;
using tables::Operator;
using tables::SortCondition;
using tables::Value;

namespace {

constexpr ExpressionParameters kOfQuery{
    {"ProjectionExpression", "FilterExpression", "KeyConditionExpression"},
    {"AttributesToGet", "QueryFilter", "ConditionalOperator", "KeyConditions"}};
constexpr ExpressionParameters kOfScan{{"ProjectionExpression", "FilterExpression"},
                                       {"AttributesToGet", "ScanFilter", "ConditionalOperator"}};
constexpr std::string_view kInvalidStart = "The provided starting key is invalid";

struct SortOperator {
  Operator op;
  SortCondition::Kind kind;
};
constexpr auto kSortOperators = std::to_array<SortOperator>({
    {Operator::kEqual, SortCondition::Kind::kEqual},
    {Operator::kLess, SortCondition::Kind::kLess},
    {Operator::kAtMost, SortCondition::Kind::kAtMost},
    {Operator::kGreater, SortCondition::Kind::kGreater},
    {Operator::kAtLeast, SortCondition::Kind::kAtLeast},
    {Operator::kBetween, SortCondition::Kind::kBetween},
    {Operator::kBeginsWith, SortCondition::Kind::kPrefix},
});

// Passes on the error of `own` as one of the starting key.
void BlameStart(const Validation& own, Validation* validation) {
  if (own.ok()) return;
  ApiError error = own.error().error();
  if (error.type == ErrorType::kValidation) {
    error.message = fmt::format("{}: {}", kInvalidStart, error.message);
  }
  validation->Refuse(std::move(error));
}

std::string ReadStart(Json request, Validation* validation) {
  const Json start = request["ExclusiveStartKey"];
  if (!start) return {};
  Validation own;
  std::string attributes = ReadAttributes(start, &own);
  BlameStart(own, validation);
  return attributes;
}

void CheckSelect(Json request, Validation* validation) {
  const std::string_view select = request["Select"].text();
  const std::string_view projection =
      request["AttributesToGet"] ? "AttributesToGet" : "ProjectionExpression";
  if (select == "SPECIFIC_ATTRIBUTES") {
    if (request[projection]) return;
    validation->Refuse(
        "Must specify the AttributesToGet or ProjectionExpression when choosing to get "
        "SPECIFIC_ATTRIBUTES");
  } else if (!select.empty() && request[projection]) {
    validation->Refuse("Cannot specify the {} when choosing to get {}", projection,
                       select == "COUNT" ? "only the Count" : select);
  } else if (select == "ALL_PROJECTED_ATTRIBUTES" && !request["IndexName"]) {
    validation->Refuse(
        "ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName");
  }
}

// Finds the table and the index, and takes what both operations have.
void Bind(Json request, const TableMap& known, Expressions expressions, PageQuery* query,
          Validation* validation) {
  query->page.table = FindTable(known, request["TableName"].text(), validation);
  if (!validation->ok()) return;
  query->filter = std::move(expressions.condition);
  query->projection = std::move(expressions.projection);
  query->only_counts = request["Select"].text() == "COUNT";
  query->is_consistent = request["ConsistentRead"].is_true();
  query->capacity = CapacityReportOf(request);
  query->page.limit = LimitOf(request);
  const Json name = request["IndexName"];
  if (!name) return;
  const TableIndex* const index = query->page.index = query->page.table->FindIndex(name.text());
  if (index == nullptr) {
    validation->Refuse("The table does not have the specified index: {}", name.text());
  } else if (!index->is_local && query->is_consistent) {
    validation->Refuse("Consistent reads are not supported on global secondary indexes");
  } else if (index->id == 0) {
    validation->Refuse("Cannot read from backfilling global secondary index: {}", name.text());
  }
}

std::set<std::string_view> NotProjected(const PageQuery& query,
                                        const std::optional<tables::Expression>& expression) {
  std::set<std::string_view> names;
  if (!expression) return names;
  for (const tables::TouchedAttribute& touched : tables::TouchedAttributes(*expression)) {
    if (!Projects(*query.page.table, *query.page.index, touched.name)) names.insert(touched.name);
  }
  return names;
}

// Whether the start has as many attributes as the keys of the table and the index together.
bool StartHasKeyCount(const PageQuery& query) {
  std::set<std::string_view> names;
  for (const tables::KeySchema* schema : {&query.page.table->keys, &query.keys()}) {
    ForEachKey(*schema, [&](const auto& attribute, size_t) { names.insert(attribute.name); });
  }
  return Value(query.page.start).Count() == names.size();
}

// What the query asks of that attribute of its key.
SortCondition ConditionOn(const tables::KeyAttribute& attribute, size_t bytes_max,
                          std::span<const KeyComparison> comparisons, Validation* validation) {
  const auto found = std::ranges::find(comparisons, attribute.name, &KeyComparison::attribute);
  if (found == comparisons.end()) {
    validation->Refuse("Query condition missed key schema element: {}", attribute.name);
    return {};
  }
  const std::optional<SortCondition::Kind> kind = SortKindOf(found->op);
  if (!kind) {
    validation->Refuse("Attempted conditional constraint is not an indexable operation");
    return {};
  }
  for (const std::string& value : found->values) {
    if (Value(value).type() != attribute.type) {
      validation->RefuseParameter("Condition parameter type does not match schema type");
    }
    CheckKeyLength(attribute.name, Value(value), bytes_max, validation);
  }
  SortCondition condition{*kind, std::string(Value(found->values.front()).payload())};
  if (found->values.size() > 1) condition.upper = Value(found->values.back()).payload();
  return condition;
}

void ChooseRange(std::span<const KeyComparison> comparisons, PageQuery* query,
                 Validation* validation) {
  constexpr std::string_view kNotSupported = "Query key condition not supported";
  const tables::KeySchema& keys = query->keys();
  const bool has_sort = comparisons.size() > 1;
  if (has_sort && !keys.sort) return validation->Refuse("{}", kNotSupported);
  const SortCondition partition =
      ConditionOn(keys.partition, tables::kPartitionKeyBytesMax, comparisons, validation);
  if (partition.kind != SortCondition::Kind::kEqual) validation->Refuse("{}", kNotSupported);
  SortCondition sort;
  if (has_sort) sort = ConditionOn(*keys.sort, tables::kSortKeyBytesMax, comparisons, validation);
  if (!validation->ok()) return;
  query->partition = tables::MakeValue(keys.partition.type, partition.value);
  query->range = tables::RangeOf(partition.value, sort);

  const Value start(query->page.start);
  const std::optional<std::string> key = tables::KeyOf(keys, start);
  if (!key || query->range.Contains(*key)) return;
  if (!tables::RangeOf(start.Find(keys.partition.name).payload(), sort).Contains(*key)) {
    validation->Refuse("The provided starting key does not match the range key predicate");
  } else if (sort.kind == SortCondition::Kind::kEqual) {
    validation->Refuse("The query can return at most one row and cannot be restarted");
  }
  validation->Refuse(
      "The provided starting key is outside query boundaries based on provided conditions");
}

void CheckQueryFilter(Json request, const PageQuery& query, Validation* validation) {
  if (!query.filter) return;
  const std::vector<tables::TouchedAttribute> touched = tables::TouchedAttributes(*query.filter);
  ForEachKey(query.keys(), [&](const tables::KeyAttribute& attribute, size_t /*bytes_max*/) {
    if (std::ranges::count(touched, attribute.name, &tables::TouchedAttribute::name) == 0) return;
    validation->Refuse("{} can only contain non-primary key attributes: Primary key attribute: {}",
                       request["QueryFilter"] ? "QueryFilter" : "Filter Expression",
                       attribute.name);
  });
  CheckFilterIsProjected(query, validation);
}

bool WantsAllAttributes(Json request) { return request["Select"].text() == "ALL_ATTRIBUTES"; }

server::ScanSegment ReadSegment(Json request, Validation* validation) {
  const Json segment = request["Segment"];
  const Json total = request["TotalSegments"];
  if (!segment && !total) return {};
  if (!total) {
    validation->Refuse(
        "The TotalSegments parameter is required but was not present in the request when Segment "
        "parameter is present");
  } else if (!segment) {
    validation->Refuse(
        "The Segment parameter is required but was not present in the request when parameter "
        "TotalSegments is present");
  } else if (segment.integer() >= total.integer()) {
    validation->Refuse(
        "The Segment parameter is zero-based and must be less than parameter TotalSegments: "
        "Segment: {} is not less than TotalSegments: {}",
        segment.integer(), total.integer());
  }
  return {static_cast<uint32_t>(segment.integer()), static_cast<uint32_t>(total.integer())};
}

}  // namespace

Checked<PageQuery> DecodeQuery(Json request, const TableMap& known) {
  Validation validation;
  PageQuery query;
  CheckExpressionStyle(request, kOfQuery, &validation);
  query.page.start = ReadStart(request, &validation);
  if (!request["KeyConditions"] && !request["KeyConditionExpression"]) {
    validation.Refuse(
        "Either the KeyConditions or KeyConditionExpression parameter must be specified in the "
        "request.");
  }
  Expressions expressions = ReadExpressions(request, kOfQuery, &validation);
  const std::vector<KeyComparison> comparisons =
      ReadKeyComparisons(request, expressions, &validation);
  if (comparisons.empty() || comparisons.size() > 2) {
    validation.Refuse("Conditions can be of length 1 or 2 only");
  }
  CheckSelect(request, &validation);
  Bind(request, known, std::move(expressions), &query, &validation);
  if (!validation.ok()) return validation.error();
  query.reverse = request["ScanIndexForward"] && !request["ScanIndexForward"].is_true();
  CheckStart(query, &validation);
  ChooseRange(comparisons, &query, &validation);
  CheckQueryFilter(request, query, &validation);
  ChooseAttributes(WantsAllAttributes(request), &query, &validation);
  if (!validation.ok()) return validation.error();
  return query;
}

Checked<PageQuery> DecodeScan(Json request, const TableMap& known) {
  Validation validation;
  PageQuery query;
  CheckExpressionStyle(request, kOfScan, &validation);
  query.page.start = ReadStart(request, &validation);
  query.segment = ReadSegment(request, &validation);
  Expressions expressions = ReadExpressions(request, kOfScan, &validation);
  CheckSelect(request, &validation);
  Bind(request, known, std::move(expressions), &query, &validation);
  if (!validation.ok()) return validation.error();
  if (query.page.index == nullptr && !query.page.start.empty()) {
    Validation own;
    CheckKeyTypes(query.keys(), Value(query.page.start), &own);
    BlameStart(own, &validation);
  }
  CheckStart(query, &validation);
  ChooseAttributes(WantsAllAttributes(request), &query, &validation);
  if (!validation.ok()) return validation.error();
  return query;
}

uint32_t LimitOf(Json request) {
  const Json limit = request["Limit"];
  return limit ? static_cast<uint32_t>(std::min<int64_t>(limit.integer(), UINT32_MAX)) : UINT32_MAX;
}

std::optional<SortCondition::Kind> SortKindOf(Operator op) {
  const auto* const sort = std::ranges::find(kSortOperators, op, &SortOperator::op);
  if (sort == kSortOperators.end()) return std::nullopt;
  return sort->kind;
}

void ChooseAttributes(bool wants_all, PageQuery* query, Validation* validation) {
  CheckKeyPaths(*query->page.table, query->projection, validation);
  CheckKeyPaths(*query->page.table, query->filter, validation);
  const TableIndex* const index = query->page.index;
  if (index == nullptr || index->projection == TableIndex::Projection::kAll) return;
  const std::set<std::string_view> missing = NotProjected(*query, query->projection);
  query->shows_index = !wants_all;
  if (index->is_local) {
    query->fetches = wants_all || !missing.empty() || !NotProjected(*query, query->filter).empty();
  } else if (wants_all) {
    validation->RefuseParameter(
        "Select type ALL_ATTRIBUTES is not supported for global secondary index {} because its "
        "projection type is not ALL",
        index->name);
  } else if (!missing.empty()) {
    validation->RefuseParameter("Global secondary index {} does not project {}", index->name,
                                Bracketed(missing));
  }
}

void CheckFilterIsProjected(const PageQuery& query, Validation* validation) {
  if (query.page.index == nullptr || query.page.index->is_local) return;
  if (const auto missing = NotProjected(query, query.filter); !missing.empty()) {
    validation->RefuseParameter(
        "Secondary index {} does not project one or more filter attributes: {}",
        query.page.index->name, Bracketed(missing));
  }
}

void CheckStart(const PageQuery& query, Validation* validation) {
  const Value start(query.page.start);
  if (!start) return;
  bool has_names = StartHasKeyCount(query);
  ForEachKey(query.keys(), [&](const auto& attribute, size_t) {
    if (!start.Find(attribute.name)) has_names = false;
  });
  if (!has_names) validation->Refuse("{}", kInvalidStart);
  if (!HasKeyTypes(query.keys(), start)) validation->Refuse("{}", kKeyMismatch);
  CheckKeyLengths(query.keys(), start, validation);
  Validation own;
  if (!HasKeyTypes(query.page.table->keys, start)) own.Refuse("{}", kKeyMismatch);
  CheckKeyLengths(query.page.table->keys, start, &own);
  BlameStart(own, validation);
}

}  // namespace eddy::dynamodb
