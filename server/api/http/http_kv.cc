#include "server/api/http/http_kv.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/collection.h"
#include "model/types/elements.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "server/api/http/http_changes.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_metadata.h"
#include "server/insight/keys/collection_json.h"
#include "server/insight/keys/key_version.h"
#include "server/insight/keys/metadata_json.h"
#include "storage/records/record_codec.h"
#include "wire/conditional_put.h"
#include "wire/context_token.h"
#include "wire/equal_siblings.h"
#include "wire/named_quorum.h"
#include "wire/outline.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;
using Refusal = std::unexpected<HttpReply>;

constexpr std::string_view kForm =
    "the path is /kv/BUCKET/KEY, percent-encoded; a key may contain '/'. GET /kv/BUCKET/ lists "
    "keys";

constexpr std::string_view kExpiryHeader = "X-Eddy-Expires-At-Ms";
// A header rather than a parameter, because a node of version 0.5 refuses an unknown parameter.
constexpr std::string_view kForUpdateHeader = "X-Eddy-For-Update";
constexpr std::string_view kNoPrimaryHeader = "X-Eddy-No-Primary";
constexpr std::string_view kBlindHeader = "X-Eddy-Blind";

// What a request may ask for behind the '?'; which of it, its method decides.
struct Parameters {
  std::optional<uint8_t> r, w, pr, pw, n;
  std::optional<bool> sloppy, all, values, metadata;
  std::optional<lattice::Dot> dot;
  std::optional<std::chrono::milliseconds> ttl, timeout;
  std::optional<std::string> wait;  // a version
};

std::vector<std::string> NamesFor(HttpMethod method) {
  switch (method) {
    case HTTP_PUT:
      return {"w", "pw", "n", "sloppy", "timeout", "ttl", "metadata"};
    case HTTP_DELETE:
      return {"w", "pw", "n", "sloppy", "timeout"};
    default:
      return {"r", "pr", "n", "sloppy", "timeout", "all", "values", "dot", "wait"};
  }
}

Status ReadCount(std::string_view name, std::string_view text, std::optional<uint8_t>* count) {
  uint8_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{}={}: expected a number of replicas, 0 to 255", name, text));
  }
  *count = number;
  return {};
}

Status ReadQuorumSize(std::string_view name, std::string_view text, std::optional<uint8_t>* size) {
  const auto parsed = wire::ParseQuorumSize(text);
  if (!parsed) {
    return Fail(Code::kInvalidArgument, fmt::format("{}={}: {}", name, text, parsed.error().text));
  }
  *size = *parsed;
  return {};
}

Status ReadFlag(std::string_view name, std::string_view text, std::optional<bool>* flag) {
  if (text != "true" && text != "false") {
    return Fail(Code::kInvalidArgument,
                fmt::format("{}={}: expected true or false", name, Quoted(text)));
  }
  *flag = text == "true";
  return {};
}

Status ReadTime(std::string_view name, std::string_view text,
                std::optional<std::chrono::milliseconds>* time) {
  const auto duration = ParseDuration(text);
  if (!duration) {
    return Fail(Code::kInvalidArgument, fmt::format("{}: {}", name, duration.error().text));
  }
  if (duration->count() == 0) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{}: the duration must be greater than zero", name));
  }
  *time = *duration;
  return {};
}

Status ReadParameter(std::string_view name, std::string_view text, Parameters* into) {
  if (name == "r") return ReadQuorumSize(name, text, &into->r);
  if (name == "w") return ReadQuorumSize(name, text, &into->w);
  if (name == "pr") return ReadQuorumSize(name, text, &into->pr);
  if (name == "pw") return ReadQuorumSize(name, text, &into->pw);
  if (name == "n") return ReadCount(name, text, &into->n);
  if (name == "sloppy") return ReadFlag(name, text, &into->sloppy);
  if (name == "all") return ReadFlag(name, text, &into->all);
  if (name == "values") return ReadFlag(name, text, &into->values);
  if (name == "metadata") return ReadFlag(name, text, &into->metadata);
  if (name == "wait") {
    into->wait = text;
    return {};
  }
  if (name == "dot") {
    const auto dot = lattice::DotFromText(text);
    if (!dot) return std::unexpected(dot.error());
    into->dot = *dot;
    return {};
  }
  return ReadTime(name, text, name == "ttl" ? &into->ttl : &into->timeout);
}

