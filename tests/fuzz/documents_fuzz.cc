// The body of POST /batch, as JSON or in frames.
//
// Every value that is taken from it can be sent back in frames, and arrives unchanged.
#include <optional>
#include <string>

#include "base/check.h"
#include "server/api/http/data/frames.h"
#include "server/api/http/http_json.h"
#include "tests/fuzz/target.h"

namespace eddy::fuzz {

namespace {

server::HttpRequest RequestWithDocument(std::string_view body) {
  const std::string_view type = body.starts_with('{') ? server::kJsonType : server::kFramesType;
  return {.headers = {{"content-type", std::string(type)}}, .body = std::string(body)};
}

std::string DocumentInFrames(std::string_view value) {
  server::ReplyDocument document(/*has_frames=*/true);
  server::JsonWriter json;
  document.WriteValue(value, &json.BeginObject());
  return document.Finish(200, json.EndObject().Take()).body;
}

std::optional<std::string> ValueOfDocument(std::string_view body) {
  const server::HttpRequest request = RequestWithDocument(body);
  auto document = server::RequestDocument::Of(request);
  if (!document) return std::nullopt;
  return document->TakeBytes(document->json(), "value").value_or(std::nullopt);
}

bool RunDocument(std::string_view input) {
  const std::optional<std::string> value = ValueOfDocument(input);
  if (value) CHECK(ValueOfDocument(DocumentInFrames(*value)) == value);
  return value.has_value();
}

Inputs DocumentSeeds() {
  return {R"({"value": "text"})", R"({"key": "k", "value_base64": "AP8="})",
          DocumentInFrames("\xff binary"), DocumentInFrames("")};
}

}  // namespace

Target DocumentsTarget() {
  return {.name = "documents", .run = RunDocument, .seeds = DocumentSeeds};
}

}  // namespace eddy::fuzz
