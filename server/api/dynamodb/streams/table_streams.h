// This node's share of the work on all streams:
//
//   the store ─▶ StreamMarks ─▶ a report ─▶ the store of the shard's mover ─▶ ShardMover
//
// It also closes the streams that have been disabled, and removes them when their records have
// expired. Backfill completes those that are being enabled. Loop thread only.
//
// Replicas cannot make a stream from what they store, because that includes writes that were never
// decided. A leader that appended after its vote would lose the record in a crash, and a
// transaction with the shard would make all writes contend for one key. So a write adds an event to
// its item (model/tables/item_events.h). A deleted item becomes a tombstone only after its events
// have moved, so garbage collection cannot lose them.
//
// Each store writes a mark in the same batch as a row with events, so marks survive crashes and
// follow transfers. A report is an ordinary write to a row of the shard, so streams need no peer
// message. One replica of that row is the shard's mover, whose store shows it the report. A hash of
// the stream chooses it, so that movers spread.
//
// An idle stream makes no requests until a batch is due to expire. A full disk refuses batches, so
// events wait in their items, while trims and expiry use the reserve. The floor also holds the
// position after the last expired record, because shards never end, and a consumer at that position
// has missed nothing.
//
// Each stream has its own setting, which outlasts its table. DeleteTable removes the table at once,
// but nodes keep its items until its draining streams have closed. Waiting in DeleteTable instead
// would miss concurrent writes, and would stop when its node does. The batches of a draining stream
// may use the reserve, because deleting a table must free a full disk.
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
