// ACL SETUSER and DELUSER: the members decide on users together, and the answer comes when they
// have.
#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "access/hashed/password.h"
#include "access/user.h"
#include "server/authority.h"
#include "server/resp/resp_call.h"
#include "server/resp/resp_handlers.h"
#include "server/resp/resp_settings.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

// Null: the user has no such password.
const std::string* HashOf(std::string_view password, const access::User& user) {
  const auto found = std::ranges::find_if(user.passwords(), [&](const std::string& hash) {
    return access::PasswordIs(password, hash);
  });
  return found == user.passwords().end() ? nullptr : &*found;
}

// A rule as Redis has it, with passwords hashed: they go no further than this. One that the user
// had `before` keeps its salt, so that the same rules make the same user again.
Status ApplyRule(std::string_view rule, const access::User& before, access::User* user) {
  if (!rule.starts_with('>') && !rule.starts_with('<')) return user->Apply(rule);
  const std::string_view password = rule.substr(1);
  if (rule.starts_with('>')) {
    const std::string* const known = HashOf(password, before);
    const bool is_salted = known != nullptr && access::IsSlow(*known);
    return user->Apply(is_salted ? *known : access::HashChosen(password));
  }
  if (const std::string* const hash = HashOf(password, *user)) return user->Apply("!" + *hash);
  return Fail(Code::kInvalidArgument, "the user has no such password to take back");
}

// What the user's rules are after these; an error has the text for the client.
Result<std::string> RulesAfter(const Authority& authority, std::string_view name,
                               std::span<const std::string> rules) {
  const auto known = authority.users().find(name);
  const access::User before = known != authority.users().end() ? known->second
                              : name == kDefaultUser           ? *access::User::Parse(kOpenDefault)
                                                               : access::User();
  access::User user = before;
  for (const std::string_view rule : rules) {
    if (const Status ok = ApplyRule(rule, before, &user); !ok) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("ERR Error in ACL SETUSER modifier '{}': {}",
                              rule.starts_with('>') ? ">.." : rule, ok.error().text));
    }
  }
  return user.Rules();
}

cluster::SettingsChange ChangeOf(const Authority& authority, std::string_view user,
                                 std::optional<std::string> rules) {
  return {.name = fmt::format("{}{}", kUserPrefixName, user),
          .value = std::move(rules),
          .seen = authority.VersionOf(user)};
}

bool IsText(std::string_view name) {
  for (const char c : name) {
    if (static_cast<unsigned char>(c) <= ' ' || static_cast<unsigned char>(c) > '~') return false;
  }
  return !name.empty();
}

}  // namespace

void RespRunAclSetUser(const RespCall& call) {
  if (call.options.authority == nullptr) return call.Error(kRespNoAuthority);
  const Authority& authority = *call.options.authority;
  const std::string_view name = call.arguments[2];
  if (!IsText(name)) return call.Error("ERR Usernames can't contain spaces or null characters");
  std::vector<std::string> given(call.arguments.begin() + 3, call.arguments.end());
  const auto rules = RulesAfter(authority, name, given);
  if (!rules) return call.Error(rules.error().text);
  if (!IsUtf8(*rules)) return call.Error("ERR Error in ACL SETUSER: rules are text in UTF-8");
  // By a change that came meanwhile: what a node that is cut off has known before proves nothing.
  auto is_so = [&authority, name = std::string(name), seen = authority.VersionOf(name),
                given = std::move(given)] {
    const auto known = authority.users().find(name);
    return known != authority.users().end() && authority.VersionOf(name) != seen &&
           RulesAfter(authority, name, given).value_or("") == known->second.Rules();
  };
  RespDecide(call, {ChangeOf(authority, name, Json(*rules).dump())}, RespWriteOk, std::move(is_so));
}

void RespRunAclDelUser(const RespCall& call) {
  if (call.options.authority == nullptr) return call.Error(kRespNoAuthority);
  const Authority& authority = *call.options.authority;
  std::vector<cluster::SettingsChange> changes;
  std::vector<std::string> names;
  for (const std::string_view name : call.arguments.subspan(2)) {
    if (name == kDefaultUser) return call.Error("ERR The 'default' user cannot be removed");
    if (!authority.users().contains(name)) continue;
    changes.push_back(ChangeOf(authority, name, {}));
    names.emplace_back(name);
  }
  const auto count = static_cast<int64_t>(changes.size());
  RespDecide(
      call, changes, [count](RespWriter* writer) { writer->Integer(count); },
      [&authority, names = std::move(names)] {
        return std::ranges::none_of(
            names, [&](const std::string& name) { return authority.users().contains(name); });
      });
}

}  // namespace eddy::server
