// Compares a key of the backup with the cluster's, and tells the writer what to do with it. The
// rules for a key of one record are in tools/backup/restore/restore_decision.h. One thread.
#pragma once

#include "tools/backup/restore/restore_requests.h"
#include "tools/backup/restore/restore_writer.h"

namespace eddy::tools {

class RestoreComparer {
 public:
  // Borrows all three.
  RestoreComparer(const RestoreOptions* options, RestoreRequests* requests, RestoreWriter* writer)
      : options_(*options), requests_(*requests), writer_(*writer) {}

  // Reads the key, and decides.
  void Look(const KeyWorkPointer& work);
  // Deletes the cluster's value, because the backup has none.
  void Remove(const KeyWorkPointer& work);

 private:
  bool MayLackData(const KeyWork& work, const FoundKey& found) const;
  // Whether its old dots cannot be used, so that it is never merged.
  bool NeedsNewDots(const KeyWork& work) const { return options_.is_copy || work.shift; }
  // Of such a key, which is absent.
  bool StaysDeleted(const KeyWork& work, const lattice::CausalContext& there) const;
  // Whether to leave out a value that differs from `there`, because it could undo a delete.
  bool MayUndoDelete(const KeyWork& work, const lattice::CausalContext& there) const;
  void LeaveOut(const KeyWorkPointer& work, KeyOutcome outcome);
  // Its value is then no earlier state of the backup's, but may be a later one with gaps.
  bool IsCorrupt(const KeyWork& work) const;
  bool MayClear(const KeyWork& work) const;
  // For RestoreOptions::imported_tables. An empty item is an absent one.
  void CompareItem(const KeyWorkPointer& work, lattice::Record there);
  void Compare(const KeyWorkPointer& work, const lattice::Record& there);
  // The same where either side is large, and only the context of the cluster's record is known.
  void CompareAbsent(const KeyWorkPointer& work, const lattice::CausalContext& there);
  void ComparePresent(const KeyWorkPointer& work, const lattice::CausalContext& there);
  void CompareLinearizable(const KeyWorkPointer& work, const lattice::CausalContext& there);

  const RestoreOptions& options_;
  RestoreRequests& requests_;
  RestoreWriter& writer_;
};

}  // namespace eddy::tools
