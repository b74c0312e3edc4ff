// Keys and values on the HTTP door, /kv/BUCKET/KEY: from an HTTP request to a client's request, and
// from the reply back to HTTP (docs/develop/http.md is what clients are promised). Pure functions.
#pragma once

#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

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

inline constexpr std::string_view kKvPrefix = "/kv/";
bool IsKvPath(std::string_view path);

// Of a request that came in one: what it has seen so far, and the request's key.
struct KvSession {
  wire::SessionToken token;
  std::string bucket;
  std::string key;
};

struct KvCall {
  wire::ClientRequest request;
  // Of a get: answer once the key has another version than this (empty: once there is a key), or
  // after so long.
  std::optional<std::string> wait_while = {};
  std::chrono::milliseconds wait{0};
  // Of a get: the list of siblings is wanted, however many there are, and not one value.
  bool all = false;
  // Of a read, and of a write, which is then an edit.
  HttpConditions conditions = {};
  std::optional<KvSession> session = {};
};
// The call, or the refusal of what is wrong with it. `now` is what a `ttl` counts from.
// `keeps_metadata` says whether a bucket has that property; none has by default.
std::expected<KvCall, HttpReply> ReadKvCall(
    HttpRequest request, WallTime now,
    const std::function<bool(std::string_view bucket)>& keeps_metadata = {});

// What a get shows, as in the list of siblings, without values where those have more bytes.
nlohmann::ordered_json ShownJson(const wire::ClientReply& reply, WallTime now, size_t bytes_max);

// Of a reply to a get that asked for the record: the ETag's text; empty: there is no key.
std::string ShownVersionOf(const wire::ClientReply& reply, WallTime now);

// To a call's reply; `is_write`, `all` and `conditions` are those of the call.
HttpReply KvReply(const wire::ClientReply& reply, bool is_write, bool all, WallTime now,
                  const HttpConditions& conditions = {});
// Says in the answer what the session has seen now.
void SetSession(const wire::ClientReply& reply, KvSession session, HttpReply* answer);

}  // namespace eddy::server
