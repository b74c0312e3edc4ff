// Reads that need more memory than they were admitted with (server/memory/admission.h). The size of
// a read is unknown until the store has found the record, so the node stops such a read there and
// hands it back with its size. It waits here, and runs again when the large reads before it have
// ended and their replies are leaving. Small reads never wait for these.
//
//   Add ─▶ it waits ─▶ Next: run it again … Ended
//                  └─▶ TakeExpired: refuse it
//
// Values, no clock: time is passed in. Loop thread only.
//
// The price is that a large record is looked up twice, and a large reply is built twice.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/effects.h"

namespace eddy::server {

class LargeReads {
 public:
  // The last read that begins may exceed `bytes_max`, so that one of any size can run.
  explicit LargeReads(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Ends the charge of an earlier run of the same read.
  void Add(node::OversizedRead read);
  // The oldest read whose receiver `has_room` for a reply, if there is memory for it. It is charged
  // until Ended.
  [[nodiscard]] std::optional<node::OversizedRead> Next(
      const std::function<bool(NodeId forwarder)>& has_room);
  // For any request; those that are not charged here are ignored.
  void Ended(const node::Requester& requester);
  // Those whose deadline is not after `now`. Also ends the charges of forwarded reads that are past
  // theirs, because the node drops a request of a sender that is no longer a member.
  [[nodiscard]] std::vector<node::OversizedRead> TakeExpired(MonotonicTime now);

  size_t waiting() const { return waiting_.size(); }
  size_t running_bytes() const { return running_bytes_; }
  bool any_running() const { return !running_.empty(); }

 private:
  struct Charge {
    size_t bytes = 0;
    MonotonicTime until;
  };

  const size_t bytes_max_;
  std::deque<node::OversizedRead> waiting_;
  std::map<node::Requester, Charge> running_;
  size_t running_bytes_ = 0;
};

}  // namespace eddy::server
