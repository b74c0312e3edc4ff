#include "tools/migrate/redis_servers.h"

#include <chrono>

#include <fmt/format.h>

#include "base/text/text.h"

namespace eddy::tools {

Result<std::shared_ptr<RedisClient>> RedisServers::Connection(const client::Address& address) {
  std::shared_ptr<RedisClient>& server = connections_[address];
  if (server != nullptr && server->IsUsable()) return server;
  auto opened = RedisClient::Open(address, access_);
  if (opened) server = *opened;
  return opened;
}

Result<std::shared_ptr<RedisClient>> RedisServers::At(const client::Address& address,
                                                      uint64_t database) {
  auto server = Connection(address);
  if (!server) return server;
  if (const Status selected = (*server)->Select(database); !selected) {
    return std::unexpected(selected.error());
  }
  return server;
}

Result<std::vector<RedisNode>> RedisServers::Nodes(const client::Address& address) {
  const auto server = Connection(address);
  if (!server) return std::unexpected(server.error());
  (*server)->Send({"CLUSTER", "NODES"});
  return TakeNodes(server->get());
}

Result<std::vector<RedisNode>> RedisServers::TakeNodes(RedisClient* server) const {
  const auto reply = server->Take();
  if (!reply) return std::unexpected(reply.error());
  return ParseRedisNodes(reply->text, server->address(), access_.tls != nullptr);
}

Result<RedisReply> RedisServers::Route(client::Address address, uint64_t database,
                                       std::string_view command, std::string_view key) {
  // Two nodes refer to each other for a moment when a slot changes its owner.
  constexpr int kRedirectsAtOnce = 4;
  constexpr int kRedirectsMax = 100;
  bool needs_asking = false;
  for (int redirects = 0; redirects < kRedirectsMax; ++redirects) {
    const auto server = At(address, database);
    if (!server) return std::unexpected(server.error());
    if (needs_asking) (*server)->Send({"ASKING"});
    (*server)->Send({command, key});
    if (needs_asking) {
      if (auto asking = (*server)->Take(); !asking) return asking;
    }
    auto reply = (*server)->TakeAny();
    if (!reply || reply->kind != RedisReply::Kind::kError) return reply;
    auto redirect = ParseRedisRedirect(reply->text, address);
    if (!redirect) return reply;
    address = std::move(redirect->address);
    needs_asking = redirect->needs_asking;
    if (redirects < kRedirectsAtOnce) continue;
    if (const Status paused = Pause(); !paused) return std::unexpected(paused.error());
  }
  return Fail(Code::kUnavailable,
              fmt::format("the nodes of the Redis Cluster disagree about which of them has {}: "
                          "run 'redis-cli --cluster check {}'",
                          Quoted(key), client::ToString(seed_)));
}

Status RedisServers::Pause() const {
  Status waited = access_.wait(-1, 0, std::chrono::milliseconds(100));
  return !waited && waited.error().code == Code::kTimeout ? Status() : waited;
}

}  // namespace eddy::tools