Result<Parameters> ReadParameters(const HttpRequest& request) {
  if (request.query().empty()) return Parameters();
  const auto pairs = ReadQueryPairs(request, NamesFor(request.method));
  if (!pairs) return std::unexpected(pairs.error());
  Parameters parameters;
  for (const auto& [name, text] : *pairs) {
    if (Status ok = ReadParameter(name, text, &parameters); !ok) {
      return std::unexpected(ok.error());
    }
  }
  return parameters;
}

// Headers that change what a request means, in a way that is not done here: to leave them aside
// would do something else than was asked for. Of Range and If-Modified-Since HTTP has them left
// aside where there are no ranges or dates: the answer is then the whole value.
std::optional<HttpReply> RefuseHeaders(const HttpRequest& request) {
  for (const char* name : {"if-unmodified-since", "content-range"}) {
    if (request.Header(name) == nullptr) continue;
    return RefuseInJson(501,
                        fmt::format("{} is not supported: If-Match takes the ETag of what you have "
                                    "read, and a value is written whole",
                                    name),
                        Code::kUnsupported);
  }
  const std::string* coding = request.Header("content-encoding");
  if (request.method == HTTP_PUT && coding != nullptr && WithoutParameters(*coding) != "identity") {
    return RefuseInJson(
        415, "Content-Encoding is not supported, because Eddy stores only the bytes of a value",
        Code::kUnsupported);
  }
  return std::nullopt;
}

// Null where there is none. `name` as it is shown; headers are kept in small letters.
Result<const std::string*> ReadOnce(const HttpRequest& request, std::string_view name) {
  const std::string* value = nullptr;
  size_t count = 0;
  for (const auto& header : request.headers) {
    if (!WordIs(header.first, name)) continue;
    value = &header.second;
    ++count;
  }
  if (count > 1) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is given {} times: pass that of one reply", name, count));
  }
  return value;
}

Result<std::string> ReadContext(const HttpRequest& request) {
  const auto context = ReadOnce(request, kContextHeader);
  if (!context) return std::unexpected(context.error());
  if (*context == nullptr) return std::string();
  return wire::ContextTokenFromText(**context);
}

// `w`: that of the put that follows, if the header names it.
Result<bool> ReadForUpdate(const HttpRequest& request, std::optional<uint8_t>* w) {
  const std::string* const text = request.Header("x-eddy-for-update");
  if (text == nullptr) return false;
  if (text->starts_with("w=")) {
    if (Status ok = ReadQuorumSize("w", text->substr(2), w); !ok)
      return std::unexpected(ok.error());
    return true;
  }
  std::optional<bool> flag;
  if (Status ok = ReadFlag(kForUpdateHeader, *text, &flag); !ok) return std::unexpected(ok.error());
  return *flag;
}

// When the value of a PUT expires.
struct PutExpiry {
  WallTime at = lattice::Sibling::kNever;  // kNever: as the bucket says
  std::chrono::milliseconds ttl{0};        // zero: `at` does not count from now
};

// The header wins over the parameter, so that a client can send both: version 0.5 ignores it.
Result<PutExpiry> ReadPutExpiry(const HttpRequest& request, const Parameters& parameters,
                                WallTime now) {
  const auto header = ReadOnce(request, kExpiryHeader);
  if (!header) return std::unexpected(header.error());
  if (*header == nullptr) {
    return parameters.ttl ? PutExpiry{now + *parameters.ttl, *parameters.ttl} : PutExpiry{};
  }
  const auto ms = types::ParseInteger(**header);
  if (request.method != HTTP_PUT || !ms || *ms <= 0) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is for PUT, and takes a time in Unix milliseconds", kExpiryHeader));
  }
  return PutExpiry{.at = WallTime(std::chrono::milliseconds(*ms))};
}

