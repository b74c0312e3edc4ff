// The one way in which eddyctl calls nodes, and what it has learnt about reaching them. Commands
// use it through tools/ctl/session.h.
//
// The *entry node* is the one among --node that answered last. An address with Address::node is a
// member's, and has two routes: the announced address, and the entry node, which passes calls on.
// The route that worked last starts first, and the other follows if that fails or is slow. A
// request is sent once, on the first route on which the right member says hello. Any thread.
//
// Operators often reach one port of one node, and the addresses that members announce may lead
// nowhere, or to another cluster. Reads and writes need no relay, because every node forwards them,
// and tables reach HTTP through wire/port_switch.h.
//
// Relayed calls travel on the peer connection. If the entry node dialled a member's native port
// instead, the member would see the entry node's address, and trust_local would give a remote
// client all rights on the other cores of that machine. The entry node checks the permissions, as a
// coordinator does for replicas. A connection has two relayed calls in progress at most, because
// replication waits behind their replies.
//
// Unlike the libraries, eddyctl does not follow a cluster that was rebuilt at the same addresses.
// Only applications need that, to survive a restore into a new cluster.
//
// Limits:
//   - The ids of the cluster and the member guard against mistakes. Only TLS guards against an
//     impostor.
//   - A cluster that was started from copies of another's data directories has the same ids.
//   - A call passes through one node, so a member that is cut off from the entry node needs a
//     direct connection.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "client/client.h"
#include "client/connection.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"
#include "wire/port_switch.h"

namespace eddy::tools {

class ClusterAccess {
 public:
  struct Question {
    std::function<Status(client::Connection*)> send;
    Duration wait{};  // for all nodes together
    bool one_is_enough = false;
    // Then a node that has not joined, at the address of a member that cannot be reached, counts as
    // an answer, because it may be that member without its disk. Only its hello is used.
    bool is_for_status = false;
  };
  // Where to connect for another protocol, and what to send first (wire/port_switch.h).
  struct Port {
    client::Address address;
    std::string preamble = {};
  };

  ClusterAccess();

  // Without nodes. The client stays in the cluster of all other connections.
  client::ClientOptions ClientOptions(const GlobalOptions& global) const;

  // `took`: from connecting until it had sent `status`.
  void NoteEntry(client::Address address, const wire::NodeStatus& status, Duration took);
  // How long to wait for a member that is one of several to look at.
  Duration MemberTimeout(const GlobalOptions& global) const;

  // Asks all at the same time. The replies are in the order of `nodes`.
  std::vector<Result<client::Reply>> Ask(const GlobalOptions& global,
                                         const std::vector<client::Address>& nodes,
                                         const Question& question);
  // For many requests. Waits for GlobalOptions::timeout at most.
  [[nodiscard]] Result<std::unique_ptr<client::Connection>> Connect(const GlobalOptions& global,
                                                                    const client::Address& node);
  // The member's port, or the entry node's if the member cannot be reached directly.
  [[nodiscard]] Result<Port> FindPort(const GlobalOptions& global, const wire::MemberStatus& member,
                                      wire::PortSwitch::Protocol protocol);

 private:
  class Call;
  struct Entry {
    client::Address address;  // with its id
    bool spans_regions = false;
    Duration took{};
  };

  Call Plan(const GlobalOptions& global, const client::Address& node,
            const Question& question) const;
  // Until each call has its result. A question without `send` only connects.
  std::vector<Call> Run(const GlobalOptions& global, const std::vector<client::Address>& nodes,
                        const Question& question);

  const std::shared_ptr<client::ClusterPin> pin_;
  const std::shared_ptr<client::NameLookups> lookups_;

  mutable std::mutex mutex_;  // guards what follows
  std::optional<Entry> entry_;
  std::set<NodeId> relayed_;  // the members that were last reached through the entry node
};

}  // namespace eddy::tools
