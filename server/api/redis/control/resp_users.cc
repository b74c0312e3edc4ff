// ACL SETUSER and DELUSER: the members decide on users together, and the answer comes when they
// have.
#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "server/api/redis/control/resp_settings.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"
#include "server/auth/acl/hashed/typed_rules.h"
#include "server/auth/acl/user.h"
#include "server/auth/authority.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

// The user's stored rules after these; an error has the text for the client.
Result<std::string> RulesAfter(const Authority& authority, std::string_view name,
                               std::span<const std::string> rules) {
  const access::User* const before = authority.Find(name);
  const std::vector<std::string_view> words(rules.begin(), rules.end());
  const auto user = access::ApplyTypedRules(before == nullptr ? access::User() : *before, words);
  if (user) return user->Stored();
  return Fail(Code::kInvalidArgument, "ERR Error in ACL SETUSER modifier: " + user.error().text);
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
           RulesAfter(authority, name, given).value_or("") == known->second.Stored();
  };
  RespDecide(call, {ChangeOf(authority, name, Json(*rules).dump())}, RespWriteOk, std::move(is_so));
}

void RespRunAclDelUser(const RespCall& call) {
  if (call.options.authority == nullptr) return call.Error(kRespNoAuthority);
  const Authority& authority = *call.options.authority;
  std::vector<cluster::SettingsChange> changes;
  std::vector<std::string> names;
  const auto given = call.arguments.subspan(2);
  for (const std::string_view name : std::set(given.begin(), given.end())) {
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

}  // namespace

std::span<const RespCommand> RespUsersCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"ACL|DELUSER", -3, kDoor | kAdmin, kNoKeys, RespRunAclDelUser, "server", "6.0.0",
       "Deletes users on all nodes."},
      {"ACL|SETUSER", -3, kDoor | kAdmin, kNoKeys, RespRunAclSetUser, "server", "6.0.0",
       "Creates or changes a user on all nodes."},
  });
  return kCommands;
}

}  // namespace eddy::server
