#include "server/api/redis/control/replica_waits.h"

#include <utility>
#include <vector>

#include "node/routing/bucket.h"
#include "server/api/redis/resp_clients.h"

namespace eddy::server {

void ReplicaWaits::Begin(Front* front, RespClient* client, int64_t wanted, Duration timeout) {
  const std::string bucket = node::BucketTable::RedisBucket(client->database);
  if (front->CopiesOf(bucket).empty()) return client->pipeline->AnswerReplicas();
  client->pipeline->RunAlone(StepsOfWait(front, client, wanted, timeout));
}

RespPipeline::Steps ReplicaWaits::StepsOfWait(Front* front, RespClient* client, int64_t wanted,
                                              Duration timeout) {
  std::string bucket = node::BucketTable::RedisBucket(client->database);
  return [=, this, bucket = std::move(bucket)](RespPipeline::Finish finish) {
    const MonotonicTime now = front->now().monotonic;
    const int64_t nearby = client->pipeline->replicas_of_last_write();
    if (nearby >= wanted || front->CopiesOf(bucket).empty()) {
      return finish([nearby](RespWriter* writer) { writer->Integer(nearby); });
    }
    client->waits_for_replicas = true;
    waits_.emplace(client,
                   Wait{.bucket = bucket,
                        .wanted = wanted,
                        .nearby = nearby,
                        .since = now,
                        .until = timeout > Duration{} ? now + timeout : MonotonicTime::max(),
                        .finish = std::move(finish)});
  };
}

std::optional<int64_t> ReplicaWaits::AnswerOf(Front* front, const Wait& wait) {
  int64_t replicas = wait.nearby;
  bool expects_more = false;
  for (const node::RegionCopy& copy : front->CopiesOf(wait.bucket)) {
    if (copy.arrived_until > wait.since) {
      replicas += copy.replicas;
    } else {
      expects_more = true;
    }
  }
  const bool goes_on =
      expects_more && replicas < wait.wanted && front->now().monotonic < wait.until;
  return goes_on ? std::nullopt : std::optional(replicas);
}

void ReplicaWaits::Tick(Front* front) {
  // An answer can end a connection or begin its next wait, so the map is left alone meanwhile.
  std::vector<std::pair<RespPipeline::Finish, int64_t>> ended;
  for (auto each = waits_.begin(); each != waits_.end();) {
    const std::optional<int64_t> replicas = AnswerOf(front, each->second);
    if (!replicas) {
      ++each;
      continue;
    }
    each->first->waits_for_replicas = false;
    ended.emplace_back(std::move(each->second.finish), *replicas);
    each = waits_.erase(each);
  }
  for (auto& [finish, replicas] : ended) {
    finish([count = replicas](RespWriter* writer) { writer->Integer(count); });
  }
}

}  // namespace eddy::server
