#include "server/api/http/data/batch_call.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "server/api/http/data/shown_key.h"
#include "server/api/http/http_json.h"
#include "server/insight/keys/metadata_json.h"
#include "wire/context_token.h"

namespace eddy::server {

namespace {

using BatchJson = nlohmann::ordered_json;

// The batch gives these for all its operations, and an operation may override them.
constexpr auto kBatchOptions =
    std::to_array<std::string_view>({"r", "pr", "w", "pw", "n", "sloppy", "timeout"});

bool IsAmong(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, name) != names.end();
}

std::unexpected<Error> WrongMember(std::string_view name, std::string_view expected) {
  return Fail(Code::kInvalidArgument, fmt::format("\"{}\" is {}", name, expected));
}

Status ReadOptionMember(const std::string& name, const BatchJson& value, KvParameters* parameters) {
  if (value.is_structured()) return WrongMember(name, "a string, a number, true or false");
  return ReadKvParameter(name, value.is_string() ? value.get<std::string>() : value.dump(),
                         parameters);
}

Status ReadPutMember(const std::string& name, const BatchJson& value, KvRequest* kv) {
  if (name == "ttl_ms" || name == "expires_at_ms") {
    if (!value.is_number_integer() || value.get<int64_t>() <= 0)
      return WrongMember(name, "a whole number above 0");
    if (name == "ttl_ms") return ReadKvParameter("ttl", value.dump() + "ms", &kv->parameters);
    kv->expires_at_ms = value.get<int64_t>();
  } else if (name == "index") {
    lattice::Metadata::Fields fields;
    if (!insight::ReadTerms(value, &fields))
      return WrongMember(name, "an object with a term, or a list of terms, for each index");
    kv->parameters.terms = std::move(fields.terms);
  } else if (name == "content_type") {
    if (!value.is_string()) return WrongMember(name, "a string");
    kv->metadata.content_type = value.get<std::string>();
    kv->parameters.metadata = true;
  } else {
    if (!value.is_object() || !std::ranges::all_of(value, &BatchJson::is_string))
      return WrongMember(name, "an object of strings");
    for (const auto& [entry, text] : value.items())
      kv->metadata.entries[entry] = text.get<std::string>();
    kv->parameters.metadata = true;
  }
  return {};
}

// Reads all members but those with bytes.
Status ReadOperationMembers(const BatchJson& operation, KvRequest* kv) {
  const bool is_get = kv->method == HTTP_GET;
  std::optional<std::string> match;
  std::optional<std::string> none_match;
  for (const auto& [name, value] : operation.get_ref<const BatchJson::object_t&>()) {
    const std::string_view bare = WithoutEncoding(name);
    Status read;
    if (name == "op" || IsAmong(bare, {"key", "sort", "bucket"}) ||
        (bare == "value" && kv->method == HTTP_PUT))
      continue;
    if (std::ranges::count(kBatchOptions, name) > 0 ||
        (is_get && IsAmong(name, {"all", "values", "dot"}))) {
      read = ReadOptionMember(name, value, &kv->parameters);
    } else if (is_get && name == "for_update") {
      if (!value.is_boolean()) return WrongMember(name, "true or false");
      kv->for_update = value.get<bool>();
    } else if (kv->method == HTTP_PUT &&
               IsAmong(name, {"ttl_ms", "expires_at_ms", "index", "content_type", "metadata"})) {
      read = ReadPutMember(name, value, kv);
    } else if (is_get || !IsAmong(name, {"context", "if_match", "if_none_match"})) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format("a {} does not take {}", operation["op"].get<std::string>(), Quoted(name)));
    } else if (!value.is_string()) {
      return WrongMember(name, "a string");
    } else if (name != "context") {
      (name == "if_match" ? match : none_match) = value.get<std::string>();
    }
    if (!read) return read;
  }
  auto conditions = HttpConditions::OfVersions(std::move(match), std::move(none_match));
  if (!conditions) return std::unexpected(conditions.error());
  kv->conditions = *std::move(conditions);
  return {};
}

// `kv`: what the batch says of all its operations.
Result<KvRequest> ReadOperation(const BatchJson& operation, KvRequest kv,
                                RequestDocument* document) {
  const auto op = operation.find("op");
  if (op == operation.end() || (*op != "get" && *op != "put" && *op != "delete")) {
    return Fail(Code::kInvalidArgument,
                "an operation is an object whose \"op\" is get, put or delete");
  }
  kv.method = *op == "get" ? HTTP_GET : *op == "put" ? HTTP_PUT : HTTP_DELETE;
  if (Status ok = ReadOperationMembers(operation, &kv); !ok) return std::unexpected(ok.error());
  auto bucket = document->TakeBytes(operation, "bucket");
  auto key = document->TakeBytes(operation, "key");
  auto sort = document->TakeBytes(operation, "sort");
  auto value = document->TakeBytes(operation, "value");
  for (const auto* bytes : {&bucket, &key, &sort, &value}) {
    if (!*bytes) return std::unexpected(bytes->error());
  }
  if (*bucket) kv.bucket = **std::move(bucket);
  if (kv.bucket.empty() || !*key || (kv.method == HTTP_PUT && !*value)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("it lacks its \"{}\"", kv.bucket.empty() ? "bucket"
                                                   : !*key           ? "key"
                                                                     : "value"));
  }
  kv.key = **std::move(key);
  kv.parameters.sort = *std::move(sort);
  if (*value) kv.value = **std::move(value);
  return kv;
}

