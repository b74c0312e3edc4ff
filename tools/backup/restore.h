// A restore: takes records of a backup in the order of the ring, many at a time, looks what the
// cluster shows under each key, and sends what that lacks to be joined with it. So nothing newer is
// overwritten, and restoring the same again changes nothing:
//
//   the backup has     the cluster has              what becomes of it
//   a value            nothing, or less             it comes back
//   a value            the same                     it is there
//   a value            one written over it          the newer one stays
//   a value            the delete of it             it stays deleted; over_deletes: is written anew
//   an expired value   anything                     it is left out
//   a delete           anything                     joined: what it deleted goes
//
// Knows no socket, file or clock: requests go out through a function, and what failed is told to
// another. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "model/record/record.h"
#include "tools/backup/backup_reader.h"
#include "tools/backup/bucket_settings.h"
#include "tools/backup/byte_window.h"
#include "wire/client_message.h"

namespace eddy::tools {

struct RestoreOptions {
  wire::QuorumOptions quorum;
  Duration deadline{};                 // of each request; zero: the node's default
  size_t window = 128;                 // records on their way
  BucketSettings buckets_then = {};    // by which values were read when they were backed up
  BucketSettings buckets_now = {};     // of the cluster
  std::function<WallTime()> now = {};  // of the cluster; none: nothing has expired
  bool over_deletes = false;
  size_t part_bytes_max = wire::kRestoreRecordBytesMax;
  // After so many records in a row that could not be stored for want of a cluster, no more are
  // taken.
  uint64_t failures_in_row_max = 100;
};

struct RestoreCounts {
  uint64_t restored =
      0;  // what the backup has of the key is in the cluster, or in what it has seen
  uint64_t tombstones = 0;  // of them, keys that are deleted in the backup
  uint64_t back = 0;        // of them, keys of which readers see more than before
  uint64_t there = 0;       // ... the same as in the backup
  uint64_t newer = 0;       // ... something newer
  uint64_t deleted = 0;     // ... nothing, since they were deleted after the backup
  uint64_t expired = 0;     // left out
  uint64_t failed = 0;      // not stored for sure, or not all of it; again is no harm
};

class Restore {
 public:
  using Done = std::move_only_function<void(wire::ClientReply)>;
  // Calls `done` exactly once, now or later.
  using Submit = std::function<void(wire::ClientRequest request, Done done)>;
  // `key`: encoded.
  using Failed = std::function<void(const std::string& key, const Error& error)>;

  // Everything that was submitted must be answered before the restore goes.
  Restore(RestoreOptions options, Submit submit, Failed failed);

  bool Ready() const { return window_.HasRoom() && !gave_up(); }
  // Requires Ready(), and a key greater than those before.
  void Take(BackupRecord record);

  bool idle() const { return under_way_.empty(); }
  // The cluster does not answer, and no more records are taken.
  bool gave_up() const { return failures_in_row_ >= options_.failures_in_row_max; }
  const RestoreCounts& counts() const { return counts_; }
  // The least key that failed.
  const std::optional<std::string>& first_failed() const { return first_failed_; }

 private:
  // A key on its way.
  struct Work {
    std::string key;  // encoded
    std::string bucket;
    std::string client_key;
    std::string chunk;  // of a large collection; empty: the key's own record
    lattice::Record record;
    uint64_t bytes = 0;
    uint64_t RestoreCounts::* outcome = nullptr;  // what it counts as when it is done
    std::vector<std::string> parts = {};
    size_t next = 0;  // of the parts
  };
  using WorkPointer = std::unique_ptr<Work>;

  // What is worth restoring of a record with siblings, so that readers see what they would have
  // seen by now; nullopt: nothing any more.
  std::optional<lattice::Record> LivePartOf(const Work& work) const;
  // What the cluster holds of the key, as far as the reply shows it.
  static Result<lattice::Record> RecordThere(const Work& work, const wire::ClientReply& reply);
  void Compare(WorkPointer work, const wire::ClientReply& reply);
  void SendPart(WorkPointer work);
  void Finish(const Work& work, const std::optional<Error>& error);
  void Ask(const Work& work, decltype(wire::ClientRequest::action) action, Done done);

  const RestoreOptions options_;
  const Submit submit_;
  const Failed failed_;

  std::set<std::string> under_way_;  // keys
  ByteWindow window_;
  RestoreCounts counts_;
  uint64_t failures_in_row_ = 0;
  std::optional<std::string> first_failed_;
};

}  // namespace eddy::tools
