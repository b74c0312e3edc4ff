// Rules as an operator types them, with passwords in clear text. ACL SETUSER and `eddyctl user set`
// hash the passwords here, so that no clear text reaches the cluster's settings.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "base/status.h"
#include "server/auth/acl/user.h"

namespace eddy::access {

// Each takes milliseconds to hash, during which a node serves no other client.
inline constexpr size_t kTypedPasswordsMax = 8;
// Adding a rule takes time in proportion to those before it.
inline constexpr size_t kTypedRulesMax = 4096;

// The user after these rules, which may include >PASSWORD and <PASSWORD. A password that `before`
// has already keeps its salt, so that the same rules give the same user again.
Result<User> ApplyTypedRules(const User& before, std::span<const std::string_view> words);

}  // namespace eddy::access