Result<KvCall> CallOfOperation(const BatchJson& operation, KvRequest kv, WallTime now,
                               const TraitsOf& traits_of) {
  const BucketTraits traits = kv.method == HTTP_GET ? BucketTraits() : traits_of(kv.bucket);
  if (const auto text = operation.find("context"); text != operation.end()) {
    auto context = wire::ContextTokenFromText(text->get_ref<const std::string&>());
    if (!context) return std::unexpected(context.error());
    if (context->empty() && traits.is_linearizable) {
      return Fail(Code::kInvalidArgument,
                  "nothing written: the context is empty; pass that of a read, or leave it out to "
                  "write without a condition");
    }
    kv.context = *std::move(context);
  }
  return MakeKvCall(std::move(kv), now, traits);
}

Result<KvRequest> ReadBatchDefaults(RequestDocument* document) {
  KvRequest defaults;
  for (const auto& [name, value] : document->json().items()) {
    if (name == "operations" || WithoutEncoding(name) == "bucket") continue;
    if (std::ranges::count(kBatchOptions, name) == 0) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format("a batch has \"bucket\", \"operations\", quorums and \"timeout\", but not {}",
                      Quoted(name)));
    }
    if (Status ok = ReadOptionMember(name, value, &defaults.parameters); !ok)
      return std::unexpected(ok.error());
  }
  auto bucket = document->TakeBytes(document->json(), "bucket");
  if (!bucket) return std::unexpected(bucket.error());
  defaults.bucket = bucket->value_or("");
  return defaults;
}

Result<BatchCalls> ReadBatchCalls(RequestDocument* document, WallTime now,
                                  const TraitsOf& traits_of) {
  const auto defaults = ReadBatchDefaults(document);
  if (!defaults) return std::unexpected(defaults.error());
  const auto operations = document->json().find("operations");
  if (operations == document->json().end() || !operations->is_array())
    return WrongMember("operations", "a list of objects");
  if (operations->size() > kBatchOperationsMax) {
    return Fail(Code::kTooLarge,
                fmt::format("the batch has {} operations, and may have {}: split it",
                            operations->size(), kBatchOperationsMax));
  }
  BatchCalls calls;
  calls.reserve(operations->size());
  // The operations run side by side, so two on one key would have no order.
  std::set<std::pair<std::string_view, std::string_view>> keys;
  for (const BatchJson& operation : *operations) {
    auto kv = ReadOperation(operation, *defaults, document);
    if (!kv)
      return Fail(kv.error().code,
                  fmt::format("operation {}: {}", calls.size() + 1, kv.error().text));
    const auto& call =
        calls.emplace_back(CallOfOperation(operation, *std::move(kv), now, traits_of));
    if (call && !keys.emplace(call->request.key, call->request.bucket).second) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format(
              "operation {}: {} is in the batch twice; send the second operation in a later batch",
              calls.size(), DescribeKey(call->request.key)));
    }
  }
  return calls;
}

}  // namespace

std::expected<BatchCalls, HttpReply> ReadBatch(const HttpRequest& request, WallTime now,
                                               const TraitsOf& traits_of) {
  if (request.method != HTTP_POST) return std::unexpected(RefuseMethod("a batch", "POST"));
  if (!request.query().empty()) {
    return std::unexpected(RefuseInJson(400, "a batch has its options in its body"));
  }
  auto document = RequestDocument::Of(request);
  if (!document && document.error().code == Code::kUnsupported) {
    return std::unexpected(RefuseInJson(415, document.error().text));
  }
  auto calls =
      document ? ReadBatchCalls(&*document, now, traits_of) : std::unexpected(document.error());
  if (!calls)
    return std::unexpected(
        RefuseInJson({calls.error().code, "nothing done: " + calls.error().text}));
  return *std::move(calls);
}

std::string BatchResult(wire::ClientReply&& reply, KvReplyForm form, bool with_values, WallTime now,
                        ReplyDocument* document) {
  constexpr size_t kResultBytesUsual = 320;
  JsonWriter json;
  json.text()->reserve(kResultBytesUsual);
  json.BeginObject().Name("status");
  if (!reply.error && !form.is_write) {
    json.Integer(reply.siblings.empty() ? 404 : 200);
    WriteShownKey(reply, {.all = form.all, .with_values = with_values}, now, document, &json);
    if (reply.no_primary) json.Name("no_primary").Boolean(true);
    if (reply.is_blind) json.Name("blind").Boolean(true);
    return json.EndObject().Take();
  }
  const HttpReply single = KvReply(std::move(reply), std::move(form), now);
  json.Integer(single.status);
  if (!single.body.empty()) WriteJsonMembers(BatchJson::parse(single.body), &json);
  for (const auto& [name, value] : single.headers) {
    if (name == kContextHeader) json.Name("context").String(value);
    if (name == "ETag") json.Name("version").String(value.substr(1, value.size() - 2));
    if (name == kNoPrimaryHeader) json.Name("no_primary").Boolean(true);
  }
  return json.EndObject().Take();
}

}  // namespace eddy::server
