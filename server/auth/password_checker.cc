#include "server/auth/password_checker.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "server/auth/acl/hashed/password.h"

namespace eddy::server {

PasswordChecker::Outcome PasswordChecker::Check(MonotonicTime now, std::string_view user,
                                                std::span<const std::string> hashes,
                                                std::string_view password) {
  const auto matches = [&](bool slow) {
    return std::ranges::any_of(hashes, [&](const std::string& hash) {
      return access::IsSlow(hash) == slow && access::PasswordIs(password, hash);
    });
  };
  if (matches(/*slow=*/false)) return Outcome::kRight;
  if (std::ranges::none_of(hashes, access::IsSlow)) return Outcome::kWrong;
  const auto matches_slow = [&] { return matches(/*slow=*/true); };
  return Ration(now, KeyedHash(user, password), matches_slow, &users_[std::string(user)]);
}

PasswordChecker::Outcome PasswordChecker::CheckForNobody(MonotonicTime now, std::string_view name,
                                                         std::string_view password) {
  constexpr size_t kShareDigits = 2;  // so there are 256 shares, however many names are tried
  constexpr Duration kPretenceAheadMax = std::chrono::seconds(2);
  // It takes as long as for a user, as far as one share for all these names pays for that.
  const auto pretend = [&] {
    if (pretence_paid_at_ > now + kPretenceAheadMax) return false;
    pretence_paid_at_ = std::max(pretence_paid_at_, now) + kWrongEvery;
    std::ignore = access::HashChosen(password);
    return false;
  };
  Attempts& attempts = nobodies_[KeyedHash(name, "").substr(0, kShareDigits)];
  return Ration(now, KeyedHash(name, password), pretend, &attempts);
}

std::string PasswordChecker::KeyedHash(std::string_view name, std::string_view password) {
  if (key_.empty()) key_ = access::NewPassword();
  return access::HashDrawn(fmt::format("{}{}:{}{}", key_, name.size(), name, password));
}

PasswordChecker::Outcome PasswordChecker::Ration(MonotonicTime now, std::string keyed,
                                                 const std::function<bool()>& is_right,
                                                 Attempts* attempts) {
  if (attempts->right.contains(keyed)) return Outcome::kRight;
  if (std::ranges::count(attempts->wrong, keyed) > 0) return Outcome::kWrong;
  // One mistake is free.
  if (attempts->paid_at > now + kWrongEvery) return Outcome::kBusy;
  if (is_right()) {
    attempts->right.insert(std::move(keyed));
    return Outcome::kRight;
  }
  if (attempts->wrong.size() == kWrongRememberedMax) attempts->wrong.pop_front();
  attempts->wrong.push_back(std::move(keyed));
  const bool is_first = attempts->paid_at <= now;
  const auto guessed_at =
      std::ranges::count_if(users_, [&](const auto& user) { return user.second.paid_at > now; });
  attempts->paid_at = is_first ? now + kWrongEvery
                               : attempts->paid_at + kWrongEvery * std::max<int64_t>(guessed_at, 1);
  return Outcome::kWrong;
}

}  // namespace eddy::server
