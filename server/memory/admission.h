// Which requests the node may begin, by the memory that they hold (server/memory/request_memory.h,
// server/memory/write_cost.h) and by how long writes take. The others wait here in order, reads and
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
// Two kinds of writes step out of that line, so that the others need not wait for them: writes of
// large records, which have a window of their own, and writes that wait for disk space. Later
// writes to the same key follow them, which keeps the order of a pipeline. A replicated log keeps
// that order across keys, so there all later requests of the connection follow one that waits.
//
// Values, no clock: time is passed in. Loop thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "server/front.h"
#include "server/memory/request_memory.h"
#include "server/memory/write_cost.h"
#include "server/monitor/slow_operations.h"
#include "wire/client_message.h"
#include "wire/peer_message.h"

namespace eddy::server {

class Admission {
 public:
  // A request without a timeout of its own waits this many times its deadline, if its queue moves.
  static constexpr int kPatience = 5;
  // Likewise in the queue of large writes, where one write can take a second.
  static constexpr int kLargePatience = 30;
  // From this size on a record is large.
  static constexpr size_t kLargeRecordBytes = size_t{1} << 20;

  enum class Line : uint8_t { kReads, kWrites, kLargeWrites, kForSpace };
  // What a running request is charged.
  struct Charge {
    size_t bytes = 0;
    Line line = Line::kReads;
    WriteCosts::Cost cost = {};

    bool is_write() const { return line != Line::kReads; }
  };
  // The message that another node has sent a request in.
  struct Envelope {
    NodeId from;
    wire::ForwardRequest message;  // without its request
  };
  struct Request {
    wire::ClientRequest request;
    Front::Done done;
    MonotonicTime since;
    MonotonicTime until;  // its deadline
    Door door = Door::kNative;
    bool patient = false;                          // its client named no timeout
    std::unique_ptr<Envelope> envelope = nullptr;  // null: of a client of this node
    Charge charge = {};                            // set when it may begin
    uint64_t order = 0;  // not 0: requests with the same number begin in the order of their arrival
  };
  using NeedsSpace = std::function<bool(const wire::ClientRequest&)>;

  // `write_time_max`: a quarter of the default deadline. The window of writes shrinks while they
  // take longer. `sizes` outlives it.
  Admission(size_t bytes_max, Duration write_time_max, const storage::RecordSizes* sizes);

  // Whether it may begin now. If not it is taken, and waits.
  [[nodiscard]] bool Admit(Request* request);
  // The next of those that wait, if there is memory for it. `until` says whether it is too late.
  [[nodiscard]] std::optional<Request> Next(MonotonicTime now);
  // Whether a call of Next would get anywhere.
  bool HasNext() const;
  // Those that have waited too long.
  [[nodiscard]] std::vector<Request> TakeExpired(MonotonicTime now);
  // Forgets the requests of this node that wait.
  void Drop(NodeId forwarder);

  // Requires a request that Admit or Next has just let through.
  [[nodiscard]] Charge Began(const Request& request);
  // Ignores an empty charge.
  void Ended(const Charge& charge);
  // The size of what a read has found.
  void Found(size_t bytes);
  // A write that began at `began` has succeeded.
  void Wrote(const Charge& charge, MonotonicTime began, MonotonicTime now);
  // The most that a read which begins now may load. Beyond, see server/memory/large_reads.h.
  uint32_t read_bytes_max() const;

  // Writes for which this is true wait, until it is called with null.
  void WaitForSpace(NeedsSpace needs_space, MonotonicTime now);
  // No write begins while this is true. Writes without a timeout wait kPatience deadlines for it.
  void HoldWrites(bool held, MonotonicTime now);
  // Whether writes have lately been held, or have come so fast that compaction may stall any
  // replica. Writes without a timeout then get kPatience deadlines, here and once they run.
  bool IsLoaded(MonotonicTime now) const { return now < loaded_until_; }
  // While this is false, large writes do not begin.
  void AllowLargeWrites(bool allowed) { large_writes_allowed_ = allowed; }

  size_t waiting() const { return memory_.parked + memory_.parked_apart; }
  // Whether a request with this Request::order waits.
  bool HasWaiting(uint64_t order) const { return followers_.contains(order); }
  const WriteCosts& costs() const { return costs_; }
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
    std::map<uint64_t, size_t> keys;  // of a line apart: how many wait, by a hash of their key
  };

  // The later requests of a connection whose first one waits in a queue.
  struct Followers {
    std::deque<Request> waiting;
    MonotonicTime patient_since = MonotonicTime::min();
  };
  // Nullopt: the request follows another.
  using Filter = std::function<bool(const Request&, std::optional<Line>)>;

  static bool IsApart(Line line) { return line > Line::kWrites; }
  Queue& QueueOf(Line line) { return queues_[static_cast<size_t>(line)]; }
  const Queue& QueueOf(Line line) const { return queues_[static_cast<size_t>(line)]; }
  // For a write that no earlier one of the main line waits before.
  Line LineOf(const wire::ClientRequest& request, const WriteCosts::Cost& cost) const;
  Charge ChargeOf(const wire::ClientRequest& request, Line line,
                  const WriteCosts::Cost& cost) const;
  bool MayBegin(Line line) const;
  bool HasNext(Line line) const { return !QueueOf(line).waiting.empty() && MayBegin(line); }
  MonotonicTime ExpiryOf(const Request& request, Line line) const;
  void NoteLoad(MonotonicTime now);
  void Park(Line line, Request&& request);
  Request TakeFirst(Line line);
  void Follow(Followers* followers, Request&& request);
  Request TakeFirst(Followers* followers);
  // The first request of this order has left the queues, so the next one enters them.
  void AdvanceOrder(uint64_t order);
  std::vector<Request> TakeIf(const Filter& is_taken);

  const Duration write_time_max_;
  RequestMemory memory_;
  MemoryShare waiting_share_;
  MemoryShare under_way_share_;  // without large writes
  WriteCosts costs_;
  std::array<Queue, 4> queues_;              // by Line
  std::map<uint64_t, Followers> followers_;  // by order
  NeedsSpace needs_space_;
  bool writes_held_ = false;
  bool large_writes_allowed_ = true;
  MonotonicTime shrunk_at_;  // the window of writes
  MonotonicTime loaded_until_ = MonotonicTime::min();
  // Of the writes that have begun since then.
  size_t burst_bytes_ = 0;
  MonotonicTime burst_since_;
  // Large at first, because a start is when all clients come at once.
  size_t found_usual_ = kUsualBytesMax;
};

}  // namespace eddy::server
