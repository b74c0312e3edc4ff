#include "server/api/http/http_items.h"

#include <map>
#include <ranges>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "model/types/structures/number.h"
#include "server/api/dynamodb/requests/attribute_values.h"
#include "server/api/dynamodb/tables/item_requests.h"
#include "server/api/http/http_json.h"

namespace eddy::server {

namespace {

using dynamodb::JsonWriter;
using RangeParameters = std::map<std::string, std::string, std::less<>>;

constexpr std::string_view kTableInPath = "table:";

// What follows /kv/ or /changes/, decoded. Empty: it is another path, or is not percent-encoded.
std::vector<std::string> ItemPathParts(std::string_view path) {
  if (!path.starts_with("/kv/") && !path.starts_with("/changes/")) return {};
  std::vector<std::string> parts;
  for (const auto part : path.substr(path.find('/', 1) + 1) | std::views::split('/')) {
    std::optional<std::string> decoded = DecodePercent(std::string_view(part.begin(), part.end()));
    if (!decoded) return {};
    parts.push_back(*std::move(decoded));
  }
  return parts;
}

void WriteKeyValue(JsonWriter* out, std::string_view name, tables::Type type,
                   std::string_view value) {
  out->Name(name).BeginObject().Name(tables::NameOf(type));
  out->String(type == tables::Type::kBinary ? EncodeBase64(value, Base64::kStandard) : value);
  out->EndObject();
}

void WriteItemKey(JsonWriter* out, const tables::KeySchema& keys, std::string_view partition,
                  std::string_view sort) {
  out->BeginObject();
  WriteKeyValue(out, keys.partition.name, keys.partition.type, partition);
  if (keys.sort) WriteKeyValue(out, keys.sort->name, keys.sort->type, sort);
  out->EndObject();
}

void WriteKeyCondition(JsonWriter* out, const tables::KeyAttribute& partition,
                       const tables::KeyAttribute& sort, std::string_view value,
                       const RangeParameters& range) {
  const bool has_from = range.contains("from");
  const bool has_to = range.contains("to");
  out->Name("KeyConditionExpression")
      .String(has_from && has_to ? "#p = :p AND #s BETWEEN :from AND :to"
              : has_from         ? "#p = :p AND #s >= :from"
              : has_to           ? "#p = :p AND #s <= :to"
                                 : "#p = :p");
  out->Name("ExpressionAttributeNames").BeginObject().Name("#p").String(partition.name);
  if (has_from || has_to) out->Name("#s").String(sort.name);
  out->EndObject().Name("ExpressionAttributeValues").BeginObject();
  WriteKeyValue(out, ":p", partition.type, value);
  if (has_from) WriteKeyValue(out, ":from", sort.type, range.at("from"));
  if (has_to) WriteKeyValue(out, ":to", sort.type, range.at("to"));
  out->EndObject();
}

Status WritePaging(JsonWriter* out, const tables::KeySchema& keys, std::string_view partition,
                   const RangeParameters& range) {
  for (const auto& [name, text] : range) {
    if (name == "after") {
      WriteItemKey(&out->Name("ExclusiveStartKey"), keys, partition, text);
    } else if (name == "reverse") {
      if (text != "true" && text != "false") {
        return Fail(Code::kInvalidArgument, "reverse must be true or false");
      }
      out->Name("ScanIndexForward").Boolean(text == "false");
    } else if (name == "limit") {
      const std::optional<int64_t> limit = types::ParseInteger(text);
      if (!limit) return Fail(Code::kInvalidArgument, "limit must be a number of items");
      out->Name("Limit").Integer(*limit);
    }
  }
  return {};
}

}  // namespace

std::optional<std::string> TableNameIn(std::string_view path) {
  if (path.find("/table") == std::string_view::npos) return std::nullopt;
  const std::vector<std::string> parts = ItemPathParts(path);
  if (parts.empty() || !parts.front().starts_with(kTableInPath)) return std::nullopt;
  return parts.front().substr(kTableInPath.size());
}

std::expected<ItemsCall, HttpReply> ReadItemsCall(const HttpRequest& request,
                                                  const insight::Table& table) {
  const auto wrong = [](std::string_view text) { return std::unexpected(RefuseInJson(400, text)); };
  if (request.method != HTTP_GET && request.method != HTTP_HEAD) {
    HttpReply reply = RefuseInJson(405, "write items with DynamoDB's API, on this port");
    reply.headers.emplace_back("Allow", "GET, HEAD");
    return std::unexpected(std::move(reply));
  }
  const std::vector<std::string> parts = ItemPathParts(request.path());
  const tables::KeySchema& keys = table.keys;
  if (parts.size() < 2 || parts.size() > (keys.sort ? 3U : 2U)) {
    return wrong(fmt::format("the path is /kv/table:{}/PARTITION{}, percent-encoded", table.name,
                             keys.sort ? "[/SORT]" : ""));
  }
  const bool is_range = keys.sort && parts.size() == 2;
  const auto pairs = is_range ? ReadQueryPairs(request, {"from", "to", "reverse", "after", "limit"})
                              : ReadQueryPairs(request, {});
  if (!pairs) return wrong(pairs.error().text);
  JsonWriter out;
  out.BeginObject().Name("TableName").String(table.name);
  if (is_range) {
    const RangeParameters range(pairs->begin(), pairs->end());
    WriteKeyCondition(&out, keys.partition, *keys.sort, parts[1], range);
    if (Status ok = WritePaging(&out, keys, parts[1], range); !ok) return wrong(ok.error().text);
  } else {
    WriteItemKey(&out.Name("Key"), keys, parts[1], parts.back());
  }
  return ItemsCall{is_range ? "Query" : "GetItem", out.EndObject().Take()};
}

HttpReply ItemsReply(dynamodb::Reply reply) {
  if (reply.status == 200 && reply.body == "{}") {
    return JsonReply(404, ErrorObject("not-found", "the table has no item with this key"));
  }
  if (reply.status == 200) {
    return {.type = kJsonType,
            .body = std::move(reply.body),
            .headers = {{"Cache-Control", "no-store"}}};
  }
  const auto error = nlohmann::ordered_json::parse(reply.body);
  const std::string type = error.value("__type", "");
  const Code code = reply.status != 400                       ? Code::kUnavailable
                    : type.ends_with("AccessDeniedException") ? Code::kDenied
                    : type.ends_with("ThrottlingException")   ? Code::kBusy
                                                              : Code::kInvalidArgument;
  return RefuseInJson(HttpStatusOf(code), error.value("message", error.value("Message", "")), code);
}

std::string ItemEventData(const insight::Table& table, std::string_view key,
                          const wire::ClientReply& reply) {
  JsonWriter out;
  WriteAttributes(&out.BeginObject().Name("Key"), tables::AttributesOf(table.keys, key));
  if (const tables::Value item = StoredItemIn(reply).item()) {
    WriteAttributes(&out.Name("Item"), item.encoded());
  } else {
    out.Name("Item").Raw("null");
  }
  return out.EndObject().Take();
}

}  // namespace eddy::server
