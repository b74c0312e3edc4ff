#include "storage/features/undo/undo_policy.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/ordered_bucket.h"
#include "storage/features/transaction_buckets.h"

namespace eddy::storage {

namespace {

UndoWindow NextUndoWindow(const UndoPolicy& policy, const std::string& bucket,
                          const UndoWindow& window, uint64_t tick) {
  using Mode = UndoWindow::Mode;
  auto found = policy.buckets.find(bucket);
  const bool is_listed = found != policy.buckets.end();
  if (!is_listed && !IsOrderedBucket(bucket)) found = policy.buckets.find(std::string_view());
  const UndoPolicy::Bucket wanted =
      found == policy.buckets.end() ? UndoPolicy::Bucket() : found->second;
  if (wanted.point_in_time) {
    if (wanted.leaves_a_region) return {};
    return {.mode = wanted.closed ? Mode::kClosed : Mode::kOn,
            .since = window.mode == Mode::kNone ? tick : window.since};
  }
  if (!window.has_property()) return window;
  // A database is always listed, but `bucket drop` closes it first.
  const bool is_dropped = !is_listed || (window.mode == Mode::kClosed && !wanted.closed);
  return {.mode = is_dropped ? Mode::kDropped : Mode::kSwitchedOff,
          .since = window.since,
          .retired_at = tick};
}

// A backup needs all windows in one reply of undo.show, whose size is limited.
void ForgetOldestDeletedTables(UndoState* state) {
  constexpr size_t kDeletedTablesMax = 4096;
  std::vector<std::pair<uint64_t, std::string_view>> deleted;  // the tick and the bucket
  for (const auto& [bucket, window] : state->windows) {
    if (window.mode == UndoWindow::Mode::kDropped && IsOrderedBucket(bucket)) {
      deleted.emplace_back(window.retired_at, bucket);
    }
  }
  if (deleted.size() <= kDeletedTablesMax) return;
  std::ranges::sort(deleted);
  deleted.resize(deleted.size() - kDeletedTablesMax);
  for (const auto& [tick, bucket] : deleted) state->windows.find(bucket)->second = UndoWindow();
}

}  // namespace

void UndoPolicy::SetElsewhere(const std::string& bucket, bool is_elsewhere) {
  elsewhere[bucket] = is_elsewhere;
  elsewhere[std::string(kTransactionsBucket) + TransactionSuffixOf(bucket)] = is_elsewhere;
}

bool UndoPolicy::IsElsewhere(std::string_view bucket) const {
  if (elsewhere.empty()) return false;
  auto found = elsewhere.find(bucket);
  if (found == elsewhere.end() && !HoldsTransactions(bucket)) {
    const auto table = OrderedBucket::Parse(bucket);
    found = elsewhere.find(table ? ListedParent(table->parent) : std::string_view());
  }
  return found != elsewhere.end() && found->second;
}

void UndoPolicy::ApplyTo(UndoState* state) {
  auto windows = state->windows;
  for (const auto& [bucket, wanted] : buckets) {
    windows.emplace(bucket, state->WindowOf(bucket));
    if (!wanted.table.empty()) state->table_names[bucket] = wanted.table;
  }
  for (auto& [bucket, window] : windows) {
    window = NextUndoWindow(*this, bucket, window, state->clock.tick());
    if (!IsElsewhere(bucket)) continue;
    if (window.mode == UndoWindow::Mode::kDropped && !IsOrderedBucket(bucket)) {
      SetElsewhere(bucket, false);
    } else {
      window = UndoWindow();
    }
  }
  state->windows = std::move(windows);
  ForgetOldestDeletedTables(state);
  state->RemoveImpliedWindows();
}

}  // namespace eddy::storage
