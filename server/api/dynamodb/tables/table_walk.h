// Deletes the items that have expired, and reads the indexes, which removes the entries of failed
// writes.
//
// The node learns when an item expires as its store takes the write. It reads a partition only for
// the items that it has not seen or has had no memory for, and only as its first replica. Reading
// has a budget of CPU time, and tables take turns. Loop thread only.
//
// The first healthy replica deletes an item that is due, and the others ten seconds later, because
// the first may have missed the write or restarted. An index by expiry time would survive restarts,
// but would add two replicated writes to each renewal.
//
// The first replica also reads its partitions after a start and once a day. It reads indexes every
// hour, to remove stale entries. All this reading shares a budget of half a percent of a core,
// estimated from rows and bytes. Each deleted item adds to its table's budget, so that expiry keeps
// up with the writers.
//
// Every query skips the tombstones in its range, so those of items are removed after ten minutes,
// and those of index entries after ten seconds, instead of reap_minutes.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/dynamodb/tables/expiry_schedule.h"
#include "server/api/dynamodb/tables/item_reader.h"
#include "server/api/dynamodb/tables/item_writer.h"

namespace eddy::server {

class TableWalk {
 public:
  TableWalk(TableContext* context, const Catalogue* catalogue, ItemReader* reader,
            ItemWriter* writer)
      : context_(*context), catalogue_(*catalogue), reader_(*reader), writer_(*writer) {}

  // Call it when the catalogue has changed.
  void Follow();
  // An encoded key and record of this node's store.
  void RowChanged(std::string_view key, std::string_view record);
  void Tick();
  void Stop();

 private:
  // The work on one bucket: the items of a table with TTL, or an index.
  struct Job {
    Job(std::string name, WallTime first_read) : bucket(std::move(name)), schedule(first_read) {}
    bool expires() const { return request.index == nullptr; }

    const std::string bucket;
    PageRequest request;
    ExpirySchedule schedule;
    ring::PartitionId partition;  // that is being read
    RowRange rest;                // of that partition; empty: none is being read
    Duration budget = {};         // it reads while this is positive
    bool is_active = false;       // it is in waiting_ or running_
  };

  // Hands out the budget, and queues the jobs that have work.
  void Review();
  // For each partition, whether this node is its first replica.
  const std::vector<bool>& TendedBy(const Job& job);
  bool WantsToRead(const Job& job);
  bool HasWork(const Job& job);
  void Schedule(Job* job, std::string_view key, WallTime due_at, bool is_overdue = false);

  // These return nothing of interest.
  Task<bool> RunTurn(Job* job);
  Task<bool> ExpireDueItems(Job* job);
  Task<bool> ReadPage(Job* job);
  Task<bool> ReadAndExpire(Job* job, std::string key);
  // Deletes the item if it has expired, and otherwise schedules it.
  Task<bool> Expire(Job* job, std::string item);

  TableContext& context_;
  const Catalogue& catalogue_;
  ItemReader& reader_;
  ItemWriter& writer_;
  std::map<std::string, Job, std::less<>> jobs_;  // by bucket
  std::deque<Job*> waiting_;
  std::vector<std::pair<Job*, Task<bool>>> running_;
  std::map<std::string, std::vector<bool>> tended_;  // by parent bucket, since the last review
  MonotonicTime review_at_;
};

}  // namespace eddy::server
