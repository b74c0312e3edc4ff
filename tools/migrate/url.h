// SCHEME://[[user:]password@]HOST[:PORT][/PATH], as Redis and Riak are named. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "client/address.h"

namespace eddy::tools {

struct Url {
  std::string scheme;
  std::string user;
  std::string password;
  std::string typed_login;  // all before the last @, without percent-decoding
  client::Address address;
  std::string path;  // without its first slash
};

// kInvalidArgument says what is wrong, without the password.
[[nodiscard]] Result<Url> ParseUrl(std::string_view url, uint16_t port_default);

// A command-line word as it may be shown in a message: without the login of what looks like a URL,
// and without the password of an ACL rule (>password, <password).
std::string WithoutPassword(std::string_view word);

// "SCHEME"; empty: the text is no URL.
std::string_view SchemeOf(std::string_view text);

// The inverse of EncodePercent. nullopt: a '%' without two hexadecimal digits.
std::optional<std::string> Unescaped(std::string_view text);

}  // namespace eddy::tools
