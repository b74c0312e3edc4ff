// What a cluster wants done: its only way to act.
#pragma once

#include <chrono>
#include <vector>

#include "base/ids.h"
#include "gossip/effects.h"
#include "storage/verb.h"
#include "wire/send.h"

namespace eddy::cluster {

// A node's clock is far ahead of ours, or behind (negative): one of the two is wrong.
struct ClockOff {
  NodeId peer;
  std::chrono::milliseconds ahead{};
};

struct Effects {
  std::vector<wire::Send> sends;
  std::vector<gossip::SendPacket> packets;  // datagrams
  // What gossip has found out of the others: news for people, and where to reach them.
  std::vector<gossip::Event> sightings;
  std::vector<ClockOff> clocks_off;  // for people
  std::vector<storage::StoreVerb> verbs;

  bool empty() const {
    return sends.empty() && packets.empty() && sightings.empty() && clocks_off.empty() &&
           verbs.empty();
  }
  void clear() {
    sends.clear();
    packets.clear();
    sightings.clear();
    clocks_off.clear();
    verbs.clear();
  }
};

}  // namespace eddy::cluster
