// What a restore is to do, and what it knows of the cluster (tools/backup/restore/restore.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "server/insight/settings/lost_buckets.h"
#include "tools/backup/bucket_settings.h"
#include "wire/client_message.h"

namespace eddy::tools {

// Keeps clients from a key while it has neither its old value nor the backup's, even if the restore
// dies.
class KeyHolder {
 public:
  using Key = std::pair<std::string, std::string>;  // bucket and key, in the cluster
  using Held = std::move_only_function<void(Status)>;

  virtual ~KeyHolder() = default;
  // Calls `held` exactly once, now or later.
  virtual void Hold(Key key, Held held) = 0;
  // Of every key, held or not, unless it has failed after a write. `has_failed`: it is as before.
  virtual void Settle(const Key& key, bool has_failed) = 0;
};

struct RestoreOptions {
  wire::QuorumOptions quorum;
  Duration deadline{};                 // of each request; zero: the node's default
  size_t window = 128;                 // records on their way
  BucketSettings buckets_then = {};    // by which values were read when they were backed up
  BucketSettings buckets_now = {};     // of the cluster
  std::function<WallTime()> now = {};  // of the cluster; none: nothing has expired
  insight::LostBuckets lost = {};      // they refuse ordinary reads
  // Reports the keys that the clients of another cluster wrote first. It does not merge those that
  // would hide the backup's data, because the next run could not tell them from later writes.
  bool reports_displaced = false;
  // The backup is of this cluster, which has removed tombstones since. A value that the cluster has
  // not seen may then have been deleted, so it returns only where all replicas were lost.
  bool has_forgotten_deletes = false;
  bool has_had_loss = false;  // since the backup, even if its mark is gone
  bool continues = false;     // an earlier run may have left a collection half written
  bool over_deletes = false;
  // Replaces every value that differs from the backup's. A large collection is deleted before its
  // chunks are known, unless it is among the `equal_collections` that a dry run has found.
  bool overwrite = false;
  std::set<std::string> equal_collections = {};
  bool dry_run = false;  // writes nothing; the keys to overwrite count as newer
  // The keys go to another bucket of the cluster. Nodes number their writes across all buckets, so
  // the old dots would cover unrelated writes there: values get new dots, and deletes are left out.
  bool is_copy = false;
  // The cluster's bucket for one of the backup's; none: the same.
  std::function<std::string(std::string_view bucket)> bucket_for = {};
  std::function<std::string(const std::string& key)> name_of = {};  // for examples
  std::string command = {};  // that repeats this restore, for messages
  size_t part_bytes_max = wire::kRestoreRecordBytesMax;
  // After so many records in a row that could not be stored for want of a cluster, no more are
  // taken.
  uint64_t failures_in_row_max = 100;

  uint64_t run = 0;  // as in wire::ClientRequest
  // Also deletes the keys for which the backup has no value. Requires `overwrite`, that the cluster
  // refuses other clients, and that `equal_collections` were found since it does.
  bool exact = false;
  std::optional<WallTime> moment = {};  // that the backup shows
  bool shift_expiry = false;            // by the time since that moment
  // The cluster's buckets of the tables whose items are written like a client's.
  std::set<std::string, std::less<>> imported_tables = {};
  KeyHolder* holder = nullptr;  // borrowed; null: no key needs to be held, or none can be

  WallTime Now() const { return now ? now() : WallTime{}; }
};

}  // namespace eddy::tools