// Notes in the call which session it is in, if any.
Status ReadSession(const HttpRequest& request, KvCall* call) {
  const auto given = ReadOnce(request, kSessionHeader);
  if (!given) return std::unexpected(given.error());
  if (*given == nullptr) return {};
  auto token = **given == kNewSession ? Result<wire::SessionToken>(wire::SessionToken())
                                      : wire::SessionToken::FromText(**given);
  if (!token) return std::unexpected(token.error());
  call->request.seen = token->SeenOf(call->request.bucket, call->request.key);
  call->session = KvSession{*std::move(token), call->request.bucket, call->request.key};
  return {};
}

bool ShowsCollection(const wire::ClientReply& reply) {
  return !reply.result.empty() && !reply.siblings.empty() &&
         reply.siblings.front().left_out_bytes.has_value();
}

// nullopt: it has expired since the node has answered.
std::optional<types::Collection> ReadCollection(const wire::ClientReply& reply, WallTime now) {
  const auto record = storage::DecodeRecord(reply.result);
  if (!record) return std::nullopt;
  const types::Elements key(*record, reply.ReadTimeOr(now));
  if (key.type() == types::Type::kNone || key.type() == types::Type::kString) return std::nullopt;
  return types::CollectionOf(key);
}

Json SiblingObject(const wire::ShownSibling& sibling, WallTime expires_at, bool with_value) {
  Json object = {
      {"dot", lattice::DotToText(sibling.dot)},
      {"written_ms", sibling.timestamp.wall().time_since_epoch().count()},
      {"bytes", sibling.left_out_bytes.value_or(sibling.value.size())},
  };
  if (expires_at != lattice::Sibling::kNever) {
    object["expires_at_ms"] = expires_at.time_since_epoch().count();
  }
  insight::SetMetadata(sibling.metadata, &object);
  if (!with_value || sibling.left_out_bytes) return object;
  SetBytesInJson("value", sibling.value, &object);
  return object;
}

void SetKeyState(const wire::ClientReply& reply, WallTime now, Json* object) {
  (*object)["context"] = wire::ContextTokenToText(reply.context);
  if (const std::string version = ShownVersionOf(reply, now); !version.empty()) {
    (*object)["version"] = version;
  }
  (*object)["needed"] = reply.needed;
  (*object)["answered"] = reply.answered;
}

void SetSiblings(const wire::ClientReply& reply, bool with_values, WallTime now, Json* object) {
  SetKeyState(reply, now, object);
  Json siblings = Json::array();
  for (const wire::ShownSibling& sibling : reply.siblings) {
    siblings.push_back(SiblingObject(sibling, sibling.expires_at, with_values));
  }
  (*object)["siblings"] = std::move(siblings);
}

HttpReply ErrorReply(const wire::ClientReply& reply) {
  Json object = ErrorObject(CodeName(reply.error->code), reply.error->text);
  if (reply.needed > 0) {
    object["needed"] = reply.needed;
    object["answered"] = reply.answered;
  }
  HttpReply answer = JsonReply(HttpStatusOf(reply.error->code), object);
  if (answer.status == 503) answer.headers.emplace_back("Retry-After", "1");
  return answer;
}

// As of the native protocol: what is more would keep the loop busy for too long.
bool FitOneReply(const wire::ClientReply& reply) {
  size_t bytes = 0;
  for (const wire::ShownSibling& sibling : reply.siblings) bytes += sibling.value.size();
  return bytes <= kRecordBytesMax;
}

