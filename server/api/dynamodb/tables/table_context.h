// What the parts of server/api/dynamodb/tables/ share: requests to the node and pauses, as futures.
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "server/api/dynamodb/tables/request_scope.h"
#include "server/api/dynamodb/tables/table_host.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"

namespace eddy::server {

class TableContext {
 public:
  // Totals since the start.
  struct Counters {
    uint64_t entries_written = 0;
    uint64_t entries_removed = 0;
    uint64_t stale_entries = 0;  // that a read of an index has skipped
    uint64_t items_expired = 0;
    uint64_t rows_walked = 0;
    uint64_t items_backfilled = 0;
    uint64_t unrecognized_retries = 0;  // of writes to global tables, which run again
    uint64_t grouped_transactions = 0;  // that have shared their commit
  };

  // The host outlives it. `deadline`: the node's default for one request.
  TableContext(TableHost* host, Duration deadline, Random random)
      : host_(*host), deadline_(deadline), random_(random) {}

  Future<wire::ClientReply> Submit(wire::ClientRequest request, const RequestScope& scope = {});
  // Waits until there is memory for a reply of many items. kBusy: that has taken too long.
  using Charged = Result<std::unique_ptr<ReplyMemory::Charge>>;
  Future<Charged> AdmitReply();
  // How long background work has to pause after it has run for so long, to yield to clients.
  Duration RestAfter(Duration work);
  // Ends with the first tick after that time.
  Future<bool> Pause(Duration length);
  void After(Duration length, std::function<void()> call);
  // Keeps a task that nobody awaits until it ends.
  void Detach(Task<Status> task);
  void Tick();
  // Cancels those tasks. Nothing is resumed afterwards.
  void Close();
  bool is_closed() const { return is_closed_; }
  // Whether some pause ends within so long.
  bool HasPauseWithin(Duration time);

  // Now, unless the process has just been stalled: then when that began, because a request that is
  // read now may have waited in its socket since.
  WallTime EarliestArrival();
  // How often the process has stalled for a whole deadline. A request must not begin to write after
  // this has changed, because its client may have written something newer through another node.
  uint64_t Stalls();
  // kUnavailable if Stalls no longer returns `stalls`.
  [[nodiscard]] Status CheckNoStallSince(uint64_t stalls);

  TableHost& host() { return host_; }
  Now now() { return host_.front().now(); }
  Duration deadline() const { return deadline_; }
  Random& random() { return random_; }
  Counters& counters() { return counters_; }
  const Counters& counters() const { return counters_; }

 private:
  void NoteStall(Now time);

  TableHost& host_;
  const Duration deadline_;
  Random random_;
  Counters counters_;
  std::multimap<MonotonicTime, std::function<void()>> pauses_;
  std::vector<Task<Status>> detached_;
  bool is_closed_ = false;
  std::optional<MonotonicTime> awake_at_;
  uint64_t stalls_ = 0;
  // Of the last stall.
  WallTime stalled_since_;
  std::optional<MonotonicTime> resumed_at_;
};

}  // namespace eddy::server
