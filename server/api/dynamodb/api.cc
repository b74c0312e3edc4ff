#include "server/api/dynamodb/api.h"

#include <zlib.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <list>
#include <optional>
#include <utility>

#include "base/hash.h"
#include "base/text/text.h"
#include "server/api/dynamodb/authenticator.h"
#include "server/api/dynamodb/caller_identity.h"
#include "server/api/dynamodb/missing_features.h"
#include "server/api/dynamodb/operations.h"
#include "server/api/dynamodb/requests/attribute_values.h"
#include "server/api/dynamodb/requests/shape.h"
#include "server/api/dynamodb/stream_operations.h"
#include "server/api/dynamodb/table_recovery.h"
#include "server/api/front.h"

namespace eddy::dynamodb {

using server::Task;

namespace {

constexpr std::string_view kTargetPrefix = "DynamoDB_20120810.";
constexpr std::string_view kStreamsTargetPrefix = "DynamoDBStreams_20120810.";
constexpr std::string_view kCommandPrefix = "dynamodb|";
constexpr std::string_view kDefaultRegion = "us-east-1";
// A longer request gets a parser of its own, so that its memory is not kept.
constexpr size_t kSharedParserBytesMax = 128 * 1024;

constexpr uint32_t kReadsItems = access::kRead | access::kSlow;
constexpr uint32_t kWritesItems = access::kWrite | access::kSlow;
constexpr uint32_t kDescribes = access::kRead | access::kKeyspace | access::kSlow;
constexpr uint32_t kChangesTable =
    access::kWrite | access::kKeyspace | access::kSlow | access::kDangerous;

struct OperationRow {
  std::string_view name;
  Operation* run;
  uint32_t categories;
  std::string_view target_prefix = kTargetPrefix;
};

constexpr auto kOperations = std::to_array<OperationRow>({
    {"GetItem", GetItem, kReadsItem},
    {"PutItem", PutItem, kWritesItem},
    {"UpdateItem", UpdateItem, kWritesItem},
    {"DeleteItem", DeleteItem, kWritesItem},
    {"Query", Query, kReadsItems},
    {"Scan", Scan, kReadsItems},
    {"BatchGetItem", BatchGetItem, kReadsItems},
    {"BatchWriteItem", BatchWriteItem, kWritesItems},
    {"TransactGetItems", TransactGetItems, kReadsItems | access::kTransaction},
    {"TransactWriteItems", TransactWriteItems, kWritesItems | access::kTransaction},
    {"ExecuteStatement", ExecuteStatement, kRunsStatements},
    {"BatchExecuteStatement", BatchExecuteStatement, kRunsStatements},
    {"ExecuteTransaction", ExecuteTransaction, kRunsStatements},
    {"CreateTable", CreateTable, kChangesTable},
    {"UpdateTable", UpdateTable, kChangesTable},
    {"DeleteTable", DeleteTable, kChangesTable},
    {"DescribeTable", DescribeTable, kDescribes},
    {"ListTables", ListTables, kDescribes},
    {"UpdateTimeToLive", UpdateTimeToLive, kChangesTable},
    {"DescribeTimeToLive", DescribeTimeToLive, kDescribes},
    {"TagResource", TagResource, kChangesTable},
    {"UntagResource", UntagResource, kChangesTable},
    {"ListTagsOfResource", ListTagsOfResource, kDescribes},
    {"DescribeLimits", DescribeLimits, kDescribes},
    {"DescribeEndpoints", DescribeEndpoints, kDescribes | access::kConnection},
    {"DescribeContinuousBackups", DescribeContinuousBackups, kDescribes},
    {"UpdateContinuousBackups", UpdateContinuousBackups, kChangesTable},
    {"RestoreTableToPointInTime", RestoreTableToPointInTime, kChangesTable},
    {"DescribeKinesisStreamingDestination", DescribeKinesisStreamingDestination, kDescribes},
    {"DescribeContributorInsights", DescribeContributorInsights, kDescribes},
    {"GetResourcePolicy", GetResourcePolicy, kDescribes},
    {"ListBackups", ListBackups, kDescribes},
    {"ListContributorInsights", ListContributorInsights, kDescribes},
    {"ListExports", ListExports, kDescribes},
    {"ListGlobalTables", ListGlobalTables, kDescribes},
    {"ListImports", ListImports, kDescribes},
    {"EddyRebuildIndex", RebuildIndex, kChangesTable},
    {"ListStreams", ListStreams, kDescribes, kStreamsTargetPrefix},
    {"DescribeStream", DescribeStream, kDescribes, kStreamsTargetPrefix},
    {"GetShardIterator", GetShardIterator, kReadsItems, kStreamsTargetPrefix},
    {"GetRecords", GetRecords, kReadsItems, kStreamsTargetPrefix},
});
// The row of all others.
constexpr size_t kUnknownRow = kOperations.size();
constexpr size_t kCallerIdentityRow = kUnknownRow + 1;

std::string_view NameOfRow(size_t row) {
  if (row == kCallerIdentityRow) return kCallerIdentityAction;
  return row == kUnknownRow ? "other" : kOperations[row].name;
}

// Each outcome is that of the errors up to its last one, in the order of ErrorType.
struct OutcomeRow {
  std::string_view name;
  ErrorType last;
};
constexpr auto kFailures = std::to_array<OutcomeRow>({
    {"invalid", ErrorType::kIdempotentParameterMismatch},
    {"condition_failed", ErrorType::kConditionalCheckFailed},
    {"canceled", ErrorType::kTransactionCanceled},
    {"denied", ErrorType::kInvalidSignature},
    {"throttled", ErrorType::kThrottling},
    {"unknown", ErrorType::kInternalServerError},
    {"unavailable", ErrorType::kServiceUnavailable},
});

size_t RowOf(std::string_view target) {
  const size_t name_at = target.find('.') + 1;
  const auto* const row =
      std::ranges::find(kOperations, target.substr(name_at), &OperationRow::name);
  const bool is_known = row != kOperations.end() && row->target_prefix == target.substr(0, name_at);
  return is_known ? static_cast<size_t>(row - kOperations.begin()) : kUnknownRow;
}

// Most SDKs send "amz-sdk-request: attempt=2; max=10". The one for PHP and older ones for Java
// count retries instead, as in "aws-sdk-retry: 1/25". A request that says neither is no retry.
uint32_t AttemptOf(const Request& request) {
  const auto leading_number = [](std::string_view text) {
    uint16_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return uint32_t{number};
  };
  constexpr std::string_view kAttempt = "attempt=";
  const std::string_view about = request.Header("amz-sdk-request");
  if (const size_t at = about.find(kAttempt); at != std::string_view::npos) {
    return std::max<uint32_t>(leading_number(about.substr(at + kAttempt.size())), 1);
  }
  return 1 + std::max(leading_number(request.Header("aws-sdk-retry")),
                      leading_number(request.Header("amz-sdk-retry")));
}

server::Invocation InvocationOf(const Request& request, std::string_view access_key) {
  server::Invocation invocation{.id = {}, .attempt = AttemptOf(request)};
  std::string_view id = request.Header("amz-sdk-invocation-id");
  if (id.empty()) id = request.Header("aws-sdk-invocation-id");
  if (id.empty()) return invocation;
  const uint64_t seed = Hash64(request.Header(kTargetHeader), Hash64(access_key));
  const Digest of_body = Hash128(request.body);
  invocation.id = {Hash64(id, seed ^ of_body.high), Hash64(id, seed ^ of_body.low)};
  return invocation;
}

Checked<Json> ParseRequest(JsonParser* parser, std::string_view body, const Shape& shape) {
  if (body.starts_with("\x1f\x8b")) {
    return Refusal(
        ErrorType::kSerialization,
        "The request is compressed with gzip: turn off request compression in the client");
  }
  const Result<Json> json = parser->Parse(body.empty() ? "{}" : body);
  if (!json && json.error().code == Code::kTooLarge) {
    return Refusal(ErrorType::kValidation, std::string(kNestedTooDeeply));
  }
  if (!json) return Refusal(ErrorType::kSerialization, json.error().text);
  Validation validation;
  CheckShape(*json, shape, &validation);
  if (!validation.ok()) return validation.error();
  return *json;
}

// SDKs do not repeat a request for a missing table, so the node first makes sure of it.
Task<Answer> ConfirmMissingTable(server::Catalogue* catalogue, ApiError error) {
  const Task<Status> syncing = catalogue->Sync();
  const Status synced = co_await syncing;
  if (!synced) co_return Refusal(ErrorType::kServiceUnavailable, synced.error().text);
  if (catalogue->Find(error.missing_table) == nullptr) co_return std::unexpected(std::move(error));
  co_return Refusal(ErrorType::kServiceUnavailable,
                    "This node has only just learned of the table; try again");
}

}  // namespace

class Api::State {
 public:
  explicit State(Parts parts) : parts_(parts), authenticator_(parts.authority) {
    for (size_t row = 0; row < kOperations.size(); ++row) {
      commands_[row] = std::string(kCommandPrefix) + LowerCase(kOperations[row].name);
    }
  }

