// Replaces the records that clearings have deleted (storage/features/log/clearings.h) by
// tombstones, at the leader of each log. It takes one clearing of a database at a time, page by
// page:
//
//   its entry is applied ──▶ list a page from a quorum ──▶ read where the replicas differ
//             ▲                                                          │
//             └────────────────── log the tombstones ◀───────────────────┘
//
// The clearing leaves the log when all tombstones are applied, and all reads have ended that could
// have missed them. A later term of this node continues, and another leader begins again. Part of
// the node, on its thread.
//
// A sweep leaves a tombstone for each key, which stays until all replicas agree to remove it.
// Removing them sooner would not work while a replica is down, so listings and later sweeps skip
// them instead (storage/census/live_tokens.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/features/commands/blocking/waiting_room.h"
#include "node/features/commands/key_reader.h"
#include "node/features/listing/chunk_page.h"
#include "node/features/log/database_log.h"
#include "node/services.h"
#include "storage/features/log/clearings.h"

namespace eddy::node {

class ClearingSweeps {
 public:
  // Borrows the reader and the room.
  ClearingSweeps(const Services& services, KeyReader* reader, WaitingRoom* room)
      : node_(services), reader_(*reader), room_(*room) {}

  // Requires that the inbox holds no result of a read.
  void Tick(OpContext& context);
  // False from both: it is for somebody else.
  bool Take(OpContext& context, const ChunkPage& page);
  bool Take(const OpenedKey& opened);

 private:
  struct Sweep {
    DatabaseLog* log = nullptr;
    uint64_t term = 0;
    storage::Clearing clearing = {};
    uint64_t last_entry = 0;         // that has to be applied before the next step
    std::string from = {};           // where the next page begins; empty: there is none
    std::string applied_up_to = {};  // what `from` was when all its tombstones were applied
    std::optional<std::vector<uint64_t>> older_reads = {};  // after the last page

    // Of the current page.
    uint64_t id = 0;
    Coordination read = {};  // its key is where the page begins
    size_t awaited = 0;
    bool has_failed = false;
  };

  void Advance(OpContext& context, const std::string& database, Sweep& sweep);
  void BeginPage(OpContext& context, const std::string& database, Sweep& sweep);
  // Null: the sweep no longer waits for this page.
  Sweep* Find(uint64_t id);
  void Delete(Sweep& sweep, const std::string& key, std::string record);
  static void EndRead(Sweep& sweep);
  bool HaveOlderReadsEnded(Sweep& sweep);

  const Services node_;
  KeyReader& reader_;
  WaitingRoom& room_;
  std::map<std::string, Sweep> sweeps_;  // by database
  uint64_t pages_begun_ = 0;
};

}  // namespace eddy::node
