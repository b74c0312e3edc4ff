#include "server/api/redis/control/replica_waits.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "node/routing/bucket.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

namespace {

// A count asks every member twice, so a long wait pauses for longer between its counts.
constexpr Duration kCountPauseMax = std::chrono::milliseconds(250);

}  // namespace

RespPipeline::Steps ReplicaWaits::StepsOfWait(Front* front, RespClient* client, int64_t wanted,
                                              Duration timeout) {
  std::string bucket = node::BucketTable::RedisBucket(client->database);
  return [=, this, bucket = std::move(bucket)](RespPipeline::Finish finish) {
    const MonotonicTime now = front->now().monotonic;
    const AwaitedWrites& writes = client->pipeline->writes();
    const auto wait = std::make_shared<Wait>(
        Wait{.client = client,
             .bucket = bucket,
             .wanted = wanted,
             .since = now,
             .until = timeout > Duration{} ? now + timeout : MonotonicTime::max(),
             .finish = std::move(finish),
             .has_last_count = writes.copies() && writes.buckets().empty()});
    client->waits_for_replicas = true;
    waits_.emplace(client, wait);
    Review(front, wait);
  };
}

void ReplicaWaits::Review(Front* front, const std::shared_ptr<Wait>& wait) {
  if (const std::optional<int64_t> replicas = AnswerOf(front, *wait)) {
    wait->client->waits_for_replicas = false;
    waits_.erase(wait->client);
    return wait->finish([&](RespWriter* writer) { writer->Integer(*replicas); });
  }
  if (!wait->has_last_count && front->now().monotonic >= wait->counts_at) BeginCount(front, wait);
}

void ReplicaWaits::BeginCount(Front* front, const std::shared_ptr<Wait>& wait) {
  AwaitedWrites& writes = wait->client->pipeline->writes();
  if (writes.buckets().empty()) writes.NoteRequest(wait->bucket, std::nullopt);
  wait->counts_at = MonotonicTime::max();
  const auto take_reply = [this, front, weak = std::weak_ptr(wait),
                           count = std::make_shared<Count>(Count{writes.buckets().size()})](
                              const wire::ClientReply& reply) {
    count->copies = std::min<uint8_t>(count->copies, reply.error ? 0 : reply.answered);
    count->is_complete &= !reply.error && reply.answered >= reply.needed;
    count->is_possible &= !reply.error || RespIsTemporary(*reply.error);
    const std::shared_ptr<Wait> live = weak.lock();
    if (--count->awaited > 0 || live == nullptr) return;
    const MonotonicTime now = front->now().monotonic;
    live->client->pipeline->writes().NoteCount(count->copies, count->is_complete);
    live->has_last_count = count->is_complete || !count->is_possible;
    live->counts_at = now + std::clamp<Duration>(now - live->since, Duration(1), kCountPauseMax);
    Review(front, live);
  };
  for (const std::string& bucket : writes.buckets()) {
    front->Submit(node::RequestForCopies(bucket, writes.ranges()), take_reply);
  }
}

std::optional<int64_t> ReplicaWaits::AnswerOf(Front* front, const Wait& wait) {
  const std::optional<uint8_t> copies = wait.client->pipeline->writes().copies();
  // One copy is the master's.
  int64_t replicas = std::max(copies.value_or(0) - 1, 0);
  bool expects_more = !wait.has_last_count;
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
  // An answer can end a connection or begin its next wait.
  std::vector<std::weak_ptr<Wait>> waits;
  for (const auto& [client, wait] : waits_) waits.emplace_back(wait);
  for (const std::weak_ptr<Wait>& each : waits) {
    if (const std::shared_ptr<Wait> wait = each.lock()) Review(front, wait);
  }
}

}  // namespace eddy::server
