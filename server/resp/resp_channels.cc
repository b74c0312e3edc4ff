#include "server/resp/resp_channels.h"

#include <array>
#include <memory>

#include "base/glob.h"
#include "server/resp/resp_clients.h"
#include "server/resp/resp_pipeline.h"

namespace eddy::server {

namespace {

// Below this size a copy costs less than a reference.
constexpr size_t kSharedMessageBytesMin = 512;

// Sends what `write` writes to all of them; a larger message is encoded once per RESP version.
void PushToSubscribers(const std::set<RespClient*>& clients, size_t message_bytes,
                       const RespPipeline::Write& write) {
  if (clients.size() == 1 || message_bytes < kSharedMessageBytesMin) {
    for (const RespClient* client : clients) client->pipeline->Push(write);
    return;
  }
  std::array<std::shared_ptr<SharedOutput>, 2> by_version;
  for (const RespClient* client : clients) {
    const RespVersion version = client->pipeline->version();
    std::shared_ptr<SharedOutput>& message = by_version[version == RespVersion::k2 ? 0 : 1];
    if (message == nullptr) {
      message = std::make_shared<SharedOutput>();
      RespWriter writer(&message->bytes, version);
      write(&writer);
    }
    client->pipeline->Push(message);
  }
}

}  // namespace

bool RespChannels::Subscribe(RespClient* client, Kind kind, std::string_view name) {
  const auto at = static_cast<size_t>(kind);
  names_[at][std::string(name)].insert(client);
  return of_[at][client].emplace(name).second;
}

bool RespChannels::Unsubscribe(RespClient* client, Kind kind, std::string_view name) {
  const auto at = static_cast<size_t>(kind);
  const auto mine = of_[at].find(client);
  if (mine == of_[at].end() || mine->second.erase(std::string(name)) == 0) return false;
  if (mine->second.empty()) of_[at].erase(mine);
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
    if (GlobMatches(pattern, channel)) receivers += clients.size();
  }
  return static_cast<int64_t>(receivers);
}

int64_t RespChannels::Deliver(std::string_view channel, std::string_view message, bool sharded) {
  int64_t receivers = 0;
  const Names& names = names_[static_cast<size_t>(sharded ? Kind::kSharded : Kind::kChannel)];
  if (const auto found = names.find(channel); found != names.end()) {
    PushToSubscribers(found->second, message.size(), [&](RespWriter* writer) {
      writer->Push(3);
      writer->Bulk(sharded ? "smessage" : "message");
      writer->Bulk(channel);
      writer->Bulk(message);
    });
    receivers += static_cast<int64_t>(found->second.size());
  }
  if (sharded) return receivers;
  for (const auto& [pattern, clients] : names_[static_cast<size_t>(Kind::kPattern)]) {
    if (!GlobMatches(pattern, channel)) continue;
    PushToSubscribers(clients, message.size(), [&, &pattern = pattern](RespWriter* writer) {
      writer->Push(4);
      writer->Bulk("pmessage");
      writer->Bulk(pattern);
      writer->Bulk(channel);
      writer->Bulk(message);
    });
    receivers += static_cast<int64_t>(clients.size());
  }
  return receivers;
}

std::vector<std::string> RespChannels::Matching(std::string_view pattern, Kind kind) const {
  std::vector<std::string> matching;
  for (const auto& [name, clients] : names_[static_cast<size_t>(kind)]) {
    if (GlobMatches(pattern, name)) matching.push_back(name);
  }
  return matching;
}

size_t RespChannels::Subscribers(std::string_view name, Kind kind) const {
  const Names& names = names_[static_cast<size_t>(kind)];
  const auto found = names.find(name);
  return found == names.end() ? 0 : found->second.size();
}

}  // namespace eddy::server
