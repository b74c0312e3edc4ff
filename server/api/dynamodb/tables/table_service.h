// The tables of one process: it owns the parts of server/api/dynamodb/tables/, which work through
// ordinary requests to the node. DynamoDB's API (server/api/dynamodb/) is built on it. Loop thread
// only.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random.h"
#include "node/cluster/settings.h"
#include "server/api/dynamodb/streams/stream_reader.h"
#include "server/api/dynamodb/streams/stream_report.h"
#include "server/api/dynamodb/streams/table_streams.h"
#include "server/api/dynamodb/tables/backfill.h"
#include "server/api/dynamodb/tables/catalogue.h"
#include "server/api/dynamodb/tables/item_reader.h"
#include "server/api/dynamodb/tables/item_writer.h"
#include "server/api/dynamodb/tables/table_walk.h"

namespace eddy::server {

class TableService {
 public:
  // The host outlives it. `deadline`: the node's default for one request.
  TableService(TableHost* host, Duration deadline, Random random);
  ~TableService() { context_.Close(); }
  TableService(const TableService&) = delete;
  TableService& operator=(const TableService&) = delete;

  // Requires that the node has the buckets of these settings.
  void Follow(const cluster::Settings& settings);
  // As storage::Store::ReportTableRowsTo.
  void RowChanged(std::string_view key, std::string_view record);
  // As storage::Store::ReportEventsTo.
  void EventsChanged(std::string_view key, const storage::WaitingEvents* events, bool is_leader) {
    streams_.EventsChanged(key, events, is_leader);
  }
  void Tick();
  // Ends the background work.
  void BeginStop();

  TableContext& context() { return context_; }
  Catalogue& catalogue() { return catalogue_; }
  ItemReader& reader() { return reader_; }
  ItemWriter& writer() { return writer_; }
  StreamReader& stream_reader() { return stream_reader_; }
  // One for each of the catalogue's streams, in its order.
  std::vector<StreamReport> ReportStreams() const { return streams_.Report(); }
  // Of an index's building_id or a new stream's id, whichever node runs the backfill.
  Task<BackfillProgress> ProgressOf(TableRef table, uint64_t building_id);

 private:
  TableContext context_;
  Catalogue catalogue_{&context_};
  IndexEntries entries_{&context_, &catalogue_};
  ItemReader reader_{&context_, &catalogue_, &entries_};
  ItemWriter writer_{&context_, &catalogue_, &entries_};
  StreamReader stream_reader_{&context_, &catalogue_};
  Backfill backfill_{&context_, &catalogue_, &entries_};
  TableWalk walk_{&context_, &catalogue_, &reader_, &writer_};
  TableStreams streams_{&context_, &catalogue_};
  bool is_stopping_ = false;
};

}  // namespace eddy::server
