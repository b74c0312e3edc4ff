#include "tools/tables/table_api.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster_access.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"
#include "tools/tables/json_parts.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

Error ErrorOfAnswer(long status, std::string_view body) {
  constexpr long kUnauthorized = 401;
  constexpr long kForbidden = 403;
  constexpr long kTooLarge = 413;
  constexpr long kServerErrors = 500;
  Json json = ParseNodeAnswer(body);
  if (!json.is_object()) json = Json::object();
  const std::string type = json.value("__type", "");
  const std::string text = json.value(
      "message", json.value("Message", fmt::format("HTTP status {}: {}", status, Quoted(body))));
  if (status >= kServerErrors || type.ends_with("ThrottlingException")) {
    return {Code::kUnavailable, text};
  }
  if (status == kUnauthorized || status == kForbidden || type.contains("AccessDenied") ||
      type.contains("Authentication") || type.contains("UnrecognizedClient")) {
    return {Code::kDenied, text};
  }
  if (type.ends_with("ConditionalCheckFailedException")) return {Code::kConflict, text};
  if (type.ends_with("ResourceNotFoundException")) {
    return {Code::kUnsupported, "there is no such table: 'eddyctl table list' shows the tables",
            Reason::kNoSuchTable};
  }
  if (type.empty() && status != kTooLarge) {
    return {Code::kUnsupported,
            fmt::format("the node does not serve tables, which need version 0.3 ({})", text)};
  }
  return {Code::kInvalidArgument, text};
}

std::string TargetOfOperation(std::string_view operation) {
  const bool is_of_streams =
      operation == "DescribeStream" || operation == "GetShardIterator" || operation == "GetRecords";
  return fmt::format("DynamoDB{}_20120810.{}", is_of_streams ? "Streams" : "", operation);
}

}  // namespace

TableApi::TableApi(const GlobalOptions& global, const wire::NodeStatus& status, size_t first)
    : global_(&global), next_(first) {
  const auto self = std::ranges::find(status.members, status.node, &wire::MemberStatus::id);
  if (self == status.members.end()) return;
  for (const wire::MemberStatus& member : CurrentMembers(status)) {
    const bool is_self = member.id == self->id;
    if (member.doors.http == 0 || member.region != self->region) continue;
    if (!is_self && !member.reachable) continue;
    members_.insert(is_self ? members_.begin() : members_.end(), member);
  }
}

Result<TableApi> TableApi::Open(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  return TableApi(global, *status);
}

void TableApi::Send(std::string_view operation, std::string_view body) {
  operation_ = operation;
  body_ = body;
  Transmit();
}

Result<std::unique_ptr<HttpClient>> TableApi::Connect() const {
  Result<ClusterAccess::Port> port =
      Fail(Code::kUnsupported,
           "tables are served on the HTTP port, and no member that answers has one: check "
           "'eddyctl status'");
  if (!members_.empty()) {
    port = global_->access->FindPort(*global_, members_[next_ % members_.size()],
                                     wire::PortSwitch::Protocol::kHttp);
  } else if (!addresses_.empty()) {
    port = ClusterAccess::Port{.address = addresses_[next_ % addresses_.size()]};
  }
  if (!port) return std::unexpected(port.error());
  // Longer than the node's own deadline, so that its error is the one that is shown.
  const Duration silence_max = std::min<Duration>(2 * global_->timeout, std::chrono::minutes(2));
  return std::make_unique<HttpClient>(port->address, global_->tls.get(), silence_max,
                                      port->preamble);
}

void TableApi::Transmit() {
  if (http_ == nullptr) {
    auto http = Connect();
    if (!http) {
      unreachable_ = http.error();
      return;
    }
    http_ = *std::move(http);
  }
  std::vector<std::string> headers = {"X-Amz-Target: " + TargetOfOperation(operation_),
                                      "Content-Type: application/x-amz-json-1.0"};
  if (!global_->user.empty() || !global_->password.empty()) {
    const std::string user = global_->user.empty() ? "default" : global_->user;
    headers.push_back(fmt::format("Authorization: Basic {}",
                                  EncodeBase64(user + ":" + global_->password, Base64::kStandard)));
  }
  http_->Post("/", std::move(headers), body_);
}

Result<std::string> TableApi::Receive() {
  constexpr int kOk = 200;
  if (http_ == nullptr) return std::unexpected(unreachable_);
  auto answer = http_->Take();
  if (!answer) {
    const Code code = answer.error().code;
    return std::unexpected(code == Code::kUnsupported || code == Code::kTooLarge ? kUnreadable
                                                                                 : answer.error());
  }
  if (answer->status != kOk) return std::unexpected(ErrorOfAnswer(answer->status, answer->body));
  return std::move(answer->body);
}

Result<std::string> TableApi::Take() {
  constexpr std::chrono::milliseconds kRetryPauseMax{500};
  const auto end = std::chrono::steady_clock::now() + 3 * global_->timeout;
  for (std::chrono::milliseconds pause{10};; pause = std::min(2 * pause, kRetryPauseMax)) {
    auto answer = Receive();
    if (answer || answer.error().code != Code::kUnavailable) return answer;
    http_.reset();
    ++next_;
    if (Interrupted() || std::chrono::steady_clock::now() >= end) return answer;
    std::this_thread::sleep_for(pause);
    Transmit();
  }
}

Result<Json> TableApi::Call(std::string_view operation, const Json& request) {
  std::string body;
  try {
    body = request.dump();
  } catch (const Json::type_error&) {
    return Fail(Code::kInvalidArgument, "names and strings of tables must be UTF-8");
  }
  Send(operation, body);
  const auto answer = Take();
  if (!answer) return std::unexpected(answer.error());
  return ParseNodeAnswer(*answer);
}

Result<Json> TableApi::Describe(const std::string& table) {
  auto answer = Call("DescribeTable", {{"TableName", table}});
  if (!answer) return answer;
  return std::move(answer->at("Table"));
}

Result<std::vector<std::string>> TableApi::TableNames() {
  std::vector<std::string> names;
  for (Json request = Json::object();;) {
    const auto page = Call("ListTables", request);
    if (!page) return std::unexpected(page.error());
    for (const Json& name : page->at("TableNames")) names.push_back(name.get<std::string>());
    if (!page->contains("LastEvaluatedTableName")) return names;
    request["ExclusiveStartTableName"] = page->at("LastEvaluatedTableName");
  }
}

Status TableApi::ForEachItem(std::string_view operation, Json request,
                             const std::function<bool(std::string_view item)>& take) {
  for (;;) {
    Send(operation, request.dump(-1, ' ', false, Json::error_handler_t::replace));
    const auto page = Take();
    if (!page) return std::unexpected(page.error());
    const std::string_view items = JsonMember(*page, "Items");
    if (items.empty()) return std::unexpected(kUnreadable);
    for (const JsonPart& item : JsonPartsOf(items)) {
      if (!take(item.value)) return {};
    }
    const std::string_view last = JsonMember(*page, "LastEvaluatedKey");
    if (last.empty()) return {};
    request["ExclusiveStartKey"] = ParseNodeAnswer(last);
  }
}

std::vector<Json> IndexesOf(const Json& description) {
  std::vector<Json> indexes;
  for (const char* const kind : {"GlobalSecondaryIndexes", "LocalSecondaryIndexes"}) {
    for (const Json& index : description.value(kind, Json::array())) indexes.push_back(index);
  }
  return indexes;
}

}  // namespace eddy::tools
