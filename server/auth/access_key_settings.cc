#include "server/auth/access_key_settings.h"

#include <algorithm>
#include <string>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "server/auth/authority.h"

namespace eddy::server {

namespace {

constexpr size_t kAccessKeyIdBytesMax = 128;

const cluster::SettingsChange* ChangeNamed(const cluster::SettingsOrder& order,
                                           std::string_view name) {
  const auto found = std::ranges::find(order.changes, name, &cluster::SettingsChange::name);
  return found == order.changes.end() ? nullptr : &*found;
}

Status CheckAccessKey(const cluster::Settings& settings, const cluster::SettingsOrder& order,
                      std::string_view id, std::string_view value) {
  const auto is_plain = [](char c) {
    return (ToLower(c) >= 'a' && ToLower(c) <= 'z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-';
  };
  if (id.empty() || id.size() > kAccessKeyIdBytesMax || !std::ranges::all_of(id, is_plain)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the id of an access key has 1 to {} letters, digits, '_' or '-'",
                            kAccessKeyIdBytesMax));
  }
  const Result<AccessKey> key = AccessKey::Decode(value);
  if (!key) return std::unexpected(key.error());
  const std::string user = fmt::format("{}{}", kUserPrefixName, key->user);
  const cluster::SettingsChange* const change = ChangeNamed(order, user);
  const bool exists =
      change != nullptr ? change->value.has_value() : settings.Find(user) != nullptr;
  if (exists || key->user == kDefaultUser) return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("there is no user {}: create it first with 'eddyctl user set'",
                          Quoted(key->user)));
}

}  // namespace

nlohmann::ordered_json ShowAccessKey(std::string_view value) {
  return {{"user", AccessKey::Decode(value).value_or(AccessKey()).user}};
}

Status ReviewAccessKeys(const cluster::Settings& settings, cluster::SettingsOrder* order) {
  for (const auto& [name, value, seen] : order->changes) {
    if (!value || !name.starts_with(kAccessKeyPrefixName)) continue;
    const std::string_view id = std::string_view(name).substr(kAccessKeyPrefixName.size());
    if (Status ok = CheckAccessKey(settings, *order, id, *value); !ok) return ok;
  }
  for (const auto& [name, value] : settings.values()) {
    if (!name.starts_with(kAccessKeyPrefixName) || ChangeNamed(*order, name) != nullptr) continue;
    const std::string owner = AccessKey::Decode(value.text).value_or(AccessKey()).user;
    const std::string user = fmt::format("{}{}", kUserPrefixName, owner);
    const cluster::SettingsChange* const change = ChangeNamed(*order, user);
    if (change == nullptr || owner == kDefaultUser) continue;
    // A key that was added while its user was being removed must not pass to a namesake.
    if (!change->value || settings.Find(user) == nullptr) {
      order->changes.push_back({.name = name, .value = {}, .seen = value.version});
    }
  }
  return {};
}

}  // namespace eddy::server
