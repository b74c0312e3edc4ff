#include "server/api/redis/pubsub/resp_channels.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>

#include <fmt/format.h>

#include "base/text/glob.h"
#include "node/features/log/messages/log_messages.h"
#include "server/api/redis/connection/resp_pipeline.h"
#include "server/api/redis/resp_clients.h"
#include "wire/peer_message.h"

namespace eddy::server {

namespace {

// Below this size a copy costs less than a reference.
constexpr size_t kSharedMessageBytesMin = 512;

// The name is kept by channel and by client.
size_t SubscriptionBytes(std::string_view name) {
  constexpr size_t kBytesOfEntries = 256;
  return 2 * name.size() + kBytesOfEntries;
}

bool Hears(const RespClient& client, std::string_view channel) {
  return client.port != RespPort::kSentinel || channel == RespSentinel::kSwitchMasterChannel;
}

// Sends what `write` writes to all of them; a larger message is encoded once per RESP version.
// Returns how many were in the audience.
int64_t PushToSubscribers(const std::set<RespClient*>& clients, std::string_view channel,
                          const RespChannels::Audience& audience, size_t message_bytes,
                          const RespPipeline::Write& write) {
  const bool copies = clients.size() == 1 || message_bytes < kSharedMessageBytesMin;
  int64_t receivers = 0;
  std::array<std::shared_ptr<SharedOutput>, 2> by_version;
  for (const RespClient* client : clients) {
    if (!Hears(*client, channel) || (audience != nullptr && !audience(*client))) continue;
    ++receivers;
    if (copies) {
      client->pipeline->Push(write);
      continue;
    }
    const RespVersion version = client->pipeline->version();
    std::shared_ptr<SharedOutput>& message = by_version[version == RespVersion::k2 ? 0 : 1];
    if (message == nullptr) {
      message = std::make_shared<SharedOutput>();
      RespWriter writer(&message->bytes, version);
      write(&writer);
    }
    client->pipeline->Push(message);
  }
  return receivers;
}

// "__keyspace@0__:key" or "__keyevent@0__:event".
struct EventChannel {
  static constexpr std::string_view kByKey = "__keyspace@";
  static constexpr std::string_view kByEvent = "__keyevent@";

  static std::optional<EventChannel> Parse(std::string_view channel) {
    if (!channel.starts_with(kByKey) && !channel.starts_with(kByEvent)) return std::nullopt;
    const size_t end = channel.find("__:", kByKey.size());
    if (end == std::string_view::npos) return std::nullopt;
    return EventChannel{.prefix = channel.substr(0, kByKey.size()),
                        .database = channel.substr(kByKey.size(), end - kByKey.size()),
                        .name = channel.substr(end + 3)};
  }
  std::string InDatabase(std::string_view other) const {
    return fmt::format("{}{}__:{}", prefix, other, name);
  }

