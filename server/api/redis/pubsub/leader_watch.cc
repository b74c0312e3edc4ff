#include "server/api/redis/pubsub/leader_watch.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include <fmt/core.h>

#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

namespace {

bool HasLeftCluster(Front* front) {
  if (!front->WhyNotReady()) return false;
  const wire::NodeStatus status = front->Status();
  const auto self = std::ranges::find(status.members, status.node, &wire::MemberStatus::id);
  return self == status.members.end() ? !status.members.empty()
                                      : self->standing == wire::Standing::kRemoved;
}

}  // namespace

uint32_t LeaderWatch::DatabasesOf(const RespClient& client) const {
  // On the other ports, messages need no majority.
  const bool waits = client.waits != nullptr ||
                     (client.port == RespPort::kStandalone && clients_.IsSubscriber(client));
  const uint32_t own = waits && clients_.logged_databases[client.database] ? 1U : 0U;
  return own << client.database | clients_.tracking().DatabasesOf(client);
}

void LeaderWatch::Tick(Front* front) {
  const MonotonicTime now = front->now().monotonic;
  if (now >= review_at_) {
    review_at_ = now + kPeriod;
    Review(front);
  }
  for (uint32_t database = 0; database < databases_.size(); ++database) {
    Database& state = databases_[database];
    if (!state.has_failed || !state.unanswered_since) continue;
    if (now >= *state.unanswered_since + kSilenceMax) {
      CloseClientsOf(database);
      // Clients that come back get the same time again, so that they do not reconnect in a loop.
      state.unanswered_since = now;
    }
    if (now >= state.retry_at) Read(front, database);
  }
}

void LeaderWatch::Review(Front* front) {
  // No member sends it messages, on any port.
  if (HasLeftCluster(front))
    clients_.CloseIf([this](const RespClient& client) { return clients_.IsSubscriber(client); });
  uint32_t watched = 0;
  tracked_ = 0;
  for (const auto& [id, client] : clients_.clients()) {
    watched |= DatabasesOf(*client);
    tracked_ |= clients_.tracking().DatabasesOf(*client);
  }
  for (uint32_t database = 0; database < databases_.size(); ++database) {
    if ((tracked_ >> database & 1) == 0 || !clients_.logged_databases.test(database)) {
      clients_.tracking().FollowLog(database, false);
    }
    const bool is_watched = (watched >> database & 1) != 0;
    if (is_watched && clients_.logged_databases[database]) {
      Read(front, database);
      continue;
    }
    databases_[database].unanswered_since.reset();
    databases_[database].has_failed = false;
    if (is_watched && !front->HasQuorum(node::BucketTable::RedisBucket(database))) {
      CloseClientsOf(database);
    }
  }
}

void LeaderWatch::Read(Front* front, uint32_t database) {
  Database& state = databases_[database];
  if (!state.unanswered_since) state.unanswered_since = front->now().monotonic;
  if (state.is_read) return;
  state.is_read = true;
  const bool tracks = (tracked_ >> database & 1) != 0 && clients_.logged_databases.test(database);
  wire::ClientRequest read = tracks ? RespTracking::RequestForInvalidations(database)
                                    : RespSteps::Way::Command(database, kRespAnyKey, {"EXISTS"});
  read.is_background = true;
  front->Submit(std::move(read), [this, front, database, tracks](const wire::ClientReply& reply) {
    Database& ended = databases_[database];
    ended.is_read = false;
    ended.has_failed =
        reply.error && RespIsTemporary(*reply.error) && reply.error->reason != Reason::kDiskFull;
    ended.retry_at = front->now().monotonic + kPeriod / 4;
    if (!ended.has_failed) ended.unanswered_since.reset();
    if (tracks && !reply.error) clients_.tracking().FollowLog(database, true);
  });
}

void LeaderWatch::CloseClientsOf(uint32_t database) {
  const size_t closed = clients_.CloseIf([&](const RespClient& client) {
    if ((DatabasesOf(client) >> database & 1) == 0) return false;
    RespPipeline& pipeline = *client.pipeline;
    if (!pipeline.AwaitsWrite() || client.waits != nullptr || client.waits_for_replicas)
      return true;
    // A library would send the write again, so the connection closes only after its reply.
    clients_.tracking().EmptyCacheOf(client);
    if (!pipeline.ending()) pipeline.AnswerAndClose({});
    return false;
  });
  if (closed == 0 || !clients_.warn) return;
  clients_.warn(fmt::format(
      "closed {} subscribed, tracking or blocked clients, because this node cannot read {}: see "
      "'eddyctl status'",
      closed, node::BucketTable::RedisBucket(database)));
}

}  // namespace eddy::server
