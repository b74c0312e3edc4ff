#include "server/api/http/http_admin.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/nearest.h"
#include "base/text/text.h"
#include "server/api/admin_table.h"
#include "server/api/http/http_json.h"
#include "server/api/json_input.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kAdminPrefix = "/admin/v1/";
constexpr size_t kQueryParametersMax = 16;

// The keys that a node holds, and the node itself: no admin calls elsewhere, since the native
// protocol has frames for them.
constexpr AdminCall kKeysPage{.name = "keys.page",
                              .changes = false,
                              .text = "lists the keys stored on this node, one page at a time",
                              .taken = {{{"bucket_base64", AdminArgument::Kind::kBytes},
                                         {"cursor", AdminArgument::Kind::kBytes}}}};
constexpr AdminCall kStatus{
    .name = "status",
    .changes = false,
    .text = "returns the status of this node and its view of the other members"};

// By name. Backups are read in bytes, which JSON has none of.
std::vector<const AdminCall*> KnownCalls() {
  std::vector<const AdminCall*> calls = {&kStatus, &kKeysPage};
  for (const AdminCall& call : AdminTable()) {
    if (!call.Has<BackupHandler>()) calls.push_back(&call);
  }
  std::ranges::sort(calls, {}, &AdminCall::name);
  return calls;
}

std::string_view NameInPath(std::string_view path) {
  return path.substr(std::min(path.size(), kAdminPrefix.size()));
}

HttpReply ListOfCalls() {
  Json calls = Json::array();
  for (const AdminCall* call : KnownCalls()) {
    Json arguments = Json::array();
    for (const AdminArgument& argument : call->arguments()) arguments.push_back(argument.name);
    calls.push_back({{"call", call->name},
                     {"method", call->changes ? "POST" : "GET"},
                     {"arguments", std::move(arguments)},
                     {"text", call->text}});
  }
  return JsonReply(200, {{"calls", std::move(calls)}});
}

HttpReply UnknownCall(std::string_view call) {
  std::vector<std::string> known;
  for (const AdminCall* each : KnownCalls()) known.emplace_back(each->name);
  const auto nearest = Nearest(call.substr(0, 60), known);
  return RefuseInJson(
      404, fmt::format("there is no admin call {}{}: there are {}", Quoted(call.substr(0, 60)),
                       nearest ? fmt::format(" (did you mean {}?)", *nearest) : "",
                       fmt::join(known, ", ")));
}

// The arguments behind the '?'. Bucket and key may be there as they are, percent-encoded.
Result<Json> ReadQuery(const AdminCall& call, std::string_view query) {
  const auto kind_of = [&](const std::string& name) {
    const auto taken = call.arguments();
    const auto found = std::ranges::find(taken, std::string_view(name), &AdminArgument::name);
    return found == taken.end() ? AdminArgument::Kind::kOther : found->kind;
  };
  Json arguments = Json::object();
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(query.size(), pair.size() + 1));
    const size_t equals = std::min(pair.find('='), pair.size());
    auto name = DecodePercent(pair.substr(0, equals));
    auto text = DecodeQueryValue(name.value_or(""), pair.substr(std::min(equals + 1, pair.size())));
    if (!name || !text) {
      return Fail(Code::kInvalidArgument, "the query string has a '%' without two hex digits");
    }
    Json value = *text;
    if (kind_of(*name + "_base64") == AdminArgument::Kind::kBytes) {
      *name += "_base64";
      value = EncodeBase64(*text, Base64::kStandard);
    } else if (kind_of(*name) == AdminArgument::Kind::kNumber) {
      uint64_t number = 0;
      const char* const last = text->data() + text->size();
      const auto [end, error] = std::from_chars(text->data(), last, number);
      if (error != std::errc() || end != last) {
        return Fail(Code::kInvalidArgument,
                    fmt::format("{}={}: expected a number", *name, Quoted(*text)));
      }
      value = number;
    }
    if (arguments.size() == kQueryParametersMax) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("no call takes more than {} parameters", kQueryParametersMax));
    }
    if (arguments.contains(*name)) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("the parameter {} is given twice", Quoted(*name)));
    }
    arguments[*name] = std::move(value);
  }
  return arguments;
}

// The arguments in the body; the reply where it is not good.
std::expected<Json, HttpReply> ReadBody(const HttpRequest& request) {
  if (!request.query().empty()) {
    return std::unexpected(RefuseInJson(
        400, "the arguments of a POST are its body, a JSON object, and not in the query string"));
  }
  const std::string* type = request.Header("content-type");
  if (type == nullptr || WithoutParameters(*type) != "application/json") {
    return std::unexpected(RefuseInJson(
        415, "a POST here must say Content-Type: application/json, also without a body"));
  }
  if (request.body.empty()) return Json::object();
  auto arguments = ParseJsonInput(request.body, {.bytes_max = wire::kAdminArgumentsBytesMax});
  if (!arguments && arguments.error().code == Code::kTooLarge) {
    return std::unexpected(RefuseInJson(413, arguments.error().text, Code::kTooLarge));
  }
  if (!arguments || !arguments->is_object()) {
    return std::unexpected(RefuseInJson(400, "the body must be a JSON object: the arguments"));
  }
  return *std::move(arguments);
}

