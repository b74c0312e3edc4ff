// Holds keyspace events back from the regions that lack their write, because a subscriber that
// reads the key after its event must find the new value. The lag says when the write has arrived
// (node/features/regions/region_lag.h). Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "node/features/regions/regions_report.h"
#include "ring/region.h"
#include "wire/peer_message.h"

namespace eddy::server {

class HeldEvents {
 public:
  // Beyond this the oldest events are dropped, as Pub/Sub drops messages during a cut.
  static constexpr size_t kBytesMax = size_t{16} << 20;
  // While the lag is unknown, for example because a node is down, an event waits this long.
  static constexpr Duration kBlindWait = std::chrono::seconds(10);

  using CopiesOf = std::function<std::vector<node::RegionCopy>(std::string_view bucket)>;
  using Send = std::function<void(wire::Publication event, ring::RegionMask to)>;

  HeldEvents(CopiesOf copies_of, Send send)
      : copies_of_(std::move(copies_of)), send_(std::move(send)) {}

  // Returns the regions that get it later; none if it is no keyspace event. Call it after the write
  // has been acknowledged.
  ring::RegionMask Hold(MonotonicTime now, const wire::Publication& publication);
  void Tick(MonotonicTime now);

 private:
  struct Event {
    MonotonicTime at;
    ring::RegionMask readers = 0;
    wire::Publication publication;
  };
  using Queue = std::deque<Event>;

  wire::Publication Pop(Queue* queue);

  const CopiesOf copies_of_;
  const Send send_;
  std::map<std::pair<std::string, uint8_t>, Queue> queues_;  // by bucket and the region of the copy
  size_t bytes_ = 0;
};

}  // namespace eddy::server
