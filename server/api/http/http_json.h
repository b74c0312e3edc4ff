// JSON on the HTTP door: replies, and errors with the status that tells programs what to do. Pure
// functions.
#pragma once

#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "server/api/dynamodb/requests/json.h"
#include "server/api/http/http_message.h"

namespace eddy::server {

inline constexpr std::string_view kJsonType = "application/json";

int HttpStatusOf(Code code);
// {"error": {"code": .., "text": ..}}
nlohmann::ordered_json ErrorObject(std::string_view code, std::string_view text);

// As `name`, or in padded Base64 as `name`_base64 where they are not UTF-8, or have control
// characters other than tab and line ends, each of which would become six.
void SetBytesInJson(const std::string& name, std::string_view bytes,
                    nlohmann::ordered_json* object);

// "key", and "sort" if the name is a row's.
void SetKeyInJson(std::string_view name, nlohmann::ordered_json* object);

// For replies with many keys, where building objects would cost as much as reading the keys.
using dynamodb::JsonWriter;
// As SetBytesInJson.
void WriteJsonBytes(std::string_view name, std::string_view bytes, JsonWriter* json);
// Adds those of `object` to the object that is being written.
void WriteJsonMembers(const nlohmann::ordered_json& object, JsonWriter* json);

// Bytes that are not UTF-8 become U+FFFD.
std::string JsonTextOf(const nlohmann::ordered_json& json);

HttpReply JsonTextReply(int status, std::string text);
HttpReply JsonReply(int status, const nlohmann::ordered_json& json);
HttpReply RefuseInJson(int status, std::string_view text, Code code = Code::kInvalidArgument);
HttpReply RefuseInJson(const Error& error);
// 405. `allowed`: as the header Allow has them.
HttpReply RefuseMethod(std::string_view what, std::string allowed);
// 401 where a password would help. `from_page`: as in server/api/http/http_browser.h.
HttpReply HttpDenied(const Error& error, bool from_page);

}  // namespace eddy::server
