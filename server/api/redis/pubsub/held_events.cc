#include "server/api/redis/pubsub/held_events.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "server/api/redis/pubsub/resp_channels.h"

namespace eddy::server {

namespace {

size_t HeldBytesOf(const wire::Publication& event) {
  constexpr size_t kOverheadBytes = 128;
  return event.channel.size() + event.message.size() + kOverheadBytes;
}

}  // namespace

ring::RegionMask HeldEvents::Hold(MonotonicTime now, const wire::Publication& publication) {
  const std::optional<std::string> bucket = RespChannels::BucketOfEvent(publication.channel);
  if (!bucket || publication.sharded) return 0;
  ring::RegionMask held = 0;
  for (const node::RegionCopy& copy : copies_of_(*bucket)) {
    if (copy.readers == 0) continue;
    held |= copy.readers;
    Queue& queue = queues_[{*bucket, copy.region.value}];
    queue.push_back({.at = now, .readers = copy.readers, .publication = publication});
    bytes_ += HeldBytesOf(publication);
  }
  while (bytes_ > kBytesMax) {
    const auto length = [](const auto& each) { return each.second.size(); };
    Pop(&std::ranges::max_element(queues_, {}, length)->second);
  }
  return held;
}

void HeldEvents::Tick(MonotonicTime now) {
  for (auto each = queues_.begin(); each != queues_.end();) {
    const std::vector<node::RegionCopy> copies = copies_of_(each->first.first);
    const auto copy = std::ranges::find(copies, each->first.second,
                                        [](const node::RegionCopy& of) { return of.region.value; });
    const MonotonicTime until = copy == copies.end()
                                    ? MonotonicTime::max()
                                    : copy->arrived_until.value_or(now - kBlindWait);
    Queue& queue = each->second;
    while (!queue.empty() && queue.front().at < until) {
      const ring::RegionMask readers = queue.front().readers;
      send_(Pop(&queue), readers);
    }
    each = queue.empty() ? queues_.erase(each) : std::next(each);
  }
}

wire::Publication HeldEvents::Pop(Queue* queue) {
  wire::Publication publication = std::move(queue->front().publication);
  queue->pop_front();
  bytes_ -= HeldBytesOf(publication);
  return publication;
}

}  // namespace eddy::server
