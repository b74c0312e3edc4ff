// Counts what a restore has done with its keys, and knows where it would have to continue.
// One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "tools/backup/restore/key_account.h"
#include "tools/backup/restore/restore_work.h"

namespace eddy::tools {

struct RestoreCounts {
  uint64_t restored =
      0;  // what the backup has of the key is in the cluster, or in what it has seen
  uint64_t tombstones = 0;     // of them, keys that are deleted in the backup
  uint64_t back = 0;           // of them, keys of which readers see more than before
  uint64_t there = 0;          // ... the same as in the backup
  uint64_t newer = 0;          // ... something newer
  uint64_t deleted = 0;        // ... nothing, since they were deleted after the backup
  uint64_t items = 0;          // of them, items of tables that are neither newer nor deleted
  uint64_t expired = 0;        // left out
  uint64_t expired_since = 0;  // of those, keys that had not expired at the backup's moment
  uint64_t failed = 0;         // not stored for sure, or not all of it; again is no harm
  uint64_t refused = 0;        // of those, keys for which another attempt would fail as well
};

// The keys that may have lost data of the backup and were not refilled, all counted as newer. By
// bucket, which for an item is its table's parent.
using UnfilledKeys = std::map<std::string, KeyAccount>;

class RestoreTally {
 public:
  // `key`: encoded.
  using Failed = std::function<void(const std::string& key, const Error& error)>;

  // Borrows the options.
  RestoreTally(const RestoreOptions* options, Failed failed)
      : options_(*options), failed_(std::move(failed)) {}

  void NoteBegun(const KeyWork& work);
  // The key has an error, but some of its records may still be on their way.
  void NoteFailing(const KeyWork& work);
  // Once for each key that has begun, when it is done. Also tells the holder of keys.
  void Count(const KeyWork& work);

  // The least token of the keys that were taken, and have failed or are not done. Displaced keys
  // count too, so that a restore that continues reports them again.
  std::optional<uint64_t> FirstUnfinishedToken() const;
  // The cluster does not answer, and no more records are taken.
  bool gave_up() const { return failures_in_row_ >= options_.failures_in_row_max; }
  const RestoreCounts& counts() const { return counts_; }
  const KeyAccount& account() const { return account_; }
  const UnfilledKeys& unfilled() const { return unfilled_; }
  // The keys that were left out although a loss may explain them as well as a delete. They keep the
  // marks of their buckets, like the unfilled ones.
  const UnfilledKeys& deleted_or_lost() const { return deleted_or_lost_; }
  // The keys whose values give way, wholly or in part, to what the clients of another cluster have
  // written without having seen them. All are counted as newer.
  const KeyAccount& displaced() const { return displaced_; }
  // The keys that `exact` has deleted, or would delete after a dry run, all counted as newer.
  const KeyAccount& later() const { return later_; }
  // Of a dry run, by encoded key.
  const std::set<std::string>& equal_collections() const { return equal_collections_; }
  // The least key that failed.
  const std::optional<std::string>& first_failed() const { return first_failed_; }

 private:
  const RestoreOptions& options_;
  const Failed failed_;

  RestoreCounts counts_;
  KeyAccount account_;
  std::set<std::string> equal_collections_;
  UnfilledKeys unfilled_;
  UnfilledKeys deleted_or_lost_;
  KeyAccount later_;
  KeyAccount displaced_;
  std::optional<uint64_t> first_displaced_;  // a token
  std::multiset<uint64_t> open_tokens_;
  uint64_t failures_in_row_ = 0;
  std::optional<std::string> first_failed_;
};

}  // namespace eddy::tools
