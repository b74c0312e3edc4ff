#include "node/features/log/cold_read.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/features/log/database_log.h"
#include "node/inbox.h"

namespace eddy::node {

ColdRead::ColdRead(OpContext& context, uint64_t op, const Coordination& read, uint64_t run,
                   const DatabaseLog* log, MonotonicTime* disk_late_at)
    : log_(log),
      disk_late_at_(disk_late_at),
      epoch_(read.epoch),
      late_at_(context.now.monotonic + context.options.hedge_max),
      // Leaves time for a quorum read and a vote.
      give_up_at_(std::min(late_at_, context.now.monotonic + context.Left(read.deadline) / 3)),
      opened_{.op = op, .key = read.key, .program = run, .term = log->term()} {
  context.effects.verbs.push_back({.id = op, .key = read.key, .action = storage::ReadVerb{}});
}

bool ColdRead::OnStore(OpContext& context, storage::StoreResult result) {
  if (!result.record || log_->term() != opened_.term || !log_->has_all_records()) {
    return FallBack(context);
  }
  context.counters.Add(Count::kLogDiskReads);
  opened_.record = *std::move(result.record);
  // A sweep changes records without holding their keys.
  if (const std::string* const newer = log_->Unapplied(opened_.key)) opened_.record = *newer;
  context.inbox.opened.push_back(std::move(opened_));
  return true;
}

bool ColdRead::OnTick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (now >= late_at_) *disk_late_at_ = now;
  return now >= give_up_at_ && FallBack(context);
}

bool ColdRead::FallBack(OpContext& context) {
  context.counters.Add(Count::kLogDiskFallbacks);
  opened_.unread = true;
  context.inbox.opened.push_back(std::move(opened_));
  return true;
}

}  // namespace eddy::node
