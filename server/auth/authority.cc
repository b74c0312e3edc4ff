#include "server/auth/authority.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "server/auth/acl/hashed/password.h"

namespace eddy::server {

namespace {

constexpr Duration kJoinedWithin = std::chrono::minutes(1);
constexpr size_t kShownMax = 128;
constexpr access::Command kChangesSettings{"admin|settings.change",
                                           access::kAdmin | access::kDangerous | access::kSlow};

bool NeedsNoLogin(const access::User& user) { return user.on() && user.no_password(); }

// Of "127.0.0.1:4711" or "[::1]:4711".
std::string_view HostOfAddress(std::string_view address) {
  return address.substr(0, address.rfind(':'));
}

Denial DenialOf(const access::Request& request, const access::Refusal& refusal) {
  using enum access::Refusal::Part;
  if (refusal.part == kCommand) {
    return {.reason = Denial::Reason::kCommand, .what = std::string(request.command.name)};
  }
  if (refusal.part == kChannel) {
    return {.reason = Denial::Reason::kChannel,
            .what = std::string(request.channels[refusal.index].substr(0, kShownMax))};
  }
  const access::KeyUse& use = request.keys[refusal.index];
  Denial denial{.reason = Denial::Reason::kKey, .what = std::string(use.key.substr(0, kShownMax))};
  if (use.every_key)
    denial.what = use.bucket.empty() ? "all keys" : fmt::format("@{}/*", use.bucket);
  return denial;
}

Result<access::User> ReadUser(std::string_view setting, const std::string& text) {
  const auto rules = nlohmann::ordered_json::parse(text, nullptr, false);
  if (!rules.is_string()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} must be a text with the user's rules", setting));
  }
  auto user = access::User::Parse(rules.get<std::string>());
  if (user) return user;
  return Fail(
      Code::kInvalidArgument,
      fmt::format("user {}: {}", setting.substr(kUserPrefixName.size()), user.error().text));
}

}  // namespace

Result<AccessKey> AccessKey::Decode(std::string_view json) {
  const auto key = nlohmann::ordered_json::parse(json, nullptr, false);
  const auto text_of = [&](const char* name) {
    const auto found = key.find(name);
    return found != key.end() && found->is_string() ? found->get<std::string>() : std::string();
  };
  AccessKey read{.user = text_of("user"), .secret = text_of("secret")};
  if (key.size() == 2 && !read.user.empty() && !read.secret.empty()) return read;
  return Fail(Code::kInvalidArgument, R"(an access key is {"user": NAME, "secret": SECRET})");
}

Result<std::map<std::string, access::User, std::less<>>> UsersOf(const cluster::Settings& settings,
                                                                 const Authority* known) {
  std::map<std::string, access::User, std::less<>> users;
  for (const auto& [name, value] : settings.values()) {
    if (!name.starts_with(kUserPrefixName)) continue;
    const std::string user = name.substr(kUserPrefixName.size());
    if (known != nullptr && known->VersionOf(user) == value.version) {
      users.emplace_hint(users.end(), user, known->users().find(user)->second);
      continue;
    }
    auto read = ReadUser(name, value.text);
    if (!read) return std::unexpected(read.error());
    users.emplace_hint(users.end(), user, *std::move(read));
  }
  return users;
}

bool SomebodyMayChangeSettings(const std::map<std::string, access::User, std::less<>>& users) {
  if (!users.contains(kDefaultUser)) return true;
  return std::ranges::any_of(users, [](const auto& entry) {
    const access::User& user = entry.second;
    const bool may_come = user.on() && (user.no_password() || !user.passwords().empty());
    return may_come && user.MayRun(kChangesSettings);
  });
}

std::string NameForAudit(const Caller& caller) {
  return fmt::format("{} at {}", caller.user.empty() ? kDefaultUser : caller.user, caller.from);
}

std::string RefusalText(std::string_view user, const access::Request& request,
                        const access::Refusal& refusal) {
  using enum access::Refusal::Part;
  if (refusal.part == kCommand) {
    return fmt::format("User {} has no permissions to run the '{}' command", user,
                       request.command.name);
  }
  if (refusal.part == kChannel) return "No permissions to access a channel";
  return request.keys[refusal.index].every_key ? "No permissions to access all keys there"
                                               : "No permissions to access a key";
}

