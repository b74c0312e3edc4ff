// This node's share of the work on all streams (docs/internals/decisions/table-streams.md):
//
//   the store ─▶ StreamMarks ─▶ a report ─▶ the store of the shard's mover ─▶ ShardMover
//
// It also closes the streams that have been disabled, and removes them when their records have
// expired. Backfill completes those that are being enabled. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/dynamodb/streams/item_queue.h"
#include "server/api/dynamodb/streams/shard_mover.h"
#include "server/api/dynamodb/streams/stream_marks.h"
#include "server/api/dynamodb/streams/stream_report.h"
#include "server/api/dynamodb/tables/catalogue.h"

namespace eddy::server {

class TableStreams {
 public:
  TableStreams(TableContext* context, Catalogue* catalogue);

  // As storage::Store::ReportEventsTo.
  void EventsChanged(std::string_view key, const storage::WaitingEvents* events, bool is_leader);
  // An encoded key and record of this node's store.
  void RowChanged(std::string_view key, std::string_view record);
  void Tick();
  void Stop();

  std::vector<StreamReport> Report() const;

 private:
  using ShardName = std::pair<uint64_t, uint32_t>;  // the stream's id, and the shard
  // The items to report to one shard's mover.
  struct Outbox {
    ItemQueue items;
    std::optional<Task<bool>> sending;
  };

  void Review();
  // Closes or removes the stream, if that is due and this node's job.
  void ReviewEnd(const StreamRef& stream, std::map<uint64_t, Task<Status>>* before);
  // Null: another node is the shard's mover.
  ShardMover* MoverOf(const StreamRef& stream, uint32_t shard);
  void Post(uint64_t stream_id, std::string_view bucket, MarkedItem item);
  Task<bool> Send(StreamRef stream, uint32_t shard, ItemQueue* items);
  // Removes events that no stream takes any more.
  void DropEvents(uint64_t stream_id, std::string_view bucket, const MarkedItem& item);

  TableContext& context_;
  Catalogue& catalogue_;
  std::optional<uint64_t> reporter_;  // names the rows of this node's reports
  StreamMarks marks_;
  std::map<ShardName, ShardMover> movers_;
  std::map<ShardName, Outbox> outboxes_;
  std::map<uint64_t, Task<Status>> endings_;  // by stream
  std::list<Task<bool>> drops_;
  uint64_t reviewed_version_ = 0;
  MonotonicTime review_at_;
  bool has_had_streams_ = false;
  bool is_stopped_ = false;
};

}  // namespace eddy::server
