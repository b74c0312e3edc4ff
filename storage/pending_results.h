// The results that a store (storage/store.h) holds back: until its batch is written, and then until
// a sync covers that batch. It also knows the keys whose writes a crash could still take back, so
// that no read shows them. On the store's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/flat_map.h"
#include "base/status.h"
#include "storage/records/key.h"
#include "storage/verb.h"

namespace eddy::storage {

class PendingResults {
 public:
  struct Waiting {
    uint64_t id;
    Durability durability;
    std::optional<uint64_t> token;    // HashOfKey of the record written
    std::optional<std::string> read;  // what a reader that waits will be shown
    std::optional<std::string> left;  // what a removal left, or an overwrite found
    std::optional<NodeId> hint_owner;
    TokenRange hint_range = 0;
    std::optional<FoundDamage> damage = {};
    uint64_t commit = 0;                            // set when committed
    std::optional<std::string> chunk_changed = {};  // its key
  };

  // The verb ends with the next Commit, or with the sync after it. The reference is valid until
  // something else is staged.
  Waiting& Add(uint64_t id, Durability durability);
  // Likewise for a write, whose key then awaits the sync.
  Waiting& AddWrite(const StoreVerb& verb);

  // The staged verbs have been written with this status. Otherwise as Store::Commit and
  // Store::Synced.
  uint64_t Commit(const Status& status, std::vector<StoreResult>* results);
  void Synced(uint64_t commit, const Status& status, std::vector<StoreResult>* results);

  bool AwaitsSync(std::string_view key) const { return unsynced_tokens_.contains(HashOfKey(key)); }
  bool has_unsynced_keys() const { return !unsynced_tokens_.empty(); }
  bool has_staged() const { return !staged_.empty(); }
  size_t size() const { return staged_.size() + unsynced_.size(); }

 private:
  static void Finish(Waiting* waiting, const Status& status, std::vector<StoreResult>* results);
  void Release(uint64_t token);

  std::vector<Waiting> staged_;
  // Committed, waiting for a sync; in commit order.
  std::deque<Waiting> unsynced_;
  // By HashOfKey of a record that a staged or unsynced verb wrote: how many did.
  FlatMap<uint64_t, uint32_t> unsynced_tokens_;
  // Those of them whose sync failed, each counted once above: the next sync that does not fail
  // covers them, and until then a crash could take back what they would show.
  std::set<uint64_t> sync_failed_tokens_;
  uint64_t commits_ = 0;
};

}  // namespace eddy::storage
