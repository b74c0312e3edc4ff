// Makes a large linearizable collection appear whole or not at all, although its chunks arrive one
// by one. The key's own record goes first, with a lease in place of its expiry:
//
//   while the lease lasts   the key's leader refuses clients (wire/restore_request.h)
//   after the last chunk    one write ends the lease, and gives the key its real expiry
//   if the restore stops    the key expires with the lease, like any other key
//   after a flush           the log's leader deletes the rest too (node/features/log/log_writer.cc)
//
// The expiries are written by an actor that is derived from the saved record. So a lease names the
// value that it is for, and the release can cover every renewal, even a later one by another
// restore of that value. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "model/record/record.h"

namespace eddy::tools {

// Whether the key's last lease, which may have ended, is for a value that was never completed.
bool IsRestoreUnfinished(const lattice::CausalContext& there);
// Whether `own` still has a lease in place of its expiry, and so may lack chunks.
bool HoldsLease(const lattice::Record& own);
// Whether the key's last lease is for the value whose own record is `own`.
bool WasLeasedFor(const lattice::Record& own, const lattice::CausalContext& there);
// Whether the key's own record has seen a write that is neither in `saved` nor made by a restore.
bool IsChangedSince(lattice::CausalContext saved, const lattice::CausalContext& there);
// If `own` has an expiry that is new to the key, makes it replace the one that a release wrote.
void ReplaceReleasedExpiry(const lattice::CausalContext& there, lattice::Record* own);

// To be joined with a key whose lease still lasts: ends the lease, so that the key can be deleted.
lattice::Record EndOfLease(const lattice::CausalContext& there);

class RestoreLease {
 public:
  // Of a request under a lease. It keeps the lease shorter than two minutes.
  static constexpr Duration kDeadlineMax = std::chrono::seconds(50);

  // Replaces the expiry in `own`, the key's own record. `there` is the key's context in the
  // cluster, whose lease is taken over if it still lasts. `deadline` is that of each request.
  RestoreLease(lattice::Record* own, const lattice::CausalContext& there, WallTime now,
               Duration deadline);

  // Whether a request that is sent now runs before the lease ends, if it runs at all.
  bool AllowsRequestAt(WallTime now) const { return now + margin_ < stored_end_; }
  // The cluster has stored `own` or a renewal, with this context.
  void Confirm(const lattice::CausalContext& stored);

  // The least part of `own` that keeps clients out.
  static lattice::Record FirstPartOf(const lattice::Record& own);

  // These return records to be joined with the key's own.
  std::optional<lattice::Record> RenewIfDue(WallTime now);
  lattice::Record Release() const;

 private:
  lattice::Record Renew(WallTime now);

  ActorId actor_;  // of the expiries
  std::chrono::milliseconds margin_;
  uint64_t counter_;  // of the newest dot
  WallTime renewed_at_;
  WallTime stored_end_;
  std::vector<lattice::Sibling> expiries_;  // of the key in the backup
};

}  // namespace eddy::tools
