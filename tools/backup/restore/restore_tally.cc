#include "tools/backup/restore/restore_tally.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::tools {

namespace {

Error DeletedAndNotWritten(const Error& cause, const std::string& command) {
  constexpr std::string_view kNothingWritten = "nothing written: ";
  const size_t begin = cause.text.starts_with(kNothingWritten) ? kNothingWritten.size() : 0;
  return {cause.code, "the key was deleted, and the backup's value could not be written: " +
                          cause.text.substr(begin) + ". To get that value back: " + command};
}

bool MayBeLost(const RestoreOptions& options, const KeyWork& work) {
  const ring::BucketLoss* const loss =
      ring::FindLoss(options.lost.losses, MarkedBucketOf(work.bucket));
  return loss == nullptr ? options.has_had_loss
                         : loss->Contains(ring::TokenOf(work.bucket, work.client_key));
}

}  // namespace

void RestoreTally::NoteBegun(const KeyWork& work) {
  open_tokens_.insert(storage::TokenOfKey(work.key));
}

void RestoreTally::NoteFailing(const KeyWork& work) {
  if (!first_failed_ || work.key < *first_failed_) first_failed_ = work.key;
}

std::optional<uint64_t> RestoreTally::FirstUnfinishedToken() const {
  std::optional<uint64_t> first = first_displaced_;
  if (!open_tokens_.empty()) first = std::min(first.value_or(UINT64_MAX), *open_tokens_.begin());
  if (first_failed_)
    first = std::min(first.value_or(UINT64_MAX), storage::TokenOfKey(*first_failed_));
  return first;
}

void RestoreTally::Count(const KeyWork& work) {
  const auto name = [&] { return options_.name_of ? options_.name_of(work.key) : work.client_key; };
  open_tokens_.erase(open_tokens_.find(storage::TokenOfKey(work.key)));
  if (options_.holder != nullptr && !(work.error && (work.is_touched || work.is_cleared))) {
    options_.holder->Settle({work.bucket, work.client_key}, work.error.has_value());
  }
  if (work.error) {
    account_.Add(KeyOutcome::kFailed, name);
    ++counts_.failed;
    // A record that is wrong in itself says nothing about the cluster.
    const Code code = work.error->code;
    const bool refused =
        code == Code::kInvalidArgument || code == Code::kTooLarge || code == Code::kConflict;
    counts_.refused += refused ? 1 : 0;
    failures_in_row_ = refused ? 0 : failures_in_row_ + 1;
    return failed_(work.key, work.is_cleared ? DeletedAndNotWritten(*work.error, options_.command)
                                             : *work.error);
  }
  const bool is_emptied =
      options_.exact && work.large && !work.has_elements && (work.before || work.is_cleared);
  if (work.is_later || is_emptied) later_.Add(KeyOutcome::kNewer, name);
  if (work.is_expired || (work.large && !work.has_elements)) {
    // An overwrite must not delete the live key for it.
    if (options_.dry_run && work.large && !options_.exact) equal_collections_.insert(work.key);
    ++counts_.expired;
    if (work.has_expired_since || (work.large && options_.moment)) ++counts_.expired_since;
    return;
  }
  failures_in_row_ = 0;
  if (work.is_tombstone || work.outcome) ++counts_.restored;
  if (work.is_tombstone) ++counts_.tombstones;
  if (!work.outcome) return;
  const bool is_equal = work.outcome == KeyOutcome::kNewer && work.WasEqual();
  if (is_equal && options_.dry_run) equal_collections_.insert(work.key);
  const KeyOutcome outcome = is_equal ? KeyOutcome::kEqual : *work.outcome;
  account_.Add(outcome, name);
  if (outcome == KeyOutcome::kNewer && work.is_unrelated) {
    displaced_.Add(KeyOutcome::kNewer, name);
    first_displaced_ =
        std::min(first_displaced_.value_or(UINT64_MAX), storage::TokenOfKey(work.key));
  }
  const bool is_refilled = work.large && work.chunks == ChunkDecision::kSent;
  // A collection that has lost all its chunks reads as deleted.
  const bool differs =
      outcome == KeyOutcome::kNewer || (outcome == KeyOutcome::kDeleted && work.large);
  if (work.is_left_out && !is_equal && MayBeLost(options_, work)) {
    deleted_or_lost_[std::string(MarkedBucketOf(work.bucket))].Add(KeyOutcome::kNewer, name);
  } else if (differs && work.may_lack_data && !is_refilled) {
    unfilled_[std::string(MarkedBucketOf(work.bucket))].Add(KeyOutcome::kNewer, name);
  }
  ++(outcome == KeyOutcome::kNewer     ? counts_.newer
     : outcome == KeyOutcome::kDeleted ? counts_.deleted
     : work.rules.is_item              ? counts_.items
     : outcome == KeyOutcome::kEqual   ? counts_.there
                                       : counts_.back);
}

}  // namespace eddy::tools
