// The state of one key during a restore. The callbacks of its requests share it. One thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/record/record.h"
#include "tools/backup/backup_reader.h"
#include "tools/backup/restore/restore_decision.h"
#include "tools/backup/restore/restore_lease.h"
#include "tools/backup/restore/restore_options.h"
#include "tools/backup/restore/value_summary.h"

namespace eddy::tools {

enum class ChunkDecision : uint8_t { kUndecided, kSkipped, kSent };

struct KeyWork {
  std::string key;     // encoded
  std::string bucket;  // in the cluster
  std::string client_key;
  KeyRules rules = {};
  bool refuses_clients = false;  // it is an item, or is marked as lost
  lattice::Record record = {};   // the key's own
  uint64_t bytes = 0;            // of that record, in the window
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
  ChunkDecision chunks = ChunkDecision::kUndecided;
  std::vector<BackupRecord> waiting = {};   // chunks, while undecided
  uint64_t undelete = 0;                    // not 0: chunks are sent as UndeletedRecord
  bool has_elements = false;                // that have not expired, in any record so far
  ValueSummary saved = {};                  // of those records
  std::optional<ValueSummary> before = {};  // in the cluster, if either side is large
  lattice::CausalContext there = {};        // of the cluster's record, if either side is large
  std::string condition = {};               // for the own record, and a live key's chunks
  std::optional<RestoreLease> lease = {};
  bool is_resumed = false;      // that lease was taken over
  bool is_cleared = false;      // this restore has deleted the cluster's value
  bool needs_remains = false;   // it is undeleted only if its expired value is still stored
  bool read_back = false;       // only a read can tell whether the key came back
  bool may_lack_data = false;   // a loss may be why the cluster's value differs
  bool may_be_deleted = false;  // as a whole or in part, and no tombstone would tell
  bool is_left_out = false;     // for that reason
  bool is_unrelated = false;    // the cluster's value has not seen the backup's, and is reported

  bool WasEqual() const { return before && before->Matches(saved); }
  // Whether clients could see or change a part of a linearizable value.
  bool IsExposedInParts() const { return large && rules.linearizable && !refuses_clients; }
};
using KeyWorkPointer = std::shared_ptr<KeyWork>;

using RestoreStep = std::move_only_function<void()>;

bool NeedsLease(const KeyWork& work);
// The number of the undelete that has brought `saved` back; 0: none has.
uint64_t UndeleteOf(const lattice::Record& saved, const lattice::CausalContext& there);
// The bucket whose mark of loss covers this one.
std::string_view MarkedBucketOf(std::string_view bucket);
Error RestoreWasCutShort();

}  // namespace eddy::tools
