// Keys and values on the HTTP door, /kv/BUCKET/KEY: from an HTTP request to a client's request, and
// from the reply back to HTTP (docs/develop/http.md is what clients are promised). Pure functions.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <nlohmann/json_fwd.hpp>

#include "base/time.h"
#include "server/api/http/http_conditions.h"
#include "server/api/http/http_message.h"
#include "wire/client_message.h"
#include "wire/session_token.h"

namespace eddy::server {

// The causal context, both ways, in the text form of wire/context_token.h.
inline constexpr std::string_view kContextHeader = "X-Eddy-Context";

// The session, both ways: the text of a wire/session_token.h, or kNewSession to begin one.
inline constexpr std::string_view kSessionHeader = "X-Eddy-Session";
inline constexpr std::string_view kNewSession = "new";

inline constexpr std::string_view kNoPrimaryHeader = "X-Eddy-No-Primary";
inline constexpr std::string_view kBlindHeader = "X-Eddy-Blind";

inline constexpr std::string_view kKvPrefix = "/kv/";
bool IsKvPath(std::string_view path);
// Turns /kv/BUCKET/?key=KEY into /kv/BUCKET/KEY, and likewise under /rows/. The first form survives
// proxies and libraries that normalise paths.
void MoveKeyIntoPath(HttpRequest* request);

// nullopt: the request belongs to no session.
Result<std::optional<wire::SessionToken>> ReadSessionHeader(const HttpRequest& request);

// Of a request that came in one: what it has seen so far, and the request's key.
struct KvSession {
  wire::SessionToken token;
  std::string bucket;
  std::string key;
};

// What a request may ask for behind the '?'. Its method decides which of it.
struct KvParameters {
  std::optional<uint8_t> r, w, pr, pw, n;
  std::optional<bool> sloppy, all, values, metadata;
  std::optional<lattice::Dot> dot;
  std::optional<std::chrono::milliseconds> ttl, timeout;
  std::optional<std::string> wait;  // a version
  std::optional<std::string> sort;
  std::set<lattice::Metadata::Term> terms;
};
// Requires the name of one of them, or "index".
[[nodiscard]] Status ReadKvParameter(std::string_view name, std::string_view text,
                                     KvParameters* into);
// Of a path /ANY/BUCKET/KEY.
Result<std::pair<std::string, std::string>> ReadBucketAndKey(std::string_view path);
// With the row's name, the quorums and the deadline, but without an action.
Result<wire::ClientRequest> RequestFor(std::string bucket, std::string_view key,
                                       const KvParameters& parameters);

// A get, put or delete, as an HTTP request or an operation of a batch gives it.
struct KvRequest {
  HttpMethod method = HTTP_GET;
  std::string bucket = {};
  std::string key = {};
  KvParameters parameters = {};
  std::string value = {};
  std::string context = {};
  std::optional<int64_t> expires_at_ms = {};  // overrides the parameter ttl
  lattice::Metadata::Fields metadata = {};
  HttpConditions conditions = {};
  bool for_update = false;
};

// How the node's reply becomes an HTTP reply.
struct KvReplyForm {
  // The key of a conditional write, for the context of its reply.
  struct WrittenKey {
    std::string bucket;
    std::string key;
    bool is_linearizable = false;
  };

  bool is_write = false;
  // Of a get: the list of siblings is wanted, however many there are, and not one value.
  bool all = false;
  bool has_frames = false;  // server/api/http/data/frames.h
  // Of a read, and of a write, which is then an edit.
  HttpConditions conditions = {};
  std::optional<KvSession> session = {};
  std::optional<WrittenKey> written = {};
};

struct KvCall {
  wire::ClientRequest request;
  // Of a get: answer once the key has another version than this (empty: once there is a key), or
  // after so long.
  std::optional<std::string> wait_while = {};
  std::chrono::milliseconds wait{0};
  KvReplyForm reply = {};
};

struct BucketTraits {
  bool keeps_metadata = false;
  bool is_linearizable = false;
};
using TraitsOf = std::function<BucketTraits(std::string_view bucket)>;

// `now` is what a `ttl` counts from.
Result<KvCall> MakeKvCall(KvRequest kv, WallTime now, BucketTraits traits);
// The call, or the refusal of what is wrong with it.
std::expected<KvCall, HttpReply> ReadKvCall(HttpRequest request, WallTime now,
                                            const TraitsOf& traits_of);

HttpReply KvReply(wire::ClientReply&& reply, KvReplyForm form, WallTime now);
// Requires a reply with an error.
HttpReply KvErrorReply(const wire::ClientReply& reply);

}  // namespace eddy::server
