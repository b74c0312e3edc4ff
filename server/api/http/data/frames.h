// The two encodings of a request or reply that carries values. Both are one JSON document. In plain
// JSON a value is text, or Base64 in a member NAME_base64. With frames it stays outside the
// document, so that nobody encodes it, and the member NAME_frame has its number, from 0. Pure.
//
//   body  = frame* document(frame)
//   frame = length(u32, big-endian) bytes
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_message.h"

namespace eddy::server {

inline constexpr std::string_view kFramesType = "application/x-eddy-frames";

bool AcceptsFrames(const HttpRequest& request);

class ReplyDocument {
 public:
  // `bytes_expected`: of the values, so that the body is allocated once.
  explicit ReplyDocument(bool has_frames, size_t bytes_expected = 0);

  // Writes the member "value", "value_base64" or "value_frame".
  void WriteValue(std::string_view bytes, JsonWriter* json);
  HttpReply Finish(int status, std::string document);

 private:
  void AppendFrame(std::string_view bytes);

  bool has_frames_;
  std::string body_;
  int64_t frames_ = 0;
};

class RequestDocument {
 public:
  // Borrows the request's body. kUnsupported: it has neither content type, which also keeps web
  // pages of other origins from sending it.
  static Result<RequestDocument> Of(const HttpRequest& request);

  const nlohmann::ordered_json& json() const { return json_; }

  // The bytes of the member NAME, NAME_base64 or NAME_frame. Each frame can be taken once.
  // nullopt: the object has none of them.
  Result<std::optional<std::string>> TakeBytes(const nlohmann::ordered_json& object,
                                               const std::string& name);

 private:
  nlohmann::ordered_json json_;
  std::vector<std::optional<std::string_view>> frames_;
};

// "value" of "value_base64" and of "value_frame"; any other name itself.
std::string_view WithoutEncoding(std::string_view member);

}  // namespace eddy::server
