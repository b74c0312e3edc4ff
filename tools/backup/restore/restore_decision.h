// What a restore does with a key that is one record, both in the backup and in the cluster:
//
//   the cluster has                         what becomes of the backup's value
//   nothing, or an earlier state            it is restored
//   the same value                          it is equal
//   a value written over it                 the newer one stays
//   a value that has not seen it            they merge; but the cluster's stays if it has another
//                                           type, or the bucket is linearizable
//   its delete                              it stays deleted
//
// Pure.
#pragma once

#include <optional>

#include "base/time.h"
#include "model/record/record.h"
#include "model/types/contents.h"
#include "tools/backup/restore/key_account.h"

namespace eddy::tools {

// How the cluster treats a key.
struct KeyRules {
  bool linearizable = false;  // by votes or by a log
  bool last_writer_wins = false;
  bool is_item = false;  // of a table
};

struct RestoreDecision {
  KeyOutcome outcome = KeyOutcome::kRestored;
  std::optional<lattice::Record> record = {};  // to be joined with the cluster's
};

// Requires that `saved` shows a value. `there` may lack the notes and expired values of a string.
RestoreDecision DecideRestore(const lattice::Record& saved, const lattice::Record& there,
                              const KeyRules& rules, WallTime now);

// Whether one collection of this type can hide elements of another when the two are joined.
bool CanHideElements(types::Type type);
// Whether the join of the two could show readers less than `saved`, or expire before it.
bool JoinHidesValue(const lattice::Record& saved, const lattice::Record& there,
                    const KeyRules& rules, WallTime now);

bool ShowSameValue(const lattice::Record& saved, const lattice::Record& there,
                   const KeyRules& rules, WallTime now);

// The value of `saved` as new writes, which replace all that `there` covers.
lattice::Record RewrittenRecord(const lattice::Record& saved, lattice::CausalContext there,
                                const KeyRules& rules, WallTime now);

// Whether it, or any part of it, expires.
bool HasExpiry(const lattice::Record& record);
// With all expiries so much later. Its writes need new dots before they are stored.
lattice::Record WithLaterExpiries(const lattice::Record& record, std::chrono::milliseconds shift);

types::Type TypeShown(const lattice::Record& record, WallTime now);
bool HasSeenAllOf(const lattice::CausalContext& context, const lattice::Record& record);
// Also for the own record of a large collection, which may have no siblings.
bool HasSeenValueOf(const lattice::CausalContext& context, const lattice::Record& record);
bool HasSeenAnyOf(const lattice::CausalContext& context, const lattice::Record& record);

}  // namespace eddy::tools
