// A user, described by the rules of Redis's ACL:
//
//   on off                       whether the user may log in
//   nopass resetpass             no password is asked for; none is right
//   #HEX $HASH !HEX !$HASH       adds a hashed password (hashed/password.h), or removes it
//   +get ~key* &channel* ..      the user's main permissions (server/auth/acl/selector.h)
//   (RULE ..) clearselectors     adds another set of permissions; removes all of these
//   reset                        as a new user: off, without passwords or permissions
//
// A request is allowed if one set of permissions allows all of it. Admin calls are the commands
// admin|CALL. No error repeats a word that might be a password. A value.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/auth/acl/request.h"
#include "server/auth/acl/selector.h"

namespace eddy::access {

// The user of clients that do not log in, and its rules until an operator changes them.
inline constexpr std::string_view kDefaultUser = "default";
inline constexpr std::string_view kOpenDefault = "on nopass ~* &* +@all";

// Joins the words of each selector, which clients may send as separate arguments.
Result<std::vector<std::string>> GroupRules(std::span<const std::string_view> words);

bool IsPasswordRule(std::string_view rule);
// The same rules with each password replaced by #(hidden).
std::string HidePasswords(std::string_view rules);

class User {
 public:
  // Reads what Stored() writes, or any rules separated by spaces. Unlike a new user, the result
  // has all channels unless a rule says otherwise, because settings of version 0.1 leave them out.
  static Result<User> Parse(std::string_view rules);
  // One rule; a selector is one rule. kInvalidArgument leaves the user unchanged.
  Status Apply(std::string_view rule);

  // The shortest rules that give this user, as ACL LIST shows them.
  std::string Rules() const;
  // The same for the cluster's settings. A node of version 0.1 ignores all users if it cannot read
  // one, so rules that it does not know are disguised as rules without effect.
  std::string Stored() const;

  bool on() const { return on_; }
  bool no_password() const { return no_password_; }
  const std::vector<std::string>& passwords() const { return passwords_; }  // hashed
  // The main permissions, and then the selectors in parentheses.
  const std::vector<Selector>& selectors() const { return selectors_; }

  // nullopt: allowed. Otherwise the refusal of the selector that got furthest.
  std::optional<Refusal> Check(const Request& request) const;
  // Whether any selector allows the command, or the key.
  bool MayRun(const Command& command) const;
  bool MayUse(const KeyUse& use) const;
  bool unlimited() const { return selectors_.front().unlimited(); }

  friend bool operator==(const User&, const User&) = default;

 private:
  Status ApplyPassword(std::string_view rule);
  Status AddSelector(std::string_view rule);
  std::vector<std::string> Words() const;

  bool on_ = false;
  bool no_password_ = false;
  std::vector<std::string> passwords_;
  std::vector<Selector> selectors_ = std::vector<Selector>(1);  // never empty
};

}  // namespace eddy::access
