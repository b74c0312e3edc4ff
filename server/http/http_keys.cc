#include "server/http/http_keys.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "server/http/http_json.h"
#include "server/http/http_kv.h"

namespace eddy::server {

namespace {

// Cursors are places on the ring, as node/requests/key_page.h has them: 0 is the beginning, and any
// other the upper bits of a token, plus one.
constexpr unsigned kRingCursorBits = 52;
constexpr uint64_t kRingCursorMax = uint64_t{1} << kRingCursorBits;

uint64_t CursorOfKey(std::string_view bucket, std::string_view key) {
  return (ring::TokenOf(bucket, key).value >> (64 - kRingCursorBits)) + 1;
}

std::optional<uint64_t> NumberOf(std::string_view text, uint64_t least, uint64_t most) {
  uint64_t number = 0;
  const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failed != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return number >= least && number <= most ? std::optional(number) : std::nullopt;
}

wire::ClientRequest PageOf(const std::string& bucket, uint64_t cursor, size_t limit) {
  // The key means nothing, and must be there.
  return {.bucket = bucket,
          .key = "*",
          .action = wire::ListAction{.cursor = cursor, .limit = static_cast<uint32_t>(limit)}};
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
  if (!bucket) return wrong("in the bucket's name stands a '%' without two hex digits");
  const auto parameters = ReadQueryPairs(request, {"prefix", "after", "limit"});
  if (!parameters) return wrong(parameters.error().text);
  KeysWanted wanted{.bucket = *std::move(bucket), .prefix = {}};
  for (const auto& [parameter, text] : *parameters) {
    if (parameter == "prefix") {
      wanted.prefix = text;
    } else if (parameter == "after") {
      const auto after = NumberOf(text, 1, kRingCursorMax);
      if (!after) {
        return wrong(
            fmt::format("after={}: expected what 'next' says in the page before", Quoted(text)));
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
  if (const Status ok = wire::CheckRequest(PageOf(wanted.bucket, 0, 1)); !ok) {
    return std::unexpected(
        RefuseInJson(HttpStatusOf(ok.error().code), ok.error().text, ok.error().code));
  }
  return wanted;
}

std::vector<wire::ClientRequest> KeyWalk::Next(MonotonicTime now) {
  const bool has_read = !answers_.empty() && lists_.empty();
  Settle();
  const bool is_full = found_.size() >= wanted_.limit || found_bytes_ >= kBytesMax;
  if (refused_ || is_full) return {};
  const bool late = now >= until_;
  const bool enough = ended_ || found_.size() + keys_.size() >= wanted_.limit;
  // What was listed late is still read once, so that every page comes further.
  if (!keys_.empty() && (late ? !has_read : enough)) return ReadListed();
  if (ended_ || late) return {};
  return ListParts();
}

std::vector<wire::ClientRequest> KeyWalk::ListParts() {
  // A part that has no more in it costs nothing but the question, and so they are asked together.
  const unsigned bits_below = kRingCursorBits - partition_bits_;
  uint64_t part = cursor_ == 0 ? 0 : (cursor_ - 1) >> bits_below;
  lists_ = {cursor_};
  while (lists_.size() < parts_ && ++part < uint64_t{1} << partition_bits_) {
    lists_.push_back((part << bits_below) + 1);
  }
  // Records of other buckets count, too, so the looks after the first one are wide.
  const bool is_first = parts_ == 1 && wanted_.prefix.empty();
  const size_t limit =
      is_first ? std::max(wanted_.limit, KeysWanted::kLimitDefault) : wire::kListLimitMax;
  parts_ = std::min(2 * parts_, kPartsMax);
  std::vector<wire::ClientRequest> requests;
  for (const uint64_t cursor : lists_) requests.push_back(PageOf(wanted_.bucket, cursor, limit));
  answers_.assign(requests.size(), {});
  return requests;
}

std::vector<wire::ClientRequest> KeyWalk::ReadListed() {
  std::vector<wire::ClientRequest> requests;
  const size_t count = std::min({keys_.size(), kReadsMax, wanted_.limit - found_.size()});
  for (size_t i = 0; i < count; ++i) {
    requests.push_back({.bucket = wanted_.bucket,
                        .key = keys_[i],
                        .action = wire::GetAction{.all_siblings = true, .values = false}});
  }
  lists_.clear();
  answers_.assign(count, {});
  return requests;
}

void KeyWalk::Take(size_t place, const wire::ClientReply& reply) { answers_[place] = reply; }

void KeyWalk::Settle() {
  const auto refused = std::ranges::find_if(
      answers_, [](const wire::ClientReply& answer) { return answer.error.has_value(); });
  if (refused != answers_.end()) {
    refused_ = std::move(*refused);
  } else if (!lists_.empty()) {
    SettleLists();
  } else {
    SettleReads();
  }
  answers_.clear();
}

void KeyWalk::SettleLists() {
  // As far as they follow each other: a part with more than a page is gone on with first.
  for (size_t i = 0; i < answers_.size() && !ended_ && cursor_ == lists_[i]; ++i) {
    types::ReplyReader reader(answers_[i].result);
    reader.Next();
    const auto next = reader.Next();
    while (const auto key = reader.Next()) {
      if (key->text.starts_with(wanted_.prefix)) keys_.emplace_back(key->text);
    }
    cursor_ = next ? static_cast<uint64_t>(next->number) : 0;
    ended_ = cursor_ == 0;
  }
}

void KeyWalk::SettleReads() {
  for (const wire::ClientReply& answer : answers_) {
    std::string key = std::move(keys_.front());
    keys_.pop_front();
    if (answer.siblings.empty()) continue;
    uint64_t bytes = 0;
    for (const wire::ShownSibling& sibling : answer.siblings) {
      bytes += sibling.left_out_bytes.value_or(sibling.value.size());
    }
    found_bytes_ += key.size();
    found_.push_back({std::move(key), answer.siblings.size(), bytes});
  }
}

HttpReply KeyWalk::Reply() const {
  if (refused_) return KvReply(*refused_, false, false, WallTime());
  nlohmann::ordered_json keys = nlohmann::ordered_json::array();
  for (const Found& found : found_) {
    nlohmann::ordered_json key;
    SetBytesInJson("key", found.key, &key);
    key["siblings"] = found.siblings;
    key["bytes"] = found.bytes;
    keys.push_back(std::move(key));
  }
  nlohmann::ordered_json page = {{"keys", std::move(keys)}};
  if (!keys_.empty()) {
    page["next"] = fmt::format("{}", CursorOfKey(wanted_.bucket, keys_.front()));
  } else if (!ended_) {
    page["next"] = fmt::format("{}", cursor_);
  }
  return JsonReply(200, page);
}

}  // namespace eddy::server
