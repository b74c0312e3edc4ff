// Who has subscribed to what at the RESP door of this node. What is published anywhere is told to
// the nodes that may need it (wire::Publication), and there to these. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/redis/pubsub/shard_interest.h"
#include "server/api/redis/pubsub/subscriber_counts.h"

namespace eddy::server {

struct RespClient;

class RespChannels {
 public:
  using Kind = SubscriptionKind;
  static constexpr size_t kKinds = 3;

  // Keyspace events of the standalone port's database 0 travel under this number, because the other
  // ports have a database 0 of their own. Deliver shows each port its own as 0.
  static constexpr std::string_view kStandaloneDatabase = "16";
  // The name under which a client's PUBLISH travels, so that it reaches subscribers of its port.
  static std::string PublishedAs(const RespClient& by, std::string_view channel);

  // Of the keys that the channel's events are about; nullopt: it is no channel of keyspace events.
  static std::optional<std::string> BucketOfEvent(std::string_view channel);

  // Channels on which only nodes publish: Sentinel's events, and those between nodes.
  static bool IsReserved(std::string_view channel, bool sharded);
  static constexpr std::string_view kReservedError =
      "ERR this channel is reserved for Sentinel and the nodes; publish on another one";

  // Whether this node is the master of a key of database 0. Subscribers on the shard port get the
  // keyspace events of such keys only.
  std::function<bool(std::string_view key)> is_master_of;

  // False: it had so already, or had not.
  bool Subscribe(RespClient* client, Kind kind, std::string_view name);
  bool Unsubscribe(RespClient* client, Kind kind, std::string_view name);
  void Leave(RespClient* client);
  // Of one client: how many, and which.
  size_t CountOf(const RespClient* client, Kind kind) const;
  size_t CountOf(const RespClient* client) const {
    return CountOf(client, Kind::kChannel) + CountOf(client, Kind::kPattern) +
           CountOf(client, Kind::kSharded);
  }
  bool Has(const RespClient* client, Kind kind, const std::string& name) const;
  // The memory that its subscriptions take, about.
  size_t BytesOf(const RespClient* client) const;
  std::vector<std::string> Of(const RespClient* client, Kind kind) const;

  // How many Deliver would tell.
  int64_t Receivers(std::string_view channel, bool sharded) const;
  // Whether this client's PUBLISH and PUBSUB count other nodes, which Redis Cluster does not.
  static bool CountsAllNodes(const RespClient& client);
  // What such a PUBLISH adds to Receivers.
  int64_t RemoteReceivers(const RespClient& by, std::string_view channel, bool sharded) const;
  // Tells the subscribers; to how many it went.
  int64_t Deliver(std::string_view channel, std::string_view message, bool sharded);
  // The same for some of them; null: for all.
  using Audience = std::function<bool(const RespClient& client)>;
  int64_t DeliverTo(const Audience& audience, std::string_view channel, std::string_view message,
                    bool sharded);

  // Channels that have subscribers, by pattern; how many a channel has; how many patterns there
  // are.
  std::vector<std::string> Matching(std::string_view pattern, Kind kind,
                                    bool of_all_nodes = false) const;
  size_t Subscribers(std::string_view name, Kind kind, bool of_all_nodes = false) const;
  size_t channels() const { return names_[static_cast<size_t>(Kind::kChannel)].size(); }
  size_t patterns() const { return names_[static_cast<size_t>(Kind::kPattern)].size(); }
  ShardInterest& interest() { return interest_; }
  SubscriberCounts& counts() { return counts_; }

 private:
  using Names = std::map<std::string, std::set<RespClient*>, std::less<>>;

  Names names_[kKinds];
  std::map<const RespClient*, std::set<std::string>> of_[kKinds];
  std::map<const RespClient*, size_t> bytes_of_;
  ShardInterest interest_;
  SubscriberCounts counts_;
};

}  // namespace eddy::server
