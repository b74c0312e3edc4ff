// Checks passwords so that one client cannot lock others out. A chosen password takes some 3 ms to
// check, in which every client waits. So results are remembered, right and wrong ones, and each
// name has its own share of the checks that fail. Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/time.h"

namespace eddy::server {

class PasswordChecker {
 public:
  enum class Outcome : uint8_t { kRight, kWrong, kBusy };

  // `hashes` are the user's passwords. Call Forget when they change.
  Outcome Check(MonotonicTime now, std::string_view user, std::span<const std::string> hashes,
                std::string_view password);
  // For a name that cannot log in. It answers as for a user, so that names cannot be guessed.
  Outcome CheckForNobody(MonotonicTime now, std::string_view name, std::string_view password);
  void Forget(const std::string& user) { users_.erase(user); }

 private:
  // Between two wrong passwords for one name, times the number of users that are being guessed at.
  static constexpr Duration kWrongEvery = std::chrono::milliseconds(400);
  static constexpr size_t kWrongRememberedMax = 16;

  // Passwords are kept as hashes with a key of this process.
  struct Attempts {
    std::set<std::string> right;
    std::deque<std::string> wrong;  // oldest first
    MonotonicTime paid_at;          // when the share has paid for all wrong ones
  };

  std::string KeyedHash(std::string_view name, std::string_view password);
  // Calls `is_right` unless the result is remembered or the share is used up.
  Outcome Ration(MonotonicTime now, std::string keyed, const std::function<bool()>& is_right,
                 Attempts* attempts);

  std::string key_;
  std::map<std::string, Attempts, std::less<>> users_;
  std::map<std::string, Attempts> nobodies_;  // by the beginning of the name's hash
  MonotonicTime pretence_paid_at_;
};

}  // namespace eddy::server