void SetExpiry(WallTime expires_at, HttpReply* answer) {
  if (expires_at == lattice::Sibling::kNever) return;
  answer->headers.emplace_back(kExpiryHeader,
                               fmt::format("{}", expires_at.time_since_epoch().count()));
}

Json CollectionObject(const wire::ClientReply& reply, const types::Collection& collection,
                      WallTime now) {
  Json object;
  SetSiblings(reply, true, now, &object);
  Json& shown = object["siblings"].front();
  shown["type"] = types::NameOf(collection.type);
  shown["value"] = insight::ToJson(collection);
  return object;
}

HttpReply CollectionReply(const wire::ClientReply& reply, const types::Collection& collection,
                          bool all, WallTime now) {
  HttpReply answer;
  if (all) {
    answer = JsonReply(200, CollectionObject(reply, collection, now));
  } else {
    answer = JsonReply(200, insight::ToJson(collection));
    answer.headers.emplace_back("X-Content-Type-Options", "nosniff");
    SetExpiry(reply.siblings.front().expires_at, &answer);
  }
  answer.headers.emplace_back("X-Eddy-Type", types::NameOf(collection.type));
  return answer;
}

HttpReply AbsentReply(const wire::ClientReply& reply, WallTime now) {
  Json object = ErrorObject("not-found", reply.is_blind
                                             ? "the nodes that answered hold nothing under this key"
                                             : "nothing is stored under this key");
  SetSiblings(reply, true, now, &object);
  return JsonReply(404, object);
}

HttpReply ConflictReply(const wire::ClientReply& reply, std::span<const wire::DistinctValue> values,
                        WallTime now) {
  const bool fit = FitOneReply(reply);
  Json object = ErrorObject(
      "siblings",
      fmt::format(
          "there are {} values, written concurrently: replace them by a PUT with this {}{}",
          values.size(), kContextHeader,
          fit ? "" : "; they are too large for one reply, so read them one by one (?dot=)"));
  SetKeyState(reply, now, &object);
  Json& siblings = object["siblings"];
  for (const wire::DistinctValue& value : values) {
    siblings.push_back(SiblingObject(reply.siblings[value.index], value.expires_at, fit));
  }
  return JsonReply(409, object);
}

// Without a body if the value was left out.
HttpReply ValueReply(const wire::ShownSibling& value, WallTime expires_at) {
  HttpReply answer{.body = value.value,
                   .headers = {{"Accept-Ranges", "none"}, {"Cache-Control", "no-store"}}};
  AddValueHeaders(value.metadata, &answer);
  answer.headers.emplace_back("Content-Length",
                              std::to_string(value.left_out_bytes.value_or(value.value.size())));
  SetExpiry(expires_at, &answer);
  return answer;
}

// The status and headers of ReadReply. The length of JSON is not known without the values.
HttpReply OutlinedReply(const wire::ClientReply& reply, bool all) {
  const wire::Outline outline = wire::Outline::Decode(reply.result);
  const WallTime expires_at =
      std::ranges::max_element(reply.siblings, {}, &wire::ShownSibling::expires_at)->expires_at;
  if (!all && !outline.has_conflict && outline.collection.empty()) {
    return ValueReply(reply.siblings.front(), expires_at);
  }
  HttpReply answer = JsonReply(outline.has_conflict && !all ? 409 : 200, Json::object());
  answer.headers.emplace_back("Content-Type", std::exchange(answer.type, {}));
  if (outline.collection.empty()) return answer;
  if (!all) SetExpiry(expires_at, &answer);
  answer.headers.emplace_back("X-Eddy-Type", outline.collection);
  return answer;
}

