#include "server/api/http/data/range_call.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "model/types/structures/number.h"
#include "server/api/http/data/frames.h"
#include "server/api/http/data/shown_key.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_kv.h"
#include "wire/context_token.h"
#include "wire/rows/row_page.h"

namespace eddy::server {

namespace {

using RangeKind = wire::RangeAction::Kind;

std::vector<std::string> RangeParameterNames(RangeKind kind) {
  std::vector<std::string> names = {"prefix", "from", "to", "after",  "reverse",
                                    "limit",  "r",    "pr", "sloppy", "timeout"};
  if (kind == RangeKind::kLookUp) names.emplace_back("term");
  if (kind == RangeKind::kDelete) names.insert(names.end(), {"all", "w", "pw"});
  if (kind != RangeKind::kDelete) names.emplace_back("values");
  return names;
}

// False: it is no parameter of the range itself.
Result<bool> ReadRangeParameter(std::string_view name, const std::string& text,
                                wire::RangeAction* action) {
  const auto wrong = [&](std::string_view expected) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{}={}: expected {}", name, Quoted(text), expected));
  };
  if (name == "prefix") {
    action->range.WithPrefix(text);
  } else if (name == "from") {
    action->range.AtLeast(text);
  } else if (name == "to") {
    action->range.AtMost(text);
  } else if (name == "term") {
    if (text.empty()) return wrong("a term");
    action->range.AtLeast(text);
    action->range.AtMost(text);
  } else if (name == "after") {
    const auto cursor =
        action->kind == RangeKind::kLookUp ? DecodeBase64(text, Base64::kUrl) : text;
    if (!cursor) return wrong("the 'next' of the previous page");
    action->after = *cursor;
  } else if (name == "reverse") {
    if (text != "true" && text != "false") return wrong("true or false");
    action->reverse = text == "true";
  } else if (name == "limit") {
    const int64_t limit = types::ParseInteger(text).value_or(0);
    if (limit < 1 || limit > wire::kListLimitMax)
      return wrong(fmt::format("a number within 1 to {}", wire::kListLimitMax));
    action->limit = static_cast<uint32_t>(limit);
  } else {
    return false;
  }
  return true;
}

Result<wire::ClientRequest> ReadRangeRequest(const HttpRequest& request, RangeKind kind) {
  auto names = ReadBucketAndKey(request.path());
  if (!names || names->second.empty()) {
    return Fail(Code::kInvalidArgument, kind == RangeKind::kLookUp
                                            ? "the path is /index/BUCKET/INDEX, percent-encoded"
                                            : "the path is /rows/BUCKET/KEY, percent-encoded");
  }
  const auto pairs = ReadQueryPairs(request, RangeParameterNames(kind));
  if (!pairs) return std::unexpected(pairs.error());
  wire::RangeAction action{.kind = kind};
  if (kind == RangeKind::kDelete) action.limit = wire::kListLimitMax;
  KvParameters parameters;
  for (const auto& [name, text] : *pairs) {
    const Result<bool> is_read = ReadRangeParameter(name, text, &action);
    if (!is_read) return std::unexpected(is_read.error());
    if (Status ok = *is_read ? Status() : ReadKvParameter(name, text, &parameters); !ok) {
      return std::unexpected(ok.error());
    }
  }
  // A variable that is empty by mistake must not delete everything.
  if (kind == RangeKind::kDelete && action.range.IsUnbounded() && !parameters.all.value_or(false)) {
    return Fail(Code::kInvalidArgument,
                "nothing deleted: give prefix, from or to, or all=true for all rows of the key");
  }
  action.values = parameters.values.value_or(true);
  auto call = RequestFor(std::move(names->first), names->second, parameters);
  if (!call) return call;
  call->action = std::move(action);
  if (Status ok = wire::CheckRequest(*call); !ok) return std::unexpected(ok.error());
  return call;
}

void WriteRowsOfPage(const wire::RowPage& page, RangeKind kind, WallTime now,
                     ReplyDocument* document, JsonWriter* json) {
  json->Name(kind == RangeKind::kLookUp ? "keys" : "rows").BeginArray();
  for (const wire::RowPage::Row& row : page.rows) {
    json->BeginObject();
    if (kind == RangeKind::kLookUp) {
      nlohmann::ordered_json names;
      names["term"] = row.term;
      SetKeyInJson(row.name, &names);
      WriteJsonMembers(names, json);
    } else {
      WriteJsonBytes("sort", RowKey::Parse(row.name).value_or(RowKey()).sort, json);
    }
    WriteShownKey(*row.read, {.with_values = ShownBytesOf(*row.read) <= kRecordBytesMax}, now,
                  document, json);
    json->EndObject();
  }
  json->EndArray();
}

}  // namespace

bool IsRangePath(std::string_view path) {
  return path.starts_with("/rows/") || path.starts_with("/index/");
}

std::expected<wire::ClientRequest, HttpReply> ReadRangeCall(HttpRequest request) {
  const bool is_of_index = request.path().starts_with("/index/");
  const bool deletes = request.method == HTTP_DELETE && !is_of_index;
  if (request.method != HTTP_GET && request.method != HTTP_HEAD && !deletes) {
    return std::unexpected(is_of_index ? RefuseMethod("an index", "GET, HEAD")
                                       : RefuseMethod("a range of rows", "GET, HEAD, DELETE"));
  }
  // Every bound is a user's text, in which libraries encode a space as '+'.
  const size_t query_at = request.path().size();
  for (size_t at = request.target.find('+', query_at); at != std::string::npos;
       at = request.target.find('+', at)) {
    request.target[at] = ' ';
  }
  auto call = ReadRangeRequest(request, is_of_index ? RangeKind::kLookUp
                                        : deletes   ? RangeKind::kDelete
                                                    : RangeKind::kRead);
  if (!call) return std::unexpected(RefuseInJson(call.error()));
  return *std::move(call);
}

HttpReply RangeReply(const wire::ClientReply& reply, RangeKind kind, bool has_frames,
                     WallTime now) {
  if (reply.error) return KvErrorReply(reply);
  const auto page = wire::RowPage::Decode(reply.result);
  if (!page) return RefuseInJson(page.error());
  ReplyDocument document(has_frames, reply.result.size());
  constexpr size_t kRowJsonBytesUsual = 256;
  JsonWriter json;
  json.text()->reserve(page->rows.size() * kRowJsonBytesUsual);
  json.BeginObject();
  if (kind == RangeKind::kDelete) {
    json.Name("deleted").Integer(static_cast<int64_t>(page->changed));
  } else {
    WriteRowsOfPage(*page, kind, now, &document, &json);
  }
  if (page->next && kind == RangeKind::kLookUp) {
    json.Name("next").String(EncodeBase64(*page->next, Base64::kUrl));
  } else if (page->next) {
    WriteJsonBytes("next", *page->next, &json);
  }
  json.Name("needed").Integer(reply.needed).Name("answered").Integer(reply.answered);
  return document.Finish(200, json.EndObject().Take());
}

}  // namespace eddy::server