  void Handle(const Request& request, Done done) {
    if (!ActionOfForm(request).empty()) return done(ReplyToForm(request));
    const size_t row = RowOf(request.Header(kTargetHeader));
    Checked<Task<Answer>> task = Start(request, row);
    if (!task) return done(ReplyOf(row, std::unexpected(std::move(task.error()))));
    if (task->done() && !task->result() && !task->result().error().missing_table.empty()) {
      *task = ConfirmMissingTable(&parts_.tables->catalogue(), task->result().error());
    }
    if (task->done()) return done(ReplyOf(row, std::move(task->result())));
    const auto place = running_.emplace(running_.end());
    place->emplace(Finish(row, *std::move(task), std::move(done), place));
  }

  void ForEachCount(const Count& count) const {
    for (size_t row = 0; row < counts_.size(); ++row) {
      for (size_t outcome = 0; outcome <= kFailures.size(); ++outcome) {
        if (counts_[row][outcome] == 0) continue;
        count(NameOfRow(row), outcome == kFailures.size() ? "ok" : kFailures[outcome].name,
              counts_[row][outcome]);
      }
    }
  }

 private:
  using Running = std::list<std::optional<Task<bool>>>;

  Checked<Task<Answer>> Start(const Request& request, size_t row) {
    Checked<Identity> identity = authenticator_.Authenticate(request, parts_.front->now().wall);
    if (!identity) return std::unexpected(identity.error());
    if (row == kUnknownRow) {
      return Refusal(ErrorType::kUnknownOperation,
                     SayOperationIsLeftOut(request.Header(kTargetHeader)));
    }
    if (const auto late = parts_.front->RefuseIfLate()) {
      return Refusal(ErrorType::kServiceUnavailable, late->text);
    }
    const OperationRow& operation = kOperations[row];
    Call call{.service = parts_.tables,
              .authority = parts_.authority,
              .command = {commands_[row], operation.categories},
              .user = std::move(identity->user),
              .from = std::string(request.from),
              .region = std::string(HasOnlyNameCharacters(identity->region) ? identity->region
                                                                            : kDefaultRegion),
              .host = request.Header("host")};
    if (!call.MayBegin()) return std::unexpected(call.Deny(FirstTableIn(request.body)));
    if ((operation.categories & access::kWrite) != 0) {
      call.invocation =
          InvocationOf(request, identity->access_key.empty() ? call.user : identity->access_key);
    }
    JsonParser own_parser;
    const Checked<Json> json =
        ParseRequest(request.body.size() > kSharedParserBytesMax ? &own_parser : &parser_,
                     request.body, *ShapeOfRequest(operation.name));
    if (!json) return std::unexpected(json.error());
    return operation.run(std::move(call), *json);
  }