HttpReply ReadReply(const wire::ClientReply& reply, bool all, WallTime now) {
  if (reply.is_outline && !reply.siblings.empty()) return OutlinedReply(reply, all);
  if (reply.result.size() > kRecordBytesMax) {
    return RefuseInJson(HttpStatusOf(Code::kTooLarge),
                        fmt::format("the key has {} bytes, more than a reply can hold: read parts "
                                    "of it with Redis commands",
                                    reply.result.size()),
                        Code::kTooLarge);
  }
  if (ShowsCollection(reply)) {
    const auto collection = ReadCollection(reply, now);
    return collection ? CollectionReply(reply, *collection, all, now)
                      : AbsentReply({.context = reply.context}, now);
  }
  if (reply.siblings.empty()) return AbsentReply(reply, now);
  if (all && !FitOneReply(reply)) {
    Json object =
        ErrorObject(CodeName(Code::kTooLarge),
                    fmt::format("there are {} values, together more than a reply can hold: read "
                                "them one by one (?dot=), and replace them by a PUT with this {}",
                                reply.siblings.size(), kContextHeader));
    SetSiblings(reply, false, now, &object);
    return JsonReply(HttpStatusOf(Code::kTooLarge), object);
  }
  if (all) {
    Json object;
    SetSiblings(reply, true, now, &object);
    return JsonReply(200, object);
  }
  const std::vector<wire::DistinctValue> values = wire::DistinctValues(reply.siblings);
  if (values.size() > 1) return ConflictReply(reply, values, now);
  return ValueReply(reply.siblings[values.front().index], values.front().expires_at);
}

wire::EditAction ConditionalDelete(const HttpConditions& conditions) {
  const std::vector<std::string> tests = conditions.Words();
  std::vector<std::string_view> words = {"EDDY.DELIF"};
  words.insert(words.end(), tests.begin(), tests.end());
  return {.words = PackWords(words)};
}

// So that values which the client will not get stay at the key's replicas.
void AllowOutline(HttpMethod method, KvCall* call) {
  auto& get = std::get<wire::GetAction>(call->request.action);
  get.wants_outline = method == HTTP_HEAD;
  if (!call->all) get.known_versions = call->conditions.KnownVersions();
  if (call->wait_while) get.known_versions.push_back(*call->wait_while);
}

std::pair<std::string_view, std::string> TagOf(std::string_view version) {
  return {"ETag", std::string("\"").append(version).append("\"")};
}

HttpReply NotAsWanted(std::string_view version) {
  HttpReply refusal = RefuseInJson(
      412,
      fmt::format("the condition does not hold: {}",
                  version.empty() ? "there is no such key"
                                  : fmt::format("the key has the version {}", version)),
      Code::kConflict);
  if (!version.empty()) refusal.headers.push_back(TagOf(version));
  return refusal;
}

// To a write with conditions (model/types/commands/conditional.cc).
HttpReply ConditionalReply(const wire::ClientReply& reply) {
  const auto said = types::ReplyReader(reply.result).Next();
  if (!said || said->kind == types::ReplyKind::kError) {
    return RefuseInJson(400, said ? said->text : "the node's reply is empty",
                        Code::kInvalidArgument);
  }
  if (said->kind != types::ReplyKind::kStatus) return NotAsWanted(said->text);
  HttpReply answer{.status = 204};
  if (!said->text.empty()) answer.headers.push_back(TagOf(said->text));
  return answer;
}

// Names the version that a read shows, or says only that it is, or is not, the one that was named.
void SetVersion(const std::string& version, bool all, const HttpConditions& conditions,
                HttpReply* answer) {
  const bool is_known = answer->status == 404 || (answer->status == 200 && !version.empty());
  if (!is_known) return;
  const auto instead = conditions.Judge(version);
  if (instead == 412) {
    *answer = NotAsWanted(version);
  } else if (instead && !all) {
    *answer = HttpReply{.status = *instead, .headers = {{"Cache-Control", "no-store"}}};
  }
  if (answer->status == 412 || version.empty()) return;
  // The list of siblings is another text, under the same name.
  if (!all) answer->headers.push_back(TagOf(version));
}

}  // namespace

