// The shape of each operation's request. Fields and choices are in the order in which DynamoDB's
// messages list them.
#include <algorithm>
#include <array>

#include "server/api/dynamodb/requests/shape.h"

namespace eddy::dynamodb {

namespace shapes {
namespace {

using enum Shape::Kind;
using enum Field::Flag;

constexpr Shape OneOf(std::string_view choices) { return {.choices = choices}; }
constexpr Shape ListOf(const Shape& element, int64_t min = 0, int64_t max = INT64_MAX) {
  return {.kind = kList, .min = min, .max = max, .element = &element};
}
constexpr Shape MapOf(const Shape& element) { return {.kind = kMap, .element = &element}; }

// A shape that holds its own fields.
template <size_t kCount>
struct Structure : Shape {
  // NOLINTNEXTLINE(modernize-avoid-c-arrays): only an array deduces its length from braces.
  constexpr Structure(std::string_view java_name, const Field (&given)[kCount])
      : Shape{.kind = kStructure, .name = java_name}, own_fields(std::to_array(given)) {
    fields = own_fields;
  }

  std::array<Field, kCount> own_fields;
};

constexpr Shape kText{};
constexpr Shape kFlag{kBoolean};
constexpr Shape kTable{kTableName, 3, 255};
constexpr Shape kPlainName{kName, 3, 255};
constexpr Shape kKeyName{kString, 1, 255};
constexpr Shape kPositive{kInteger, 1};
constexpr Shape kValue{kAttributeValue};
constexpr Shape kValueList = ListOf(kValue);
constexpr Shape kAttributes = MapOf(kValue);

// Items.

constexpr Shape kCapacityChoice = OneOf("INDEXES, TOTAL, NONE");
constexpr Shape kMetricsChoice = OneOf("SIZE, NONE");
constexpr Shape kReturnChoice = OneOf("ALL_NEW, UPDATED_OLD, ALL_OLD, NONE, UPDATED_NEW");
constexpr Shape kFailureChoice = OneOf("ALL_OLD, NONE");
constexpr Shape kJoinChoice = OneOf("OR, AND");
constexpr Shape kActionChoice = OneOf("ADD, DELETE, PUT");
constexpr Shape kSelectChoice =
    OneOf("SPECIFIC_ATTRIBUTES, COUNT, ALL_ATTRIBUTES, ALL_PROJECTED_ATTRIBUTES");
constexpr Shape kComparisonChoice = OneOf(
    "IN, NULL, BETWEEN, LT, NOT_CONTAINS, EQ, GT, NOT_NULL, NE, LE, BEGINS_WITH, GE, CONTAINS");

constexpr Structure kExpectation("ExpectedAttributeValue",
                                 {{"Value", &kValue},
                                  {"Exists", &kFlag},
                                  {"ComparisonOperator", &kComparisonChoice},
                                  {"AttributeValueList", &kValueList}});
constexpr Structure kComparison("Condition",
                                {{"AttributeValueList", &kValueList},
                                 {"ComparisonOperator", &kComparisonChoice, kRequired}});
constexpr Structure kAttributeUpdate("AttributeValueUpdate",
                                     {{"Value", &kValue}, {"Action", &kActionChoice}});
constexpr Shape kExpectations = MapOf(kExpectation);
constexpr Shape kComparisons = MapOf(kComparison);
constexpr Shape kAttributeUpdates = MapOf(kAttributeUpdate);
constexpr Shape kNameMap = MapOf(kText);
constexpr Shape kNameList = ListOf(kText, 1);

constexpr Field kOfTable{"TableName", &kTable, kRequired};
constexpr Field kOfIndex{"IndexName", &kPlainName};
constexpr Field kKey{"Key", &kAttributes, kRequired};
constexpr Field kItem{"Item", &kAttributes, kRequired};
constexpr Field kCapacity{"ReturnConsumedCapacity", &kCapacityChoice};
constexpr Field kMetrics{"ReturnItemCollectionMetrics", &kMetricsChoice};
constexpr Field kReturns{"ReturnValues", &kReturnChoice};
constexpr Field kOnFailure{"ReturnValuesOnConditionCheckFailure", &kFailureChoice};
constexpr Field kConsistent{"ConsistentRead", &kFlag};
constexpr Field kToGet{"AttributesToGet", &kNameList};
constexpr Field kExpected{"Expected", &kExpectations};
constexpr Field kJoin{"ConditionalOperator", &kJoinChoice};
constexpr Field kCondition{"ConditionExpression", &kText};
constexpr Field kProjection{"ProjectionExpression", &kText};
constexpr Field kFilter{"FilterExpression", &kText};
constexpr Field kNames{"ExpressionAttributeNames", &kNameMap};
constexpr Field kValues{"ExpressionAttributeValues", &kAttributes};
constexpr Field kSelect{"Select", &kSelectChoice};
constexpr Field kStart{"ExclusiveStartKey", &kAttributes};

constexpr Structure kGetItem("GetItem",
                             {kOfTable, kCapacity, kToGet, kKey, kConsistent, kProjection, kNames});
constexpr Structure kPutItem("PutItem", {kOfTable, kCapacity, kItem, kReturns, kMetrics, kOnFailure,
                                         kJoin, kExpected, kCondition, kNames, kValues});
constexpr Structure kDeleteItem("DeleteItem",
                                {kOfTable, kCapacity, kReturns, kMetrics, kKey, kOnFailure, kJoin,
                                 kExpected, kCondition, kNames, kValues});
constexpr Field kUpdates{"AttributeUpdates", &kAttributeUpdates};
constexpr Field kUpdateText{"UpdateExpression", &kText};
constexpr Structure kUpdateItem("UpdateItem",
                                {kOfTable, kCapacity, kMetrics, kReturns, kKey, kOnFailure, kJoin,
                                 kExpected, kUpdates, kUpdateText, kCondition, kNames, kValues});

constexpr Field kQueryFilter{"QueryFilter", &kComparisons};
constexpr Field kQueryLimit{"Limit", &kPositive, kHidesValue};
constexpr Field kKeyConditions{"KeyConditions", &kComparisons};
constexpr Field kKeyCondition{"KeyConditionExpression", &kText};
constexpr Field kForward{"ScanIndexForward", &kFlag};
constexpr Structure kQuery("Query",
                           {kOfTable, kSelect, kOfIndex, kCapacity, kQueryFilter, kJoin, kToGet,
                            kQueryLimit, kKeyConditions, kStart, kConsistent, kForward,
                            kKeyCondition, kFilter, kProjection, kNames, kValues});

constexpr Shape kSegmentCount{kInteger, 1, 1'000'000};
constexpr Shape kSegmentNumber{kInteger, 0, 999'999};
constexpr Field kSegments{"TotalSegments", &kSegmentCount};
constexpr Field kSegment{"Segment", &kSegmentNumber};
constexpr Field kScanFilter{"ScanFilter", &kComparisons};
constexpr Field kScanLimit{"Limit", &kPositive};
constexpr Structure kScan("Scan", {kOfTable, kSelect, kOfIndex, kSegments, kCapacity, kJoin,
                                   kScanFilter, kSegment, kScanLimit, kToGet, kStart, kConsistent,
                                   kFilter, kProjection, kNames, kValues});

// Batches and transactions.

constexpr Shape kKeyList = ListOf(kAttributes, 1, 100);
constexpr Structure kTableKeys(
    "KeysAndAttributes",
    {{"Keys", &kKeyList, kRequired}, kToGet, kConsistent, kProjection, kNames});
constexpr Shape kKeysByTable{.kind = kMapByTable, .element = &kTableKeys};
constexpr Structure kBatchGetItem("BatchGetItem",
                                  {kCapacity, {"RequestItems", &kKeysByTable, kHidesValue}});

constexpr Structure kBatchPut("PutRequest", {kItem});
constexpr Structure kBatchDelete("DeleteRequest", {kKey});
constexpr Structure kBatchWrite("WriteRequest",
                                {{"PutRequest", &kBatchPut}, {"DeleteRequest", &kBatchDelete}});
constexpr Shape kBatchWrites = ListOf(kBatchWrite);
constexpr Shape kWritesByTable{.kind = kMapByTable, .min = 1, .max = 25, .element = &kBatchWrites};
constexpr Structure kBatchWriteItem("BatchWriteItem",
                                    {kCapacity, kMetrics, {"RequestItems", &kWritesByTable}});

constexpr Structure kGet("Get", {kKey, kOfTable, kProjection, kNames});
constexpr Structure kGetAction("TransactGetItem", {{"Get", &kGet, kRequired}});
constexpr Shape kGetActions = ListOf(kGetAction, 1, 100);
constexpr Structure kTransactGetItems("TransactGetItems",
                                      {{"TransactItems", &kGetActions, kRequired}, kCapacity});

constexpr Field kCheckText{"ConditionExpression", &kText, kRequired};
constexpr Field kRequiredUpdate{"UpdateExpression", &kText, kRequired};
constexpr Structure kCheck("ConditionCheck",
                           {kKey, kOfTable, kCheckText, kNames, kValues, kOnFailure});
constexpr Structure kPut("Put", {kItem, kOfTable, kCondition, kNames, kValues, kOnFailure});
constexpr Structure kDelete("Delete", {kKey, kOfTable, kCondition, kNames, kValues, kOnFailure});
constexpr Structure kUpdate("Update", {kKey, kRequiredUpdate, kOfTable, kCondition, kNames, kValues,
                                       kOnFailure});
constexpr Structure kWriteAction("TransactWriteItem", {{"ConditionCheck", &kCheck},
                                                       {"Put", &kPut},
                                                       {"Delete", &kDelete},
                                                       {"Update", &kUpdate}});
constexpr Shape kWriteActions = ListOf(kWriteAction, 1, 100);
constexpr Shape kToken{kString, 1, 36};
constexpr Structure kTransactWriteItems("TransactWriteItems",
                                        {{"TransactItems", &kWriteActions, kRequired},
                                         kCapacity,
                                         kMetrics,
                                         {"ClientRequestToken", &kToken}});

// PartiQL.

constexpr Shape kStatementText{kString, 1, 8192};
constexpr Shape kNextToken{kString, 1, 32768};
constexpr Shape kParameterList = ListOf(kValue, 1);
constexpr Field kStatement{"Statement", &kStatementText, kRequired};
constexpr Field kParameters{"Parameters", &kParameterList};
constexpr Structure kExecuteStatement("ExecuteStatement", {kStatement,
                                                           kParameters,
                                                           kConsistent,
                                                           {"NextToken", &kNextToken},
                                                           kCapacity,
                                                           kScanLimit,
                                                           kOnFailure});

constexpr Structure kBatchStatement("BatchStatementRequest",
                                    {kStatement, kParameters, kConsistent, kOnFailure});
constexpr Shape kBatchStatements = ListOf(kBatchStatement, 1, 25);
constexpr Structure kBatchExecuteStatement("BatchExecuteStatement",
                                           {{"Statements", &kBatchStatements, kRequired},
                                            kCapacity});

constexpr Structure kTransactStatement("ParameterizedStatement",
                                       {kStatement, kParameters, kOnFailure});
constexpr Shape kTransactStatements = ListOf(kTransactStatement, 1, 100);
constexpr Structure kExecuteTransaction("ExecuteTransaction",
                                        {{"TransactStatements", &kTransactStatements, kRequired},
                                         {"ClientRequestToken", &kToken},
                                         kCapacity});

// Tables.

constexpr Shape kKeyTypeChoice = OneOf("HASH, RANGE");
constexpr Shape kScalarChoice = OneOf("B, N, S");
constexpr Shape kProjectionChoice = OneOf("ALL, INCLUDE, KEYS_ONLY");
constexpr Shape kBillingChoice = OneOf("PROVISIONED, PAY_PER_REQUEST");
constexpr Shape kClassChoice = OneOf("STANDARD, STANDARD_INFREQUENT_ACCESS");
constexpr Shape kViewChoice = OneOf("OLD_IMAGE, KEYS_ONLY, NEW_AND_OLD_IMAGES, NEW_IMAGE");
constexpr Shape kCipherChoice = OneOf("AES256, KMS");
constexpr Shape kUnits{kLong, 1};
constexpr Shape kAnyUnits{kLong};
constexpr Shape kArn{kString, 1, 1283};
constexpr Shape kKmsKey{kString, 0, 2048};
constexpr Shape kTagKey{kString, 1, 128};
constexpr Shape kTagValue{kString, 0, 256};
constexpr Shape kIncluded = ListOf(kKeyName, 1, 20);

constexpr Field kAttributeName{"AttributeName", &kKeyName, kRequired};
constexpr Structure kDefinition("AttributeDefinition",
                                {kAttributeName, {"AttributeType", &kScalarChoice, kRequired}});
constexpr Structure kKeyElement("KeySchemaElement",
                                {kAttributeName, {"KeyType", &kKeyTypeChoice, kRequired}});
constexpr Structure kProjected("Projection", {{"ProjectionType", &kProjectionChoice},
                                              {"NonKeyAttributes", &kIncluded}});
constexpr Structure kProvisionedUnits("ProvisionedThroughput",
                                      {{"WriteCapacityUnits", &kUnits, kRequired},
                                       {"ReadCapacityUnits", &kUnits, kRequired}});
constexpr Structure kOnDemandUnits("OnDemandThroughput", {{"MaxReadRequestUnits", &kAnyUnits},
                                                          {"MaxWriteRequestUnits", &kAnyUnits}});
constexpr Structure kWarmUnits("WarmThroughput",
                               {{"ReadUnitsPerSecond", &kUnits}, {"WriteUnitsPerSecond", &kUnits}});
constexpr Structure kStreamChoices("StreamSpecification", {{"StreamEnabled", &kFlag, kRequired},
                                                           {"StreamViewType", &kViewChoice}});
constexpr Structure kSseChoices("SSESpecification", {{"Enabled", &kFlag},
                                                     {"SSEType", &kCipherChoice},
                                                     {"KMSMasterKeyId", &kKmsKey}});
constexpr Structure kTag("Tag", {{"Key", &kTagKey, kRequired}, {"Value", &kTagValue, kRequired}});
constexpr Shape kDefinitions = ListOf(kDefinition);
constexpr Shape kKeyElements = ListOf(kKeyElement, 1, 2);
// DynamoDB allows four attributes for each part of the key.
constexpr Shape kGlobalKeyElements = ListOf(kKeyElement, 1, 8);
constexpr Shape kTags = ListOf(kTag);
constexpr Shape kTagKeys = ListOf(kTagKey, 0, 1000);

constexpr Field kNamedTable{"TableName", &kTable, kNamedIfMissing};
constexpr Field kNamedIndex{"IndexName", &kPlainName, kRequired};
constexpr Field kKeySchema{"KeySchema", &kKeyElements, kRequired};
constexpr Field kGlobalKeys{"KeySchema", &kGlobalKeyElements, kRequired};
constexpr Field kIndexProjection{"Projection", &kProjected, kRequired};
constexpr Field kProvisioned{"ProvisionedThroughput", &kProvisionedUnits};
constexpr Field kOnDemand{"OnDemandThroughput", &kOnDemandUnits};
constexpr Field kWarm{"WarmThroughput", &kWarmUnits};
constexpr Field kBilling{"BillingMode", &kBillingChoice};
constexpr Field kStream{"StreamSpecification", &kStreamChoices};
constexpr Field kSse{"SSESpecification", &kSseChoices};
constexpr Field kClass{"TableClass", &kClassChoice};
constexpr Field kProtection{"DeletionProtectionEnabled", &kFlag};
constexpr Field kResource{"ResourceArn", &kArn, kRequired};

constexpr Structure kLocalIndex("LocalSecondaryIndex", {kNamedIndex, kKeySchema, kIndexProjection});
constexpr Structure kGlobalIndex("GlobalSecondaryIndex",
                                 {kNamedIndex, kGlobalKeys, kIndexProjection, kProvisioned,
                                  kOnDemand, kWarm});
constexpr Shape kLocalIndexes = ListOf(kLocalIndex);
constexpr Shape kGlobalIndexes = ListOf(kGlobalIndex);
constexpr Field kAllDefinitions{"AttributeDefinitions", &kDefinitions, kRequired};
constexpr Field kLocals{"LocalSecondaryIndexes", &kLocalIndexes};
constexpr Field kGlobals{"GlobalSecondaryIndexes", &kGlobalIndexes};
constexpr Field kFirstTags{"Tags", &kTags};
constexpr Structure kCreateTable("CreateTable",
                                 {kNamedTable, kAllDefinitions, kBilling, kProvisioned, kKeySchema,
                                  kLocals, kGlobals, kOnDemand, kWarm, kStream, kSse, kClass,
                                  kProtection, kFirstTags});

constexpr Structure kIndexUpdate("UpdateGlobalSecondaryIndexAction",
                                 {kNamedIndex, kProvisioned, kOnDemand, kWarm});
constexpr Structure kIndexDelete("DeleteGlobalSecondaryIndexAction", {kNamedIndex});
constexpr Structure kIndexAction("GlobalSecondaryIndexUpdate", {{"Update", &kIndexUpdate},
                                                                {"Create", &kGlobalIndex},
                                                                {"Delete", &kIndexDelete}});
constexpr Shape kIndexActions = ListOf(kIndexAction);
constexpr Field kNewDefinitions{"AttributeDefinitions", &kDefinitions};
constexpr Field kIndexUpdates{"GlobalSecondaryIndexUpdates", &kIndexActions};
constexpr Structure kUpdateTable("UpdateTable", {kNamedTable, kNewDefinitions, kProvisioned,
                                                 kBilling, kIndexUpdates, kOnDemand, kWarm, kStream,
                                                 kSse, kClass, kProtection});

constexpr Shape kPageSize{kInteger, 1, 100};
constexpr Structure kExpiry("TimeToLiveSpecification",
                            {{"Enabled", &kFlag, kRequired}, kAttributeName});
constexpr Structure kListTables("ListTables",
                                {{"Limit", &kPageSize}, {"ExclusiveStartTableName", &kPlainName}});
constexpr Structure kUpdateTimeToLive("UpdateTimeToLive",
                                      {kNamedTable,
                                       {"TimeToLiveSpecification", &kExpiry, kRequired}});
constexpr Structure kRestoreToTime("", {{"SourceTableName", &kPlainName},
                                        {"SourceTableArn", &kText},
                                        {"TargetTableName", &kPlainName, kRequired}});
constexpr Shape kRecoveryDays{kInteger, 1, 35};
constexpr Structure kRecovery("PointInTimeRecoverySpecification",
                              {{"PointInTimeRecoveryEnabled", &kFlag, kRequired},
                               {"RecoveryPeriodInDays", &kRecoveryDays}});
constexpr Structure kUpdateContinuousBackups(
    "UpdateContinuousBackups",
    {kNamedTable, {"PointInTimeRecoverySpecification", &kRecovery, kRequired}});
constexpr Structure kTagResource("TagResource", {kResource, {"Tags", &kTags, kRequired}});
constexpr Structure kUntagResource("UntagResource", {kResource, {"TagKeys", &kTagKeys, kRequired}});
constexpr Structure kAboutTable("", {kNamedTable});
constexpr Structure kAboutIndex("", {kNamedTable, kOfIndex});
constexpr Structure kAboutResource("", {kResource});
constexpr Shape kAboutNothing{kStructure};

// Streams.

constexpr Shape kStreamArn{kString, 37, 1024};
constexpr Shape kShardId{kString, 28, 65};
constexpr Shape kSequenceNumber{kString, 21, 40};
constexpr Shape kIterator{kString, 1, 2048};
constexpr Shape kRecordCount{kInteger, 1, 1000};
constexpr Shape kShardFilterChoice = OneOf("CHILD_SHARDS");
constexpr Shape kIteratorChoice =
    OneOf("AFTER_SEQUENCE_NUMBER, LATEST, AT_SEQUENCE_NUMBER, TRIM_HORIZON");
constexpr Field kOfStream{"StreamArn", &kStreamArn, kRequired};
constexpr Structure kShardFilter("ShardFilter",
                                 {{"Type", &kShardFilterChoice}, {"ShardId", &kShardId}});
constexpr Structure kListStreams("ListStreams", {{"TableName", &kTable},
                                                 {"Limit", &kPageSize},
                                                 {"ExclusiveStartStreamArn", &kStreamArn}});
constexpr Structure kDescribeStream("DescribeStream", {kOfStream,
                                                       {"Limit", &kPageSize},
                                                       {"ExclusiveStartShardId", &kShardId},
                                                       {"ShardFilter", &kShardFilter}});
constexpr Structure kGetShardIterator("GetShardIterator",
                                      {kOfStream,
                                       {"ShardId", &kShardId, kRequired},
                                       {"ShardIteratorType", &kIteratorChoice, kRequired},
                                       {"SequenceNumber", &kSequenceNumber}});
constexpr Structure kGetRecords("GetRecords", {{"ShardIterator", &kIterator, kRequired},
                                               {"Limit", &kRecordCount}});

constexpr auto kRequests = std::to_array<Field>({
    {"GetItem", &kGetItem},
    {"PutItem", &kPutItem},
    {"UpdateItem", &kUpdateItem},
    {"DeleteItem", &kDeleteItem},
    {"Query", &kQuery},
    {"Scan", &kScan},
    {"BatchGetItem", &kBatchGetItem},
    {"BatchWriteItem", &kBatchWriteItem},
    {"TransactGetItems", &kTransactGetItems},
    {"TransactWriteItems", &kTransactWriteItems},
    {"ExecuteStatement", &kExecuteStatement},
    {"BatchExecuteStatement", &kBatchExecuteStatement},
    {"ExecuteTransaction", &kExecuteTransaction},
    {"CreateTable", &kCreateTable},
    {"UpdateTable", &kUpdateTable},
    {"DeleteTable", &kAboutTable},
    {"DescribeTable", &kAboutTable},
    {"ListTables", &kListTables},
    {"UpdateTimeToLive", &kUpdateTimeToLive},
    {"DescribeTimeToLive", &kAboutTable},
    {"TagResource", &kTagResource},
    {"UntagResource", &kUntagResource},
    {"ListTagsOfResource", &kAboutResource},
    {"ListStreams", &kListStreams},
    {"DescribeStream", &kDescribeStream},
    {"GetShardIterator", &kGetShardIterator},
    {"GetRecords", &kGetRecords},
    {"DescribeLimits", &kAboutNothing},
    {"DescribeEndpoints", &kAboutNothing},
    {"DescribeContinuousBackups", &kAboutTable},
    {"UpdateContinuousBackups", &kUpdateContinuousBackups},
    {"RestoreTableToPointInTime", &kRestoreToTime},
    {"DescribeKinesisStreamingDestination", &kAboutTable},
    {"DescribeContributorInsights", &kAboutIndex},
    {"GetResourcePolicy", &kAboutResource},
    {"ListBackups", &kAboutNothing},
    {"ListContributorInsights", &kAboutNothing},
    {"ListExports", &kAboutNothing},
    {"ListGlobalTables", &kAboutNothing},
    {"ListImports", &kAboutNothing},
    {"EddyRebuildIndex", &kAboutIndex},
});

}  // namespace
}  // namespace shapes

const Shape* ShapeOfRequest(std::string_view operation) {
  const auto* const found = std::ranges::find(shapes::kRequests, operation, &Field::name);
  return found == shapes::kRequests.end() ? nullptr : found->shape;
}

}  // namespace eddy::dynamodb
