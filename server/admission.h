// Which of the clients' requests the node may begin, by the memory that they hold
// (server/request_memory.h) and by how long writes take. The others wait here in order, reads and
// writes apart, so that a disk that is behind does not delay reads.
//
//   Admit ─▶ begin it now: Began … Ended
//     └────▶ it waits ─▶ Next: begin it now, unless its time is over
//                    └─▶ TakeExpired: refuse it
//
// Writes run within a window of bytes, which shrinks while they are slow, as when compaction falls
// behind on any replica. The excess then waits here and in the clients' sockets, where it is safe
// to wait, instead of passing its deadline half done.
//
// Values, no clock: time is passed in. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/time.h"
#include "server/front.h"
#include "server/monitor/slow_operations.h"
#include "server/request_memory.h"
#include "wire/client_message.h"

namespace eddy::server {

class Admission {
 public:
  // A request without a timeout of its own waits this many times its deadline, if its queue moves.
  static constexpr int kPatience = 5;

  struct Request {
    wire::ClientRequest request;
    Front::Done done;
    MonotonicTime since;
    MonotonicTime until;  // its deadline
    Door door = Door::kNative;
    bool patient = false;  // its client named no timeout
  };
  // What a running request is charged, in bytes.
  struct Charge {
    size_t bytes = 0;
    bool is_write = false;
  };

  // `write_time_max`: the window of writes shrinks while they take longer.
  Admission(size_t bytes_max, Duration write_time_max);

  // Whether it may begin now. If not it is taken, and waits.
  [[nodiscard]] bool Admit(Request* request);
  // The next of those that wait, if there is memory for it. `until` says whether it is too late.
  [[nodiscard]] std::optional<Request> Next(MonotonicTime now);
  // Whether Next would give one.
  bool HasNext() const { return HasNext(reads_) || HasNext(writes_); }
  // Those that have waited too long.
  [[nodiscard]] std::vector<Request> TakeExpired(MonotonicTime now);

  // Charges the coordinator's own copy of a value, and those on their way to other replicas; for a
  // read, as much as recent reads have found.
  [[nodiscard]] Charge Began(const wire::ClientRequest& request);
  // Ignores an empty charge.
  void Ended(Charge charge);
  // The size of what a read has found.
  void Found(size_t bytes);
  // A write that began at `began` has succeeded.
  void Wrote(Charge charge, MonotonicTime began, MonotonicTime now);
  // The most that a read which begins now may load. Beyond, see server/large_reads.h.
  uint32_t read_bytes_max() const;

  size_t waiting() const { return memory_.parked; }
  // For whatever else holds some of it.
  RequestMemory& memory() { return memory_; }
  const RequestMemory& memory() const { return memory_; }

 private:
  static constexpr size_t kUsualBytesMax = 512 * 1024;

  struct Queue {
    std::deque<Request> waiting;
    MonotonicTime moved_at;  // when the last request that had waited began
    size_t running = 0;
    size_t running_bytes = 0;
    size_t window_bytes = SIZE_MAX;
  };

  bool MayBegin(const Queue& queue) const;
  bool HasNext(const Queue& queue) const { return !queue.waiting.empty() && MayBegin(queue); }
  static MonotonicTime ExpiryOf(const Request& request, const Queue& queue);
  void Unpark(const Request& request);

  const Duration write_time_max_;
  RequestMemory memory_;
  MemoryShare waiting_share_;
  MemoryShare under_way_share_;
  Queue reads_;
  Queue writes_;
  MonotonicTime shrunk_at_;  // the window of writes
  // Large at first, because a start is when all clients come at once.
  size_t found_usual_ = kUsualBytesMax;
};

}  // namespace eddy::server
