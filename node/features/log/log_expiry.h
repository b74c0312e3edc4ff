// Expiry in a database with a replicated log. The first command that finds a key expired deletes it
// in its own entry, even if it only reads, and only that deletion publishes `expired`. A read that
// finds an expired field makes the log's time durable instead. Part of the node, on its thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "node/features/commands/run.h"
#include "node/features/log/database_log.h"
#include "node/services.h"

namespace eddy::node {

class LogExpiry {
 public:
  // What a run has read, noted before its records are used up by its changes.
  struct Found {
    std::vector<wire::KeyedRecord> expired;
    bool needs_time = false;  // the next leader must not run commands at an earlier time
  };

  explicit LogExpiry(const Services& services) : node_(services) {}

  // Before a command on a small key. Leaves the tombstone in `opened` if the key has expired.
  void BeforeCommand(OpContext& context, DatabaseLog& log, OpenedKey* opened) const;
  // After one that has changed nothing, and so would not be synced.
  void AfterRead(const OpContext& context, DatabaseLog& log, std::string_view record) const;

  Found FindIn(const Run& run) const;
  // Requires that `entry` has the run's changes.
  void AfterRun(OpContext& context, const Run& run, Found found, LogEntry* entry) const;

  // The encoded key gets this record.
  void NoteWrite(std::string_view key, std::string_view record) const;

 private:
  bool HasExpired(std::string_view record, WallTime now) const;
  void Announce(OpContext& context, std::string_view key, LogEntry* entry) const;

  const Services node_;
};

}  // namespace eddy::node
