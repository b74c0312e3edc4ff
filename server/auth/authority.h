// Who may do what at this node's doors: the users among the settings that the members decide
// together (node/cluster/settings.h), as `user/NAME` with the rules of server/auth/acl/user.h.
// Looked up here, so that no door ever has to ask another node.
//
// Who has not logged in is the user `default`, who may do everything until somebody says otherwise,
// as in Redis. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "base/time.h"
#include "node/cluster/settings.h"
#include "server/auth/acl/user.h"
#include "server/auth/password_checker.h"

namespace eddy::server {

inline constexpr std::string_view kUserPrefixName = "user/";
inline constexpr std::string_view kAccessKeyPrefixName = "access_key/";
using access::kDefaultUser;
using access::kOpenDefault;
// What is said to whom nothing is allowed before he logs in.
inline constexpr std::string_view kMustLogIn = "Authentication required.";

// Stands for a client that `trust_local` has let in, in a script that another node runs. No user
// can have this name.
inline constexpr std::string_view kTrustedClient = "(trusted client)";

// Who sends a request.
struct Caller {
  std::string_view user;  // empty: nobody has logged in
  std::string_view from;  // the client's address
  // The node that the client is connected to has judged the address. A loopback address there says
  // nothing about this machine.
  bool forwarded = false;
};

// "carol at 10.0.0.7:4711".
std::string NameForAudit(const Caller& caller);

// Users that were dropped or turned off, also if they are back by now: their logins have ended.
using RevokedUsers = std::set<std::string, std::less<>>;

// What was refused; equal ones that follow each other within a minute are one.
struct Denial {
  enum class Reason : uint8_t { kPassword, kCommand, kKey, kChannel };
  Reason reason = Reason::kPassword;
  std::string user;
  std::string what;  // the command, the key or the channel
  std::string from;  // the client's address
  uint64_t count = 1;
  WallTime at;
};

// The setting `access_key/ID`, with which a client of DynamoDB's API signs its requests. A
// signature can be checked only with the secret itself, so it is not hashed.
struct AccessKey {
  // Of {"user": NAME, "secret": SECRET}. kInvalidArgument.
  static Result<AccessKey> Decode(std::string_view json);

  std::string user;
  std::string secret;
};

class Authority;
// Of the settings; kInvalidArgument names the user whose rules make no sense. Those that `known`
// has in the same version are not read again: ten thousand take a tenth of a second.
Result<std::map<std::string, access::User, std::less<>>> UsersOf(const cluster::Settings& settings,
                                                                 const Authority* known = nullptr);
// Whether somebody could still have the settings changed: nobody may lock out everybody.
bool SomebodyMayChangeSettings(const std::map<std::string, access::User, std::less<>>& users);

// What the client is told; as Redis 7 words it.
std::string RefusalText(std::string_view user, const access::Request& request,
                        const access::Refusal& refusal);

class Authority {
 public:
  static constexpr size_t kDenialsMax = 128;

  // `trusts_local`: who comes from this machine may do everything, for a while in which passwords
  // are lost.
  Authority(std::function<Now()> now, bool trusts_local)
      : now_(std::move(now)), trusts_local_(trusts_local) {}

  void TrustLocal(bool trusts) { trusts_local_ = trusts; }
  // Whether clients of other machines must log in, even while `default` needs no password.
  void ShutOutOthers(bool shuts) { shuts_out_others_ = shuts; }
  // Whoever comes from one of these addresses comes from this machine, as from loopback.
  void SetOwnAddresses(std::set<std::string, std::less<>> addresses) {
    own_addresses_ = std::move(addresses);
  }
  // Called for each failed login and each admin call that changes something. Records with the same
  // `cause` may be summarised; an empty cause is for a record that must be kept.
  using Audit = std::function<void(std::string_view cause, std::string_view text)>;
  void SetAudit(Audit audit) { audit_ = std::move(audit); }
  void Record(std::string_view cause, std::string_view text) const;

  // Uses the users of these settings from now on. A user whose rules cannot be read is off, and the
  // error names it.
  Status Follow(const cluster::Settings& settings);
  // Unless nullopt, users have changed since the last call, and open connections must be reviewed.
  std::optional<RevokedUsers> TakeChanges() { return std::exchange(changes_, std::nullopt); }

  // kDenied, with the same text whether there is no such user or another password; kBusy where many
  // are being tried for that name.
  Status LogIn(std::string_view user, std::string_view password, std::string_view from);
  // Whose password this is, for clients that name nobody. Only one that was drawn can say so (64
  // hexadecimal digits, access::NewPassword): nobody else has the same. kDenied.
  Result<std::string> LogInByToken(std::string_view token, std::string_view from);
  // Null: there is no such key. Valid until the next Follow.
  const AccessKey* FindAccessKey(std::string_view id) const;
  // Counts and records a signed request that was refused, as a failed login.
  void NoteBadSignature(std::string_view user, std::string_view from, std::string_view why);
  // The user of a client that has not logged in: the one that its certificate names, if that is on;
  // otherwise `default`, if that is on and needs no password; otherwise nobody (empty).
  std::string_view UserOf(std::string_view certified_name) const;
  // Whether a client that does not log in may run any command at all.
  bool LetsEverybodyIn() const;

  // The permissions of the caller; null if it has to log in first. Valid until the next Follow.
  const access::User* RightsOf(const Caller& caller) const;
  bool IsUnlimited(const Caller& caller) const;
  // The name under which another node finds the same permissions.
  std::string_view NameToForward(const Caller& caller) const;
  bool Allows(const Caller& caller, const access::Request& request) const;
  // The same as kDenied, which is noted for ACL LOG. Its reason says if a login would help.
  Status Check(const Caller& caller, const access::Request& request);
  // For a check before the request is parsed: kDenied if the caller has to log in first.
  Status CheckLoggedIn(const Caller& caller, std::string_view command);

  // Null: there is no such user. `default` always exists.
  const access::User* Find(std::string_view name) const;
  const std::map<std::string, access::User, std::less<>>& users() const { return users_; }
  // Of the settings in which that user was changed last; 0: there is none.
  uint64_t VersionOf(std::string_view user) const;
  // Newest first.
  const std::deque<Denial>& denials() const { return denials_; }
  void ForgetDenials() { denials_.clear(); }
  uint64_t logins_failed() const { return logins_failed_; }

 private:
  void FollowAccessKeys(const cluster::Settings& settings);
  bool IsLocal(std::string_view from) const;
  bool IsTrusted(const Caller& caller) const;
  // Whether the user was dropped or turned off after the settings that were followed last.
  bool WasRevoked(const cluster::Settings& settings, std::string_view user) const;
  void NoteDenial(Denial denial);
  void NoteFailedLogin(std::string_view user, std::string_view from, std::string_view why);

  const std::function<Now()> now_;
  bool trusts_local_;
  bool shuts_out_others_ = false;
  std::set<std::string, std::less<>> own_addresses_;
  std::map<std::string, access::User, std::less<>> users_;
  std::map<std::string, uint64_t, std::less<>> versions_;
  std::map<std::string, AccessKey, std::less<>> access_keys_;  // by id
  uint64_t followed_ = 0;                                      // the version of the settings
  std::optional<RevokedUsers> changes_;
  const access::User open_default_ = *access::User::Parse(kOpenDefault);
  Audit audit_;
  uint64_t logins_failed_ = 0;
  PasswordChecker passwords_;
  std::deque<Denial> denials_;
};

}  // namespace eddy::server
