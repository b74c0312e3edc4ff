// Which nodes need the messages of SPUBLISH. A client may subscribe at any node, so by default a
// message goes to all of them. A node that gets one for nothing replies with the hash slots of its
// subscribers, and for kLease the publisher's node sends it only those slots.
//
// Before a subscription in another slot is confirmed to its client, the nodes with a lease have
// acknowledged the new slot, so a message that is published afterwards arrives. A node that does
// not answer is waited for no longer than kAckWait.
//
// Values, no clock: time is passed in. Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "wire/peer_message.h"
#include "wire/send.h"

namespace eddy::server {

class ShardInterest {
 public:
  static constexpr Duration kLease = std::chrono::seconds(5);
  static constexpr Duration kAckWait = std::chrono::seconds(1);

  // --- As the node of subscribers

  // Counted: each Add needs its Remove.
  void Add(std::string_view channel);
  void Remove(std::string_view channel);
  // Whether every node sends the messages of this channel here already.
  bool Receives(std::string_view channel) const;
  // Review calls `then` once the nodes know of all that was added so far.
  void WhenAnnounced(MonotonicTime now, std::move_only_function<void()> then);
  // A message has come from a node that can read announcements.
  void NoteMessage(NodeId from, std::string_view channel, MonotonicTime now);

  // --- As the node of publishers

  bool Wants(NodeId peer, uint16_t slot, MonotonicTime now) const;

  // An announcement, or its acknowledgement.
  void Receive(NodeId from, const wire::Publication& notice, MonotonicTime now);
  // The connection has ended or is new: the peer may have restarted.
  void Forget(NodeId peer);
  // Once a turn. Returns what is to be sent.
  [[nodiscard]] std::vector<wire::Send> Review(MonotonicTime now);

 private:
  struct Told {
    MonotonicTime at;
    uint64_t sent = 0;  // versions
    uint64_t acknowledged = 0;
  };
  struct Heard {
    MonotonicTime at;
    std::string slots;
  };
  struct Waiter {
    uint64_t version = 0;
    MonotonicTime until;
    std::move_only_function<void()> then;
  };

  void Announce(NodeId peer, MonotonicTime now);
  bool AllKnow(uint64_t version) const;

  std::map<uint16_t, size_t> counts_;  // by slot
  uint64_t version_ = 1;               // grows with each new slot
  std::map<NodeId, Told> told_;
  std::deque<Waiter> waiters_;
  std::map<NodeId, Heard> heard_;
  std::vector<wire::Send> sends_;
};

}  // namespace eddy::server
