#include "tools/tables/table_api.h"

#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <map>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "base/limits.h"
#include "base/text.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"
#include "tools/migrate/http_client.h"
#include "tools/tables/json_parts.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

Wait WaitAtMost(Duration timeout) {
  return [timeout](int fd, short events, Duration patience) -> Status {
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(std::min(timeout, patience));
    pollfd polled{.fd = fd, .events = events, .revents = 0};
    int ready = 0;
    do {
      ready = poll(&polled, 1, static_cast<int>(wait.count()));
    } while (ready < 0 && errno == EINTR);
    return ready > 0 ? Status() : Fail(Code::kUnavailable, "does not answer");
  };
}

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

}  // namespace

TableApi::TableApi(const GlobalOptions& global, const wire::NodeStatus& status, size_t first)
    : global_(&global), next_(first) {
  const auto self = std::ranges::find(status.members, status.node, &wire::MemberStatus::id);
  if (self == status.members.end()) return;
  for (const wire::MemberStatus& member : CurrentMembers(status)) {
    const bool is_self = member.id == self->id;
    if (member.doors.http == 0 || member.region != self->region) continue;
    if (!is_self && !member.reachable) continue;
    addresses_.insert(is_self ? addresses_.begin() : addresses_.end(),
                      {.host = member.doors.host, .port = member.doors.http});
  }
}

Result<TableApi> TableApi::Open(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  return TableApi(global, *status);
}

void TableApi::Send(std::string_view operation, std::string_view body) {
  std::string login;
  if (!global_->user.empty() || !global_->password.empty()) {
    const std::string user = global_->user.empty() ? "default" : global_->user;
    login = fmt::format("Authorization: Basic {}\r\n",
                        EncodeBase64(user + ":" + global_->password, Base64::kStandard));
  }
  request_ = fmt::format(
      "X-Amz-Target: DynamoDB_20120810.{}\r\nContent-Type: application/x-amz-json-1.0\r\n"
      "{}Content-Length: {}\r\n\r\n{}",
      operation, login, body.size(), body);
  transmitted_ = Transmit();
}

Status TableApi::Transmit() {
  if (addresses_.empty()) {
    return Fail(Code::kUnsupported,
                "tables are served on the HTTP port, and no member that answers has one: check "
                "'eddyctl status'");
  }
  const client::Address& address = addresses_[next_ % addresses_.size()];
  if (socket_ == nullptr || !socket_->IsUsable()) {
    // Longer than the node's own deadline, so that its error is the one that is shown.
    auto socket = Socket::Connect(address, WaitAtMost(2 * global_->timeout));
    if (!socket) return std::unexpected(socket.error());
    socket_ = *std::move(socket);
    if (global_->tls != nullptr) {
      if (Status secured = socket_->StartTls(*global_->tls, address.host); !secured) return secured;
    }
  }
  return socket_->Send(
      fmt::format("POST / HTTP/1.1\r\nHost: {}\r\n{}", client::ToString(address), request_));
}

Result<std::string> TableApi::Receive() {
  constexpr std::string_view kVersion = "HTTP/1.1 ";
  constexpr long kOk = 200;
  constexpr size_t kHeadersMax = 100;
  const auto first = socket_->Line();
  if (!first) return first;
  std::map<std::string, std::string> headers;
  for (size_t count = 0; count < kHeadersMax; ++count) {
    const auto line = socket_->Line();
    if (!line) return line;
    if (!TakeHeader(*line, &headers)) break;
  }
  const size_t bytes = std::strtoull(headers["content-length"].c_str(), nullptr, 10);
  if (!first->starts_with(kVersion) || bytes > kRecordBytesMax) return std::unexpected(kUnreadable);
  auto body = socket_->Take(bytes);
  if (WordIs(headers["connection"], "close")) socket_.reset();
  const long status = std::strtol(first->c_str() + kVersion.size(), nullptr, 10);
  if (!body || status == kOk) return body;
  return std::unexpected(ErrorOfAnswer(status, *body));
}

Result<std::string> TableApi::Take() {
  constexpr std::chrono::milliseconds kRetryPauseMax{500};
  const auto end = std::chrono::steady_clock::now() + 3 * global_->timeout;
  for (std::chrono::milliseconds pause{10};; pause = std::min(2 * pause, kRetryPauseMax)) {
    auto answer = transmitted_ ? Receive() : std::unexpected(transmitted_.error());
    if (answer || answer.error().code != Code::kUnavailable) return answer;
    socket_.reset();
    ++next_;
    if (Interrupted() || std::chrono::steady_clock::now() >= end) return answer;
    std::this_thread::sleep_for(pause);
    transmitted_ = Transmit();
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
    for (const JsonPart& item : JsonPartsOf(JsonMember(*page, "Items"))) {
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
