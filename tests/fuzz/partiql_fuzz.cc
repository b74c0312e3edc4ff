// A PartiQL statement, and the other members of its request as JSON. It is decoded alone, in a
// batch and in a transaction.
//
// Every error is valid JSON. An accepted write has a valid item, and expressions that reach the key
// leader unchanged. The ranges of a SELECT have every item that passes its filter, each once.
#include <algorithm>
#include <string>
#include <string_view>
#include <variant>

#include "base/check.h"
#include "base/text/text.h"
#include "model/tables/number.h"
#include "server/api/dynamodb/partiql/columns.h"
#include "server/api/dynamodb/partiql/statement_requests.h"
#include "server/api/dynamodb/requests/shape.h"
#include "tests/fuzz/target.h"
#include "tests/server/api/dynamodb/partiql/sample_tables.h"

namespace eddy::fuzz {

namespace {

namespace partiql = dynamodb::partiql;

Inputs ItemsForStatements() {
  using tables::Value;
  Inputs items;
  for (const char* text : {"a", "ab", "b"}) {
    for (int64_t sort = 0; sort < 4; ++sort) {
      const std::string word = tables::MakeValue(tables::Type::kString, text);
      const std::string number = tables::MakeValue(tables::Type::kNumber, tables::NumberOf(sort));
      const std::string other = tables::MakeValue(tables::Type::kString, sort < 2 ? "ab" : "b");
      items.push_back(tables::MakeMap(
          {{"a", Value(number)}, {"g", Value(other)}, {"p", Value(word)}, {"s", Value(number)}}));
    }
  }
  return items;
}

void CheckPlanned(const dynamodb::TableRead& read) {
  CHECK(read.keys.size() == 1 && tables::KeyOf(read.table->keys, tables::Value(read.keys.front())));
}

void CheckPlanned(const server::TableWrite& planned) {
  const auto& [table, write] = planned;
  CHECK(tables::Value(write.item).IsWellFormed() &&
        tables::KeyOf(table->keys, tables::Value(write.item)));
  for (const auto* expression : {&write.condition, &write.update}) {
    if (!*expression) continue;
    std::string sent;
    tables::AppendExpression(&sent, **expression);
    ByteReader reader(sent);
    CHECK(tables::ReadExpression(&reader) == *expression);
  }
  if (!write.update) return;
  const Result<std::string> updated = tables::ApplyUpdate(*write.update, tables::Value(write.item));
  CHECK(!updated || tables::Value(*updated).IsWellFormed());
}

void CheckPlanned(const dynamodb::ReadRequest& request) { CheckPlanned(request.reads.at(0)); }
void CheckPlanned(const dynamodb::WriteRequest& request) { CheckPlanned(request.writes.at(0)); }

void CheckPlanned(const partiql::Selection& selection) {
  static const Inputs kItems = ItemsForStatements();
  const dynamodb::PageQuery& query = selection.query;
  for (const std::string& encoded : kItems) {
    const tables::Value item(encoded);
    if (query.projection)
      CHECK(tables::Value(partiql::ColumnsOf(*query.projection, item)).IsWellFormed());
    const bool passes = !query.filter || tables::Holds(*query.filter, item);
    const std::string key = tables::KeyOf(query.keys(), item).value();
    const auto holders = std::ranges::count_if(
        selection.ranges, [&](const auto& range) { return range.Contains(key); });
    CHECK(holders <= 1 && (selection.scans || !passes || holders == 1));
    // The user's rights are checked by these.
    const std::string_view partition = item.Find(query.keys().partition.name).encoded();
    CHECK(holders == 0 || std::ranges::count(selection.partitions, partition) == 1);
  }
}

void CheckStatementError(const dynamodb::ApiError& error) {
  CHECK(error.HttpStatus() == 400 && !error.message.empty());
  CHECK(dynamodb::JsonParser().Parse(error.Body()).has_value());
}

template <class Variant>
bool IsPlanned(const dynamodb::Checked<Variant>& decoded) {
  if (decoded) {
    std::visit([](const auto& planned) { CheckPlanned(planned); }, *decoded);
  } else {
    CheckStatementError(decoded.error());
  }
  return decoded.has_value();
}

// Null unless it is JSON that has the operation's shape.
dynamodb::Json RequestOf(std::string_view operation, std::string_view body,
                         dynamodb::JsonParser* parser) {
  const dynamodb::Json json = parser->Parse(body).value_or(dynamodb::Json());
  dynamodb::Validation validation;
  CheckShape(json, *dynamodb::ShapeOfRequest(operation), &validation);
  if (validation.ok()) return json;
  CheckStatementError(validation.error().error());
  return {};
}

bool RunPartiql(std::string_view input) {
  static const dynamodb::TableMap kKnown = dynamodb::SampleTables();
  const auto [text, members] = SplitParts(input);
  if (!IsUtf8(text)) return false;
  dynamodb::JsonWriter out;
  out.BeginObject().Name("Statement").String(text);
  if (!members.empty()) out.Raw(members);
  const std::string entry = out.EndObject().Take();
  dynamodb::JsonParser parser;
  dynamodb::Json json = RequestOf("ExecuteStatement", entry, &parser);
  if (!json) return false;
  const bool is_accepted = IsPlanned(partiql::DecodeStatement(json, kKnown));

  json = RequestOf("BatchExecuteStatement", R"({"Statements":[)" + entry + "]}", &parser);
  if (auto batch = partiql::ParseBatch(json)) {
    const auto parts = partiql::PlanBatch(*std::move(batch), kKnown);
    CHECK(parts && parts->size() == 1);
    IsPlanned(parts->front().action);
  }
  json = RequestOf("ExecuteTransaction", R"({"TransactStatements":[)" + entry + "]}", &parser);
  return IsPlanned(partiql::DecodeTransaction(json, kKnown)) || is_accepted;
}

// A request that resumes the statement at the beginning of its second range.
std::string ResumedStatement(std::string_view text) {
  dynamodb::JsonParser parser;
  const std::string body =
      dynamodb::JsonWriter().BeginObject().Name("Statement").String(text).EndObject().Take();
  const auto decoded = partiql::DecodeStatement(*parser.Parse(body), dynamodb::SampleTables());
  const std::string token = std::get<partiql::Selection>(*decoded).TokenAt(1, "");
  return JoinParts(text, R"("Limit":2,"NextToken":")" + token + "\"");
}

Inputs PartiqlSeeds() {
  return {
      "SELECT * FROM tab -- all\n;",
      "SELECT a , m . l [ 1 ] , \"b\" [ 'c' ] FROM \"tab\" WHERE p = 'a' AND s = 1 AND a IS NOT "
      "NULL",
      "SELECT * FROM tab WHERE p IN [ 'a' , 'b' ] AND ( s < 1 OR s BETWEEN 2 AND 3 ) ORDER BY p "
      "DESC , s",
      "SELECT * FROM tab WHERE p = 'a' AND s >= 1 AND NOT s = 2 OR 'b' = p AND s IN ( 0 , 3 ) OR p "
      "= 'ab' AND 2 > s",
      "SELECT a FROM tab . near WHERE p = 'a' AND ( begins_with ( g , 'a' ) OR g > 'ab' ) AND size "
      "( g ) != 1",
      "SELECT * FROM tab . far WHERE g = 'b' AND ( a IS MISSING OR attribute_type ( a , 'N' ) ) /* "
      "c */",
      "INSERT INTO tab VALUE { 'p' : 'it''s' , 's' : -1.5e3 , 'm' : { 'l' : [ NULL , TRUE , << 1 , "
      "2 >> ] } }",
      "UPDATE tab SET a = if_not_exists ( a , 0 ) + 1 , l = list_append ( [ 1 ] , [ 2 ] ) REMOVE b "
      "SET c = set_add ( c , << 'x' >> ) WHERE p = 'a' AND s = 1 RETURNING MODIFIED NEW *",
      "DELETE FROM tab WHERE p = 'a' AND s = 1 AND a NOT IN [ 1 , b ] RETURNING ALL OLD *",
      "EXISTS ( SELECT * FROM tab WHERE p = 'a' AND s = 1 AND contains ( l , 1 ) )",
      JoinParts("UPDATE tab SET a = [ ? ] WHERE p = ? AND s = ?",
                R"("Parameters":[{"M":{"b":{"B":"AQ=="}}},{"S":"a"},{"N":"1"}])"),
      ResumedStatement("SELECT * FROM tab WHERE p = 'a' OR p = 'b'")};
}

}  // namespace

Target PartiqlTarget() { return {.name = "partiql", .run = RunPartiql, .seeds = PartiqlSeeds}; }

}  // namespace eddy::fuzz
