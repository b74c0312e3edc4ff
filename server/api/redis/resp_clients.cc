#include "server/api/redis/resp_clients.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text/text.h"
#include "node/features/log/messages/log_messages.h"
#include "server/api/redis/connection/resp_pipeline.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_transaction.h"
#include "server/api/redis/programs/resp_wait.h"

namespace eddy::server {

void RespClients::Add(RespClient* client) {
  client->id = ++last_id_;
  ++connections_total_;
  clients_.emplace(client->id, client);
}

void RespClients::Tick(Front* front) {
  const MonotonicTime now = front->now().monotonic;
  if (pause_.IsOver(now)) pause_.End(clients_);
  turns_.Tick(now);
  replica_waits_.Tick(front);
  leader_watch_.Tick(front);
  sentinel_.Tick(front, clients_, &channels_);
  statistics_.Sample(now, commands_total_);
}

void RespClients::SendNotices(MonotonicTime now,
                              const std::function<void(const wire::Send&)>& send) {
  subscriptions_.Announce(now);
  for (const wire::Send& notice : channels_.interest().Review(now)) send(notice);
  for (const wire::Send& notice : channels_.counts().TakeSends(now)) send(notice);
  // The leader has to get a group's announcement before the request for its place.
  subscriptions_.Advance(now);
}

void RespClients::Deliver(const wire::Publication& publication) {
  if (publication.sharded && publication.channel == SubscriptionQueue::kChannel) {
    return subscriptions_.TakeMarker(publication);
  }
  if (publication.sharded && publication.channel == RespScripts::kLoadChannel) {
    scripts_.Add(publication.message);
    return;
  }
  if (publication.sharded && publication.channel == wire::Publication::kFlushChannel) {
    return tracking_.Flushed(publication.message);
  }
  if (publication.sharded && publication.channel.starts_with(node::kInvalidationPrefix)) {
    const auto database = tracking_.LogNamed(
        std::string_view(publication.channel).substr(node::kInvalidationPrefix.size()));
    if (database) return tracking_.Changed(publication.message, database);
  }
  if (publication.sharded && publication.channel == node::kTrackingChannel) {
    const auto database = tracking_.LogNamed(publication.message);
    if (!database) return;
    CloseIf([&](const RespClient& each) {
      return (tracking_.DatabasesOf(each) >> *database & 1) != 0;
    });
    return tracking_.FollowLog(*database, false);
  }
  // A client of an older node may have published it.
  if (RespChannels::IsReserved(publication.channel, publication.sharded)) return;
  channels_.Deliver(publication.channel, publication.message, publication.sharded);
}

void RespClients::CloseSubscribers(MonotonicTime connected_by) {
  CloseIf([&](const RespClient& client) {
    return client.connected_at <= connected_by &&
           (IsSubscriber(client) || tracking_.DependsOnLog(client));
  });
}

size_t RespClients::CloseIf(const std::function<bool(const RespClient&)>& is_chosen) {
  const auto close = [](RespClient* client) {
    if (client->pipeline->closed()) return;
    RespGiveUpWait(client);
    client->pipeline->Close();
  };
  size_t chosen = 0;
  for (const auto& [id, client] : clients_) {
    if (client->pipeline->closed() || !is_chosen(*client)) continue;
    ++chosen;
    close(client);
    const RespTrackingMode* const mode = tracking_.ModeOf(*client);
    const auto told = mode == nullptr ? clients_.end() : clients_.find(mode->redirect);
    if (told != clients_.end()) close(told->second);
  }
  return chosen;
}

bool RespClients::IsSubscriber(const RespClient& client) const {
  constexpr size_t kSentinelChannelsMax = 64;
  const size_t count = channels_.CountOf(&client);
  if (count == 0 || client.port == RespPort::kSentinel) return false;
  if (count > kSentinelChannelsMax) return true;
  const auto names = channels_.Of(&client, RespChannels::Kind::kChannel);
  return names.size() < count || !std::ranges::all_of(names, RespSentinel::IsEventChannel);
}

const RespBatchLimits* RespClients::BatchingOfCache(uint32_t database) {
  // A batch is one write, which has to fit into this node's credit
  // (node/features/caches/write_credit.h).
  constexpr uint64_t kBatchesInCache = 200;
  RespBatchLimits& limits = cache_batch_limits_[database] = batch_limits;
  limits.bytes_max =
      std::min<uint64_t>(limits.bytes_max, size_limits_.Of(database).bytes / kBatchesInCache);
  limits.is_cache = true;
  limits.bytes_of_command = RespBatchLimits::kBytesOfKey / 2;
  limits.evicts = size_limits_.Of(database).evicts();
  limits.takes_all_writes = events_.any() && limits.evicts;
  return &limits;
}

std::string RespClientLine(const RespClient& client, const RespChannels& channels,
                           MonotonicTime now) {
  using Kind = RespChannels::Kind;
  const auto seconds_since = [now](MonotonicTime then) {
    return std::chrono::duration_cast<std::chrono::seconds>(now - then).count();
  };
  const RespTransaction* const transaction = client.transaction.get();
  const bool in_multi = transaction != nullptr && transaction->open;
  const size_t multi_bytes = in_multi ? transaction->bytes : 0;
  const size_t unsent_bytes = client.outlet->unsent_bytes();
  std::string flags;
  if (client.is_monitor) flags += 'O';
  if (channels.CountOf(&client) > 0) flags += 'P';
  if (in_multi) flags += 'x';
  if (client.waits_for_replicas || (client.waits != nullptr && client.waits->IsBlocked()))
    flags += 'b';
  if (client.no_evict) flags += 'e';
  if (client.no_touch) flags += 'T';
  if (flags.empty()) flags = "N";
  // Redis's fields in its order, because clients parse them. The descriptor and the buffers that
  // Eddy does not keep per client have constant values.
  return fmt::format(
      "id={} addr={} laddr={} fd=-1 name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} qbuf=0 qbuf-free=0 argv-mem=0 multi-mem={} rbs=0 rbp=0 obl=0 oll=0 omem={} "
      "tot-mem={} events=r cmd={} user={} redir=-1 resp={} lib-name={} lib-ver={}",
      client.id, client.peer_address, client.local_address, client.name,
      seconds_since(client.connected_at), seconds_since(client.active_at), flags,
      RespIndexOf(client.database), channels.CountOf(&client, Kind::kChannel),
      channels.CountOf(&client, Kind::kPattern), channels.CountOf(&client, Kind::kSharded),
      in_multi ? std::ssize(transaction->commands) : -1, multi_bytes, unsent_bytes,
      client.pipeline->memory_bytes() + multi_bytes + unsent_bytes,
      client.last_command == "NULL" ? "NULL" : LowerCase(client.last_command),
      client.user.empty() ? "default" : client.user, static_cast<int>(client.pipeline->version()),
      client.library_name, client.library_version);
}

}  // namespace eddy::server