std::string ShownVersionOf(const wire::ClientReply& reply, WallTime now) {
  if (reply.is_outline) return wire::Outline::Decode(reply.result).version;
  const auto record =
      reply.result.empty() ? std::nullopt : std::optional(storage::DecodeRecord(reply.result));
  return insight::ShownVersion(reply, record && *record ? &**record : nullptr, now);
}

Json ShownJson(const wire::ClientReply& reply, WallTime now, size_t bytes_max) {
  size_t bytes = reply.result.size();
  for (const wire::ShownSibling& sibling : reply.siblings) bytes += sibling.value.size();
  Json object = Json::object();
  if (bytes <= bytes_max && ShowsCollection(reply)) {
    if (const auto collection = ReadCollection(reply, now)) {
      object = CollectionObject(reply, *collection, now);
    } else {
      SetSiblings({.context = reply.context}, true, now, &object);
    }
  } else {
    SetSiblings(reply, bytes <= bytes_max, now, &object);
  }
  // Of whoever reads for himself.
  object.erase("needed");
  object.erase("answered");
  return object;
}

bool IsKvPath(std::string_view path) { return path == "/kv" || path.starts_with(kKvPrefix); }

std::expected<KvCall, HttpReply> ReadKvCall(
    HttpRequest request, WallTime now,
    const std::function<bool(std::string_view bucket)>& keeps_metadata) {
  const bool is_read = request.method == HTTP_GET || request.method == HTTP_HEAD;
  if (!is_read && request.method != HTTP_PUT && request.method != HTTP_DELETE) {
    HttpReply reply = RefuseInJson(405, "a key takes GET, HEAD, PUT and DELETE");
    reply.headers.emplace_back("Allow", "GET, HEAD, PUT, DELETE");
    return Refusal(std::move(reply));
  }
  const std::string_view path = request.path();
  const std::string_view names = path.substr(std::min(path.size(), kKvPrefix.size()));
  const size_t slash = names.find('/');
  if (slash == std::string_view::npos) return Refusal(RefuseInJson(400, kForm));
  auto bucket = DecodePercent(names.substr(0, slash));
  auto key = DecodePercent(names.substr(slash + 1));
  if (!bucket || !key) {
    return Refusal(RefuseInJson(400, fmt::format("a '%' without two hex digits: {}", kForm)));
  }
  if (auto refusal = RefuseHeaders(request)) return Refusal(*std::move(refusal));
  const auto parameters = ReadParameters(request);
  if (!parameters) return Refusal(RefuseInJson(400, parameters.error().text));
  const auto expiry = ReadPutExpiry(request, *parameters, now);
  if (!expiry) return Refusal(RefuseInJson(400, expiry.error().text));
  auto conditions = HttpConditions::Of(request);
  if (!conditions) return Refusal(RefuseInJson(400, conditions.error().text));
  auto context = ReadContext(request);
  if (!context) return Refusal(RefuseInJson(400, context.error().text));
  if (is_read && !context->empty()) {
    return Refusal(RefuseInJson(
        400, fmt::format("{} is for PUT and DELETE: a GET gives one", kContextHeader)));
  }

  if (!is_read && !context->empty() && !conditions->empty()) {
    return Refusal(
        RefuseInJson(400, fmt::format("a condition and {}: give one of them", kContextHeader)));
  }

  KvCall call{.request = {.bucket = *std::move(bucket),
                          .key = *std::move(key),
                          .quorum = {.n = parameters->n,
                                     .r = parameters->r,
                                     .w = parameters->w,
                                     .pr = parameters->pr,
                                     .pw = parameters->pw,
                                     .sloppy = parameters->sloppy},
                          .deadline = parameters->timeout.value_or(std::chrono::milliseconds(0))},
              .all = parameters->all.value_or(false) || !parameters->values.value_or(true),
              .conditions = *std::move(conditions)};
  if (const Status ok = ReadSession(request, &call); !ok) {
    return Refusal(RefuseInJson(400, ok.error().text));
  }
  if (is_read) {
    const Result<bool> for_update = ReadForUpdate(request, &call.request.quorum.w);
    if (!for_update) return Refusal(RefuseInJson(400, for_update.error().text));
    call.request.action = wire::GetAction{.all_siblings = call.all,
                                          .values = parameters->values.value_or(true),
                                          .only = parameters->dot,
                                          .record = true,
                                          .for_update = *for_update};
  } else if (request.method == HTTP_DELETE && !call.conditions.empty()) {
    call.request.action = ConditionalDelete(call.conditions);
  } else if (request.method == HTTP_DELETE) {
    call.request.action = wire::DeleteAction{.context = *std::move(context)};
  } else {
    wire::PutAction put{.value = std::move(request.body),
                        .context = *std::move(context),
                        .expires_at = expiry->at,
                        .ttl = expiry->ttl};
    // Clients send a Content-Type unasked, so only the parameter makes it an error to drop it.
    if (parameters->metadata.value_or(keeps_metadata && keeps_metadata(call.request.bucket))) {
      put.metadata = MetadataIn(request);
    }
    if (const Status ok = put.metadata.Check(); !ok) {
      return Refusal(RefuseInJson(HttpStatusOf(ok.error().code), ok.error().text, ok.error().code));
    }
    if (call.conditions.empty()) {
      call.request.action = std::move(put);
    } else {
      call.request.action = wire::ConditionalPut(put, call.conditions.Words());
    }
  }
  if (parameters->wait) {
    // It says how long to wait for a change, and each read has its usual time.
    call.wait = std::min(parameters->timeout.value_or(KeyWait::kWaitDefault), KeyWait::kWaitMax);
    call.request.deadline = {};
    std::string_view version = *parameters->wait;
    const bool is_quoted = version.size() > 1 && version.starts_with('"') && version.ends_with('"');
    if (is_quoted) version = version.substr(1, version.size() - 2);
    const bool is_version =
        version.empty() || (version.size() == 16 &&
                            version.find_first_not_of("0123456789abcdef") == std::string::npos);
    if (!is_version || parameters->dot || !parameters->values.value_or(true)) {
      return Refusal(RefuseInJson(
          400, is_version
                   ? "wait is for reads of the whole key: leave dot and values out"
                   : "wait: expected the ETag of a read, or nothing where there was no key"));
    }
    call.wait_while = version;
  }
  if (is_read) AllowOutline(request.method, &call);
  if (const Status ok = wire::CheckRequest(call.request); !ok) {
    return Refusal(RefuseInJson(HttpStatusOf(ok.error().code), ok.error().text, ok.error().code));
  }
  return call;
}

HttpReply KvReply(const wire::ClientReply& reply, bool is_write, bool all, WallTime now,
                  const HttpConditions& conditions) {
  HttpReply answer;
  if (reply.error) {
    answer = ErrorReply(reply);
  } else if (is_write) {
    answer = conditions.empty() ? HttpReply{.status = 204} : ConditionalReply(reply);
  } else {
    answer = ReadReply(reply, all, now);
    SetVersion(ShownVersionOf(reply, now), all, conditions, &answer);
  }
  if (reply.error ? reply.error->reason == Reason::kNoPrimary : reply.no_primary) {
    answer.headers.emplace_back(kNoPrimaryHeader, "true");
  }
  if (reply.is_blind) answer.headers.emplace_back(kBlindHeader, "true");
  if (!reply.context.empty()) {
    answer.headers.emplace_back(kContextHeader, wire::ContextTokenToText(reply.context));
  }
  return answer;
}

void SetSession(const wire::ClientReply& reply, KvSession session, HttpReply* answer) {
  session.token.Note(session.bucket, session.key, reply.seen, reply.primaries);
  answer->headers.emplace_back(kSessionHeader, session.token.ToText());
}

}  // namespace eddy::server