  std::string_view prefix;
  std::string_view database;
  std::string_view name;
};

}  // namespace

bool RespChannels::Subscribe(RespClient* client, Kind kind, std::string_view name) {
  const auto at = static_cast<size_t>(kind);
  names_[at][std::string(name)].insert(client);
  if (!of_[at][client].emplace(name).second) return false;
  if (kind == Kind::kSharded) interest_.Add(name);
  if (client->port != RespPort::kSentinel) counts_.Change(kind, name, 1);
  bytes_of_[client] += SubscriptionBytes(name);
  return true;
}

bool RespChannels::Unsubscribe(RespClient* client, Kind kind, std::string_view name) {
  const auto at = static_cast<size_t>(kind);
  const auto mine = of_[at].find(client);
  if (mine == of_[at].end() || mine->second.erase(std::string(name)) == 0) return false;
  if (mine->second.empty()) of_[at].erase(mine);
  if (kind == Kind::kSharded) interest_.Remove(name);
  if (client->port != RespPort::kSentinel) counts_.Change(kind, name, -1);
  if ((bytes_of_[client] -= SubscriptionBytes(name)) == 0) bytes_of_.erase(client);
  const auto channel = names_[at].find(name);
  channel->second.erase(client);
  if (channel->second.empty()) names_[at].erase(channel);
  return true;
}

void RespChannels::Leave(RespClient* client) {
  for (const Kind kind : {Kind::kChannel, Kind::kPattern, Kind::kSharded}) {
    for (const std::string& name : Of(client, kind)) Unsubscribe(client, kind, name);
  }
}

size_t RespChannels::CountOf(const RespClient* client, Kind kind) const {
  const auto& of = of_[static_cast<size_t>(kind)];
  const auto mine = of.find(client);
  return mine == of.end() ? 0 : mine->second.size();
}

bool RespChannels::Has(const RespClient* client, Kind kind, const std::string& name) const {
  const auto& of = of_[static_cast<size_t>(kind)];
  const auto mine = of.find(client);
  return mine != of.end() && mine->second.contains(name);
}

size_t RespChannels::BytesOf(const RespClient* client) const {
  const auto mine = bytes_of_.find(client);
  return mine == bytes_of_.end() ? 0 : mine->second;
}

std::vector<std::string> RespChannels::Of(const RespClient* client, Kind kind) const {
  const auto& of = of_[static_cast<size_t>(kind)];
  const auto mine = of.find(client);
  if (mine == of.end()) return {};
  return {mine->second.begin(), mine->second.end()};
}

int64_t RespChannels::Receivers(std::string_view channel, bool sharded) const {
  size_t receivers = Subscribers(channel, sharded ? Kind::kSharded : Kind::kChannel);
  if (sharded) return static_cast<int64_t>(receivers);
  for (const auto& [pattern, clients] : names_[static_cast<size_t>(Kind::kPattern)]) {
    if (!GlobMatches(pattern, channel)) continue;
    receivers += static_cast<size_t>(std::ranges::count_if(
        clients, [&](const RespClient* client) { return Hears(*client, channel); }));
  }
  return static_cast<int64_t>(receivers);
}

bool RespChannels::CountsAllNodes(const RespClient& client) {
  // A script's leader knows only the database of its client, and Redis Cluster has only database 0.
  return client.port == RespPort::kStandalone || (client.is_forwarded && client.database != 0);
}

int64_t RespChannels::RemoteReceivers(const RespClient& by, std::string_view channel,
                                      bool sharded) const {
  return CountsAllNodes(by) ? counts_.CountRemote(channel, sharded) : 0;
}

bool RespChannels::IsReserved(std::string_view channel, bool sharded) {
  if (!sharded) return RespSentinel::IsEventChannel(channel);
  return channel == RespScripts::kLoadChannel || channel == RespSentinel::kReferralChannel ||
         channel == SentinelNames::kChannel || channel == wire::Publication::kFlushChannel ||
         channel == SubscriptionQueue::kChannel || channel == node::kTrackingChannel ||
         channel.starts_with(node::kInvalidationPrefix);
}

std::string RespChannels::PublishedAs(const RespClient& by, std::string_view channel) {
  const auto event = by.port == RespPort::kStandalone ? EventChannel::Parse(channel) : std::nullopt;
  return event && event->database == "0" ? event->InDatabase(kStandaloneDatabase)
                                         : std::string(channel);
}

std::optional<std::string> RespChannels::BucketOfEvent(std::string_view channel) {
  const auto event = EventChannel::Parse(channel);
  for (uint32_t database = 0; event && database <= node::BucketTable::kStandaloneDatabase;
       ++database) {
    if (event->database == std::to_string(database))
      return node::BucketTable::RedisBucket(database);
  }
  return std::nullopt;
}

int64_t RespChannels::Deliver(std::string_view channel, std::string_view message, bool sharded) {
  const auto event = EventChannel::Parse(channel);
  if (event && event->database == kStandaloneDatabase) {
    return DeliverTo([](const RespClient& client) { return client.port == RespPort::kStandalone; },
                     event->InDatabase("0"), message, sharded);
  }
  if (!event || event->database != "0") return DeliverTo(nullptr, channel, message, sharded);
  const std::string_view key = event->prefix == EventChannel::kByKey ? event->name : message;
  const auto sees_key = [&](const RespClient& client) {
    return client.port == RespPort::kCluster ||
           (client.port == RespPort::kShard && is_master_of(key));
  };
  return DeliverTo(sees_key, channel, message, sharded);
}

int64_t RespChannels::DeliverTo(const Audience& audience, std::string_view channel,
                                std::string_view message, bool sharded) {
  int64_t receivers = 0;
  const Names& names = names_[static_cast<size_t>(sharded ? Kind::kSharded : Kind::kChannel)];
  if (const auto found = names.find(channel); found != names.end()) {
    receivers += PushToSubscribers(found->second, channel, audience, message.size(),
                                   [&](RespWriter* writer) {
                                     writer->Push(3);
                                     writer->Bulk(sharded ? "smessage" : "message");
                                     writer->Bulk(channel);
                                     writer->Bulk(message);
                                   });
  }
  if (sharded) return receivers;
  for (const auto& [pattern, clients] : names_[static_cast<size_t>(Kind::kPattern)]) {
    if (!GlobMatches(pattern, channel)) continue;
    receivers +=
        PushToSubscribers(clients, channel, audience, message.size(), [&](RespWriter* writer) {
          writer->Push(4);
          writer->Bulk("pmessage");
          writer->Bulk(pattern);
          writer->Bulk(channel);
          writer->Bulk(message);
        });
  }
  return receivers;
}

std::vector<std::string> RespChannels::Matching(std::string_view pattern, Kind kind,
                                                bool of_all_nodes) const {
  std::set<std::string_view> names;
  if (of_all_nodes) names = counts_.RemoteNames(kind);
  for (const auto& [name, clients] : names_[static_cast<size_t>(kind)]) names.insert(name);
  std::vector<std::string> matching;
  for (const std::string_view name : names) {
    const bool matches = pattern == "*" || GlobMatches(pattern, name);
    if (matches && Subscribers(name, kind, of_all_nodes) > 0) matching.emplace_back(name);
  }
  return matching;
}

size_t RespChannels::Subscribers(std::string_view name, Kind kind, bool of_all_nodes) const {
  const Names& names = names_[static_cast<size_t>(kind)];
  const auto found = names.find(name);
  const int64_t local = found == names.end() ? 0 : std::ssize(found->second);
  const int64_t remote = of_all_nodes ? counts_.CountRemoteOf(kind, name) : 0;
  return static_cast<size_t>(std::max<int64_t>(local + remote, 0));
}

}  // namespace eddy::server
