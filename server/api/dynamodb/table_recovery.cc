#include "server/api/dynamodb/table_recovery.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "server/api/dynamodb/requests/shape.h"
#include "server/api/dynamodb/requests/table_details.h"
#include "server/api/front.h"

namespace eddy::dynamodb {

namespace {

constexpr int64_t kHoursPerRecoveryDay = 24;

// `windows` is the answer to cluster.recovery.
void WriteRecoveryWindow(server::TableService* service, const insight::Table& table,
                         std::string_view windows, JsonWriter* out) {
  constexpr int64_t kSecondMs = 1000;
  constexpr int64_t kPrecisionSeconds = 2;
  int64_t days = service->context().host().buckets().undo_hours().count() / kHoursPerRecoveryDay;
  // Terraform expects to read back a shorter period that it has asked for.
  if (const int64_t asked = Details::Decode(table.details).recovery_days; asked > 0) {
    days = std::min(days, asked);
  }
  if (days > 0) out->Name("RecoveryPeriodInDays").Integer(days);
  JsonParser parser;
  const Json answer = parser.Parse(windows).value_or(Json());
  const std::string bucket = EncodeBase64(table.Bucket(), Base64::kStandard);
  for (const Json window : answer["buckets"].elements()) {
    if (window["bucket_base64"].text() != bucket || !window["since_ms"]) continue;
    const int64_t earliest = (window["since_ms"].integer() + kSecondMs - 1) / kSecondMs;
    const int64_t now = service->context().now().wall.time_since_epoch().count() / kSecondMs;
    out->Name("EarliestRestorableDateTime").Integer(earliest);
    out->Name("LatestRestorableDateTime").Integer(std::max(earliest, now - kPrecisionSeconds));
    out->Name("EddyHistoryBytes").Integer(window["bytes"].integer());
  }
}

}  // namespace

ApiError NoTableToRecover(const std::string& name) {
  return {.type = ErrorType::kTableNotFound,
          .message = "Table not found: " + name,
          .missing_table = name};
}

TableChange DecodeRecoveryChange(server::TableService* service, Json request) {
  const Json wanted = request["PointInTimeRecoverySpecification"];
  const bool enables = wanted["PointInTimeRecoveryEnabled"].is_true();
  const int64_t days = enables ? wanted["RecoveryPeriodInDays"].integer() : 0;
  return [service, enables, days](insight::Table* table, Validation* validation) {
    const node::BucketTable& buckets = service->context().host().buckets();
    const std::string parent(ListedParent(table->parent));
    const node::BucketProperties& inherited = buckets.Find(parent);
    if (!enables && inherited.point_in_time && (!table->parent.empty() || inherited.holds_tables)) {
      validation->Refuse(
          "The table has point-in-time recovery from its bucket. To turn it off for the whole "
          "bucket: eddyctl bucket set {} point_in_time=false",
          ShellQuoted(parent));
    }
    if (service->catalogue().HasFixedUndoHours() &&
        std::chrono::days(days) > buckets.undo_hours()) {
      validation->Refuse(
          "RecoveryPeriodInDays is {}, but an operator has limited the cluster's history to {} "
          "hours. Ask for a shorter period, or raise the limit: eddyctl settings set undo_hours={}",
          days, buckets.undo_hours().count(), days * kHoursPerRecoveryDay);
    }
    table->point_in_time = enables;
    Details details = Details::Decode(table->details);
    if (std::exchange(details.recovery_days, days) != days) table->details = details.Encode();
  };
}

server::Task<Answer> DescribeTableRecovery(server::TableService* service, std::string name) {
  const server::TableRef table = service->catalogue().Find(name);
  if (table == nullptr) co_return std::unexpected(NoTableToRecover(name));
  const bool is_enabled = service->context().host().buckets().KeepsHistory(table->Bucket());
  JsonWriter out;
  out.BeginObject().Name("ContinuousBackupsDescription").BeginObject();
  // As in DynamoDB, this says only that recovery can be turned on.
  out.Name("ContinuousBackupsStatus").String("ENABLED");
  out.Name("PointInTimeRecoveryDescription").BeginObject();
  out.Name("PointInTimeRecoveryStatus").String(is_enabled ? "ENABLED" : "DISABLED");
  if (is_enabled) {
    wire::AdminRequest question;
    question.call = "cluster.recovery";
    const server::Future<wire::AdminReply> answered;
    service->context().host().front().Admin(std::move(question), answered.Callback());
    const wire::AdminReply reply = co_await answered;
    if (reply.error) co_return Refusal(ErrorType::kServiceUnavailable, reply.error->text);
    WriteRecoveryWindow(service, *table, reply.result, &out);
  }
  co_return out.EndObject().EndObject().EndObject().Take();
}

std::string SayHowToRestore(Json request) {
  const std::string_view source = TableNameIn(
      request[request["SourceTableName"] ? "SourceTableName" : "SourceTableArn"].text());
  const Json time = request["RestoreDateTime"];
  return fmt::format(
      "Eddy does not support restores through this API. It restores a table from a backup, which "
      "may be made after that time. Run: eddyctl backup "
      "create DIR && eddyctl backup restore DIR --table={} --as={}{}",
      ShellQuoted(source.empty() ? "SOURCE" : source),
      ShellQuoted(request["TargetTableName"].text()),
      time ? fmt::format(" --at={}", time.integer()) : "");
}

}  // namespace eddy::dynamodb
