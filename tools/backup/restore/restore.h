// A restore: takes records of a backup in the order of the ring, many at a time, looks what the
// cluster shows under each key, and sends what that lacks to be joined with it. So nothing newer is
// overwritten unless the options say so, and restoring the same again changes nothing
// (tools/backup/restore/restore_decision.h). Expired values are left out, and deletes are joined.
//
// A linearizable key is written only if no client has given it a value since the read.
//
// A large collection is one key: its own record decides, and its chunks follow that decision. It
// counts when the last of them is stored. A linearizable one is written to an absent key under
// a lease (tools/backup/restore/restore_lease.h), and completes a live key that has not changed
// since.
//
// Knows no socket, file or clock: requests go out through a function, and what failed is told to
// another. One thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "tools/backup/backup_reader.h"
#include "tools/backup/restore/restore_comparer.h"
#include "tools/backup/restore/restore_options.h"
#include "tools/backup/restore/restore_requests.h"
#include "tools/backup/restore/restore_tally.h"
#include "tools/backup/restore/restore_writer.h"

namespace eddy::tools {

class Restore {
 public:
  using Done = RestoreRequests::Done;
  using Submit = RestoreRequests::Submit;
  using Failed = RestoreTally::Failed;

  // Everything that was submitted must be answered before the restore goes.
  Restore(RestoreOptions options, Submit submit, Failed failed);
  Restore(const Restore&) = delete;
  Restore& operator=(const Restore&) = delete;

  bool Ready() const { return writer_.has_room() && !tally_.gave_up(); }
  // Requires Ready(), and a key greater than those before.
  void Take(BackupRecord record);
  // A key of the cluster of which the backup has no record, encoded as the backup would have it.
  // Requires Ready(), and `exact` or `dry_run`.
  void TakeAbsent(const std::string& key);
  // Whether stopping now would leave a collection without its last chunks.
  bool IsWithinCollection() const;

  bool idle() const { return writer_.idle(); }
  const RestoreTally& tally() const { return tally_; }

 private:
  // What is worth restoring of the key's own record, so that readers see what they would have
  // seen by now; nullopt: nothing any more.
  std::optional<lattice::Record> LivePartOf(const KeyWork& work, WallTime now) const;
  KeyWorkPointer Begin(const std::string& key);
  void ShiftExpiry(KeyWork* work) const;
  void TakeOwnRecord(const KeyWorkPointer& work, lattice::Record record);
  void TakeChunk(const KeyWorkPointer& work, BackupRecord chunk);
  KeyRules RulesOf(std::string_view bucket) const;

  const RestoreOptions options_;
  RestoreRequests requests_;
  RestoreTally tally_;
  RestoreWriter writer_{&options_, &requests_, &tally_};
  RestoreComparer comparer_{&options_, &requests_, &writer_};
  KeyWorkPointer current_;  // the key whose chunks come next
};

}  // namespace eddy::tools
