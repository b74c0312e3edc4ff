#include "server/api/http/http_request_id.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <ranges>
#include <string>

#include "base/hash.h"
#include "model/types/structures/number.h"
#include "wire/bodies/shared_request_id.h"

namespace eddy::server {

namespace {

struct RequestIdFields {
  std::string_view name;
  std::optional<uint64_t> seq, done, age;
};

std::optional<RequestIdFields> ParseRequestId(std::string_view text) {
  RequestIdFields fields{.name = text.substr(0, text.find(';'))};
  if (fields.name.empty()) return std::nullopt;
  for (const auto part : std::views::split(text, ';') | std::views::drop(1)) {
    std::string_view field(part.begin(), part.end());
    field.remove_prefix(std::min(field.find_first_not_of(' '), field.size()));
    std::optional<uint64_t>* number = nullptr;
    if (field.starts_with("seq=")) number = &fields.seq;
    if (field.starts_with("done=")) number = &fields.done;
    if (field.starts_with("age=")) number = &fields.age;
    if (number == nullptr || number->has_value()) return std::nullopt;
    const int64_t value = types::ParseInteger(field.substr(field.find('=') + 1)).value_or(-1);
    if (value < 0 || static_cast<uint64_t>(value) >= wire::kSharedNumberMax) return std::nullopt;
    *number = static_cast<uint64_t>(value);
  }
  if (fields.done && (!fields.seq || *fields.done > *fields.seq)) return std::nullopt;
  return fields;
}

}  // namespace

Result<HttpRequestId> HttpRequestId::Of(const HttpRequest& request, std::string_view user) {
  const std::string* const text = request.Header("x-eddy-request-id");
  HttpRequestId read;
  if (text == nullptr || request.method == HTTP_GET || request.method == HTTP_HEAD) return read;
  const auto fields = ParseRequestId(*text);
  if (!fields) {
    return Fail(Code::kInvalidArgument,
                "X-Eddy-Request-Id takes a unique text such as a UUID, and then optionally "
                "'; seq=N', '; done=N' (at most seq) and '; age=MILLISECONDS'");
  }
  if (!fields->seq) {
    // Otherwise a write that reuses a name by mistake would be acknowledged and not stored.
    const uint64_t content = Hash64(request.body, Hash64(request.target, unsigned{request.method}));
    return Named(fields->name, user, std::to_string(content), fields->age);
  }
  read = Named(fields->name, user, {}, fields->age);
  // The number 0 is that of the ids without one.
  read.id_.sequence = wire::SharedSequence(*fields->seq + 1);
  if (fields->done) read.done_below_ = wire::SharedSequence(*fields->done + 1);
  return read;
}

HttpRequestId HttpRequestId::Named(std::string_view name, std::string_view user,
                                   std::string_view content, std::optional<uint64_t> age_ms) {
  HttpRequestId named;
  named.id_ = {.client = Hash64(content, Hash64(name, Hash64(user))),
               .sequence = wire::SharedSequence(0)};
  if (age_ms) {
    const std::chrono::milliseconds age(
        static_cast<int64_t>(std::min(*age_ms, wire::kSharedNumberMax)));
    named.sent_ago_ = std::clamp(Duration(age), Duration(1), wire::kDeadlineMax);
  }
  return named;
}

void HttpRequestId::AddTo(wire::ClientRequest* request) const {
  if (id_.IsNone() || !request->IsWrite()) return;
  request->id = {Hash64(request->key, Hash64(request->bucket, id_.client)), id_.sequence};
  request->done_below = done_below_;
  request->sent_ago = sent_ago_;
}

}  // namespace eddy::server
