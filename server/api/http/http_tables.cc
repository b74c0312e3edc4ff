#include "server/api/http/http_tables.h"

#include <utility>

#include <fmt/core.h>

#include "base/text/text.h"
#include "server/api/dynamodb/authenticator.h"
#include "server/api/dynamodb/caller_identity.h"
#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/streams/stream_metrics.h"
#include "server/api/dynamodb/tables/table_service.h"
#include "server/api/http/http_items.h"
#include "server/metrics/metrics.h"

namespace eddy::server {

namespace {

bool IsAwsForm(const HttpRequest& request) {
  const dynamodb::Request form{
      .path = request.path(), .headers = request.headers, .body = request.body};
  return !dynamodb::ActionOfForm(form).empty();
}

}  // namespace

bool IsDynamoDbRequest(const HttpRequest& request) {
  return request.method == HTTP_POST &&
         (request.Header(dynamodb::kTargetHeader) != nullptr || IsAwsForm(request));
}

HttpReply RefuseDynamoDbRequest(const HttpRequest& request, int status) {
  const std::string* const origin = request.Header("origin");
  const dynamodb::ApiError error{
      dynamodb::ErrorType::kAccessDenied,
      status == 403 && origin != nullptr
          ? fmt::format(
                "Pages of {} may not use this node: add that origin to cors_origins in [listeners]",
                Quoted(*origin))
          : fmt::format("This node does not know the name {}: use its address, or add the name to "
                        "http_names in [listeners]",
                        Quoted(request.host))};
  if (IsAwsForm(request)) {
    return {.status = status,
            .type = dynamodb::kXmlContentType,
            .body = dynamodb::FormErrorBody(error)};
  }
  return {.status = status, .type = dynamodb::kContentType, .body = error.Body()};
}

void HttpTables::Handle(const HttpRequest& request, Result<std::string> login,
                        std::string_view from, Done done) {
  const dynamodb::Request call{.path = request.path(),
                               .query = request.query(),
                               .headers = request.headers,
                               .body = request.body,
                               .from = from,
                               .login = std::move(login)};
  api_.Handle(call, [done = std::move(done)](dynamodb::Reply reply) mutable {
    HttpReply http{.status = reply.status, .type = reply.type, .body = std::move(reply.body)};
    http.headers.reserve(2);
    http.headers.emplace_back("x-amzn-RequestId", std::move(reply.request_id));
    http.headers.emplace_back("x-amz-crc32", std::to_string(reply.crc32));
    done(http);
  });
}

const Catalogue& HttpTables::catalogue() const { return parts_.tables->catalogue(); }

TableRef HttpTables::TableIn(std::string_view path) const {
  const std::optional<std::string> name = TableNameIn(path);
  return name ? catalogue().Find(*name) : nullptr;
}

void HttpTables::Read(const HttpRequest& request, const insight::Table& table, std::string user,
                      std::string_view from, Done done) {
  const auto call = ReadItemsCall(request, table);
  if (!call) return done(call.error());
  const std::pair<std::string, std::string> target(
      dynamodb::kTargetHeader, "DynamoDB_20120810." + std::string(call->operation));
  api_.Handle({.headers = {&target, 1}, .body = call->body, .from = from, .login = std::move(user)},
              [done = std::move(done)](dynamodb::Reply reply) mutable {
                done(ItemsReply(std::move(reply)));
              });
}

bool HttpTables::IsSigned(const HttpRequest& request) const {
  return parts_.authority != nullptr && parts_.authority->FindAccessKey(dynamodb::AccessKeyIn(
                                            {.headers = request.headers, .body = {}})) != nullptr;
}

std::string HttpTables::Metrics(bool with_names) const {
  MetricsPage page;
  page.Family("eddy_dynamodb_requests_total", "counter",
              "Requests to DynamoDB's API. Labels: operation, and outcome (ok, invalid, "
              "condition_failed, canceled, denied, throttled, unavailable or unknown).");
  api_.ForEachCount([&](std::string_view operation, std::string_view outcome, uint64_t count) {
    page.Sample({{"operation", operation}, {"outcome", outcome}}, count);
  });
  const TableContext::Counters& counters = parts_.tables->context().counters();
  page.Counter("eddy_table_index_entries_written_total",
               "Entries of secondary indexes that this node has written.",
               counters.entries_written);
  page.Counter("eddy_table_index_entries_removed_total",
               "Entries of secondary indexes that this node has removed.",
               counters.entries_removed);
  page.Counter("eddy_table_index_entries_skipped_total",
               "Stale index entries that queries and scans have skipped.", counters.stale_entries);
  page.Counter("eddy_table_items_expired_total",
               "Items of tables that this node has deleted because their TTL had passed.",
               counters.items_expired);
  page.Counter("eddy_table_rows_walked_total",
               "Rows that this node has read in search of expired items and stale index entries.",
               counters.rows_walked);
  page.Counter("eddy_table_items_backfilled_total",
               "Items that this node has visited to build an index.", counters.items_backfilled);
  page.Counter("eddy_table_grouped_transactions_total",
               "Transactions that waited for the same item and shared a commit.",
               counters.grouped_transactions);
  page.Counter(
      "eddy_table_unrecognized_retries_total",
      "Writes that an SDK repeated and that may have taken effect twice, as in a global table.",
      counters.unrecognized_retries);
  AddStreamMetrics(&page, HealthOfStreams(parts_.tables->ReportStreams()), with_names);
  return page.text();
}

}  // namespace eddy::server
