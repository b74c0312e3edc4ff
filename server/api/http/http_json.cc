#include "server/api/http/http_json.h"

#include <algorithm>

#include "base/text/base64.h"
#include "base/text/text.h"

namespace eddy::server {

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
  const bool is_text =
      IsUtf8(bytes) && std::ranges::none_of(bytes, [](char c) {
        return static_cast<unsigned char>(c) < 0x20 && c != '\n' && c != '\r' && c != '\t';
      });
  if (is_text) {
    (*object)[name] = bytes;
  } else {
    (*object)[name + "_base64"] = EncodeBase64(bytes, Base64::kStandard);
  }
}

HttpReply JsonReply(int status, const nlohmann::ordered_json& json) {
  return {
      .status = status,
      .type = kJsonType,
      .body = json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n",
      .headers = {{"Cache-Control", "no-store"}}};
}

HttpReply RefuseInJson(int status, std::string_view text, Code code) {
  return JsonReply(status, ErrorObject(CodeName(code), text));
}

}  // namespace eddy::server
