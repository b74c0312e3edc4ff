// Which of the messages between nodes are about the cluster as a whole; all others are a node's.
#pragma once

#include <array>
#include <type_traits>
#include <variant>

#include "wire/peer_message.h"

namespace eddy::cluster {

template <class Body>
inline constexpr bool kIsOfCluster =
    std::is_same_v<Body, wire::JoinRequest> || std::is_same_v<Body, wire::JoinReply> ||
    std::is_same_v<Body, wire::LayoutNews> || std::is_same_v<Body, wire::LayoutBallot> ||
    std::is_same_v<Body, wire::LayoutVote> || std::is_same_v<Body, wire::GossipPacket> ||
    std::is_same_v<Body, wire::GossipState>;

inline bool IsOfCluster(const wire::PeerMessage& message) {
  // A table, because std::visit is expensive to compile for so many alternatives.
  static constexpr auto kTable = []<class... Bodies>(const std::variant<Bodies...>*) {
    return std::array{kIsOfCluster<Bodies>...};
  }(static_cast<const wire::PeerBodies*>(nullptr));
  return kTable[message.index()];
}

inline bool IsGossip(const wire::PeerMessage& message) {
  return std::holds_alternative<wire::GossipPacket>(message) ||
         std::holds_alternative<wire::GossipState>(message);
}

}  // namespace eddy::cluster
