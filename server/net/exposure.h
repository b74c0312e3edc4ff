// Keeps other machines out of a node on a network address, as clients without a login and as nodes
// without a certificate, unless `insecure = true` lets them in. Loop thread only.
#pragma once

#include <optional>
#include <string>

#include "base/status.h"
#include "server/auth/authority.h"
#include "server/config/config.h"
#include "storage/engine.h"

namespace eddy::server {

class Exposure {
 public:
  // Both outlive this. Tells `authority` which addresses are this machine's and whom to trust.
  // Blocks for the lookup of `listen` if that is a name.
  Exposure(const Config* config, Authority* authority);

  // Applies `trust_local` and `insecure` again, after a reload.
  void FollowConfig();

  // Fails if the peer port would be open, or if the cluster has no login for the clients of other
  // machines; the text lists the steps that secure it. Reads the stored users from `engine`; with
  // null, it checks only the peer port.
  [[nodiscard]] Status CheckStart(storage::Engine* engine);
  // Whether CheckStart depends on the stored users.
  bool NeedsStoredUsers() const;
  // A warning if `default` needs no password, so that clients may expect to get in without one.
  std::optional<std::string> WarnOfShutOutClients() const;

  // The ports are bound to more than loopback.
  bool beyond_machine() const { return beyond_machine_; }
  // Another machine can act as a client with all rights, or as a node, without logging in.
  bool open_to_clients() const;
  bool open_to_peers() const;

 private:
  bool LacksUsers(storage::Engine* engine);

  const Config& config_;
  Authority& authority_;
  const bool beyond_machine_;
};

// A warning if `listen` cannot accept connections to `host`, because it is of the other IP version.
// Blocks for the lookup of names.
std::optional<std::string> WarnOfListenFamily(const Config& config);

}  // namespace eddy::server
