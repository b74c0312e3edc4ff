// Creates the first user of a cluster from a password file, so that a container or a new machine
// needs no manual step while it is open. It acts only as long as nobody has changed the user
// `default`, so the file cannot undo a later change. Loop thread only.
#pragma once

#include <optional>
#include <string>

#include "base/status.h"
#include "base/time.h"
#include "node/cluster/cluster.h"
#include "server/config/config.h"

namespace eddy::server {

class FirstUser {
 public:
  // Reads and hashes the password, if one is configured.
  [[nodiscard]] Status Load(const Config& config);
  // Proposes the change until the cluster has it. Several nodes may do so; one of them succeeds.
  void Tick(Now now, cluster::Cluster* cluster);

 private:
  std::optional<cluster::SettingsOrder> order_;
};

}  // namespace eddy::server
