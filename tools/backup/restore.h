// A restore: takes records of a backup in the order of the ring, many at a time, looks what the
// cluster shows under each key, and sends what that lacks to be joined with it. So nothing newer is
// overwritten unless the options say so, and restoring the same again changes nothing
// (tools/backup/restore_decision.h). Expired values are left out, and deletes are joined.
//
// A linearizable key is written only if no client has given it a value since the read.
//
// A large collection is one key: its own record decides, and its chunks follow that decision. It
// counts when the last of them is stored. A linearizable one is written to an absent key under
// a lease (tools/backup/restore_lease.h), and completes a live key that has not changed since.
//
// Knows no socket, file or clock: requests go out through a function, and what failed is told to
// another. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "model/record/record.h"
#include "server/insight/lost_buckets.h"
#include "tools/backup/backup_reader.h"
#include "tools/backup/bucket_settings.h"
#include "tools/backup/byte_window.h"
#include "tools/backup/key_account.h"
#include "tools/backup/restore_decision.h"
#include "tools/backup/restore_lease.h"
#include "tools/backup/value_summary.h"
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
  bool has_old_members = false;  // they ignore leases, so a client's write could expire with one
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
};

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
  // A key of the cluster of which the backup has no record, encoded as the backup would have it.
  // Requires Ready(), and `exact` or `dry_run`.
  void TakeAbsent(const std::string& key);
  // Whether stopping now would leave a collection without its last chunks.
  bool IsWithinCollection() const;
  // The least token of the keys that were taken, and have failed or are not done.
  std::optional<uint64_t> FirstUnfinishedToken() const;

  bool idle() const { return records_under_way_ == 0; }
  // The cluster does not answer, and no more records are taken.
  bool gave_up() const { return failures_in_row_ >= options_.failures_in_row_max; }
  const RestoreCounts& counts() const { return counts_; }
  const KeyAccount& account() const { return account_; }
  const UnfilledKeys& unfilled() const { return unfilled_; }
  // The keys that `exact` has deleted, or would delete after a dry run, all counted as newer.
  const KeyAccount& later() const { return later_; }
  // Of a dry run, by encoded key.
  const std::set<std::string>& equal_collections() const { return equal_collections_; }
  // The least key that failed.
  const std::optional<std::string>& first_failed() const { return first_failed_; }

 private:
  using Then = std::move_only_function<void()>;
  // How much of a value to read. kWhole reads only an outline of one that is too large, and
  // kSummary reads that page by page.
  enum class Detail : uint8_t { kWhole, kSummary, kOutline };
  // What a read has found.
  struct Found {
    lattice::CausalContext context;
    std::optional<lattice::Record> record = {};  // none: only an outline was read
    std::optional<ValueSummary> value = {};      // none: the key is absent
    bool is_large = false;                       // it may have chunks
    size_t siblings = 0;                         // that the reply shows
  };
  using TakeFound = std::move_only_function<void(const Result<Found>&)>;
  enum class Chunks : uint8_t { kUndecided, kSkipped, kSent };

  // A key on its way.
  struct Work {
    std::string key;     // encoded
    std::string bucket;  // in the cluster
    std::string client_key;
    KeyRules rules = {};
    lattice::Record record = {};  // the key's own
    uint64_t bytes = 0;           // of that record, in the window
    bool is_tombstone = false;
    bool is_expired = false;
    bool has_expired_since = false;  // the backup's moment
    bool is_later = false;           // the cluster has a value, and the backup has none
    WallTime taken_at = {};          // decides what has expired in all its summaries
    WallTime expires_at = lattice::Sibling::kNever;
    std::optional<std::chrono::milliseconds> shift = {};  // of its expiries
    bool is_touched = false;                              // some write may have been stored
    bool has_ended_lease = false;
    std::optional<KeyOutcome> outcome = {};  // none: the backup has no value
    std::optional<Error> error = {};
    size_t open = 0;  // records that are taken and not done

    bool large = false;  // a collection with chunks
    bool chunks_follow = false;
    Chunks chunks = Chunks::kUndecided;
    std::vector<BackupRecord> waiting = {};   // chunks, while undecided
    uint64_t undelete = 0;                    // not 0: chunks are sent as UndeletedRecord
    bool has_elements = false;                // that have not expired, in any record so far
    ValueSummary saved = {};                  // of those records
    std::optional<ValueSummary> before = {};  // in the cluster, if either side is large
    lattice::CausalContext there = {};        // of the cluster's record, if either side is large
    std::string condition = {};               // for the own record, and a live key's chunks
    std::optional<RestoreLease> lease = {};
    bool is_resumed = false;     // that lease was taken over
    bool is_cleared = false;     // this restore has deleted the cluster's value
    bool needs_remains = false;  // it is undeleted only if its expired value is still stored
    bool read_back = false;      // only a read can tell whether the key came back
    bool may_lack_data = false;  // a loss may be why the cluster's value differs

    bool WasEqual() const { return before && before->Matches(saved); }
  };
  using WorkPointer = std::shared_ptr<Work>;

  WallTime Now() const { return options_.now ? options_.now() : WallTime{}; }
  // What is worth restoring of the key's own record, so that readers see what they would have
  // seen by now; nullopt: nothing any more.
  std::optional<lattice::Record> LivePartOf(const Work& work, WallTime now) const;
  WorkPointer Begin(const std::string& key);
  void ShiftExpiry(Work* work) const;
  void TakeOwnRecord(const WorkPointer& work, lattice::Record record);
  void TakeChunk(const WorkPointer& work, BackupRecord chunk);
  uint64_t Open(Work* work, const lattice::Record& record);

  KeyRules RulesOf(std::string_view bucket) const;
  bool RefusesClients(const Work& work) const;
  // Whether clients could see or change a part of a linearizable value.
  bool IsExposedInParts(const Work& work) const;
  bool NeedsLease(const Work& work) const;
  bool MayLackData(const Work& work, const Found& found) const;
  // For GetAction::words; `command` may be empty.
  std::string WordsOfRead(const Work& work, std::string_view command) const;
  void Read(const WorkPointer& work, Detail detail, TakeFound take);
  // Adds the records from this one on (wire::kChunkPageActor) to `found.value`.
  void ReadPages(const WorkPointer& work, uint64_t first, Found found, TakeFound take);
  // Whether its old dots cannot be used, so that it is never merged.
  bool NeedsNewDots(const Work& work) const { return options_.is_copy || work.shift; }
  // Of such a key, which is absent.
  bool StaysDeleted(const Work& work, const lattice::CausalContext& there) const;
  bool MayClear(const Work& work) const;
  // These call `then`, unless the key fails.
  void Hold(const WorkPointer& work, Then then);
  void EndLease(const WorkPointer& work, const lattice::CausalContext& there, Then then);
  // Deletes the cluster's value, because the backup has none.
  void Remove(const WorkPointer& work);
  // For RestoreOptions::imported_tables. An empty item is an absent one.
  void CompareItem(const WorkPointer& work, lattice::Record there);
  void PutItem(const WorkPointer& work, std::string item, const lattice::Record& there);
  // Reads the key, and decides.
  void Look(const WorkPointer& work);
  void Compare(const WorkPointer& work, const lattice::Record& there);
  // The same where either side is large, and only the context of the cluster's record is known.
  void CompareAbsent(const WorkPointer& work, const lattice::CausalContext& there);
  void ComparePresent(const WorkPointer& work, const lattice::CausalContext& there);
  void CompareLinearizable(const WorkPointer& work, const lattice::CausalContext& there);
  // Completes a key whose lease an interrupted restore has left.
  void Resume(const WorkPointer& work);
  // Deletes the cluster's value if its replicas accept writes, and looks again.
  void Clear(const WorkPointer& work);
  // Does without the delete, where a log can exchange the values in one entry.
  void Replace(const WorkPointer& work);
  void Delete(const WorkPointer& work);
  void FailDelete(const WorkPointer& work, Error error);
  // The key's own record as new writes, which replace all that `there` covers.
  lattice::Record RecordOver(const Work& work, const lattice::CausalContext& there) const;
  void Undelete(const WorkPointer& work, const lattice::CausalContext& there);

  // The decisions: the key's own record and its chunks are sent, or nothing is.
  void Write(const WorkPointer& work, std::optional<KeyOutcome> outcome);
  void SendOwnRecord(const WorkPointer& work);
  void Skip(const WorkPointer& work, std::optional<KeyOutcome> outcome);
  void Refuse(const WorkPointer& work, Error error);
  // The key's own record is done.
  void Decide(const WorkPointer& work, Chunks chunks);
  void SendChunk(const WorkPointer& work, BackupRecord chunk);
  void RenewLease(const WorkPointer& work, Then then);
  // One after the other, from the back; calls `then` also after an error.
  void SendParts(const WorkPointer& work, std::string chunk, std::vector<std::string> parts,
                 Then then);
  void Close(const WorkPointer& work, uint64_t bytes);
  static void JudgeWritten(Work* work, const Found& after);
  void Count(const Work& work);
  void Ask(const Work& work, decltype(wire::ClientRequest::action) action, Done done);

  const RestoreOptions options_;
  const Submit submit_;
  const Failed failed_;

  WorkPointer current_;  // the key whose chunks come next
  size_t records_under_way_ = 0;
  ByteWindow window_;
  RestoreCounts counts_;
  KeyAccount account_;
  std::set<std::string> equal_collections_;
  UnfilledKeys unfilled_;
  KeyAccount later_;
  std::multiset<uint64_t> open_tokens_;
  bool may_clear_ = true;  // until a cleared key fails
  uint64_t failures_in_row_ = 0;
  std::optional<std::string> first_failed_;
};

}  // namespace eddy::tools
