// Every node plays a Redis Sentinel, so that software written for Sentinel finds a live node. The
// master that it names is the standalone port of the leader of that port's database 0, which saves
// a hop. Every node with a quorum accepts writes, so two Sentinels that disagree lose nothing. A
// node without a quorum names no master.
//
// Commands such as PUBSUB NUMSUB and CLIENT LIST cover one node, so Sentinel clients have to end up
// at one. A node that has named a master keeps sending it referrals. When the referrals to a node
// stop and it is not the master, it disconnects the clients that have come since the first one.
// Loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "server/api/front.h"
#include "server/api/redis/control/sentinel_names.h"
#include "server/api/redis/pubsub/resp_channels.h"
#include "wire/hello.h"

namespace eddy::server {

class RespSentinel {
 public:
  static constexpr Duration kCheckEvery = std::chrono::milliseconds(200);
  static constexpr Duration kReferEvery = std::chrono::milliseconds(600);
  // Without a referral, until a node that is not the master disconnects its Sentinel clients.
  static constexpr Duration kReferralsLast = std::chrono::seconds(2);

  static constexpr std::string_view kSwitchMasterChannel = "+switch-master";
  // A referral travels as a sharded message with the master's id, which older versions ignore.
  static constexpr std::string_view kReferralChannel = "__eddy__:sentinel-referral";
  // Whether Sentinel clients take a message on this channel for an event of their Sentinel.
  static bool IsEventChannel(std::string_view channel);

  SentinelNames names;
  uint16_t port = 0;  // of RespPort::kSentinel

  // Points into `status`; null if this node can name no master.
  const wire::MemberStatus* MasterIn(Front* front, const wire::NodeStatus& status);
  // A client is being directed to this member.
  void Refer(Front* front, const wire::NodeStatus& status, NodeId master);
  // Some node directs clients to this one.
  void NoteReferral(MonotonicTime now);
  // A client is subscribing to this channel or pattern: a change from now on must reach it.
  void NoteSubscription(Front* front, std::string_view pattern);
  // Publishes +switch-master to this node's subscribers when the master changes, repeats referrals,
  // and disconnects the clients of a former master.
  void Tick(Front* front, const std::map<uint64_t, RespClient*>& clients, RespChannels* channels);

 private:
  void Announce(Front* front, const wire::MemberStatus& before,
                const std::map<uint64_t, RespClient*>& clients, RespChannels* channels);
  void DisconnectReferred(const std::map<uint64_t, RespClient*>& clients,
                          const RespChannels& channels);

  NodeId named_;                                 // by the last MasterIn that found one
  NodeId checked_;                               // the master at the last Tick
  std::optional<wire::MemberStatus> announced_;  // known only while somebody subscribes
  MonotonicTime next_check_;

  NodeId refers_to_;  // none: this node has directed no client to the current master
  MonotonicTime next_referral_;
  // The first and the last referral to this node.
  std::optional<MonotonicTime> referred_since_;
  MonotonicTime referred_at_;
};

}  // namespace eddy::server
