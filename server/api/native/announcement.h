// Which addresses of the members a client is told, in CLUSTER SLOTS and in the status that the
// native and HTTP ports serve. Behind NAT or a port mapping they differ from those that nodes use
// among themselves. Each node sets its own in [announce] and tells its peers in its hello.
#pragma once

#include <sys/socket.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "ring/member.h"
#include "server/config/config.h"
#include "wire/hello.h"

namespace eddy::server {

// The address and ports that this node announces; nullopt if they are the ones that peers know.
std::optional<ring::Doors> AnnouncedPorts(const Config& config, const ring::Doors& own);

// The network as this machine sees it. The ports of the addresses are zero.
struct LocalNetwork {
  struct Interface {
    sockaddr_storage address;
    sockaddr_storage netmask;
  };
  std::vector<Interface> interfaces;
  std::vector<sockaddr_storage> gateways;  // of the default routes
};

// Asks the kernel, each time, because a container's network can change while it runs.
LocalNetwork ReadLocalNetwork();

struct ClientOrigin {
  enum class Kind {
    kLoopback,
    kSubnet,   // on the subnet of an interface, such as another container of the same network
    kGateway,  // from the gateway itself, which is how a container sees clients on its host
    kRouted,
  };
  Kind kind = Kind::kLoopback;
  // This machine's address on the client's subnet or the gateway's; empty if there is none.
  std::string local_host;
};

// `client_address` is "10.0.0.1:4711" or "[fd00::1]:4711". Anything else counts as loopback.
ClientOrigin OriginOfClient(std::string_view client_address, const LocalNetwork& network);

// Replaces the members' addresses in `status` with those that the client can reach. `announced_by`
// returns null for a member that announces nothing. `origin` is called only if it matters.
void AnnounceMembers(const Config& config,
                     const std::function<const ring::Doors*(NodeId)>& announced_by,
                     const std::function<ClientOrigin()>& origin, wire::NodeStatus* status);

}  // namespace eddy::server