  // For a refusal, which is not worth parsing a large request for. Empty: none was found.
  std::string_view FirstTableIn(std::string_view body) {
    if (body.size() > kSharedParserBytesMax) return {};
    const Json json = parser_.Parse(body).value_or(Json());
    for (const auto [table, parts] : json["RequestItems"].members()) return table;
    for (const Json item : json["TransactItems"].elements()) {
      for (const auto [kind, action] : item.members()) return action["TableName"].text();
    }
    return TableNameIn(json[json["TableName"] ? "TableName" : "ResourceArn"].text());
  }

  // A coroutine cannot destroy itself, so it stays in `finished_` until the next one has ended.
  Task<bool> Finish(size_t row, Task<Answer> started, Done done, Running::iterator place) {
    {
      const Task<Answer> task = std::move(started);
      Answer answer = co_await task;
      done(ReplyOf(row, std::move(answer)));
    }
    finished_.clear();
    finished_.splice(finished_.end(), running_, place);
    co_return true;
  }

  Reply ReplyToForm(const Request& request) {
    const std::string_view action = ActionOfForm(request);
    const bool is_known = action == kCallerIdentityAction;
    // Another action is signed for another service, so its signature cannot be checked.
    const Checked<Identity> identity =
        is_known ? authenticator_.Authenticate(request, parts_.front->now().wall) : Identity();
    Answer answer =
        identity ? AnswerForm(action, identity->user) : std::unexpected(identity.error());
    return ReplyOf(is_known ? kCallerIdentityRow : kUnknownRow, std::move(answer), kXmlContentType);
  }

