// Requests to DynamoDB's API: an operation's name, and its JSON.
//
// Every error is valid JSON. What is accepted has valid keys and items, which are written as JSON
// that reads the same, and makes tables that can be stored.
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "server/api/dynamodb/requests/attribute_values.h"
#include "server/api/dynamodb/requests/item_requests.h"
#include "server/api/dynamodb/requests/page_requests.h"
#include "server/api/dynamodb/requests/shape.h"
#include "server/api/dynamodb/requests/table_requests.h"
#include "tests/fuzz/target.h"

namespace eddy::fuzz {

namespace {

using dynamodb::Checked;

constexpr WallTime kDynamoNow{std::chrono::seconds(1'700'000'000)};
constexpr std::string_view kDynamoTable = R"({"TableName":"tab","BillingMode":"PAY_PER_REQUEST",
  "AttributeDefinitions":[{"AttributeName":"p","AttributeType":"S"},
    {"AttributeName":"s","AttributeType":"N"},{"AttributeName":"g","AttributeType":"B"}],
  "KeySchema":[{"AttributeName":"p","KeyType":"HASH"},{"AttributeName":"s","KeyType":"RANGE"}],
  "LocalSecondaryIndexes":[{"IndexName":"near","Projection":{"ProjectionType":"KEYS_ONLY"},
    "KeySchema":[{"AttributeName":"p","KeyType":"HASH"},{"AttributeName":"g","KeyType":"RANGE"}]}],
  "GlobalSecondaryIndexes":[{"IndexName":"far","KeySchema":[{"AttributeName":"g","KeyType":"HASH"}],
    "Projection":{"ProjectionType":"INCLUDE","NonKeyAttributes":["a"]}}],
  "SSESpecification":{"Enabled":true},"Tags":[{"Key":"k","Value":"v"}]})";

insight::Table WithIds(insight::Table table) {
  table.id = table.newest_id = 1;
  for (insight::TableIndex& index : table.indexes) {
    index.id = ++table.newest_id;
    index.building_id = 0;
  }
  return table;
}

dynamodb::TableMap FuzzedTables() {
  dynamodb::JsonParser parser;
  const auto table = dynamodb::DecodeCreateTable(*parser.Parse(kDynamoTable), kDynamoNow);
  return {{"tab", std::make_shared<const insight::Table>(WithIds(*table))}};
}

void CheckDecodedItem(const insight::Table& table, const std::string& item) {
  CHECK(tables::Value(item).IsWellFormed() && tables::KeyOf(table.keys, tables::Value(item)));
  dynamodb::JsonWriter out;
  dynamodb::WriteAttributes(&out, item);
  dynamodb::JsonParser parser;
  dynamodb::Validation validation;
  CHECK(dynamodb::ReadAttributes(*parser.Parse(out.Take()), &validation) == item);
}

void CheckDecoded(const dynamodb::ReadRequest& request) {
  for (const dynamodb::TableRead& read : request.reads) {
    CHECK(!read.keys.empty());
    for (const std::string& key : read.keys) CheckDecodedItem(*read.table, key);
  }
}

void CheckDecoded(const dynamodb::WriteRequest& request) {
  CHECK(!request.writes.empty());
  for (const auto& [table, write] : request.writes) {
    CheckDecodedItem(*table, write.item);
    for (const auto* expression : {&write.condition, &write.update}) {
      if (!*expression) continue;
      std::string sent;
      tables::AppendExpression(&sent, **expression);
      ByteReader reader(sent);
      CHECK(tables::ReadExpression(&reader) == *expression);
    }
  }
}

void CheckDecoded(const dynamodb::PageQuery& query) {
  CHECK(query.page.limit > 0 && query.segment.segment < query.segment.total);
  if (query.page.start.empty()) return;
  CheckDecodedItem(*query.page.table, query.page.start);
  CHECK(tables::KeyOf(query.keys(), tables::Value(query.page.start)));
}

void CheckDecoded(const insight::Table& decoded) {
  const insight::Table table = WithIds(decoded);
  CHECK(insight::Table::Decode(table.name, table.Encode()).has_value());
}

void CheckDecoded(const dynamodb::TableChange& change) {
  insight::Table table = *FuzzedTables().at("tab");
  dynamodb::Validation validation;
  change(&table, &validation);
  if (validation.ok()) CheckDecoded(table);
}

template <class Decoded>
bool IsAccepted(const Checked<Decoded>& decoded) {
  if (decoded) {
    CheckDecoded(*decoded);
  } else {
    CHECK(decoded.error().HttpStatus() == 400);
    CHECK(dynamodb::JsonParser().Parse(decoded.error().Body()).has_value());
  }
  return decoded.has_value();
}

bool DecodeByName(std::string_view name, dynamodb::Json json) {
  using Kind = tables::ItemWrite::Kind;
  static const dynamodb::TableMap kKnown = FuzzedTables();
  if (name == "GetItem") return IsAccepted(DecodeGetItem(json, kKnown));
  if (name == "BatchGetItem") return IsAccepted(DecodeBatchGet(json, kKnown));
  if (name == "TransactGetItems") return IsAccepted(DecodeTransactGet(json, kKnown));
  if (name == "PutItem") return IsAccepted(DecodeWrite(Kind::kPut, json, kKnown));
  if (name == "UpdateItem") return IsAccepted(DecodeWrite(Kind::kUpdate, json, kKnown));
  if (name == "DeleteItem") return IsAccepted(DecodeWrite(Kind::kDelete, json, kKnown));
  if (name == "BatchWriteItem") return IsAccepted(DecodeBatchWrite(json, kKnown));
  if (name == "TransactWriteItems") return IsAccepted(DecodeTransactWrite(json, kKnown));
  if (name == "Query") return IsAccepted(DecodeQuery(json, kKnown));
  if (name == "Scan") return IsAccepted(DecodeScan(json, kKnown));
  if (name == "CreateTable") return IsAccepted(DecodeCreateTable(json, kDynamoNow));
  if (name == "UpdateTable") return IsAccepted(DecodeUpdateTable(json, kDynamoNow));
  if (name == "UpdateTimeToLive") return IsAccepted(DecodeUpdateTimeToLive(json));
  if (name == "TagResource") return IsAccepted(DecodeTagResource(json));
  if (name == "UntagResource") return IsAccepted(DecodeUntagResource(json));
  return true;
}

bool RunDynamodb(std::string_view input) {
  const auto [name, body] = SplitParts(input);
  const dynamodb::Shape* const shape = dynamodb::ShapeOfRequest(name);
  dynamodb::JsonParser parser;
  const Result<dynamodb::Json> json = parser.Parse(body);
  if (shape == nullptr || !json) return false;
  dynamodb::Validation validation;
  CheckShape(*json, *shape, &validation);
  if (!validation.ok()) return IsAccepted(Checked<insight::Table>(validation.error()));
  return DecodeByName(name, *json);
}

Inputs DynamodbSeeds() {
  const std::string key = R"({"p":{"S":"a"},"s":{"N":"1"}})";
  const std::string named = R"({"TableName":"tab","Key":)" + key;
  const std::string item = R"({"p":{"S":"a\n"},"s":{"N":"-1.5e3"},"g":{"B":"AQ=="},"m":{"M":{"l":
    {"L":[{"NULL":true},{"BOOL":false},{"SS":["a","b"]},{"NS":["1"]},{"BS":["Ag=="]}]}}}})";
  return {
      JoinParts("CreateTable", kDynamoTable),
      JoinParts("GetItem", named + R"(,"AttributesToGet":["a"],"ConsistentRead":true})"),
      JoinParts("PutItem", R"({"TableName":"tab","Item":)" + item + R"(,"ConditionalOperator":"OR",
        "Expected":{"a":{"Exists":false},"b":{"Value":{"N":"1"},"ComparisonOperator":"LE"}}})"),
      JoinParts("UpdateItem", named + R"x(,"UpdateExpression":"SET #a = :v REMOVE b[1]",
        "ConditionExpression":"attribute_exists(p)","ReturnValues":"UPDATED_NEW",
        "ExpressionAttributeNames":{"#a":"g"},"ExpressionAttributeValues":{":v":{"B":"AQ=="}}})x"),
      JoinParts("UpdateItem", named + R"(,"AttributeUpdates":{"a":{"Action":"DELETE"},
        "b":{"Action":"ADD","Value":{"N":"1"}}}})"),
      JoinParts("DeleteItem", named + R"(,"ReturnValuesOnConditionCheckFailure":"ALL_OLD"})"),
      JoinParts("BatchGetItem", R"({"RequestItems":{"tab":{"Keys":[)" + key + "]}}}"),
      JoinParts("BatchWriteItem", R"({"RequestItems":{"tab":[{"PutRequest":{"Item":)" + item +
                                      R"(}},{"DeleteRequest":{"Key":)" + key + "}}]}}"),
      JoinParts("TransactGetItems", R"({"TransactItems":[{"Get":)" + named + "}}]}"),
      JoinParts("TransactWriteItems", R"({"ClientRequestToken":"t","TransactItems":[{"Put":
        {"TableName":"tab","Item":)" + item +
                                          R"(}},{"Delete":)" + named + "}}]}"),
      JoinParts("Query", R"({"TableName":"tab","KeyConditionExpression":"p = :p AND s >= :s",
        "ExpressionAttributeValues":{":p":{"S":"a"},":s":{"N":"0"}},"FilterExpression":"a <> b",
        "Limit":3,"ScanIndexForward":false,"ExclusiveStartKey":)" +
                             key + "}"),
      JoinParts("Query", R"({"TableName":"tab","IndexName":"far","Select":"COUNT","KeyConditions":
        {"g":{"ComparisonOperator":"EQ","AttributeValueList":[{"B":"AQ=="}]}}})"),
      JoinParts("Scan", R"({"TableName":"tab","IndexName":"near","Segment":1,"TotalSegments":2,
        "ScanFilter":{"a":{"ComparisonOperator":"BETWEEN",
        "AttributeValueList":[{"N":"1"},{"N":"2"}]}}})"),
      JoinParts("UpdateTable", R"({"TableName":"tab","BillingMode":"PROVISIONED",
        "ProvisionedThroughput":{"ReadCapacityUnits":1,"WriteCapacityUnits":2},
        "GlobalSecondaryIndexUpdates":[{"Delete":{"IndexName":"far"}}]})"),
      JoinParts("UpdateTable", R"({"TableName":"tab","GlobalSecondaryIndexUpdates":[{"Create":
        {"IndexName":"new","KeySchema":[{"AttributeName":"n","KeyType":"HASH"}],
        "Projection":{"ProjectionType":"ALL"}}}],
        "AttributeDefinitions":[{"AttributeName":"n","AttributeType":"N"}]})"),
      JoinParts("UpdateTimeToLive", R"({"TableName":"tab",
        "TimeToLiveSpecification":{"Enabled":true,"AttributeName":"t"}})"),
      JoinParts("TagResource", R"({"ResourceArn":"a","Tags":[{"Key":"k","Value":""}]})"),
      JoinParts("UntagResource", R"({"ResourceArn":"a","TagKeys":["k"]})")};
}

}  // namespace

Target DynamodbTarget() { return {.name = "dynamodb", .run = RunDynamodb, .seeds = DynamodbSeeds}; }

}  // namespace eddy::fuzz
