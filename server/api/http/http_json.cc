#include "server/api/http/http_json.h"

#include <algorithm>
#include <utility>

#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/text.h"

namespace eddy::server {

namespace {

bool IsTextInJson(std::string_view bytes) {
  return IsUtf8(bytes) && std::ranges::none_of(bytes, [](char c) {
           return static_cast<unsigned char>(c) < 0x20 && c != '\n' && c != '\r' && c != '\t';
         });
}

}  // namespace

int HttpStatusOf(Code code) {
  switch (code) {
    case Code::kInvalidArgument:
      return 400;
    case Code::kDenied:
      return 403;
    case Code::kConflict:
      return 409;
    case Code::kTooLarge:
      return 413;
    case Code::kUnsupported:
      return 501;
    case Code::kTimeout:
    case Code::kUnknownOutcome:
      return 504;
    case Code::kCorruption:
    case Code::kIo:
      return 500;
    case Code::kUnavailable:
    case Code::kBusy:
    case Code::kWrongCluster:
      return 503;
  }
  return 500;
}

nlohmann::ordered_json ErrorObject(std::string_view code, std::string_view text) {
  return {{"error", {{"code", code}, {"text", text}}}};
}

void SetBytesInJson(const std::string& name, std::string_view bytes,
                    nlohmann::ordered_json* object) {
  if (IsTextInJson(bytes)) {
    (*object)[name] = bytes;
  } else {
    (*object)[name + "_base64"] = EncodeBase64(bytes, Base64::kStandard);
  }
}

void WriteJsonBytes(std::string_view name, std::string_view bytes, JsonWriter* json) {
  if (IsTextInJson(bytes)) {
    json->Name(name).String(bytes);
  } else {
    json->Name(std::string(name) + "_base64").String(EncodeBase64(bytes, Base64::kStandard));
  }
}

void WriteJsonMembers(const nlohmann::ordered_json& object, JsonWriter* json) {
  if (object.empty()) return;
  const std::string text = JsonTextOf(object);
  json->Raw(std::string_view(text).substr(1, text.size() - 2));
}

std::string JsonTextOf(const nlohmann::ordered_json& json) {
  return json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

HttpReply JsonTextReply(int status, std::string text) {
  return {.status = status,
          .type = kJsonType,
          .body = std::move(text) + "\n",
          .headers = {{"Cache-Control", "no-store"}}};
}

HttpReply JsonReply(int status, const nlohmann::ordered_json& json) {
  return JsonTextReply(status, JsonTextOf(json));
}

HttpReply RefuseInJson(int status, std::string_view text, Code code) {
  return JsonReply(status, ErrorObject(CodeName(code), text));
}

HttpReply RefuseInJson(const Error& error) {
  return RefuseInJson(HttpStatusOf(error.code), error.text, error.code);
}

HttpReply RefuseMethod(std::string_view what, std::string allowed) {
  HttpReply reply = RefuseInJson(405, std::string(what) + " takes " + allowed);
  reply.headers.emplace_back("Allow", std::move(allowed));
  return reply;
}

HttpReply HttpDenied(const Error& error, bool from_page) {
  if (error.code != Code::kDenied) {
    const bool is_malformed = error.code == Code::kInvalidArgument || error.code == Code::kTooLarge;
    return RefuseInJson(is_malformed ? HttpStatusOf(error.code) : 503, error.text, error.code);
  }
  const bool needs_login = error.reason != Reason::kNoPermission;
  HttpReply reply = RefuseInJson(needs_login ? 401 : 403, error.text, error.code);
  if (needs_login) {
    reply.headers.emplace_back("WWW-Authenticate",
                               from_page ? "Bearer realm=\"eddy\"" : "Basic realm=\"eddy\"");
  }
  return reply;
}

void SetKeyInJson(std::string_view name, nlohmann::ordered_json* object) {
  const auto row = RowKey::Parse(name);
  SetBytesInJson("key", row ? row->owner : name, object);
  if (row) SetBytesInJson("sort", row->sort, object);
}

}  // namespace eddy::server
