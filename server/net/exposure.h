// Whether other machines can reach this node without a login, and what the setting `insecure` makes
// of that: a warning, a refusal to start, or nothing. Loop thread only.
#pragma once

#include <optional>
#include <string>

#include "base/log.h"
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

  // Fails if the node would be open and `insecure = false` forbids that; the text lists the steps
  // that secure it. Reads the stored users from `engine`; with null, it decides only if
  // the data directory is empty.
  [[nodiscard]] Status CheckStart(storage::Engine* engine);
  // Logs what is open, unless `insecure = true` accepts it.
  void Warn(LogSink* log) const;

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

// What CheckStart can tell from the configuration alone.
[[nodiscard]] Status CheckExposure(const Config& config);
// A warning if `listen` cannot accept connections to `host`, because it is of the other IP version.
// Blocks for the lookup of names.
std::optional<std::string> WarnOfListenFamily(const Config& config);

}  // namespace eddy::server
