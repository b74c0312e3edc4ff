// Keeps all connections of a client in one cluster: that of the first node that answers. A cluster
// is known by its name and its id, because names repeat. Nodes before 0.5, and nodes that have not
// joined yet, tell only the name. Any thread.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include "base/hash.h"
#include "base/status.h"
#include "client/address.h"
#include "wire/hello.h"

namespace eddy::client {

class ClusterPin {
 public:
  // Never moves to another cluster.
  ClusterPin() = default;
  // May move to a cluster that has been rebuilt at the addresses that the user has given.
  explicit ClusterPin(std::span<const Address> given);

  // kWrongCluster if the node belongs to another cluster.
  [[nodiscard]] Status Check(const Address& address, const wire::Hello& hello);
  // Call it when no node of the cluster answers. Moves, and returns true, if one other cluster of
  // the same name has answered at every given address.
  bool FollowRebuiltCluster();

 private:
  std::mutex mutex_;
  std::optional<std::string> name_;
  Digest id_ = {};
  std::map<Address, Digest> seen_at_given_;  // zero: no id yet, or another name
};

}  // namespace eddy::client
