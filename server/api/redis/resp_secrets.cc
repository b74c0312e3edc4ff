#include "server/api/redis/resp_secrets.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/text/nearest.h"
#include "base/text/text.h"
#include "server/auth/acl/user.h"

namespace eddy::server {

namespace {

// Options and settings of Redis whose next word is a password.
bool PrecedesSecret(std::string_view word) {
  static constexpr auto kWords = std::to_array<std::string_view>(
      {"AUTH", "AUTH2", "SETUSER", "REQUIREPASS", "MASTERAUTH", "PRIMARYAUTH", "AUTH-PASS",
       "TLS-KEY-FILE-PASS", "TLS-CLIENT-KEY-FILE-PASS"});
  return std::ranges::any_of(kWords, [&](std::string_view each) { return WordIs(word, each); });
}

bool IsMisspeltLogin(std::string_view word) {
  constexpr size_t kLongestMistake = 7;
  static const std::array<std::string, 3> kLogins = {"auth", "hello", "login"};
  word = word.substr(0, word.find(' '));
  return word.size() <= kLongestMistake && Nearest(LowerCase(word), kLogins).has_value();
}

}  // namespace

size_t RespSecretsFrom(const RespCommand* command, std::span<const std::string_view> words) {
  if (command == nullptr && IsMisspeltLogin(words[0])) return 1;
  // Commands on keys take no passwords, and they are the ones that must be cheap.
  if (command != nullptr && command->group != "server" && command->group != "connection") {
    return words.size();
  }
  for (size_t i = 0; i < words.size(); ++i) {
    if (PrecedesSecret(words[i])) return i + 1;
    if (command == nullptr && i > 0 && access::IsPasswordRule(words[i])) return i;
  }
  return words.size();
}

}  // namespace eddy::server
