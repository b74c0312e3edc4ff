#include "server/api/http/http_kv.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/rows/row_key.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/collection.h"
#include "model/types/elements.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "server/api/http/data/frames.h"
#include "server/api/http/data/shown_key.h"
#include "server/api/http/http_changes.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_metadata.h"
#include "server/insight/keys/collection_json.h"
#include "server/insight/keys/key_version.h"
#include "server/insight/keys/metadata_json.h"
#include "storage/features/voted/voted.h"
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
// In March 1973. Every time in Unix seconds up to the year 5138 is less.
constexpr int64_t kExpiryMsMin = 100'000'000'000;
constexpr std::string_view kForUpdateHeader = "X-Eddy-For-Update";

std::vector<std::string> NamesFor(HttpMethod method) {
  switch (method) {
    case HTTP_PUT:
      return {"w", "pw", "n", "sloppy", "timeout", "ttl", "metadata", "sort", "index"};
    case HTTP_DELETE:
      return {"w", "pw", "n", "sloppy", "timeout", "sort"};
    default:
      return {"r", "pr", "n", "sloppy", "timeout", "all", "values", "dot", "wait", "sort"};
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

Result<KvParameters> ReadParameters(const HttpRequest& request) {
  if (request.query().empty()) return KvParameters();
  const auto pairs = ReadQueryPairs(request, NamesFor(request.method));
  if (!pairs) return std::unexpected(pairs.error());
  KvParameters parameters;
  for (const auto& [name, text] : *pairs) {
    if (Status ok = ReadKvParameter(name, text, &parameters); !ok) {
      return std::unexpected(ok.error());
    }
  }
  return parameters;
}

// A write with a misspelt X-Eddy-Context would have no condition. Programs pass the headers of a
// read on to a write, so those of replies are known too.
std::optional<HttpReply> RefuseUnknownHeader(const HttpRequest& request) {
  constexpr std::string_view kPrefix = "x-eddy-";
  constexpr auto kKnown = std::to_array<std::string_view>(
      {"context", "expires-at-ms", "request-id", "session", "blind", "for-update", "no-primary",
       "page", "reply", "request-ids", "type", "typed", "written-ms"});
  for (const auto& [name, value] : request.headers) {
    if (!name.starts_with(kPrefix)) continue;
    const std::string_view rest = std::string_view(name).substr(kPrefix.size());
    if (rest.starts_with("meta-") || std::ranges::find(kKnown, rest) != kKnown.end()) continue;
    return RefuseInJson(400, fmt::format("unknown header {}: a write takes X-Eddy-Context, "
                                         "-Expires-At-Ms, -Meta-NAME, -Request-Id and -Session",
                                         Quoted(name)));
  }
  return std::nullopt;
}

// Many languages read a missing header as empty text, and pass that on to the next write.
std::optional<HttpReply> RefuseEmptyCondition(const HttpRequest& request) {
  for (const auto& [name, value] : request.headers) {
    if (name != "x-eddy-context" && name != "if-match" && name != "if-none-match") continue;
    if (value.find_first_not_of(" \t,\"") != std::string::npos) continue;
    return RefuseInJson(400, fmt::format("nothing written: the header {} is empty; pass that of a "
                                         "read, or leave it out to write without a condition",
                                         name));
  }
  return std::nullopt;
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

Result<std::optional<int64_t>> ReadExpiryHeader(const HttpRequest& request) {
  const auto header = ReadOnce(request, kExpiryHeader);
  if (!header) return std::unexpected(header.error());
  if (*header == nullptr) return std::nullopt;
  const auto ms = types::ParseInteger(**header);
  if (request.method != HTTP_PUT || !ms || *ms <= 0) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is for PUT, and takes a time in Unix milliseconds", kExpiryHeader));
  }
  return ms;
}

// Notes in the call which session it is in, if any.
Status ReadSession(const HttpRequest& request, KvCall* call) {
  auto session = ReadSessionHeader(request);
  if (!session) return std::unexpected(session.error());
  std::optional<wire::SessionToken>& token = *session;
  if (!token) return {};
  call->request.seen = token->SeenOf(call->request.bucket, call->request.key);
  call->reply.session = KvSession{*std::move(token), call->request.bucket, call->request.key};
  return {};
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

// `object`: what the document begins with.
HttpReply ListReply(int status, const wire::ClientReply& reply, const ShownForm& form, WallTime now,
                    const Json& object) {
  ReplyDocument document(form.has_frames, form.with_values ? ShownBytesOf(reply) : 0);
  JsonWriter json;
  WriteJsonMembers(object, &json.BeginObject());
  WriteShownKey(reply, form, now, &document, &json);
  json.Name("needed").Integer(reply.needed).Name("answered").Integer(reply.answered);
  return document.Finish(status, json.EndObject().Take());
}

HttpReply CollectionReply(const wire::ClientReply& reply, const types::Collection& collection,
                          bool all, WallTime now) {
  HttpReply answer;
  if (all) {
    answer = ListReply(200, reply, {.all = true}, now, Json::object());
  } else {
    answer = JsonReply(200, insight::ToJson(collection));
    answer.headers.emplace_back("X-Content-Type-Options", "nosniff");
    SetExpiry(reply.siblings.front().expires_at, &answer);
  }
  answer.headers.emplace_back("X-Eddy-Type", types::NameOf(collection.type));
  return answer;
}

HttpReply AbsentReply(const wire::ClientReply& reply, WallTime now) {
  const Json object = ErrorObject(
      "not-found", reply.is_blind ? "the nodes that answered hold nothing under this key"
                                  : "nothing is stored under this key");
  return ListReply(404, reply, {}, now, object);
}

HttpReply ConflictReply(const wire::ClientReply& reply, size_t values, bool has_frames,
                        WallTime now) {
  const bool fit = FitOneReply(reply);
  const Json object = ErrorObject(
      "siblings",
      fmt::format(
          "there are {} values, written concurrently: replace them by a PUT with this {}{}", values,
          kContextHeader,
          fit ? "" : "; they are too large for one reply, so read them one by one (?dot=)"));
  return ListReply(409, reply, {.with_values = fit, .has_frames = has_frames}, now, object);
}

// Without a body if the value was left out.
HttpReply ValueReply(wire::ShownSibling&& value, WallTime expires_at) {
  HttpReply answer{.body = std::move(value.value),
                   .headers = {{"Accept-Ranges", "none"}, {"Cache-Control", "no-store"}}};
  AddValueHeaders(value.metadata, &answer);
  answer.headers.emplace_back("X-Eddy-Written-Ms",
                              std::to_string(value.timestamp.wall().time_since_epoch().count()));
  answer.headers.emplace_back("Content-Length",
                              std::to_string(value.left_out_bytes.value_or(answer.body.size())));
  SetExpiry(expires_at, &answer);
  return answer;
}

// The status and headers of ReadReply. The length of JSON is not known without the values.
HttpReply OutlinedReply(const wire::ClientReply& reply, bool all) {
  const wire::Outline outline = wire::Outline::Decode(reply.result);
  const WallTime expires_at =
      std::ranges::max_element(reply.siblings, {}, &wire::ShownSibling::expires_at)->expires_at;
  if (!all && !outline.has_conflict && outline.collection.empty()) {
    return ValueReply(wire::ShownSibling(reply.siblings.front()), expires_at);
  }
  HttpReply answer = JsonReply(outline.has_conflict && !all ? 409 : 200, Json::object());
  answer.headers.emplace_back("Content-Type", std::exchange(answer.type, {}));
  if (outline.collection.empty()) return answer;
  if (!all) SetExpiry(expires_at, &answer);
  answer.headers.emplace_back("X-Eddy-Type", outline.collection);
  return answer;
}

// Takes the value out of the reply, if that is to be the body.
HttpReply ReadReply(wire::ClientReply& reply, const KvReplyForm& form, WallTime now) {
  const bool all = form.all;
  if (reply.is_outline && !reply.siblings.empty()) return OutlinedReply(reply, all);
  if (reply.result.size() > kRecordBytesMax) {
    return RefuseInJson(HttpStatusOf(Code::kTooLarge),
                        fmt::format("the key has {} bytes, more than a reply can hold: read parts "
                                    "of it with Redis commands",
                                    reply.result.size()),
                        Code::kTooLarge);
  }
  if (ShowsCollection(reply) && !form.has_frames) {
    const auto collection = ShownCollection(reply, now);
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
    return ListReply(HttpStatusOf(Code::kTooLarge), reply, {.all = true, .with_values = false}, now,
                     std::move(object));
  }
  const auto values =
      all ? std::vector<wire::DistinctValue>() : wire::DistinctValues(reply.siblings);
  if (values.size() > 1) return ConflictReply(reply, values.size(), form.has_frames, now);
  if (all || form.has_frames) {
    return ListReply(200, reply, {.all = all, .has_frames = form.has_frames}, now, Json::object());
  }
  return ValueReply(std::move(reply.siblings[values.front().index]), values.front().expires_at);
}

wire::EditAction ConditionalDelete(const HttpConditions& conditions) {
  const std::vector<std::string> tests = conditions.Words();
  std::vector<std::string_view> words = {"EDDY.DELIF"};
  words.insert(words.end(), tests.begin(), tests.end());
  return {.words = PackWords(words)};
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
  if (!said->text.empty())
    answer.headers.push_back(TagOf(said->text.substr(0, said->text.find(' '))));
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

Result<wire::PutAction> PutOf(KvRequest* kv, bool keeps_metadata, WallTime now) {
  KvParameters& parameters = kv->parameters;
  wire::PutAction put{.value = std::move(kv->value), .context = std::move(kv->context)};
  if (kv->expires_at_ms && *kv->expires_at_ms < kExpiryMsMin) {
    return Fail(Code::kInvalidArgument,
                fmt::format("nothing written: an expiry is in Unix milliseconds, and {} is before "
                            "1974; multiply seconds by 1000, or give a time to live",
                            *kv->expires_at_ms));
  }
  if (kv->expires_at_ms) {
    put.expires_at = WallTime(std::chrono::milliseconds(*kv->expires_at_ms));
  } else if (parameters.ttl) {
    put.expires_at = now + *parameters.ttl;
    put.ttl = *parameters.ttl;
  }
  // Clients send a Content-Type unasked, so only the parameter makes it an error to drop it.
  if (!parameters.metadata.value_or(keeps_metadata)) kv->metadata = {};
  kv->metadata.terms = std::move(parameters.terms);
  put.metadata = lattice::Metadata(kv->metadata);
  if (const Status ok = put.metadata.Check(); !ok) return std::unexpected(ok.error());
  return put;
}

Status ReadWait(const KvParameters& parameters, KvCall* call) {
  // It says how long to wait for a change, and each read has its usual time.
  call->wait = std::min(parameters.timeout.value_or(KeyWait::kWaitDefault), KeyWait::kWaitMax);
  call->request.deadline = {};
  std::string_view version = *parameters.wait;
  if (version.starts_with("W/")) version.remove_prefix(2);
  const bool is_quoted = version.size() > 1 && version.starts_with('"') && version.ends_with('"');
  if (is_quoted) version = version.substr(1, version.size() - 2);
  if (!version.empty() && (version.size() != 16 ||
                           version.find_first_not_of("0123456789abcdef") != std::string::npos)) {
    return Fail(Code::kInvalidArgument,
                "wait: expected the ETag of a read, or nothing where there was no key");
  }
  if (parameters.dot || !parameters.values.value_or(true)) {
    return Fail(Code::kInvalidArgument,
                "wait is for reads of the whole key: leave dot and values out");
  }
  call->wait_while = version;
  return {};
}

wire::GetAction GetOf(const KvRequest& kv, const KvCall& call) {
  // With an outline, values that the client will not get stay at the key's replicas.
  wire::GetAction get{.all_siblings = call.reply.all,
                      .values = kv.parameters.values.value_or(true),
                      .only = kv.parameters.dot,
                      .record = true,
                      .for_update = kv.for_update,
                      .wants_outline = kv.method == HTTP_HEAD};
  if (!call.reply.all) get.known_versions = call.reply.conditions.KnownVersions();
  if (call.wait_while) get.known_versions.push_back(*call.wait_while);
  return get;
}

// Everything but the session, which needs the key's whole name.
Result<KvRequest> ReadKvRequest(HttpRequest* request) {
  auto names = ReadBucketAndKey(request->path());
  if (!names) return std::unexpected(names.error());
  auto parameters = ReadParameters(*request);
  if (!parameters) return std::unexpected(parameters.error());
  const auto expiry = ReadExpiryHeader(*request);
  if (!expiry) return std::unexpected(expiry.error());
  auto conditions = HttpConditions::Of(*request);
  if (!conditions) return std::unexpected(conditions.error());
  auto context = ReadContext(*request);
  if (!context) return std::unexpected(context.error());
  KvRequest kv{.method = request->method,
               .bucket = std::move(names->first),
               .key = std::move(names->second),
               .parameters = *std::move(parameters),
               .value = std::move(request->body),
               .context = *std::move(context),
               .expires_at_ms = *expiry,
               .conditions = *std::move(conditions)};
  if (kv.method == HTTP_PUT) kv.metadata = MetadataIn(*request);
  if (kv.method == HTTP_PUT || kv.method == HTTP_DELETE) return kv;
  const Result<bool> for_update = ReadForUpdate(*request, &kv.parameters.w);
  if (!for_update) return std::unexpected(for_update.error());
  kv.for_update = *for_update;
  return kv;
}

void SetWrittenContext(const wire::ClientReply& reply, const KvReplyForm::WrittenKey& written,
                       HttpReply* answer) {
  const auto said = types::ReplyReader(reply.result).Next();
  if (answer->status != 204 || !said) return;
  lattice::CausalContext context;
  if (!said->text.empty()) {
    // A key leader of version 0.6 does not name the dot.
    const auto dot = lattice::DotFromText(said->text.substr(said->text.find(' ') + 1));
    if (!dot) return;
    context.Add({dot->actor, dot->counter - 1, dot->counter});
  }
  if (written.is_linearizable) {
    context = storage::WithReadMark(
        context, context.empty() ? storage::ReadMark::kNoValue : storage::ReadMark::kValue);
  }
  if (context.empty()) return;
  const std::string token = wire::EncodeContextToken(context, written.bucket, written.key);
  answer->headers.emplace_back(kContextHeader, wire::ContextTokenToText(token));
}

void SetSession(const wire::ClientReply& reply, KvSession session, HttpReply* answer) {
  session.token.Note(session.bucket, session.key, reply.seen, reply.primaries);
  answer->headers.emplace_back(kSessionHeader, session.token.ToText());
}

}  // namespace

bool IsKvPath(std::string_view path) { return path == "/kv" || path.starts_with(kKvPrefix); }

void MoveKeyIntoPath(HttpRequest* request) {
  constexpr std::string_view kParameter = "key=";
  const std::string_view path = request->path();
  const size_t bucket_at = path.find('/', 1) + 1;
  const bool names_keys = path.starts_with(kKvPrefix) || path.starts_with("/rows/");
  if (!names_keys || path.find('/', bucket_at) != path.size() - 1) return;
  std::optional<std::string> key;
  std::string others;
  for (const auto part : std::views::split(request->query(), '&')) {
    const std::string_view parameter(part.begin(), part.end());
    if (key || !parameter.starts_with(kParameter) || parameter == kParameter) {
      others.append(others.empty() ? "?" : "&").append(parameter);
      continue;
    }
    key.emplace();
    for (const char c : parameter.substr(kParameter.size())) {
      key->append(c == '+' ? "%20" : c == '?' ? "%3F" : std::string(1, c));
    }
  }
  if (key) request->target = fmt::format("{}{}{}", path, *key, others);
}

Result<std::optional<wire::SessionToken>> ReadSessionHeader(const HttpRequest& request) {
  const auto given = ReadOnce(request, kSessionHeader);
  if (!given) return std::unexpected(given.error());
  if (*given == nullptr) return std::nullopt;
  if (**given == kNewSession) return wire::SessionToken();
  return wire::SessionToken::FromText(**given);
}

Status ReadKvParameter(std::string_view name, std::string_view text, KvParameters* into) {
  if (name == "r") return ReadQuorumSize(name, text, &into->r);
  if (name == "w") return ReadQuorumSize(name, text, &into->w);
  if (name == "pr") return ReadQuorumSize(name, text, &into->pr);
  if (name == "pw") return ReadQuorumSize(name, text, &into->pw);
  if (name == "n") return ReadCount(name, text, &into->n);
  if (name == "sloppy") return ReadFlag(name, text, &into->sloppy);
  if (name == "all") return ReadFlag(name, text, &into->all);
  if (name == "values") return ReadFlag(name, text, &into->values);
  if (name == "metadata") return ReadFlag(name, text, &into->metadata);
  if (name == "sort") {
    into->sort = text;
    return {};
  }
  if (name == "index") {
    const size_t colon = text.find(':');
    if (colon == std::string_view::npos) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("index={}: expected NAME:TERM", Quoted(text)));
    }
    into->terms.insert(
        {.index = std::string(text.substr(0, colon)), .term = std::string(text.substr(colon + 1))});
    return {};
  }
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

Result<std::pair<std::string, std::string>> ReadBucketAndKey(std::string_view path) {
  const std::string_view names = path.substr(std::min(path.find('/', 1), path.size() - 1) + 1);
  const size_t slash = names.find('/');
  if (slash == std::string_view::npos) return Fail(Code::kInvalidArgument, std::string(kForm));
  auto bucket = DecodePercent(names.substr(0, slash));
  auto key = DecodePercent(names.substr(slash + 1));
  if (!bucket || !key) {
    return Fail(Code::kInvalidArgument, fmt::format("a '%' without two hex digits: {}", kForm));
  }
  return std::pair(*std::move(bucket), *std::move(key));
}

Result<wire::ClientRequest> RequestFor(std::string bucket, std::string_view key,
                                       const KvParameters& parameters) {
  auto name = NameOfRow(key, parameters.sort);
  if (!name) return std::unexpected(name.error());
  return wire::ClientRequest{.bucket = std::move(bucket),
                             .key = *std::move(name),
                             .quorum = {.n = parameters.n,
                                        .r = parameters.r,
                                        .w = parameters.w,
                                        .pr = parameters.pr,
                                        .pw = parameters.pw,
                                        .sloppy = parameters.sloppy},
                             .deadline = parameters.timeout.value_or(std::chrono::milliseconds(0))};
}

Result<KvCall> MakeKvCall(KvRequest kv, WallTime now, BucketTraits traits) {
  const bool is_write = kv.method == HTTP_PUT || kv.method == HTTP_DELETE;
  if (!kv.context.empty() && (!is_write || !kv.conditions.empty())) {
    return Fail(Code::kInvalidArgument,
                is_write
                    ? fmt::format("a condition and {}: give one of them", kContextHeader)
                    : fmt::format("{} is for PUT and DELETE: a GET gives one", kContextHeader));
  }
  auto request = RequestFor(std::move(kv.bucket), kv.key, kv.parameters);
  if (!request) return std::unexpected(request.error());
  KvCall call{
      .request = *std::move(request),
      .reply = {.is_write = is_write,
                .all = kv.parameters.all.value_or(false) || !kv.parameters.values.value_or(true),
                .conditions = std::move(kv.conditions)}};
  const HttpConditions& conditions = call.reply.conditions;
  if (is_write && !conditions.empty()) {
    call.reply.written = {call.request.bucket, call.request.key, traits.is_linearizable};
  }
  if (const Status ok = kv.parameters.wait ? ReadWait(kv.parameters, &call) : Status(); !ok) {
    return std::unexpected(ok.error());
  }
  if (!is_write) {
    call.request.action = GetOf(kv, call);
  } else if (kv.method == HTTP_DELETE && !conditions.empty()) {
    call.request.action = ConditionalDelete(conditions);
  } else if (kv.method == HTTP_DELETE) {
    call.request.action = wire::DeleteAction{.context = std::move(kv.context)};
  } else if (auto put = PutOf(&kv, traits.keeps_metadata, now); !put) {
    return std::unexpected(put.error());
  } else if (conditions.empty()) {
    call.request.action = *std::move(put);
  } else {
    std::vector<std::string> words = conditions.Words();
    words.emplace_back("!dot");
    call.request.action = wire::ConditionalPut(*put, words);
  }
  if (const Status ok = wire::CheckRequest(call.request); !ok) return std::unexpected(ok.error());
  return call;
}

std::expected<KvCall, HttpReply> ReadKvCall(HttpRequest request, WallTime now,
                                            const TraitsOf& traits_of) {
  const bool is_read = request.method == HTTP_GET || request.method == HTTP_HEAD;
  if (!is_read && request.method != HTTP_PUT && request.method != HTTP_DELETE) {
    return Refusal(RefuseMethod("a key", "GET, HEAD, PUT, DELETE, POST"));
  }
  if (auto refusal = RefuseHeaders(request)) return Refusal(*std::move(refusal));
  if (auto refusal = is_read ? std::nullopt : RefuseUnknownHeader(request)) {
    return Refusal(*std::move(refusal));
  }
  auto kv = ReadKvRequest(&request);
  if (!kv) return Refusal(RefuseInJson(400, kv.error().text));
  const BucketTraits traits = is_read ? BucketTraits() : traits_of(kv->bucket);
  if (auto refusal = traits.is_linearizable ? RefuseEmptyCondition(request) : std::nullopt) {
    return Refusal(*std::move(refusal));
  }
  auto call = MakeKvCall(*std::move(kv), now, traits);
  if (!call) return Refusal(RefuseInJson(call.error()));
  call->reply.has_frames = request.method == HTTP_GET && AcceptsFrames(request);
  if (const Status ok = ReadSession(request, &*call); !ok)
    return Refusal(RefuseInJson(400, ok.error().text));
  return *std::move(call);
}

HttpReply KvErrorReply(const wire::ClientReply& reply) {
  Json object = ErrorObject(CodeName(reply.error->code), reply.error->text);
  if (reply.needed > 0) {
    object["needed"] = reply.needed;
    object["answered"] = reply.answered;
  }
  HttpReply answer = JsonReply(HttpStatusOf(reply.error->code), object);
  if (answer.status == 503) answer.headers.emplace_back("Retry-After", "1");
  if (reply.error->reason == Reason::kNoPrimary)
    answer.headers.emplace_back(kNoPrimaryHeader, "true");
  return answer;
}

HttpReply KvReply(wire::ClientReply&& reply, KvReplyForm form, WallTime now) {
  HttpReply answer;
  if (reply.error) {
    answer = KvErrorReply(reply);
  } else if (form.is_write) {
    answer = form.conditions.empty() ? HttpReply{.status = 204} : ConditionalReply(reply);
  } else {
    answer = ReadReply(reply, form, now);
    SetVersion(ShownVersionOf(reply, now), form.all, form.conditions, &answer);
  }
  if (!reply.error && reply.no_primary) answer.headers.emplace_back(kNoPrimaryHeader, "true");
  if (reply.is_blind) answer.headers.emplace_back(kBlindHeader, "true");
  if (!reply.context.empty()) {
    answer.headers.emplace_back(kContextHeader, wire::ContextTokenToText(reply.context));
  }
  if (form.written) SetWrittenContext(reply, *form.written, &answer);
  if (form.session) SetSession(reply, *std::move(form.session), &answer);
  return answer;
}

}  // namespace eddy::server
