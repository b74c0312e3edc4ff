#include "server/api/http/data/command_call.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "server/api/http/data/frames.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_kv.h"
#include "server/api/http/http_request_id.h"
#include "server/insight/keys/key_command.h"

namespace eddy::server {

namespace {

constexpr std::string_view kCommandForm =
    "the body is like {\"command\": [\"HINCRBY\", \"logins\", \"1\"]}, with a command without its "
    "key, and perhaps a \"request_id\" and \"sent_ago_ms\"";

Result<HttpRequestId> IdOfCommand(const HttpRequest& request, const nlohmann::ordered_json& json,
                                  std::string_view user) {
  const auto name = json.find("request_id");
  const auto age = json.find("sent_ago_ms");
  if (name == json.end() && age == json.end()) return HttpRequestId::Of(request, user);
  if (name == json.end() || !name->is_string() || name->get_ref<const std::string&>().empty() ||
      (age != json.end() && !age->is_number_unsigned())) {
    return Fail(Code::kInvalidArgument,
                "\"request_id\" is a unique text such as a UUID, and a retry may add "
                "\"sent_ago_ms\", a whole number");
  }
  return HttpRequestId::Named(
      name->get<std::string>(), user, json["command"].dump(),
      age == json.end() ? std::nullopt : std::optional(age->get<uint64_t>()));
}

Result<wire::ClientRequest> ReadCommandRequest(const HttpRequest& request,
                                               const nlohmann::ordered_json& json,
                                               std::string_view user) {
  for (const auto& [name, value] : json.items()) {
    if (name != "command" && name != "request_id" && name != "sent_ago_ms") {
      return Fail(Code::kInvalidArgument, fmt::format("{}; not {}", kCommandForm, Quoted(name)));
    }
  }
  for (const char* header : {"x-eddy-context", "x-eddy-session", "if-match", "if-none-match"}) {
    if (request.Header(header) == nullptr) continue;
    return Fail(
        Code::kInvalidArgument,
        fmt::format(
            "a command does not take the header {}, because it works on the key's latest value",
            header));
  }
  auto words =
      insight::WordsFromJson(json.contains("command") ? json["command"] : nlohmann::ordered_json());
  if (!words) return std::unexpected(words.error());
  auto names = ReadBucketAndKey(request.path());
  if (!names) return std::unexpected(names.error());
  const auto pairs =
      ReadQueryPairs(request, {"r", "pr", "w", "pw", "n", "sloppy", "timeout", "sort"});
  if (!pairs) return std::unexpected(pairs.error());
  KvParameters parameters;
  for (const auto& [name, text] : *pairs) {
    if (Status ok = ReadKvParameter(name, text, &parameters); !ok)
      return std::unexpected(ok.error());
  }
  auto call = RequestFor(std::move(names->first), names->second, parameters);
  if (!call) return call;
  if (Status ok = insight::SetCommand(*std::move(words), &*call); !ok)
    return std::unexpected(ok.error());
  const auto id = IdOfCommand(request, json, user);
  if (!id) return std::unexpected(id.error());
  id->AddTo(&*call);
  return call;
}

}  // namespace

std::expected<wire::ClientRequest, HttpReply> ReadCommandCall(const HttpRequest& request,
                                                              std::string_view user) {
  const auto document = RequestDocument::Of(request);
  if (!document && document.error().code == Code::kUnsupported) {
    return std::unexpected(RefuseInJson(
        415,
        "POST runs a command, and PUT stores a value. For a command, " + document.error().text));
  }
  if (!document) return std::unexpected(RefuseInJson(document.error()));
  auto call = ReadCommandRequest(request, document->json(), user);
  if (!call) return std::unexpected(RefuseInJson(call.error()));
  return *std::move(call);
}

HttpReply CommandReply(const wire::ClientReply& reply) {
  if (reply.error) return KvErrorReply(reply);
  auto json = insight::AnswerOfCommand(reply);
  if (!json) return RefuseInJson(json.error());
  HttpReply answer = JsonReply(200, *json);
  if (reply.no_primary) answer.headers.emplace_back(kNoPrimaryHeader, "true");
  if (reply.is_blind) answer.headers.emplace_back(kBlindHeader, "true");
  return answer;
}

}  // namespace eddy::server
