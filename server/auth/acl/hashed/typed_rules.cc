#include "server/auth/acl/hashed/typed_rules.h"

#include <algorithm>
#include <string>

#include <fmt/core.h>

#include "server/auth/acl/hashed/password.h"

namespace eddy::access {

namespace {

bool IsClearText(std::string_view rule) { return rule.starts_with('>') || rule.starts_with('<'); }

// Null: the user has no such password.
const std::string* HashOf(std::string_view password, const User& user) {
  const auto found = std::ranges::find_if(
      user.passwords(), [&](const std::string& hash) { return PasswordIs(password, hash); });
  return found == user.passwords().end() ? nullptr : &*found;
}

Status ApplyTypedRule(std::string_view rule, const User& before, User* user) {
  if (!IsClearText(rule)) return user->Apply(rule);
  const std::string_view password = rule.substr(1);
  if (rule.starts_with('>')) {
    const std::string* const known = HashOf(password, before);
    return user->Apply(known != nullptr && IsSlow(*known) ? *known : HashChosen(password));
  }
  // The same password may be there under several hashes, and all of them must go.
  const size_t count = user->passwords().size();
  while (const std::string* const hash = HashOf(password, *user)) {
    if (Status ok = user->Apply("!" + *hash); !ok) return ok;
  }
  if (user->passwords().size() < count) return {};
  return Fail(Code::kInvalidArgument, "the user has no such password to remove");
}

}  // namespace

Result<User> ApplyTypedRules(const User& before, std::span<const std::string_view> words) {
  size_t count = words.size();
  for (const std::string_view word : words) {
    if (word.starts_with('(')) count += static_cast<size_t>(std::ranges::count(word, ' '));
  }
  const auto passwords = static_cast<size_t>(std::ranges::count_if(words, IsClearText));
  if (count > kTypedRulesMax || passwords > kTypedPasswordsMax) {
    return Fail(Code::kTooLarge,
                fmt::format("one command takes at most {} rules, and {} passwords in clear text",
                            kTypedRulesMax, kTypedPasswordsMax));
  }
  const auto rules = GroupRules(words);
  if (!rules) return std::unexpected(rules.error());
  User user = before;
  for (size_t i = 0; i < rules->size(); ++i) {
    if (const Status ok = ApplyTypedRule((*rules)[i], before, &user); !ok) {
      return Fail(ok.error().code, fmt::format("rule {}: {}", i + 1, ok.error().text));
    }
  }
  return user;
}

}  // namespace eddy::access
