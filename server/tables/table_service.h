// The tables of one process: it owns the parts of server/tables/, which work through ordinary
// requests to the node. DynamoDB's API (server/dynamodb/) is built on it. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "node/cluster/settings.h"
#include "server/tables/catalogue.h"
#include "server/tables/item_reader.h"
#include "server/tables/item_writer.h"

namespace eddy::server {

struct BackfillProgress {
  uint32_t percent = 0;
  uint64_t items = 0;
  std::vector<std::string> waits_for = {};  // members that do not know the index yet
};

class TableService {
 public:
  // The host outlives it. `deadline`: the node's default for one request.
  TableService(TableHost* host, Duration deadline, Random random);

  // Requires that the node has the buckets of these settings.
  void Follow(const cluster::Settings& settings);
  void Tick();
  // Ends the background work.
  void BeginStop();

  TableContext& context() { return context_; }
  Catalogue& catalogue() { return catalogue_; }
  ItemReader& reader() { return reader_; }
  ItemWriter& writer() { return writer_; }
  // Of an index's building_id, whichever node runs the backfill.
  Task<BackfillProgress> ProgressOf(TableRef table, uint64_t building_id);

 private:
  TableContext context_;
  Catalogue catalogue_;
  ItemReader reader_;
  ItemWriter writer_;
};

}  // namespace eddy::server
