// The items with events in this node's store, and when to report them to their movers. The key
// leader reports a new event at once. Every replica reports an item once a second while its
// oldest event stays, so no crash or lost report delays an event for long.
//
// It remembers a limited number of items for some seconds. After a start, or when it has forgotten
// one, it reads the marks (storage/features/event_marks.h) until they show nothing new. Loop thread
// only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/api/dynamodb/streams/item_queue.h"
#include "server/api/dynamodb/tables/table_context.h"
#include "storage/features/event_marks.h"

namespace eddy::server {

class StreamMarks {
 public:
  static constexpr size_t kBytesMax = size_t{4} << 20;

  // Gets an item whose oldest event is of that stream. The store may be the caller.
  using Report = std::function<void(uint64_t stream, std::string_view bucket, MarkedItem item)>;
  struct Backlog {
    uint64_t items = 0;
    WallTime since = WallTime::max();

    void Add(const Backlog& other);
  };

  StreamMarks(TableContext* context, Report report)
      : context_(*context), report_(std::move(report)) {}

  // As storage::Store::ReportEventsTo.
  void Note(std::string_view key, const storage::WaitingEvents* events, bool is_leader);
  // Call it every second.
  void Review();
  void Stop() { scan_.reset(); }

  // By stream.
  std::map<uint64_t, Backlog> Backlogs() const;

 private:
  struct Mark {
    storage::WaitingEvents events;
    MonotonicTime overdue_at;
  };

  void Send(std::string_view key, const storage::WaitingEvents& events, bool is_overdue);
  Task<bool> Scan();

  TableContext& context_;
  const Report report_;
  std::map<std::string, Mark, std::less<>> marks_;  // by encoded key
  size_t bytes_ = 0;
  bool misses_marks_ = true;
  std::map<uint64_t, Backlog> missed_;  // by stream, as the last scan has found them
  std::optional<Task<bool>> scan_;
};

}  // namespace eddy::server
