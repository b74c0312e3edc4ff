// The clients of tables (`eddy-sim --tables`), and what they check:
//
//   fresh     an item that a read or a page shows, or its absence, is linearizable; an item
//             vanishes by itself only while it has expired
//   no-ghost  an index shows an item only as it was at some moment of the call, under its key
//   complete  an index shows every item that keeps its index key during the call; a single page
//             also shows every item that changes only its sort key
//   no-gap    of items that are appended one after the other, a page skips none
//   once      a write or a transaction takes effect once, through whichever nodes it is repeated,
//             and not at all if it is refused
//   atomic    transfers keep the sum of the accounts
//   dropped   a new table has no item of a deleted one, whose rows leave all disks for good
//
// When faults have stopped, backfills must end, expired items must go (expires), each index must
// show what its table has (complete, also in a global table), and hold no other entry (tidy).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ordered_bucket.h"
#include "base/random.h"
#include "tests/simulator/availability/probe.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/rows/row_clients.h"
#include "tests/simulator/tables/item_history.h"
#include "tests/simulator/tables/stream_clients.h"
#include "tests/simulator/tables/table_calls.h"
#include "tests/simulator/tables/table_items.h"

namespace eddy::sim {

class TableClients {
 public:
  // All of it outlives the clients.
  struct Setting {
    World* world = nullptr;
    const Plan* plan = nullptr;
    const std::vector<std::unique_ptr<SimNode>>* nodes = nullptr;
    std::function<void(std::string what)> fail;
    std::function<void()> black_out = {};  // for TablePlan::blackouts
  };

  // They begin at once.
  TableClients(Setting setting, Random random);

  TableCalls& calls() { return calls_; }
  // They end what they are doing.
  void Quiesce();
  bool idle() const;
  // For a healed cluster: begins the last checks, and says whether they have ended.
  bool Finish();
  // Requires a plan with lasting faults.
  void Send(const Probe& probe);
  // For the very end: no row of a deleted table has returned since Finish. False: a stream has
  // expired since then, and its rows are still to be removed.
  bool CheckDroppedRows() const;
  std::map<std::string, uint64_t> Counters() const { return counters_; }

 private:
  template <class T>
  using Task = server::Task<T>;

  struct Item {
    std::vector<ItemOperation> history = {};
    RequestId spent_invocation = {};  // of a write that was answered at its first attempt
    uint64_t last_seen = 0;           // its writer
    size_t writes = 0;                // that have begun
    size_t unknown_writes = 0;
    // By number, `writes` when it began; some may have ended.
    std::map<uint64_t, size_t> open_writes = {};
  };
  struct Part {
    size_t item = 0;
    ItemOperation operation;
    int64_t amount = 0;
  };
  struct Listing {
    std::string_view table = kItemsTable;
    std::optional<size_t> index = {};
    std::optional<size_t> partition = {};  // nullopt: a scan
    size_t first = 0;                      // of the positions, in a query of the table
    size_t last = kItemsPerPartitionKey - 1;
    bool reverse = false;
    uint32_t limit = UINT32_MAX;
    server::ScanSegment segment = {};
  };
  struct ShownItem {
    std::string item;
    VirtualTime began;  // its page
    VirtualTime ended;
  };

  // table_clients.cc
  Task<bool> Run();
  Task<bool> Repeat(Task<bool> (TableClients::*step)(), Duration pause_max);
  Task<bool> CreateTables();
  server::Future<Status> Change(std::string_view table, server::Catalogue::Edit edit);
  Task<bool> ChangeIndex();
  Task<bool> UseScratchTable();
  Task<bool> ConsumeStreams() { return streams_->Consume(); }
  Task<bool> SwitchStream() { return streams_->Switch(); }
  Task<bool> WriteRow() { return rows_->Write(); }
  Task<bool> ReadRows() { return rows_->Read(); }
  Task<bool> RepairEntries() { return rows_->Repair(); }
  Task<bool> RunRows();
  Task<bool> Conclude();
  // Empty, or what has not come to rest yet.
  Task<std::string> Unfinished(std::string_view table);
  // Empty, or a row of a deleted table or index that a node has. `only_emptied`: of those that
  // the node had removed already.
  std::string DroppedRow(bool only_emptied = false) const;
  size_t LiveEntries(std::string_view bucket) const;
  void Note(size_t item, ItemOperation operation);
  void Fail(std::string what) const { setting_.fail(std::move(what)); }
  VirtualTime now() const { return setting_.world->now; }

  // table_writes.cc
  size_t DrawItem();
  ItemOperation DrawWrite(size_t item);
  bool MayWrite(size_t item);
  Task<bool> WriteItem();
  Task<bool> WriteGlobalItem();
  Task<bool> Transact();
  // One part is a single write.
  Task<bool> Write(std::vector<Part> parts);
  Task<bool> Retry(std::vector<Part> parts);  // as an SDK does
  server::Future<Result<server::TransactionResult>> Attempt(const std::vector<Part>& parts,
                                                            server::Invocation invocation,
                                                            server::IdempotencyToken token);
  void NoteResult(std::vector<Part> parts, const server::TransactionResult& result);
  server::Future<Result<tables::ItemResult>> WriteOnce(std::string_view table,
                                                       tables::ItemWrite write);
  Task<bool> Append();

  // table_reads.cc
  Task<bool> GetItem();
  Task<bool> GetAccounts();
  Task<bool> List();
  Task<bool> QueryItem(size_t item);
  // Queries the item while the write runs, and right after it.
  Task<bool> Watch(size_t item, Task<bool> write);
  server::Future<Result<server::ItemPage>> PageOf(const Listing& listing, std::string start);
  // All pages, of all segments.
  Task<Result<std::vector<ShownItem>>> ListAll(Listing listing);
  void CheckOrder(const Listing& listing, const std::vector<ShownItem>& shown) const;
  void NoteListing(const Listing& listing, const std::vector<ShownItem>& shown, VirtualTime began,
                   bool is_paged);
  Task<bool> FollowLog();

  const Setting setting_;
  const TablePlan& plan_;
  Random random_;
  TableCalls calls_;

  std::array<Item, kTableItems> items_;
  // The number of a write is here for its client, and for each attempt that may still run.
  std::multiset<uint64_t> running_;
  uint64_t numbers_ = 0;  // of operations
  size_t appended_ = 0;   // items of the log that are acknowledged
  VirtualTime next_blackout_at_;
  bool is_appending_ = false;
  bool is_quiet_ = false;
  std::map<std::string, uint64_t> counters_;
  std::optional<StreamClients> streams_;
  std::optional<RowClients> rows_;  // in place of all other clients
  std::optional<Task<bool>> run_;
  std::optional<Task<bool>> conclusion_;
  std::map<std::string, DroppedTables> emptied_;  // by node, when none had such a row
};

}  // namespace eddy::sim
