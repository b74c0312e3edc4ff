#include "server/auth/first_user.h"

#include <algorithm>
#include <fstream>
#include <string_view>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/text_decoder.h"
#include "server/auth/acl/hashed/typed_rules.h"
#include "server/auth/authority.h"

namespace eddy::server {

namespace {

Result<cluster::SettingsChange> ChangeOfNewUser(std::string_view name,
                                                const std::vector<std::string_view>& rules) {
  const auto user = access::ApplyTypedRules(access::User(), rules);
  if (!user) return std::unexpected(user.error());
  return cluster::SettingsChange{.name = fmt::format("{}{}", kUserPrefixName, name),
                                 .value = nlohmann::json(user->Stored()).dump()};
}

}  // namespace

Status FirstUser::Load(const Config& config) {
  if (config.first_password_file.empty()) return {};
  if (config.first_user.empty() ||
      std::ranges::any_of(config.first_user, [](unsigned char c) { return c <= ' ' || c > '~'; })) {
    return Fail(Code::kInvalidArgument,
                "name in [first_user] must be printable ASCII without spaces");
  }
  std::ifstream file(config.first_password_file);
  const auto read = ReadFirstLine(&file);
  if (!read) {
    return Fail(read.error().code,
                fmt::format("{}: {}", config.first_password_file, read.error().text));
  }
  const std::string& password = *read;
  if (password.empty()) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("{}: cannot read the first user's password; check that this user may read "
                    "the file, and that its first line is not empty",
                    config.first_password_file));
  }
  const std::string password_rule = ">" + password;
  const auto first = ChangeOfNewUser(
      config.first_user, {"on", "allkeys", "allchannels", "allcommands", password_rule});
  if (!first) return std::unexpected(first.error());
  order_ = {.id = "first-user-" + config.name,
            .by = "[first_user] of " + config.name,
            .at = {},
            .changes = {*first}};
  if (config.first_user != access::kDefaultUser) {
    order_->changes.push_back(*ChangeOfNewUser(access::kDefaultUser, {"off"}));
  }
  return {};
}

void FirstUser::Tick(Now now, cluster::Cluster* cluster) {
  if (!order_ || cluster->Waits(order_->id)) return;
  // The order expects that neither user exists.
  if (!cluster->settings().Check(*order_)) return order_.reset();
  order_->at = now.wall;
  // Refused while this node is not a member yet; a later tick tries again.
  static_cast<void>(cluster->Order(now, *order_));
}

}  // namespace eddy::server
