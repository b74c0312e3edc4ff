// How many subscribers the other nodes have, so that PUBLISH can count them without waiting, in a
// script too. A node asks each peer once per connection. The peer sends all its counts, and from
// then on those that have changed, in the turn of the change. Its messages are numbered from 1, and
// a gap makes the node ask again. Older versions neither ask nor answer.
//
// Values, no clock: time is passed in. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "wire/peer_message.h"
#include "wire/send.h"

namespace eddy::server {

// Channels by name, by pattern, and those of SPUBLISH, which are others. The numbers are sent.
enum class SubscriptionKind : uint8_t { kChannel, kPattern, kSharded };

class SubscriberCounts {
 public:
  // Longer names, and a peer's names beyond this much memory, are not counted.
  static constexpr size_t kNameBytesMax = size_t{64} << 10;
  static constexpr size_t kPeerBytesMax = size_t{16} << 20;

  // This node has gained or lost a subscriber.
  void Change(SubscriptionKind kind, std::string_view name, int64_t by);
  // How many subscribers of connected nodes a message would reach.
  int64_t CountRemote(std::string_view channel, bool sharded) const;
  size_t connected_peers() const { return remotes_.size(); }

  void PeerUp(NodeId peer, MonotonicTime now);
  void PeerDown(NodeId peer);
  // Ignores the kinds of notices that are not its own.
  void Receive(NodeId from, const wire::Publication& notice, MonotonicTime now);
  // Once a turn.
  [[nodiscard]] std::vector<wire::Send> TakeSends();

 private:
  using Counts = std::map<std::pair<SubscriptionKind, std::string>, int64_t>;
  struct Remote {
    Counts counts;
    size_t bytes = 0;
    uint64_t received = 0;  // messages, without a gap
    MonotonicTime asked_at;
  };

  void Ask(NodeId peer, MonotonicTime now);
  void Send(NodeId peer, const Counts& counts);
  static void Apply(std::string_view message, Remote* remote);

  Counts own_;
  Counts changed_;
  std::map<NodeId, uint64_t> sent_;  // messages, to each peer that has asked
  std::map<NodeId, Remote> remotes_;
  std::vector<wire::Send> sends_;
};

}  // namespace eddy::server
