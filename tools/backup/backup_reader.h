// The records of a backup in the order of the ring, each once: what the directories of its nodes
// hold under one key, and the hints that they keep of it for others, joined as replicas would. So
// no more is left out than what no node held, and each key is restored by one write.
//
// Of a key in a linearizable bucket, the copy with the greatest ballot counts. A key that a
// transaction has locked gets its new value if the backup records the transaction as committed, and
// its old value otherwise. The transactions' own records are left out. The log of a large
// collection (storage/features/voted/chunk_log.h) is applied to its chunks. A record that a
// clearing has deleted (storage/features/log/clearings.h) is read as its tombstone. A chunk is read
// without what a large delete has removed (model/types/chunks/deleted_dots.h).
//
// Reads page by page, and changes nothing. One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "model/record/record.h"
#include "model/types/chunks/deleted_dots.h"
#include "storage/engine.h"
#include "storage/features/log/clearings.h"
#include "storage/store.h"
#include "tools/backup/create/backup_check.h"

namespace eddy::tools {

struct BackupRecord {
  std::string key;  // encoded (storage/records/key.h)
  lattice::Record record;
  bool chunks_follow = false;  // the next record is a chunk of the same key
  bool voted = false;          // it was stored in a linearizable bucket
};

class BackupReader {
 public:
  struct Directory {
    std::string name;  // of the node
    std::unique_ptr<storage::Engine> engine;
    // The buckets that are read from it, if the directories are of several backups; null: all. It
    // must say the same of buckets that can share a transaction.
    std::function<bool(std::string_view bucket)> supplies = {};

    bool Supplies(std::string_view bucket) const { return !supplies || supplies(bucket); }
  };

  // `from`: the key to begin at (storage/records/key.h). An error where a directory cannot be
  // looked through.
  [[nodiscard]] static Result<BackupReader> Open(std::vector<Directory> directories,
                                                 const std::string& from);

  // nullopt: that was all. What cannot be read is left out, and is one of the flaws.
  std::optional<BackupRecord> Next();
  // Starts again at this key, and forgets the counts and flaws so far.
  void Seek(const std::string& from);
  // Whether Next has a record, which may be a tombstone, for this key of no chunk. kCorruption if
  // a copy of it cannot be read.
  [[nodiscard]] Result<bool> Holds(const std::string& key);

  // Rows that were read by now, the copies of a key each for itself.
  uint64_t rows() const { return rows_; }
  uint64_t flaw_count() const { return flaw_count_; }
  // The first ones.
  const std::vector<BackupFlaw>& flaws() const { return flaws_; }

 private:
  static constexpr size_t kFlawsMax = 10;
  static constexpr size_t kVerdictsMax = 4096;

  // The records of one directory, or its hints for one owner: in order, too.
  struct Source {
    size_t directory = 0;
    std::optional<NodeId> hint_owner;
    std::deque<storage::ScannedRow> rows;
    std::string next;  // where the next page begins; empty: there is none
  };

  explicit BackupReader(std::vector<Directory> directories)
      : directories_(std::move(directories)) {}
  [[nodiscard]] Status FindHintOwners(size_t directory);
  void Fill(Source* source);
  std::optional<BackupRecord> Read();
  // Takes the log out of a key's own record, for the chunks that follow.
  Status TakeLog(const std::string& key, lattice::Record* record);
  void LeaveOutDeleted(const std::string& key, lattice::Record* record);
  // Joins one directory's row into `*joined`; both are encoded.
  void JoinRow(size_t directory, std::string row, std::string* joined);
  void TakeDatabaseLogs(const std::string& from);
  // A record of Eddy's own, joined over the directories that supply the bucket `subject`. `what`
  // names it in a flaw.
  std::string ReadOwnRecord(std::string_view bucket, std::string_view name,
                            std::string_view subject, const std::string& what);
  bool IsCommitted(std::string_view transaction, std::string_view bucket);
  void Flaw(std::string where, std::string what);

  std::vector<Directory> directories_;
  std::vector<Source> sources_;
  std::optional<BackupRecord> next_;
  std::map<std::string, std::string> logged_;  // changes of chunks that are still to come, by key
  std::string deleted_key_;                    // the last key whose own record notes a large delete
  types::DeletedDots deleted_;
  std::set<std::string> keys_in_logs_;
  std::map<std::string, storage::Clearings, std::less<>> clearings_;  // by database
  std::map<std::string, bool, std::less<>> verdicts_;                 // a cache, by transaction
  uint64_t rows_ = 0;
  uint64_t damaged_hint_keys_ = 0;  // the first flaws, which Open found
  uint64_t flaw_count_ = 0;
  std::vector<BackupFlaw> flaws_;
};

}  // namespace eddy::tools