  Reply ReplyOf(size_t row, Answer answer, std::string_view type = kContentType) {
    const auto* const outcome =
        answer ? kFailures.end()
               : std::ranges::lower_bound(kFailures, answer.error().type, {}, &OutcomeRow::last);
    ++counts_[row][static_cast<size_t>(outcome - kFailures.begin())];
    Random& random = parts_.tables->context().random();
    const auto body_of = [&](const ApiError& error) {
      return type == kXmlContentType ? FormErrorBody(error) : error.Body();
    };
    Reply reply{.status = answer ? 200 : answer.error().HttpStatus(),
                .type = type,
                .body = answer ? *std::move(answer) : body_of(answer.error()),
                .request_id = random.NextId<Id128<void>>().ToHex()};
    reply.crc32 = static_cast<uint32_t>(
        crc32_z(0, reinterpret_cast<const Bytef*>(reply.body.data()), reply.body.size()));
    return reply;
  }

  const Parts parts_;
  std::array<std::string, kOperations.size()> commands_;  // as ACL rules name them
  Authenticator authenticator_;
  JsonParser parser_;
  // By operation, and then by failure; the last of those are the successes.
  std::array<std::array<uint64_t, kFailures.size() + 1>, kCallerIdentityRow + 1> counts_ = {};
  Running running_;
  Running finished_;
};

bool IsCommandName(std::string_view name) {
  if (!name.starts_with(kCommandPrefix)) return name == "dynamodb";
  name.remove_prefix(kCommandPrefix.size());
  return std::ranges::any_of(kOperations, [&](const OperationRow& row) {
    return row.categories != kRunsStatements && LowerCase(row.name) == name;
  });
}

Api::Api(Parts parts) : state_(std::make_unique<State>(parts)) {}
Api::~Api() = default;

void Api::Handle(const Request& request, Done done) { state_->Handle(request, std::move(done)); }

void Api::ForEachCount(const Count& count) const { state_->ForEachCount(count); }

}  // namespace eddy::dynamodb
