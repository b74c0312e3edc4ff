#include "server/api/http/http_keys.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/text.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_kv.h"
#include "wire/named_quorum.h"

namespace eddy::server {

namespace {

std::optional<uint64_t> NumberOf(std::string_view text, uint64_t least, uint64_t most) {
  uint64_t number = 0;
  const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failed != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return number >= least && number <= most ? std::optional(number) : std::nullopt;
}

}  // namespace

bool IsKeyWalk(const HttpRequest& request) {
  const std::string_view path = request.path();
  const bool reads = request.method == HTTP_GET || request.method == HTTP_HEAD;
  return reads && path.starts_with(kKvPrefix) && path.size() > kKvPrefix.size() &&
         path.find('/', kKvPrefix.size()) == path.size() - 1;
}

std::expected<KeysWanted, HttpReply> ReadKeyWalk(const HttpRequest& request) {
  const auto wrong = [](std::string_view text) { return std::unexpected(RefuseInJson(400, text)); };
  std::string_view name = request.path().substr(kKvPrefix.size());
  name.remove_suffix(1);
  auto bucket = DecodePercent(name);
  if (!bucket) return wrong("the bucket's name has a '%' without two hex digits");
  if (IsOrderedBucket(*bucket)) {
    return std::unexpected(
        RefuseInJson(403, "this bucket holds a table; use DynamoDB's API", Code::kDenied));
  }
  const auto parameters = ReadQueryPairs(request, {"prefix", "after", "limit", "r"});
  if (!parameters) return wrong(parameters.error().text);
  KeysWanted wanted{.bucket = *std::move(bucket), .prefix = {}};
  for (const auto& [parameter, text] : *parameters) {
    if (parameter == "prefix") {
      wanted.prefix = text;
    } else if (parameter == "r") {
      const auto r = wire::ParseQuorumSize(text);
      if (!r) return wrong(fmt::format("r={}: {}", Quoted(text), r.error().text));
      wanted.r = *r;
    } else if (parameter == "after") {
      const auto after = NumberOf(text, 1, insight::CursorRange::kRingEnd - 1);
      if (!after) {
        return wrong(
            fmt::format("after={}: expected the 'next' of the previous page", Quoted(text)));
      }
      wanted.after = *after;
    } else {
      const auto limit = NumberOf(text, 1, KeysWanted::kLimitMax);
      if (!limit) {
        return wrong(fmt::format("limit={}: expected a number within 1 to {}", Quoted(text),
                                 KeysWanted::kLimitMax));
      }
      wanted.limit = *limit;
    }
  }
  const wire::ClientRequest list{
      .bucket = wanted.bucket, .key = "*", .action = wire::ListAction{.prefix = wanted.prefix}};
  if (const Status ok = wire::CheckRequest(list); !ok) {
    return std::unexpected(
        RefuseInJson(HttpStatusOf(ok.error().code), ok.error().text, ok.error().code));
  }
  return wanted;
}

HttpKeyPage::HttpKeyPage(KeysWanted wanted, unsigned partition_bits, MonotonicTime now)
    : until_(now + kTimeMax),
      walk_(
          {.bucket = std::move(wanted.bucket),
           .filter = std::move(wanted.may_show),
           .read = insight::KeyWalk::Read::kSiblings,
           .count = wanted.limit,
           .prefix = std::move(wanted.prefix),
           .quorum = {.r = wanted.r}},
          insight::KeyWalk::Partitions{.bits = partition_bits, .range = {.begin = wanted.after}}) {}

std::vector<wire::ClientRequest> HttpKeyPage::Next(MonotonicTime now) {
  if (!answers_.empty()) {
    const auto refused = std::ranges::find_if(
        answers_, [](const wire::ClientReply& answer) { return answer.error.has_value(); });
    if (refused != answers_.end()) {
      refused_ = std::move(*refused);
      return {};
    }
    walk_.Take(std::exchange(answers_, {}));
    for (insight::KeyWalk::Found& found : walk_.TakeFound()) {
      found_bytes_ += found.key.key.size();
      found_.push_back(std::move(found));
    }
    // What was listed late is still read once, so that every page comes further.
    if (std::exchange(late_, now >= until_) || found_bytes_ >= kBytesMax) return {};
    if (late_) walk_.StopListing();
  }
  std::vector<wire::ClientRequest> requests = walk_.Next();
  answers_.resize(requests.size());
  return requests;
}

HttpReply HttpKeyPage::Reply() const {
  if (refused_) return KvErrorReply(*refused_);
  nlohmann::ordered_json keys = nlohmann::ordered_json::array();
  for (const insight::KeyWalk::Found& found : found_) {
    nlohmann::ordered_json key;
    SetBytesInJson("key", found.key.key, &key);
    key["siblings"] = found.read.siblings.size();
    key["bytes"] = insight::ValueBytesOf(found.read);
    keys.push_back(std::move(key));
  }
  nlohmann::ordered_json page = {{"keys", std::move(keys)}};
  if (const auto next = walk_.cursor()) page["next"] = fmt::format("{}", *next);
  return JsonReply(200, page);
}

}  // namespace eddy::server
