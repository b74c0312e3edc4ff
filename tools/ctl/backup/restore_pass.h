// One pass of a restore over its source: chooses the records, and feeds them to
// tools/backup/restore/restore.h at the permitted rate. One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "tools/backup/restore/record_queue.h"
#include "tools/backup/restore/restore.h"
#include "tools/ctl/backup/held_keys.h"
#include "tools/ctl/backup/live_keys.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/backup/restore_plan.h"
#include "tools/ctl/backup/restore_source.h"
#include "tools/ctl/progress.h"

namespace eddy::tools {

struct RestoredKeys {
  bool complete = false;  // every record was taken
  RestoreCounts counts;
  KeyAccount account;
  UnfilledKeys unfilled;
  UnfilledKeys deleted_or_lost;
  KeyAccount displaced;        // as RestoreTally::displaced
  KeyAccount later;            // as RestoreTally::later
  Status listed;               // whether all of those were found
  uint64_t withheld = 0;       // because of their regions
  uint64_t refused_items = 0;  // of tables that are not restored
  uint64_t failed_items = 0;
  std::set<std::string> equal_collections;  // found by a dry run
  std::optional<uint64_t> continue_from;    // the first token with work left
  std::chrono::steady_clock::duration elapsed{};
};

class RestorePass {
 public:
  // Borrows what it points to.
  struct Scope {
    // Skips the keys before this token, except those of lost partitions: a complete pass reopens
    // their buckets, and a token does not prove that they were restored.
    uint64_t from = 0;
    const std::set<std::string>* only = nullptr;  // encoded keys; null: all
    LiveKeys* live = nullptr;                     // to begin with the keys that the backup lacks
    RestoreRecorder* recorder = nullptr;          // gets the progress
  };

  // Borrows its arguments.
  RestorePass(const Output& output, const RestoreFlags& flags, const RestorePlan& plan,
              RestoreSource* source, const Scope& scope);

  // Adds to `options` what follows from the plan. Shows failures as they happen. After an
  // interrupt, it first completes the keys that it has begun.
  RestoredKeys Run(client::Client* client, RestoreOptions options) &&;

 private:
  Status SendAbsent(client::Client* client, Restore* restore);
  // `saved`: their bucket in the backup.
  Status SendAbsentAmong(const std::string& saved, const std::vector<std::string>& keys,
                         client::Client* client, Restore* restore);
  void Send(client::Client* client, Restore* restore);
  bool IsWithinRate() const;
  bool MustStop(const Restore& restore) const;
  uint64_t TokenToContinue(const Restore& restore) const;
  void NoteProgress(const Restore& restore, uint64_t rows);
  std::vector<KeyHolder::Key> NextCollections(const RecordQueue& records) const;
  // On the reader's thread, which alone counts what is left out.
  bool IsWanted(BackupRecord* record);
  std::string_view TargetOf(std::string_view bucket) const;
  bool IsLost(const std::string& key) const;
  void ShowFailed(const std::string& key, const Error& error);
  std::string NameOf(const std::string& key) const;

  const Output& output_;
  const RestoreFlags& flags_;
  const RestorePlan& plan_;
  const RestoreTime& time_;
  const Scope scope_;
  const std::optional<uint64_t> rows_;
  BackupReader& reader_;
  Progress progress_;
  uint64_t last_taken_;  // its token
  uint64_t shown_ = 0;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  uint64_t taken_ = 0;
  std::optional<HeldKeys> held_;
  RestoredKeys keys_;
};

}  // namespace eddy::tools
