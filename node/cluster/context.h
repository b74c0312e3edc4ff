// What the parts of a cluster may look at and act through; lives for one call.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "node/cluster/counters.h"
#include "node/cluster/effects.h"

namespace eddy::cluster {

struct Context {
  Now now;
  // The nodes that messages have a way to now, strangers among them.
  const std::set<NodeId>& connected;
  Counters& counters;
  Effects& effects;
  uint32_t common_format = 0;  // node/cluster/common_format.h
  bool holds_upgrade = false;

  // `message`: any that a wire::PeerMessage can hold.
  template <class Message>
  void Send(NodeId to, Message message) {
    effects.sends.emplace_back(to, std::move(message));
  }
  template <class Message>
  void SendToAll(Message message) {
    if (connected.empty()) return;
    effects.sends.push_back({.to = *connected.begin(),
                             .message = std::move(message),
                             .also_to = {std::next(connected.begin()), connected.end()}});
  }

  // Of those that are connected the first for whom `may` says so, in a round that goes on behind
  // `last`; nullopt: there is none.
  template <class May>
  std::optional<NodeId> NextAfter(NodeId last, May may) const {
    const auto begin = connected.upper_bound(last);
    for (auto peer = begin; peer != connected.end(); ++peer) {
      if (may(*peer)) return *peer;
    }
    for (auto peer = connected.begin(); peer != begin; ++peer) {
      if (may(*peer)) return *peer;
    }
    return std::nullopt;
  }
};

}  // namespace eddy::cluster
