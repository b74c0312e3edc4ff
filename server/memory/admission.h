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
//
// While requests wait, the node reads less from client sockets, so that TCP slows the senders down.
// It refuses a request only after a long wait, because refusing at once would turn a burst into
// thousands of retries.
//
// RocksDB can also stop writes altogether for seconds, on any replica and without warning. Writes
// therefore get more time under heavy load. A full store refuses replica writes (storage/turns.h),
// because their coordinators ask again, whereas a write that was admitted here would fail. For the
// same reason a full queue to a peer drops replica writes, which become hints, but no forwarded
// request.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "server/memory/followers.h"
#include "server/memory/pending_request.h"
#include "server/memory/request_memory.h"
#include "server/memory/write_cost.h"
#include "wire/client_message.h"

namespace eddy::server {

class Admission {
 public:
  // From this size on a record is large.
  static constexpr size_t kLargeRecordBytes = size_t{1} << 20;

  using Request = PendingRequest;
  using Line = Request::Line;
  using Charge = Request::Charge;
  using Envelope = Request::Envelope;
  using NeedsSpace = std::function<bool(const wire::ClientRequest&)>;

  // `write_time_max`: a quarter of the default deadline. The window of writes shrinks while they
  // take longer. `sizes` outlives it.
  Admission(size_t bytes_max, Duration write_time_max, const storage::RecordSizes* sizes);

  // Whether it may begin now. If not it is taken, and waits.
  [[nodiscard]] bool Admit(Request* request);
  // The next of those that wait, if there is memory for it. Its limit says whether it is too late.
  // A large read that is in time keeps its order held, as by HoldOrder.
  [[nodiscard]] std::optional<Request> Next(MonotonicTime now);
  // Whether a call of Next would get anywhere.
  bool HasNext() const;
  // Those that have waited too long.
  [[nodiscard]] std::vector<Request> TakeExpired(MonotonicTime now);
  // Forgets the requests of this node that wait.
  void Drop(NodeId forwarder);

  // The size of the record if this is a read of one that is known to be large, and otherwise 0.
  size_t LargeReadBytesOf(const wire::ClientRequest& request) const;
  // A request that was just let through waits elsewhere. Later ones follow it until ReleaseOrder.
  void HoldOrder(uint64_t order) { followers_.Hold(order); }
  void ReleaseOrder(uint64_t order, MonotonicTime now);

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
  // No write begins while this is true. Writes without a timeout wait TimeLimit::Patience for it.
  void HoldWrites(bool held, MonotonicTime now);
  // Whether writes have lately been held, or have come so fast that compaction may stall any
  // replica. Writes without a timeout then get TimeLimit::Patience, here and once they run.
  bool IsLoaded(MonotonicTime now) const { return now < loaded_until_; }
  // Counts towards that load. Began calls it for the writes of this node's clients.
  void NoteWritten(size_t bytes, MonotonicTime now);
  // While this is false, large writes do not begin.
  void AllowLargeWrites(bool allowed) { large_writes_allowed_ = allowed; }

  size_t waiting() const { return memory_.parked + memory_.parked_apart; }
  // Whether a request with this Request::order waits.
  bool HasWaiting(uint64_t order) const { return followers_.IsHeld(order); }
  bool holds_orders() const { return followers_.any_held(); }
  size_t large_write_bytes() const { return QueueOf(Line::kLargeWrites).running_bytes; }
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
  // Moves the last request of the line ahead of background work that has not waited long yet.
  void OvertakeBackground(Line line);
  Request TakeFirst(Line line);
  // The first request of this order has left the queues, so the next one enters them.
  void AdvanceOrder(uint64_t order);
  std::vector<Request> TakeIf(const Filter& is_taken);

  const Duration write_time_max_;
  RequestMemory memory_;
  MemoryShare waiting_share_;
  MemoryShare under_way_share_;  // without large writes
  WriteCosts costs_;
  std::array<Queue, 4> queues_;  // by Line
  Followers followers_{&memory_};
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