Status Authority::Follow(const cluster::Settings& settings) {
  FollowAccessKeys(settings);
  Status result;
  const auto note_change = [&](const std::string& name, bool revoked) {
    passwords_.Forget(name);
    if (!changes_) changes_.emplace();
    if (revoked) changes_->insert(name);
  };
  size_t there = 0;
  for (const auto& [setting, value] : settings.values()) {
    if (!setting.starts_with(kUserPrefixName)) continue;
    ++there;
    const std::string name = setting.substr(kUserPrefixName.size());
    if (VersionOf(name) == value.version) continue;
    auto read = ReadUser(setting, value.text);
    if (!read) result = std::unexpected(read.error());
    access::User user = std::move(read).value_or(access::User());
    if (const access::User* const before = Find(name)) {
      const bool revoked = !user.on() || WasRevoked(settings, name);
      if (revoked || *before != user) note_change(name, revoked);
    }
    versions_[name] = value.version;
    users_.insert_or_assign(name, std::move(user));
  }
  followed_ = settings.version();
  if (users_.size() == there) return result;
  std::erase_if(users_, [&](const auto& entry) {
    if (settings.Find(fmt::format("{}{}", kUserPrefixName, entry.first)) != nullptr) return false;
    note_change(entry.first, true);
    versions_.erase(entry.first);
    return true;
  });
  return result;
}

void Authority::FollowAccessKeys(const cluster::Settings& settings) {
  std::map<std::string, AccessKey, std::less<>> keys;
  const auto& values = settings.values();
  for (auto each = values.lower_bound(kAccessKeyPrefixName);
       each != values.end() && each->first.starts_with(kAccessKeyPrefixName); ++each) {
    std::string id = each->first.substr(kAccessKeyPrefixName.size());
    if (each->second.version <= followed_ && access_keys_.contains(id)) {
      keys.insert(access_keys_.extract(id));
    } else if (auto key = AccessKey::Decode(each->second.text)) {
      keys.emplace(std::move(id), *std::move(key));
    }
  }
  access_keys_ = std::move(keys);
}

const AccessKey* Authority::FindAccessKey(std::string_view id) const {
  const auto found = access_keys_.find(id);
  return found == access_keys_.end() ? nullptr : &found->second;
}

void Authority::NoteBadSignature(std::string_view user, std::string_view from,
                                 std::string_view why) {
  NoteFailedLogin(user, from, why);
  NoteDenial({.reason = Denial::Reason::kPassword,
              .user = std::string(user),
              .what = "signature",
              .from = std::string(from)});
}

// A node that was cut off gets the newest settings without the versions in between, so it looks at
// their history. Where that does not reach back far enough, it assumes the worst.
bool Authority::WasRevoked(const cluster::Settings& settings, std::string_view user) const {
  if (settings.version() == followed_ + 1) return false;
  if (settings.made().empty() || settings.made().front().version > followed_ + 1) return true;
  const std::string setting = fmt::format("{}{}", kUserPrefixName, user);
  const auto revokes = [&](const cluster::SettingsChange& change) {
    if (change.name != setting) return false;
    return !change.value || !ReadUser(setting, *change.value).value_or(access::User()).on();
  };
  return std::ranges::any_of(settings.made(), [&](const cluster::Settings::Made& made) {
    return made.version > followed_ && std::ranges::any_of(made.order.changes, revokes);
  });
}

const access::User* Authority::Find(std::string_view name) const {
  const auto found = users_.find(name);
  if (found != users_.end()) return &found->second;
  return name == kDefaultUser ? &open_default_ : nullptr;
}

bool Authority::IsLocal(std::string_view from) const {
  if (from.starts_with("127.") || from.starts_with("[::1]")) return true;
  return own_addresses_.contains(HostOfAddress(from));
}

bool Authority::IsTrusted(const Caller& caller) const {
  return caller.forwarded ? caller.user == kTrustedClient : trusts_local_ && IsLocal(caller.from);
}

void Authority::Record(std::string_view cause, std::string_view text) const {
  if (audit_) audit_(cause, text);
}

void Authority::NoteDenial(Denial denial) {
  denial.at = now_().wall;
  denial.user.resize(std::min(denial.user.size(), kShownMax));
  denial.what.resize(std::min(denial.what.size(), kShownMax));
  const bool again = !denials_.empty() && denials_.front().reason == denial.reason &&
                     denials_.front().user == denial.user && denials_.front().what == denial.what &&
                     denial.at - denials_.front().at < kJoinedWithin;
  if (again) {
    ++denials_.front().count;
    denials_.front().from = std::move(denial.from);
  } else {
    denials_.push_front(std::move(denial));
    if (denials_.size() > kDenialsMax) denials_.pop_back();
  }
}

void Authority::NoteFailedLogin(std::string_view user, std::string_view from,
                                std::string_view why) {
  ++logins_failed_;
  // A name that is no user's may be a password in the wrong place.
  const std::string who = Find(user) == nullptr ? "an unknown user" : "user " + Quoted(user);
  Record(fmt::format("{} {}", HostOfAddress(from), who),
         fmt::format("failed login as {} from {}: {}", who, from, why));
}

