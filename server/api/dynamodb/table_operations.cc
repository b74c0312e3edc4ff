// The operations on tables as a whole. Changing a table needs the permission to write all its keys;
// describing it needs only the command, because libraries do so for clients with few keys.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text/text.h"
#include "server/api/dynamodb/operations.h"
#include "server/api/dynamodb/requests/shape.h"
#include "server/api/dynamodb/requests/table_details.h"
#include "server/api/dynamodb/requests/table_requests.h"
#include "server/api/dynamodb/table_description.h"
#include "server/api/dynamodb/table_recovery.h"

namespace eddy::dynamodb {

using insight::Table;
using server::TableRef;
using server::Task;

namespace {

constexpr int64_t kTablesListedMax = 100;

// Makes of the table what it is to be; nullopt: there is none.
using TableEdit = std::function<void(std::optional<Table>*, Validation*)>;

std::string TableNameOf(Json request) {
  return std::string(TableNameIn(request["TableName"].text()));
}

ApiError NoSuchTable(std::string_view name) {
  return {.type = ErrorType::kResourceNotFound,
          .message = fmt::format("{}: Table: {} not found", kNoSuchResource, name),
          .missing_table = std::string(name)};
}

Checked<TableRef> NamedTable(const Call& call, Json request) {
  const std::string name = TableNameOf(request);
  if (TableRef table = call.service->catalogue().Find(name)) return table;
  return std::unexpected(NoSuchTable(name));
}

// A table is found under any region and account, because clients put together ARNs themselves.
Checked<TableRef> TableOfArn(const Call& call, Json request, std::string_view operation) {
  const std::string_view text = request["ResourceArn"].text();
  if (!text.starts_with("arn:")) {
    return Refusal(
        ErrorType::kValidation,
        fmt::format("One or more parameter values were invalid: ARNs must start with 'arn:': {}",
                    text));
  }
  const std::optional<TableArn> arn = ParseTableArn(text);
  if (!arn || arn->table.size() < 3 || !HasOnlyNameCharacters(arn->table)) {
    return Refusal(ErrorType::kValidation,
                   fmt::format("Invalid TableArn: Invalid ResourceArn provided as input {}", text));
  }
  if (TableRef table = call.service->catalogue().Find(arn->table)) return table;
  ApiError error = NoSuchTable(arn->table);
  error.message = fmt::format("{}: ResourcArn: {} not found", kNoSuchResource, text);
  if (arn->account != kAccount) {
    error.type = ErrorType::kAccessDenied;
    error.message = fmt::format(
        "User: {} is not authorized to perform: dynamodb:{} on resource: {} "
        "because it is not in this cluster's account {}",
        call.user, operation, text, kAccount);
  }
  return std::unexpected(std::move(error));
}

// The caller keeps `call` until the task is done, here and below.
Task<Checked<void>> EditTable(const Call* call, std::string name, TableEdit edit) {
  const Call::Use use{.table = name, .touch = access::Touch::kWrites};
  if (Checked<void> may = call->Authorize(use); !may) co_return may;
  Validation validation;
  server::Catalogue::Edit checked = [&](std::optional<Table>* table) -> Status {
    validation = {};
    edit(table, &validation);
    return validation.ok() ? Status() : Fail(Code::kInvalidArgument, "the change was refused");
  };
  auto changing = call->service->catalogue().Change(
      name, std::move(checked), server::NameForAudit({call->user, call->from}), call->invocation);
  const Status changed = co_await changing;
  if (changed) co_return Checked<void>();
  if (!validation.ok()) co_return validation.error();
  ApiError error = call->ErrorOf(changed.error());
  if (changed.error().code == Code::kTooLarge) error.type = ErrorType::kLimitExceeded;
  co_return std::unexpected(std::move(error));
}

Task<Checked<void>> ChangeTable(const Call* call, std::string name, Checked<TableChange> change) {
  if (!change) co_return std::unexpected(change.error());
  TableEdit edit = [&](std::optional<Table>* table, Validation* validation) {
    if (!*table) return validation->Refuse(NoSuchTable(name));
    (*change)(&**table, validation);
  };
  auto editing = EditTable(call, name, std::move(edit));
  co_return co_await editing;
}

// {"MEMBER": the description}.
Task<Answer> Describe(const Call* call, TableRef table, std::string_view member,
                      std::string_view status) {
  server::TableService& service = *call->service;
  TableState state{.region = call->region,
                   .status = status,
                   .is_linearizable = service.catalogue().IsLinearizable(*table),
                   .stream = service.catalogue().LatestStreamOf(*table)};
  state.indexes.resize(table->indexes.size());
  std::vector<std::pair<server::TableSize*, Task<server::TableSize>>> sizes;
  std::vector<std::pair<server::BackfillProgress*, Task<server::BackfillProgress>>> backfills;
  if (status != "CREATING") {
    sizes.emplace_back(&state.size, service.reader().Measure(table->Bucket()));
    for (size_t i = 0; i < table->indexes.size(); ++i) {
      const insight::TableIndex& index = table->indexes[i];
      if (index.id != 0) {
        sizes.emplace_back(&state.indexes[i].size,
                           service.reader().Measure(table->BucketOfIndex(index.id)));
      }
      if (index.building_id != 0) {
        backfills.emplace_back(&state.indexes[i].progress,
                               service.ProgressOf(table, index.building_id));
      }
    }
  }
  if (state.stream && state.stream->StateWith(table.get()) == insight::Stream::State::kEnabling) {
    // Clients wait for ACTIVE, and then expect every change in the stream.
    state.status = "UPDATING";
    backfills.emplace_back(&state.stream_progress.emplace(),
                           service.ProgressOf(table, state.stream->id));
  }
  if (const node::RestoreLocks& locks = service.context().host().buckets().restore_locks();
      !locks.CheckTable(table->Bucket())) {
    state.status = locks.IsCreating(table->Bucket()) ? "CREATING" : "UPDATING";
  }
  for (const auto& size : sizes) *size.first = co_await size.second;
  for (const auto& backfill : backfills) *backfill.first = co_await backfill.second;
  JsonWriter out;
  WriteDescription(&out.BeginObject().Name(member), *table, state);
  co_return out.EndObject().Take();
}

// Of a table of which only the name is left.
std::string DescribeDeleted(std::string_view name) {
  JsonWriter out;
  out.BeginObject().Name("TableDescription").BeginObject().Name("TableName").String(name);
  return out.Name("TableStatus").String("DELETING").EndObject().EndObject().Take();
}

// The reply to a change that `changing` makes.
Task<Answer> DescribeAfter(const Call* call, Task<Checked<void>> changing, std::string name,
                           std::string_view status) {
  const Checked<void> changed = co_await changing;
  if (!changed) co_return std::unexpected(changed.error());
  TableRef table = call->service->catalogue().Find(name);
  if (table == nullptr) co_return DescribeDeleted(name);
  auto describing = Describe(call, std::move(table), "TableDescription", status);
  co_return co_await describing;
}

Task<Answer> ChangeTags(Call call, Checked<TableRef> table, Checked<TableChange> change) {
  if (!table && (change || table.error().type == ErrorType::kValidation)) {
    co_return std::unexpected(table.error());
  }
  if (!change) co_return std::unexpected(change.error());
  auto changing = ChangeTable(&call, (*table)->name, std::move(change));
  const Checked<void> changed = co_await changing;
  if (!changed) co_return std::unexpected(changed.error());
  co_return "{}";
}

}  // namespace

Task<Answer> CreateTable(Call call, Json request) {
  Checked<Table> wanted = DecodeCreateTable(request, call.service->context().now().wall);
  if (!wanted) co_return std::unexpected(wanted.error());
  TableEdit edit = [&](std::optional<Table>* table, Validation* validation) {
    if (!*table) {
      *table = *wanted;
    } else {
      validation->Refuse({ErrorType::kResourceInUse, "Table already exists: " + wanted->name});
    }
  };
  auto creating = DescribeAfter(&call, EditTable(&call, wanted->name, std::move(edit)),
                                wanted->name, "CREATING");
  co_return co_await creating;
}

Task<Answer> UpdateTable(Call call, Json request) {
  const std::string name = TableNameOf(request);
  const bool is_immediate = request["DeletionProtectionEnabled"] && request.size() == 2;
  auto changing =
      ChangeTable(&call, name, DecodeUpdateTable(request, call.service->context().now().wall));
  auto updating =
      DescribeAfter(&call, std::move(changing), name, is_immediate ? "ACTIVE" : "UPDATING");
  co_return co_await updating;
}

Task<Answer> RebuildIndex(Call call, Json request) {
  const std::string name = TableNameOf(request);
  auto rebuilding =
      DescribeAfter(&call, ChangeTable(&call, name, DecodeRebuildIndex(request)), name, "ACTIVE");
  co_return co_await rebuilding;
}

Task<Answer> DeleteTable(Call call, Json request) {
  const std::string name = TableNameOf(request);
  TableRef deleted;
  TableEdit edit = [&](std::optional<Table>* table, Validation* validation) {
    if (!*table) return validation->Refuse(NoSuchTable(name));
    if (Details::Decode((*table)->details).is_protected) {
      return validation->Refuse(
          "Resource cannot be deleted as it is currently protected against deletion. Disable "
          "deletion protection first.");
    }
    (*table)->indexes.clear();
    deleted = std::make_shared<const Table>(**table);
    table->reset();
  };
  auto deleting = EditTable(&call, name, std::move(edit));
  const Checked<void> changed = co_await deleting;
  if (!changed) co_return std::unexpected(changed.error());
  if (deleted == nullptr) co_return DescribeDeleted(name);  // by an earlier attempt
  JsonWriter out;
  const TableState state{.region = call.region,
                         .status = "DELETING",
                         .is_linearizable = call.service->catalogue().IsLinearizable(*deleted),
                         .stream = call.service->catalogue().LatestStreamOf(*deleted)};
  WriteDescription(&out.BeginObject().Name("TableDescription"), *deleted, state);
  co_return out.EndObject().Take();
}

Task<Answer> DescribeTable(Call call, Json request) {
  const Checked<TableRef> table = NamedTable(call, request);
  if (!table) co_return std::unexpected(table.error());
  auto describing = Describe(&call, *table, "Table", "ACTIVE");
  co_return co_await describing;
}

Task<Answer> ListTables(Call call, Json request) {
  const std::string start(request["ExclusiveStartTableName"].text());
  int64_t room = request["Limit"] ? request["Limit"].integer() : kTablesListedMax;
  const Task<Status> syncing = call.service->catalogue().Sync();
  const Status synced = co_await syncing;
  if (!synced) co_return std::unexpected(call.ErrorOf(synced.error()));
  const TableMap& known = call.known_tables();
  auto next = known.upper_bound(start);
  JsonWriter out;
  out.BeginObject().Name("TableNames").BeginArray();
  for (; next != known.end() && room > 0; ++next, --room) out.String(next->first);
  out.EndArray();
  if (next != known.end()) out.Name("LastEvaluatedTableName").String(std::prev(next)->first);
  co_return out.EndObject().Take();
}

Task<Answer> UpdateTimeToLive(Call call, Json request) {
  const Json wanted = request["TimeToLiveSpecification"];
  JsonWriter out;
  out.BeginObject().Name("TimeToLiveSpecification").BeginObject();
  out.Name("AttributeName").String(wanted["AttributeName"].text());
  out.Name("Enabled").Boolean(wanted["Enabled"].is_true()).EndObject().EndObject();
  auto changing = ChangeTable(&call, TableNameOf(request), DecodeUpdateTimeToLive(request));
  const Checked<void> changed = co_await changing;
  if (!changed) co_return std::unexpected(changed.error());
  co_return out.Take();
}

Task<Answer> DescribeTimeToLive(Call call, Json request) {
  const Checked<TableRef> table = NamedTable(call, request);
  if (!table) co_return std::unexpected(table.error());
  const std::string& attribute = (*table)->ttl_attribute;
  JsonWriter out;
  out.BeginObject().Name("TimeToLiveDescription").BeginObject();
  if (!attribute.empty()) out.Name("AttributeName").String(attribute);
  out.Name("TimeToLiveStatus").String(attribute.empty() ? "DISABLED" : "ENABLED");
  co_return out.EndObject().EndObject().Take();
}

Task<Answer> TagResource(Call call, Json request) {
  Checked<TableRef> table = TableOfArn(call, request, "TagResource");
  return ChangeTags(std::move(call), std::move(table), DecodeTagResource(request));
}

Task<Answer> UntagResource(Call call, Json request) {
  Checked<TableRef> table = TableOfArn(call, request, "UntagResource");
  return ChangeTags(std::move(call), std::move(table), DecodeUntagResource(request));
}

Task<Answer> ListTagsOfResource(Call call, Json request) {
  const Checked<TableRef> table = TableOfArn(call, request, "ListTagsOfResource");
  if (!table) co_return std::unexpected(table.error());
  Details details = Details::Decode((*table)->details);
  if (!(*table)->parent.empty()) details.tags[std::string(kParentTag)] = (*table)->parent;
  JsonWriter out;
  out.BeginObject().Name("Tags").BeginArray();
  for (const auto& [key, value] : details.tags) {
    out.BeginObject().Name("Key").String(key).Name("Value").String(value).EndObject();
  }
  co_return out.EndArray().EndObject().Take();
}

// Eddy has no quotas. These are DynamoDB's defaults, which tools compare their settings with.
Task<Answer> DescribeLimits(Call /*call*/, Json /*request*/) {
  co_return R"({"AccountMaxReadCapacityUnits":80000,"AccountMaxWriteCapacityUnits":80000,)"
            R"("TableMaxReadCapacityUnits":40000,"TableMaxWriteCapacityUnits":40000})";
}

Task<Answer> DescribeEndpoints(Call call, Json /*request*/) {
  constexpr int64_t kDayMinutes = 1440;
  JsonWriter out;
  out.BeginObject().Name("Endpoints").BeginArray().BeginObject();
  out.Name("Address").String(IsUtf8(call.host) ? call.host : "");
  out.Name("CachePeriodInMinutes").Integer(kDayMinutes);
  co_return out.EndObject().EndArray().EndObject().Take();
}

Task<Answer> DescribeContinuousBackups(Call call, Json request) {
  auto describing = DescribeTableRecovery(call.service, TableNameOf(request));
  co_return co_await describing;
}

Task<Answer> UpdateContinuousBackups(Call call, Json request) {
  const std::string name = TableNameOf(request);
  auto changing = ChangeTable(&call, name, DecodeRecoveryChange(call.service, request));
  const Checked<void> changed = co_await changing;
  if (!changed && changed.error().missing_table.empty()) co_return std::unexpected(changed.error());
  if (!changed) co_return std::unexpected(NoTableToRecover(name));
  auto describing = DescribeTableRecovery(call.service, name);
  co_return co_await describing;
}

Task<Answer> RestoreTableToPointInTime(Call /*call*/, Json request) {
  co_return Refusal(ErrorType::kValidation, SayHowToRestore(request));
}

Task<Answer> DescribeKinesisStreamingDestination(Call call, Json request) {
  const Checked<TableRef> table = NamedTable(call, request);
  if (!table) co_return std::unexpected(table.error());
  JsonWriter out;
  out.BeginObject().Name("TableName").String((*table)->name);
  co_return out.Name("KinesisDataStreamDestinations").Raw("[]").EndObject().Take();
}

Task<Answer> DescribeContributorInsights(Call call, Json request) {
  const Checked<TableRef> table = NamedTable(call, request);
  if (!table) co_return std::unexpected(table.error());
  JsonWriter out;
  out.BeginObject().Name("TableName").String((*table)->name);
  if (const std::string_view index = request["IndexName"].text(); !index.empty()) {
    if ((*table)->FindIndex(index) == nullptr) {
      co_return std::unexpected(NoSuchIndex((*table)->name, index));
    }
    out.Name("IndexName").String(index);
  }
  co_return out.Name("ContributorInsightsStatus").String("DISABLED").EndObject().Take();
}

Task<Answer> GetResourcePolicy(Call call, Json request) {
  const Checked<TableRef> table = TableOfArn(call, request, "GetResourcePolicy");
  if (!table) co_return std::unexpected(table.error());
  co_return Refusal(ErrorType::kPolicyNotFound,
                    fmt::format("Resource-based policy not found for the provided ResourceArn: {}",
                                request["ResourceArn"].text()));
}

}  // namespace eddy::dynamodb
