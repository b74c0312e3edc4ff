#include "server/api/http/data/frames.h"

#include <cstdint>
#include <utility>

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/text/base64.h"
#include "server/api/json_input.h"

namespace eddy::server {

bool AcceptsFrames(const HttpRequest& request) {
  const std::string* const accept = request.Header("accept");
  return accept != nullptr && accept->contains(kFramesType);
}

ReplyDocument::ReplyDocument(bool has_frames, size_t bytes_expected) : has_frames_(has_frames) {
  constexpr size_t kDocumentBytes = 1024;
  if (has_frames) body_.reserve(bytes_expected + bytes_expected / 4 + kDocumentBytes);
}

void ReplyDocument::AppendFrame(std::string_view bytes) {
  AppendBigEndian32(&body_, static_cast<uint32_t>(bytes.size()));
  body_.append(bytes);
}

void ReplyDocument::WriteValue(std::string_view bytes, JsonWriter* json) {
  if (!has_frames_) return WriteJsonBytes("value", bytes, json);
  AppendFrame(bytes);
  json->Name("value_frame").Integer(frames_++);
}

HttpReply ReplyDocument::Finish(int status, std::string document) {
  HttpReply reply = JsonTextReply(status, std::move(document));
  if (!has_frames_) return reply;
  AppendFrame(reply.body);
  reply.type = kFramesType;
  reply.body = std::move(body_);
  return reply;
}

Result<RequestDocument> RequestDocument::Of(const HttpRequest& request) {
  const std::string* const header = request.Header("content-type");
  const std::string type = header != nullptr ? WithoutParameters(*header) : "";
  if (type != kJsonType && type != kFramesType) {
    return Fail(Code::kUnsupported,
                "the body is a JSON object: send the header 'Content-Type: application/json'");
  }
  constexpr size_t kFramesMax = 8192;
  RequestDocument document;
  std::string_view text = request.body;
  for (ByteReader reader(request.body); type == kFramesType;) {
    text = reader.Raw(reader.BigEndian32());
    if (reader.AtEnd()) break;
    if (!reader.ok() || document.frames_.size() == kFramesMax) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format(
              "the body is not up to {} frames, each after its length in 4 bytes, big-endian",
              kFramesMax));
    }
    document.frames_.emplace_back(text);
  }
  auto json = ParseJsonInput(text, {.bytes_max = kBatchBodyBytesMax});
  if (!json) return std::unexpected(json.error());
  if (!json->is_object()) return Fail(Code::kInvalidArgument, "the body is not a JSON object");
  document.json_ = *std::move(json);
  return document;
}

Result<std::optional<std::string>> RequestDocument::TakeBytes(const nlohmann::ordered_json& object,
                                                              const std::string& name) {
  std::optional<std::string> bytes;
  for (const auto& [member, given] : object.get_ref<const nlohmann::ordered_json::object_t&>()) {
    if (WithoutEncoding(member) != name) continue;
    if (bytes) return Fail(Code::kInvalidArgument, fmt::format("\"{}\" is given twice", name));
    if (member == name && given.is_string()) {
      bytes = given.get<std::string>();
    } else if (member.ends_with("_base64") && given.is_string()) {
      bytes = DecodeBase64(given.get_ref<const std::string&>(), Base64::kStandard);
    } else if (member.ends_with("_frame") && given.is_number_unsigned() &&
               given.get<size_t>() < frames_.size()) {
      bytes = std::exchange(frames_[given.get<size_t>()], std::nullopt);
    }
    if (bytes) continue;
    return Fail(Code::kInvalidArgument,
                fmt::format("\"{0}\" is a string, \"{0}_base64\" padded Base64, and \"{0}_frame\" "
                            "the number of a frame that nothing else uses",
                            name));
  }
  return bytes;
}

std::string_view WithoutEncoding(std::string_view member) {
  for (const std::string_view suffix : {"_base64", "_frame"}) {
    if (member.ends_with(suffix)) return member.substr(0, member.size() - suffix.size());
  }
  return member;
}

}  // namespace eddy::server
