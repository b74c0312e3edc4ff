#include "tools/backup/restore/restore_comparer.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "model/tables/item_edit.h"
#include "model/types/chunks/chunks.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "tools/backup/restore/restored_item.h"
#include "tools/backup/restore/returned_record.h"
#include "wire/context_token.h"
#include "wire/restore_request.h"

namespace eddy::tools {

namespace {

// Whether a restore has stopped since the backup.
bool IsLeftByRestore(const lattice::Record& saved, const lattice::CausalContext& there) {
  return IsRestoreUnfinished(there) &&
         wire::RestoreLeaseEnd(there) > wire::RestoreLeaseEnd(saved.context());
}

}  // namespace

bool RestoreComparer::MayLackData(const KeyWork& work, const FoundKey& found) const {
  const ring::BucketLoss* const loss =
      ring::FindLoss(options_.lost.losses, MarkedBucketOf(work.bucket));
  if (loss == nullptr || !loss->Contains(ring::TokenOf(work.bucket, work.client_key))) {
    return false;
  }
  // It may have lost chunks, or a client has found it absent and created it again.
  return found.is_large || (work.rules.linearizable && !HasSeenAllOf(found.context, work.record));
}

bool RestoreComparer::StaysDeleted(const KeyWork& work, const lattice::CausalContext& there) const {
  // Nodes delete what has expired, and nothing tells that from a client's delete.
  return !options_.over_deletes && !options_.is_copy && !work.has_expired_since &&
         HasSeenAnyOf(there, work.record) && !IsLeftByRestore(work.record, there);
}

bool RestoreComparer::MayUndoDelete(const KeyWork& work,
                                    const lattice::CausalContext& there) const {
  // A key that was deleted and written again is no earlier state of the backup's value.
  const bool is_earlier = !there.empty() && work.record.context().Covers(there);
  return work.may_be_deleted && !options_.over_deletes && !work.has_expired_since && !is_earlier &&
         !HasSeenValueOf(there, work.record) && !IsRestoreUnfinished(there);
}

void RestoreComparer::LeaveOut(const KeyWorkPointer& work, KeyOutcome outcome) {
  work->is_left_out = true;
  writer_.Skip(work, outcome);
}

bool RestoreComparer::MayClear(const KeyWork& work) const {
  return options_.overwrite &&
         (options_.exact || !work.refuses_clients || (!work.rules.is_item && IsCorrupt(work)));
}

bool RestoreComparer::IsCorrupt(const KeyWork& work) const {
  const ring::BucketLoss* const loss =
      ring::FindLoss(options_.lost.losses, MarkedBucketOf(work.bucket));
  return loss != nullptr && loss->is_corruption;
}

void RestoreComparer::Remove(const KeyWorkPointer& work) {
  const ReadDetail detail = work->rules.is_item ? ReadDetail::kWhole : ReadDetail::kOutline;
  requests_.Read(work, detail, [this, work](const Result<FoundKey>& found) {
    if (!found) return writer_.Refuse(work, found.error());
    work->is_later =
        found->record ? !tables::ItemIn(*found->record).empty() : found->value.has_value();
    if (options_.dry_run) return writer_.Skip(work, std::nullopt);
    if (work->rules.linearizable && wire::IsBeingRestored(found->context, options_.Now())) {
      return writer_.EndLease(work, found->context, [this, work] { Remove(work); });
    }
    if (!work->is_later) return writer_.Skip(work, std::nullopt);
    if (found->record) return writer_.PutItem(work, "", *found->record);
    const auto done = [this, work](const wire::ClientReply& reply) {
      reply.error ? writer_.Refuse(work, *reply.error) : writer_.Skip(work, std::nullopt);
    };
    if (found->is_large || work->rules.linearizable) {
      return requests_.Ask(*work, wire::EditAction{PackWords(std::vector<std::string_view>{"DEL"})},
                           done);
    }
    requests_.Ask(*work,
                  wire::DeleteAction{
                      wire::EncodeContextToken(found->context, work->bucket, work->client_key)},
                  done);
  });
}

void RestoreComparer::CompareItem(const KeyWorkPointer& work, lattice::Record there) {
  StripStreamEvents(&there);
  UseOriginalDot(work->record, &there);
  const std::string live = tables::ItemIn(there);
  std::string saved = tables::ItemIn(work->record);
  if (saved.empty()) {
    const bool is_earlier = !live.empty() && HasSeenAllOf(work->record.context(), there);
    return is_earlier && !options_.dry_run ? writer_.PutItem(work, "", there)
                                           : writer_.Skip(work, std::nullopt);
  }
  if (live == saved) return writer_.Skip(work, KeyOutcome::kEqual);
  const KeyOutcome outcome =
      options_.overwrite && !live.empty()
          ? KeyOutcome::kNewer
          : DecideRestore(work->record, there, work->rules, options_.Now()).outcome;
  if (outcome == KeyOutcome::kRestored && MayUndoDelete(*work, there.context()))
    return LeaveOut(work, live.empty() ? KeyOutcome::kDeleted : KeyOutcome::kNewer);
  const bool writes = outcome == KeyOutcome::kRestored || options_.overwrite ||
                      (outcome == KeyOutcome::kDeleted && options_.over_deletes);
  if (!writes || options_.dry_run) return writer_.Skip(work, outcome);
  work->outcome = KeyOutcome::kRestored;
  writer_.PutItem(work, std::move(saved), there);
}

void RestoreComparer::Look(const KeyWorkPointer& work) {
  const bool was_equal = options_.equal_collections.contains(work->key);
  if (was_equal && options_.exact) return writer_.Skip(work, KeyOutcome::kEqual);
  const bool was_compared = MayClear(*work) && !options_.dry_run && !was_equal;
  const ReadDetail detail = !work->large   ? ReadDetail::kWhole
                            : was_compared ? ReadDetail::kOutline
                                           : ReadDetail::kSummary;
  requests_.Read(work, detail, [this, work](const Result<FoundKey>& found) {
    if (!found) {
      // A user may have the right only to write.
      const Code code = found.error().code;
      const bool is_unreadable =
          work->refuses_clients &&
          (code == Code::kDenied || code == Code::kUnsupported || code == Code::kInvalidArgument);
      if (!is_unreadable || options_.overwrite || work->shift)
        return writer_.Refuse(work, found.error());
      if (work->may_be_deleted && !options_.over_deletes && !work->is_tombstone)
        return writer_.Refuse(work, found.error());
      if (options_.imported_tables.contains(work->bucket)) {
        if (work->is_tombstone) return writer_.Skip(work, std::nullopt);
        work->outcome = KeyOutcome::kUnchecked;
        return writer_.PutItem(work, tables::ItemIn(work->record), lattice::Record());
      }
      return writer_.Write(work,
                           work->rules.is_item ? KeyOutcome::kUnchecked : KeyOutcome::kRestored);
    }
    work->may_lack_data = MayLackData(*work, *found);
    work->is_unrelated =
        options_.reports_displaced &&
        !HasSeenValueOf(found->record ? found->record->context() : found->context, work->record);
    if (found->record && options_.imported_tables.contains(work->bucket))
      return CompareItem(work, *found->record);
    const bool is_large = work->large || found->is_large;
    if (!is_large && found->record) return Compare(work, *found->record);
    work->there = found->context;
    work->read_back = work->rules.linearizable;
    if (work->rules.linearizable && wire::IsBeingRestored(work->there, options_.Now())) {
      if (options_.dry_run && options_.run != 0) return writer_.Skip(work, KeyOutcome::kNewer);
      // The lock of a recorded restore takes the place of the lease.
      if (MayClear(*work) && options_.run > wire::kUnrecordedRun) {
        return writer_.EndLease(work, work->there, [this, work] { Look(work); });
      }
      if (work->IsExposedInParts()) return writer_.Resume(work);
    }
    work->before = found->value;
    if (!found->value) return CompareAbsent(work, found->context);
    // A delete of some siblings leaves the context as it is.
    if (!is_large && !work->shift && found->context == work->record.context() &&
        found->siblings == work->record.siblings().size()) {
      return writer_.Skip(work, KeyOutcome::kEqual);
    }
    if (MayClear(*work)) return writer_.Clear(work, [this, work] { Look(work); });
    ComparePresent(work, found->context);
  });
}

void RestoreComparer::Compare(const KeyWorkPointer& work, const lattice::Record& there) {
  const WallTime now = options_.Now();
  const auto rewrite = [&] {
    work->record = RewrittenRecord(work->record, there.context(), work->rules, now);
    writer_.Write(work, KeyOutcome::kRestored);
  };
  if (options_.overwrite && TypeShown(there, now) != types::Type::kNone) {
    if (ShowSameValue(work->record, there, work->rules, now))
      return writer_.Skip(work, KeyOutcome::kEqual);
    return options_.dry_run ? writer_.Skip(work, KeyOutcome::kNewer) : rewrite();
  }
  const bool may_undo_delete = MayUndoDelete(*work, there.context());
  if (may_undo_delete && TypeShown(there, now) == types::Type::kNone)
    return LeaveOut(work, KeyOutcome::kDeleted);
  if (NeedsNewDots(*work)) {
    if (TypeShown(there, now) == types::Type::kNone) {
      return StaysDeleted(*work, there.context()) ? writer_.Skip(work, KeyOutcome::kDeleted)
                                                  : rewrite();
    }
    const bool is_equal =
        ShowSameValue(work->record, work->shift ? WithLaterExpiries(there, *work->shift) : there,
                      work->rules, now);
    return writer_.Skip(work, is_equal ? KeyOutcome::kEqual : KeyOutcome::kNewer);
  }
  // A join would leave out the parts that the cluster has seen.
  if (options_.overwrite && !options_.dry_run && HasSeenAnyOf(there.context(), work->record))
    return rewrite();
  RestoreDecision decision = DecideRestore(work->record, there, work->rules, now);
  if (decision.outcome == KeyOutcome::kDeleted && options_.over_deletes) return rewrite();
  if (!decision.record) return writer_.Skip(work, decision.outcome);
  if (may_undo_delete) {
    return decision.outcome == KeyOutcome::kRestored ? LeaveOut(work, KeyOutcome::kNewer)
                                                     : writer_.Skip(work, decision.outcome);
  }
  const bool may_hide = work->is_unrelated && decision.outcome != KeyOutcome::kEqual &&
                        TypeShown(there, now) != types::Type::kNone;
  if (may_hide && (decision.outcome == KeyOutcome::kNewer ||
                   JoinHidesValue(work->record, there, work->rules, now)))
    return writer_.Skip(work, KeyOutcome::kNewer);
  work->record = *std::move(decision.record);
  writer_.Write(work, decision.outcome);
}

void RestoreComparer::CompareAbsent(const KeyWorkPointer& work,
                                    const lattice::CausalContext& there) {
  if (MayUndoDelete(*work, there)) return LeaveOut(work, KeyOutcome::kDeleted);
  if (NeedsNewDots(*work)) {
    return StaysDeleted(*work, there) ? writer_.Skip(work, KeyOutcome::kDeleted)
                                      : writer_.Undelete(work, there);
  }
  if (there.empty()) return writer_.Write(work, KeyOutcome::kRestored);
  // What has ended there is another value, which must not show again as a part of this one.
  const bool is_unrelated = work->rules.linearizable && !HasSeenAnyOf(there, work->record);
  const bool has_lease_expired = work->IsExposedInParts() && IsLeftByRestore(work->record, there);
  // Nodes also write to the key, so only its expired remains prove that no client has replaced it.
  work->needs_remains =
      has_lease_expired && !options_.over_deletes && IsChangedSince(work->record.context(), there);
  if (options_.over_deletes || is_unrelated || has_lease_expired)
    return writer_.Undelete(work, there);
  const bool is_deleted = work->rules.linearizable || HasSeenAllOf(there, work->record);
  if (is_deleted &&
      (NeedsLease(*work) || TypeShown(work->record, options_.Now()) != types::Type::kNone)) {
    return writer_.Skip(work, KeyOutcome::kDeleted);
  }
  // Some of it may have been deleted; or an interrupted restore stored none of its chunks yet.
  work->read_back = true;
  writer_.Write(work, KeyOutcome::kRestored);
}

// The tally turns kNewer into kEqual, because that needs all chunks of the backup.
void RestoreComparer::ComparePresent(const KeyWorkPointer& work,
                                     const lattice::CausalContext& there) {
  if (NeedsNewDots(*work) && UndeleteOf(work->record, there) == 0)
    return writer_.Skip(work, KeyOutcome::kNewer);
  // The tombstones of its chunks may be gone, which its own record does not show. Undoing deletes
  // brings no elements back either, unless the collection may have gaps.
  const bool is_refilled = options_.over_deletes && (work->may_lack_data || options_.continues);
  if (work->may_be_deleted && !is_refilled && !IsRestoreUnfinished(there) &&
      (work->large || MayUndoDelete(*work, there))) {
    return options_.over_deletes ? writer_.Skip(work, KeyOutcome::kNewer)
                                 : LeaveOut(work, KeyOutcome::kNewer);
  }
  const KeyOutcome outcome =
      HasSeenAllOf(there, work->record) ? KeyOutcome::kNewer : KeyOutcome::kRestored;
  // Its chunks are sent in case some were lost, which a closed bucket would refuse.
  if (outcome == KeyOutcome::kNewer && options_.buckets_now.Closed(work->bucket)) {
    return writer_.Skip(work, outcome);
  }
  work->read_back = true;
  if (work->rules.linearizable) return CompareLinearizable(work, there);
  if (work->record.context().Covers(there)) return writer_.Write(work, outcome);
  const uint64_t undelete =
      options_.over_deletes || work->shift ? UndeleteOf(work->record, there) : 0;
  const wire::GetAction type{.words = WordsOfRead(*work, "TYPE")};
  requests_.Ask(*work, type, [=, this](const wire::ClientReply& reply) {
    if (reply.error) return writer_.Refuse(work, *reply.error);
    const auto name = types::ReplyReader(reply.result).Next();
    const types::Type ours = TypeShown(work->record, options_.Now());
    const types::Type theirs = name ? types::TypeNamed(name->text) : types::Type::kNone;
    if (ours == types::Type::kNone ? theirs == types::Type::kString : theirs != ours) {
      return writer_.Skip(work, KeyOutcome::kNewer);
    }
    // Its chunks are not compared one by one.
    if (work->is_unrelated && undelete == 0 && !options_.overwrite && CanHideElements(theirs))
      return writer_.Skip(work, KeyOutcome::kNewer);
    if (undelete == 0) return writer_.Write(work, outcome);
    // That may have been interrupted.
    work->outcome = outcome;
    work->undelete = undelete;
    writer_.Decide(work, ChunkDecision::kSent);
  });
}

// Completes a key that holds a part or an earlier state of the backup's value.
void RestoreComparer::CompareLinearizable(const KeyWorkPointer& work,
                                          const lattice::CausalContext& there) {
  const bool is_lost = work->refuses_clients && !IsCorrupt(*work);
  // Only a large collection without a log shows every removal in its context.
  const bool may_complete =
      work->large && types::ChunkLevels(there) > 0 && !options_.buckets_now.HasLog(work->bucket);
  if (options_.dry_run || (!is_lost && !may_complete))
    return writer_.Skip(work, KeyOutcome::kNewer);
  const bool is_changed = IsChangedSince(work->record.context(), there);
  if (!there.Covers(work->record.context())) {
    if (is_changed) return writer_.Skip(work, KeyOutcome::kNewer);
    ReplaceReleasedExpiry(there, &work->record);
    return writer_.Write(work, KeyOutcome::kNewer);
  }
  work->undelete = UndeleteOf(work->record, there);
  if (is_changed && !is_lost) return writer_.Skip(work, KeyOutcome::kNewer);
  work->outcome = KeyOutcome::kNewer;
  work->condition = wire::RestoreCondition(there);
  writer_.Decide(work, ChunkDecision::kSent);
}

}  // namespace eddy::tools