// Bytes in Base64 under this name are taken out of the arguments; none: empty.
Result<std::string> TakeBytes(Json* arguments, const char* name) {
  const auto found = arguments->find(name);
  if (found == arguments->end()) return std::string();
  auto bytes = found->is_string() ? DecodeBase64(found->get<std::string>(), Base64::kStandard)
                                  : std::nullopt;
  if (!bytes) return Fail(Code::kInvalidArgument, fmt::format("{} must be bytes in Base64", name));
  arguments->erase(found);
  return *std::move(bytes);
}

HttpAdminCall ReadKeysPage(Json arguments) {
  auto bucket = TakeBytes(&arguments, "bucket_base64");
  if (!bucket) return RefuseInJson(400, bucket.error().text);
  auto cursor = TakeBytes(&arguments, "cursor");
  if (!cursor) return RefuseInJson(400, cursor.error().text);
  if (!arguments.empty()) {
    return RefuseInJson(400, fmt::format("unknown argument {}: expected bucket_base64 or cursor",
                                         Quoted(arguments.begin().key())));
  }
  if (cursor->size() > wire::kKeyListCursorBytesMax) {
    return RefuseInJson(400, "this is not the cursor of an earlier page");
  }
  return wire::KeyListRequest{.bucket = *std::move(bucket), .cursor = *std::move(cursor)};
}

HttpReply ErrorInJson(const Error& error) {
  const int status = HttpStatusOf(error.code);
  HttpReply reply = RefuseInJson(status, error.text, error.code);
  if (status == 503) reply.headers.emplace_back("Retry-After", "1");
  return reply;
}

}  // namespace

bool IsAdminPath(std::string_view path) {
  return path.starts_with(kAdminPrefix) || path == kAdminPrefix.substr(0, kAdminPrefix.size() - 1);
}

std::optional<std::string_view> AdminCallNamedBy(const HttpRequest& request) {
  const std::vector<const AdminCall*> known = KnownCalls();
  const auto found = std::ranges::find(known, NameInPath(request.path()), &AdminCall::name);
  if (found == known.end()) return std::nullopt;
  return (*found)->name;
}

HttpAdminCall ReadAdminCall(const HttpRequest& request) {
  const std::string_view name = NameInPath(request.path());
  const std::vector<const AdminCall*> known = KnownCalls();
  const auto found = std::ranges::find(known, name, &AdminCall::name);
  if (!name.empty() && found == known.end()) return UnknownCall(name);
  constexpr AdminCall kList{.name = "", .changes = false, .text = ""};
  const AdminCall& call = name.empty() ? kList : **found;
  const bool looks = !call.changes;
  const bool is_read = request.method == HTTP_GET || request.method == HTTP_HEAD;
  if (request.method != HTTP_POST && !(is_read && looks)) {
    HttpReply reply = RefuseInJson(
        405, looks ? "this takes GET, HEAD and POST"
                   : "this may change something, so it takes POST, with a JSON object as its body");
    reply.headers.emplace_back("Allow", looks ? "GET, HEAD, POST" : "POST");
    return reply;
  }
  Json arguments;
  if (is_read) {
    auto query = ReadQuery(call, request.query());
    if (!query) return RefuseInJson(400, query.error().text);
    arguments = *std::move(query);
  } else {
    auto body = ReadBody(request);
    if (!body) return std::move(body.error());
    arguments = *std::move(body);
  }
  if (name.empty()) return ListOfCalls();
  if (&call == &kKeysPage) return ReadKeysPage(std::move(arguments));
  // Percent-encoded bytes need not be UTF-8; what no call can take may be said in other words.
  return wire::AdminRequest{
      .call = std::string(name),
      .arguments = arguments.dump(-1, ' ', false, Json::error_handler_t::replace)};
}

HttpReply AdminHttpReply(const wire::AdminReply& reply) {
  if (reply.error) return ErrorInJson(*reply.error);
  return {
      .type = kJsonType, .body = reply.result + "\n", .headers = {{"Cache-Control", "no-store"}}};
}

HttpReply KeyListHttpReply(const wire::KeyListReply& reply) {
  if (reply.error) return ErrorInJson(*reply.error);
  Json keys = Json::array();
  for (const wire::ListedKey& key : reply.keys) {
    keys.push_back({{"bucket_base64", EncodeBase64(key.bucket, Base64::kStandard)},
                    {"key_base64", EncodeBase64(key.key, Base64::kStandard)}});
  }
  Json page = {{"keys", std::move(keys)}};
  if (!reply.cursor.empty()) page["cursor"] = EncodeBase64(reply.cursor, Base64::kStandard);
  return JsonReply(200, page);
}

}  // namespace eddy::server
