#include "node/features/log/clearing_sweeps.h"

#include <algorithm>
#include <utility>

#include "node/features/log/database_logs.h"
#include "ring/partition.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

// A page shares a vote with the commands of clients, so its size bounds their delay.
constexpr uint32_t kSweptRowsMax = 512;
// A sweep takes at most this part of the node's operations.
constexpr size_t kSweepOperationsPart = 8;

RangePage::Range RangeToSweep(const std::string& database, const storage::Clearing& clearing) {
  RangePage::Range range{.kind = RangePage::Kind::kRecords,
                         .from = clearing.first,
                         .end = clearing.last + '\0',
                         .rows_max = kSweptRowsMax};
  if (clearing.is_flush()) {
    const ring::TokenRange tokens = ring::TokensOf({ring::SlotOf(database)}, ring::kSlotBits);
    range.from = storage::EncodeKey({tokens.first.value, database, ""});
    range.end = storage::FirstKeyAfter(tokens.last.value);
  }
  return range;
}

}  // namespace

void ClearingSweeps::Tick(OpContext& context) {
  for (auto& [database, log] : node_.logs.all()) {
    if (log.clearings().empty() || !log.MayRead()) continue;
    const storage::Clearing& clearing = log.clearings().oldest();
    if (!node_.buckets.Find(database).log) {
      // New records have no generation now, so a sweep would delete them.
      log.EndWatch();
      log.EndClearing(clearing.generation);
      continue;
    }
    Sweep& sweep = sweeps_[database];
    if (sweep.term != log.term() || sweep.clearing.generation != clearing.generation) {
      log.EndWatch();
      const std::string from = sweep.clearing.generation == clearing.generation
                                   ? sweep.applied_up_to
                                   : RangeToSweep(database, clearing).from;
      sweep = {.log = &log,
               .term = log.term(),
               .clearing = clearing,
               .last_entry = clearing.entry,
               .from = from,
               .applied_up_to = from};
    }
    // A handover waits until the log is idle.
    if (sweep.awaited == 0 && !log.HasOtherLeader()) Advance(context, database, sweep);
  }
}

void ClearingSweeps::Advance(OpContext& context, const std::string& database, Sweep& sweep) {
  if (!sweep.log->HasApplied(sweep.last_entry)) return sweep.log->ApplySoon();
  sweep.applied_up_to = sweep.from;
  if (!sweep.from.empty()) {
    BeginPage(context, database, sweep);
  } else if (HaveOlderReadsEnded(sweep)) {
    sweep.log->EndClearing(sweep.clearing.generation);
  }
}

void ClearingSweeps::BeginPage(OpContext& context, const std::string& database, Sweep& sweep) {
  Operations& operations = node_.operations;
  const MonotonicTime now = context.now.monotonic;
  if (operations.full() || (sweep.has_failed && now < sweep.read.deadline)) return;
  const auto placed = node_.router.PlaceNow({.bucket = database});
  if (!placed || !placed->placement.IsReplica(kSelf)) return;
  sweep.id = ++pages_begun_ << 32 | kSweepIds;
  sweep.read = {.op = operations.NextId(),
                .origin = {.to = ToRun{sweep.id}, .since = now},
                .bucket = database,
                .key = sweep.from,
                .quorum = placed->quorum,
                .deadline = now + node_.options.deadline_default,
                .placement = placed->placement,
                .epoch = node_.topology.epoch(),
                .logged = true};
  sweep.awaited = 1;
  sweep.has_failed = false;
  sweep.log->BeginWatch();
  RangePage::Range range = RangeToSweep(database, sweep.clearing);
  range.from = sweep.from;
  auto& made = operations.Make<RangePage>(sweep.read, std::move(range),
                                          node_.buckets.Find(database).replicas(),
                                          node_.topology.layout().partition_bits());
  operations.Settle(sweep.read.op, made, made.Begin(context));
}

ClearingSweeps::Sweep* ClearingSweeps::Find(uint64_t id) {
  for (auto& [database, sweep] : sweeps_) {
    if (sweep.id == id && sweep.term == sweep.log->term() && node_.buckets.Find(database).log) {
      return &sweep;
    }
  }
  return nullptr;
}

bool ClearingSweeps::Take(OpContext& context, const ChunkPage& page) {
  if (!IsAmongIds(page.program, kSweepIds)) return false;
  Sweep* const sweep = Find(page.program);
  if (sweep == nullptr) return true;
  sweep->has_failed = page.error.has_value();
  sweep->from = page.next;
  const size_t awaited_max = 2 + node_.options.operations_max / kSweepOperationsPart;
  for (const auto& [key, record] : page.records) {
    if (record) {
      Delete(*sweep, key, *record);
      continue;
    }
    const bool is_placed = sweep->read.epoch == node_.topology.epoch();
    if (sweep->awaited == awaited_max || !is_placed || !sweep->log->MayRead()) {
      sweep->from = key;
      break;
    }
    Coordination read = sweep->read;
    read.key = key;
    read.deadline = context.now.monotonic + node_.options.deadline_default;
    ++sweep->awaited;
    reader_.ReadAlone(context, std::move(read), sweep->id);
  }
  EndRead(*sweep);
  return true;
}

bool ClearingSweeps::Take(const OpenedKey& opened) {
  if (!IsAmongIds(opened.program, kSweepIds)) return false;
  Sweep* const sweep = Find(opened.program);
  if (sweep == nullptr) return true;
  if (opened.error || opened.unread) {
    sweep->has_failed = true;
  } else {
    Delete(*sweep, opened.key, opened.record);
  }
  EndRead(*sweep);
  return true;
}

void ClearingSweeps::Delete(Sweep& sweep, const std::string& key, std::string record) {
  // A write since the clearing has replaced the deleted values, and a tombstone would hide it.
  if (!sweep.clearing.Deletes(key, record) || sweep.log->HasChanged(key)) return;
  sweep.log->clearings().Apply(key, &record);
  LogEntry& entry = sweep.log->OpenEntry();
  entry.Add(key, {}, std::move(record));
  // XREADGROUP stops waiting when its stream is deleted.
  room_.Change(key);
}

void ClearingSweeps::EndRead(Sweep& sweep) {
  if (--sweep.awaited > 0) return;
  if (sweep.has_failed) sweep.from = sweep.read.key;
  // Also the entries with the writes for which it has skipped a record.
  sweep.last_entry = sweep.log->newest_entry();
  sweep.log->EndWatch();
}

bool ClearingSweeps::HaveOlderReadsEnded(Sweep& sweep) {
  Operations& operations = node_.operations;
  if (!sweep.older_reads) sweep.older_reads = operations.table().Ids();
  return std::ranges::none_of(*sweep.older_reads, [&](uint64_t id) {
    return operations.Find<GetOp>(id) != nullptr || operations.Find<DigestRead>(id) != nullptr ||
           operations.Find<RangePage>(id) != nullptr || operations.Find<ColdRead>(id) != nullptr;
  });
}

}  // namespace eddy::node
