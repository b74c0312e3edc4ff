#include "tests/simulator/rewind/sim_undo.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/check.h"
#include "base/ordered_bucket.h"
#include "storage/features/transaction_buckets.h"
#include "storage/features/undo/rewound_engine.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/rewind/page_bugs.h"
#include "tests/simulator/rewind/rewind_plan.h"

namespace eddy::sim {

std::optional<uint64_t> RewoundNode::Since(std::string_view bucket) const {
  if (IsIndexBucket(bucket)) return std::nullopt;
  if (has_all_buckets) return tick;
  const bool is_shared = bucket.empty() || storage::HoldsTransactions(bucket);
  return state.Since(is_shared ? kBucketWithHistory : bucket);
}

void SimUndo::Start(storage::Turns* turns, WallTime now) {
  turns_ = turns;
  const storage::WriteBatch pages = CopyRows(engine_, storage::Space::kUndo);
  storage::UndoState state = storage::ReadUndoState(engine_).value();
  if (bug_ == PlantedBug::kTickNotStored) state.clock = storage::HistoryClock();
  log().Load(std::move(state));
  tick_ = 0;
  Advance(now, 0);
  if (!pages.empty() && storage::TickOfUndoKey(pages.back().key) >= tick_) {
    fail_(fmt::format("ticks: a node restarts in tick {}, which its pages have reached", tick_));
  }
}

void SimUndo::Advance(WallTime now, uint64_t least) {
  if (bug_ == PlantedBug::kTickFollowsClockBack) {
    storage::UndoState state = log().state();
    state.clock = storage::HistoryClock();
    state.clock.Advance(now - std::chrono::seconds(1));
    if (state.clock.tick() + 1 < tick_) log().Load(std::move(state));
  }
  if (bug_ == PlantedBug::kBatchSpansTicks) least = std::max(least, tick_);
  uint64_t reached = 0;
  if (bug_ == PlantedBug::kBatchSpansTicks && history_.has_open_batch()) {
    storage::HistoryClock ahead = log().state().clock;
    ahead.Advance(now, least);
    reached = ahead.tick();
  } else {
    log().Advance(now, least);
    reached = log().tick();
  }
  if (reached < tick_) fail_(fmt::format("ticks: tick {} follows tick {}", reached, tick_));
  if (reached <= tick_) return;
  tick_ = reached;
  history_.BeginTick(turns_, tick_);
  FollowPolicy();
  // No run is long enough for a backup to time out.
  log().Expire(MonotonicTime(), /*doubts_time=*/false);
}

void SimUndo::FollowTables(std::vector<std::string> item_buckets) {
  item_buckets_ = std::move(item_buckets);
  FollowPolicy();
}

void SimUndo::FollowPolicy() {
  storage::UndoPolicy policy;
  const auto list = [&policy](std::string_view bucket, bool point_in_time) {
    policy.buckets[std::string(bucket)].point_in_time = point_in_time;
  };
  list(kBucketWithHistory, true);
  list(kRegisterBucket, true);
  for (const std::string& bucket : item_buckets_) list(bucket, true);
  for (uint32_t database = 0; database <= kLedgerDatabase; ++database) {
    list(node::BucketTable::RedisBucket(database), true);
  }
  const storage::UndoWindow window = log().state().WindowOf(kBucketWithHistory);
  const bool is_dropped = window.has_property() && tick_ >= window.since + 2;
  if (!is_dropped || bug_ == PlantedBug::kDropStopsSaving) list(kDroppedBucket, !is_dropped);
  log().Follow(std::move(policy));
}

RewoundNode SimUndo::Rewind(uint64_t to, bool has_all_buckets) {
  auto checkpoint = std::make_unique<storage::MemoryEngine>();
  const auto add = [&checkpoint](const storage::WriteBatch& rows) {
    CHECK(checkpoint->Write(rows, storage::Logging::kUnlogged).has_value());
  };
  add(CopyRows(engine_, storage::Space::kData));
  add(CopyRows(engine_, storage::Space::kHints));
  add(CopyRows(engine_, storage::Space::kMeta));
  add(UndoPagesWith(bug_, engine_));
  RewoundNode rewound;
  rewound.tick = to;
  rewound.has_all_buckets = has_all_buckets;
  rewound.state = storage::ReadUndoState(checkpoint.get()).value();
  // Only in the copy, because this syncs, which would hide what a power loss takes.
  CHECK(checkpoint->DropUndoPages(log().stored_floor(), /*exactly=*/true).has_value());

  const uint64_t first = rewound.state.WindowOf(kBucketWithHistory).since;
  if (rewound.state.Since(kBucketWithHistory) == first &&
      rewound.state.Since(kDroppedBucket) != first) {
    fail_("window: a dropped bucket has lost its history");
  }
  if (bug_ == PlantedBug::kShortHistoryUsed) rewound.state.floor = 0;
  const storage::RewindOptions options{.tick = to, .segment_bytes = 4'096};
  rewound.engine = storage::Rewind(std::move(checkpoint), options).value();
  CheckRows(rewound);
  return rewound;
}

void SimUndo::CheckRows(const RewoundNode& rewound) const {
  HeldRows expected = history_.At(rewound.tick);
  HeldRows found = ReadHeldRows(rewound.engine.get());
  for (const auto& entry : found) expected.try_emplace(entry.first, std::string());
  for (const auto& [place, held] : expected) {
    const std::string row = found[place].value_or(std::string());
    if (!held || *held == row || !rewound.Covers(BucketOfRow(place))) continue;
    std::string name = place.second;
    std::erase_if(name, [](char letter) { return letter < ' ' || letter > '~'; });
    return fail_(fmt::format(
        "rows: '{}' of space {} had {} bytes at the end of tick {}, and rewinds to {} other bytes",
        name, static_cast<int>(place.first), held->size(), rewound.tick, row.size()));
  }
}

}  // namespace eddy::sim
