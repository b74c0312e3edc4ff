// Gives the items of a table their entries in an index that was added or is being rebuilt. One node
// runs each backfill, and keeps its progress in an item, from which another node can continue:
//
//   every member has the index on its disk ─▶ each row: a vote, then its entry ─▶ the index is read
//
// Leaders then refuse writes that do not know the index. Those that they have begun before have
// left a row at a majority, even if only a promise, and the vote on that row decides about them.
// A stream that is enabled on a live table needs the same votes, so that no write without an event
// can be decided later.
// Loop thread only.
//
// A rebuild is a backfill under a new id, and writers keep the old entries until no member reads
// them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/api/dynamodb/tables/catalogue.h"
#include "server/api/dynamodb/tables/index_entries.h"
#include "server/api/dynamodb/tables/row_range.h"

namespace eddy::server {

struct BackfillProgress {
  uint32_t percent = 0;
  uint64_t items = 0;
  std::vector<std::string> waits_for = {};  // members that do not know the index yet
};

class Backfill {
 public:
  Backfill(TableContext* context, Catalogue* catalogue, IndexEntries* entries)
      : context_(*context), catalogue_(*catalogue), entries_(*entries) {}

  // Begins what this node has to run now, and cancels the rest.
  void Tick();
  void Stop() { running_.clear(); }

  Task<BackfillProgress> ProgressOf(TableRef table, uint64_t building_id);

 private:
  struct Position {
    RowRange rest;
    uint64_t items = 0;
  };

  // `id`: of an index, or of the table's stream.
  Task<Status> Build(TableRef table, uint64_t id);
  // Deletes the entries that a rebuild has replaced, once no member reads them.
  Task<Status> Retire(TableRef table, uint64_t id);
  Task<Status> Complete(const insight::Table& table, uint64_t id);
  Task<bool> AwaitMembers(TableRef table);
  Task<bool> AwaitOtherRegions();
  Task<Result<Position>> Load(TableRef table, uint64_t id);
  Task<Status> FillPage(TableRef table, uint64_t id, uint32_t rows_max, Position* position);
  // Returns whether the item is in the index. `replicas`: how many to read of a global table.
  Task<Result<bool>> FillRow(TableRef table, uint64_t id, std::string key, uint8_t replicas);

  TableContext& context_;
  Catalogue& catalogue_;
  IndexEntries& entries_;
  std::map<uint64_t, Task<Status>> running_;  // by id
  uint64_t reviewed_version_ = 0;
  MonotonicTime review_at_;
};

}  // namespace eddy::server
