// How many subscribers the other nodes have, so that PUBLISH and PUBSUB can count them without
// waiting, in a script too. A node asks each peer once per connection. The peer sends all its
// counts, and from then on those that have changed, in the turn of the change. Its messages are
// numbered from 1, and a gap makes the node ask again.
//
// A change of subscriptions is announced before it takes effect, as part of a group
// (server/api/redis/pubsub/subscription_queue.h). It counts once the group has its place in a log.
//
// These counts lag, so they prove that a channel has no subscribers only under a lease. A peer that
// has granted one lets no subscription take effect until the holder has acknowledged its
// announcement, or the lease has ended. Version 0.5 grants none.
//
// Values, no clock: time is passed in. Loop thread only.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "ring/layout.h"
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
  static constexpr Duration kLease = std::chrono::seconds(1);
  // Leases are renewed until they have not been needed for so long.
  static constexpr Duration kRenewedFor = std::chrono::seconds(60);
  // Set in the id of every group.
  static constexpr uint64_t kGroupBit = uint64_t{1} << 63;

  // --- As the node of subscribers

  // This node has gained or lost subscribers, or will with that group.
  void Change(SubscriptionKind kind, std::string_view name, int64_t by, uint64_t group = 0);
  // Whether a peer may hold a lease.
  bool HasGranted(MonotonicTime now) const;
  struct Announcement {
    std::vector<std::pair<NodeId, uint64_t>> awaited = {};  // message numbers, by lease holder
    MonotonicTime until = {};
  };
  // Of all changes so far. They leave with the next TakeSends.
  Announcement Announce(MonotonicTime now);
  // Whether no peer can still rely on counts from before it.
  bool IsKnown(const Announcement& announcement, MonotonicTime now) const;

  // --- As the node of publishers

  // A group of any node has got its place in a log.
  void NotePlaced(uint64_t group);
  // These three give what has to be added to this node's present subscriptions: those of connected
  // nodes, and the changes that have their place. First, how many a message would reach.
  int64_t CountRemote(std::string_view channel, bool sharded) const;
  int64_t CountRemoteOf(SubscriptionKind kind, std::string_view name) const;
  // May include names whose count is zero.
  std::set<std::string_view> RemoteNames(SubscriptionKind kind) const;
  // Whether a message certainly has no subscriber at another member, and none that is about to come
  // or go at this one. If only leases are missing, it asks for them.
  bool ProvesNoneRemote(std::string_view channel, bool sharded, const ring::Layout& layout,
                        MonotonicTime now);

  void PeerUp(NodeId peer, MonotonicTime now);
  void PeerDown(NodeId peer);
  // Ignores the kinds of notices that are not its own.
  void Receive(NodeId from, const wire::Publication& notice, MonotonicTime now);
  // Once a turn.
  [[nodiscard]] std::vector<wire::Send> TakeSends(MonotonicTime now);

 private:
  struct Key {
    SubscriptionKind kind = SubscriptionKind::kChannel;
    std::string name;
    uint64_t group = 0;  // 0: they have taken effect

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  using Counts = std::map<Key, int64_t>;
  struct Remote {
    Counts counts = {};
    size_t bytes = 0;
    bool is_truncated = false;
    uint64_t received = 0;  // messages, without a gap
    MonotonicTime asked_at = {};
    MonotonicTime leased_until = MonotonicTime::min();
  };
  struct Grant {
    MonotonicTime until;
    uint64_t acknowledged = 0;
  };

  // Both call `visit(key, count)`: for the entries of that name, and those that a message concerns.
  template <class Visit>
  static void VisitName(const Counts& counts, SubscriptionKind kind, std::string_view name,
                        Visit visit);
  template <class Visit>
  static void VisitReceivers(const Counts& counts, std::string_view channel, bool sharded,
                             Visit visit);
  bool IsInEffect(const Key& key) const { return key.group == 0 || placed_.contains(key.group); }

  void Ask(NodeId peer, MonotonicTime now);
  void Notify(NodeId peer, wire::Publication::Kind kind, uint64_t op, std::string message = {});
  void Send(NodeId peer, const Counts& counts);
  void SendChanged();
  void ReceiveCounts(NodeId from, const wire::Publication& notice, MonotonicTime now);
  void GrantLease(NodeId to, uint64_t asked_at, MonotonicTime now);
  void TakeLease(NodeId from, const wire::Publication& notice, MonotonicTime now);
  static void Apply(std::string_view message, Remote* remote);

  Counts own_;
  Counts own_groups_;
  Counts changed_;
  std::map<NodeId, uint64_t> sent_;  // messages, to each peer that has asked
  std::map<NodeId, Grant> grants_;   // they outlast a connection, whose end the holder may miss

  std::map<NodeId, Remote> remotes_;
  std::set<uint64_t> placed_;
  std::deque<uint64_t> placed_in_order_;
  MonotonicTime renews_until_ = MonotonicTime::min();
  MonotonicTime renews_at_ = MonotonicTime::min();
  MonotonicTime acknowledges_until_ = MonotonicTime::min();

  std::vector<wire::Send> sends_;
};

}  // namespace eddy::server
