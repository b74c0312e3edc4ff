#include "client/cluster_pin.h"

#include <algorithm>

#include <fmt/core.h>

namespace eddy::client {

ClusterPin::ClusterPin(std::span<const Address> given) {
  for (const Address& address : given) {
    if (address.node.IsNone()) seen_at_given_.emplace(address, Digest());
  }
}

Status ClusterPin::Check(const Address& address, const wire::Hello& hello) {
  const std::scoped_lock lock(mutex_);
  if (!name_) name_ = hello.cluster;
  const bool has_name = hello.cluster == *name_;
  if (const auto seen = seen_at_given_.find(address); seen != seen_at_given_.end()) {
    seen->second = has_name ? hello.layout : Digest();
  }
  if (has_name && id_ == Digest()) id_ = hello.layout;
  if (has_name && (hello.layout == id_ || hello.layout == Digest())) return {};
  return Fail(Code::kWrongCluster,
              fmt::format("node {} belongs to another cluster ('{}') than the node that answered "
                          "first: check the addresses",
                          hello.node_name, hello.cluster));
}

bool ClusterPin::FollowRebuiltCluster() {
  const std::scoped_lock lock(mutex_);
  const Digest next = seen_at_given_.empty() ? Digest() : seen_at_given_.begin()->second;
  const auto agrees = [&](const auto& seen) { return seen.second == next; };
  if (next == Digest() || next == id_ || !std::ranges::all_of(seen_at_given_, agrees)) return false;
  id_ = next;
  return true;
}

}  // namespace eddy::client