Status Authority::LogIn(std::string_view name, std::string_view password, std::string_view from) {
  const access::User* const user = Find(name);
  const bool may_come = user != nullptr && user->on();
  if (may_come && user->no_password()) return {};
  const MonotonicTime now = now_().monotonic;
  const PasswordChecker::Outcome outcome =
      may_come && !user->passwords().empty()
          ? passwords_.Check(now, name, user->passwords(), password)
          : passwords_.CheckForNobody(now, name, password);
  if (outcome == PasswordChecker::Outcome::kRight) return {};
  if (outcome == PasswordChecker::Outcome::kBusy) {
    NoteFailedLogin(name, from, "too many passwords are being tried");
    return Fail(Code::kBusy,
                "too many passwords are being tried for this user: try again in a moment");
  }
  NoteFailedLogin(name, from, user != nullptr && !may_come ? "the user is off" : "wrong password");
  NoteDenial({.reason = Denial::Reason::kPassword,
              .user = std::string(name),
              .what = "login",
              .from = std::string(from)});
  return Fail(Code::kDenied, "no such user and password, or the user is off");
}

Result<std::string> Authority::LogInByToken(std::string_view token, std::string_view from) {
  const bool is_drawn = token.size() == access::kNewPasswordDigits &&
                        token.find_first_not_of("0123456789abcdefABCDEF") == std::string_view::npos;
  const std::string hash = is_drawn ? access::HashDrawn(token) : std::string();
  const auto is_whose = [&](const auto& entry) {
    const access::User& user = entry.second;
    return is_drawn && user.on() && std::ranges::count(user.passwords(), hash) > 0;
  };
  const auto user = std::ranges::find_if(users_, is_whose);
  // A password that somebody has given to two users says nothing about which of them comes.
  if (user != users_.end() && std::none_of(std::next(user), users_.end(), is_whose)) {
    return user->first;
  }
  NoteFailedLogin({}, from, "wrong bearer token");
  NoteDenial({.reason = Denial::Reason::kPassword, .what = "bearer", .from = std::string(from)});
  return Fail(Code::kDenied,
              "this token is not the generated password of exactly one user that is on: 'eddyctl "
              "user set NAME --new-password' generates one");
}

uint64_t Authority::VersionOf(std::string_view user) const {
  const auto known = versions_.find(user);
  return known == versions_.end() ? 0 : known->second;
}

std::string_view Authority::UserOf(std::string_view certified_name) const {
  const auto user = users_.find(certified_name);
  if (user != users_.end() && user->second.on()) return user->first;
  return NeedsNoLogin(*Find(kDefaultUser)) ? kDefaultUser : std::string_view();
}

bool Authority::LetsEverybodyIn() const {
  const access::User& anybody = *Find(kDefaultUser);
  return NeedsNoLogin(anybody) &&
         !std::ranges::all_of(anybody.selectors(), &access::Selector::allows_no_command);
}

const access::User* Authority::RightsOf(const Caller& caller) const {
  if (IsTrusted(caller)) return &open_default_;
  const access::User* const user = Find(caller.user);
  if (user == nullptr || !user->on()) return nullptr;
  // This must not depend on what `default` may do, or taking a right from it would open the node.
  const bool is_shut_out = shuts_out_others_ && user->no_password() && !caller.forwarded &&
                           caller.user == kDefaultUser && !IsLocal(caller.from);
  return is_shut_out ? nullptr : user;
}

bool Authority::IsUnlimited(const Caller& caller) const {
  const access::User* const user = RightsOf(caller);
  return user != nullptr && user->unlimited();
}

std::string_view Authority::NameToForward(const Caller& caller) const {
  // A node of version 0.1 does not know kTrustedClient, so the name stays where it is enough.
  const bool needs_trust = IsTrusted(caller) && !IsUnlimited({caller.user, caller.from, true});
  return needs_trust ? kTrustedClient : caller.user;
}

bool Authority::Allows(const Caller& caller, const access::Request& request) const {
  const access::User* const user = RightsOf(caller);
  return user != nullptr && !user->Check(request);
}

Status Authority::Check(const Caller& caller, const access::Request& request) {
  const access::User* const user = RightsOf(caller);
  const auto refusal = user == nullptr ? access::Refusal() : user->Check(request);
  if (!refusal) return {};
  Denial denial = DenialOf(request, *refusal);
  denial.user = caller.user.empty() ? kDefaultUser : caller.user;
  denial.from = caller.from;
  NoteDenial(std::move(denial));
  if (user == nullptr) return Fail(Code::kDenied, std::string(kMustLogIn), Reason::kMustLogIn);
  return Fail(Code::kDenied, RefusalText(caller.user, request, *refusal), Reason::kNoPermission);
}

Status Authority::CheckLoggedIn(const Caller& caller, std::string_view command) {
  if (RightsOf(caller) != nullptr) return {};
  return Check(caller, {.command = {.name = command}});
}

}  // namespace eddy::server
