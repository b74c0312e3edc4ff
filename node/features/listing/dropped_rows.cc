#include "node/features/listing/dropped_rows.h"

#include <utility>

#include "ring/partition.h"
#include "storage/records/key.h"

namespace eddy::node {

void DroppedRows::Start(OpContext& context) {
  if (awaited_ > 0) return;
  if (visits_.empty() && planned_survey_ != scrubber_.surveys()) {
    planned_survey_ = scrubber_.surveys();
    for (uint32_t partition = 0; partition < scrubber_.survey().size(); ++partition) {
      for (const std::string& bucket : scrubber_.survey()[partition].dropped) {
        visits_.push_back({partition, bucket});
      }
    }
  }
  if (visits_.empty() || setting_.errands.full()) return;
  if (!context.budget.Take(context.now.monotonic, kPageBytes)) return;
  const Visit& visit = visits_.front();
  const ring::TokenRange tokens =
      ring::TokensOf({visit.partition}, setting_.topology.layout().partition_bits());
  ++awaited_;
  setting_.errands.Ask(
      context,
      {.key = visit.from.empty() ? storage::FirstKeyOf(tokens.first.value) : visit.from,
       .action = storage::ScanVerb{.end = storage::FirstKeyAfter(tokens.last.value),
                                   .rows_max = kPageRows,
                                   .bytes_max = kPageBytes,
                                   .digests_only = true,
                                   .bucket = visit.bucket}},
      [this](OpContext& later, storage::StoreResult page) { Remove(later, std::move(page)); },
      Errands::Lasts::kForAny);
}

// What is left out here shows in a later survey.
void DroppedRows::Remove(OpContext& context, storage::StoreResult page) {
  --awaited_;
  size_t bytes = 0;
  for (storage::ScannedRow& row : page.rows) {
    if (!row.record || setting_.errands.full()) continue;
    bytes += row.key.size() + row.bytes;
    ++awaited_;
    setting_.errands.Ask(
        context,
        {.key = std::move(row.key),
         .durability = storage::Durability::kOs,
         .action = storage::RemoveVerb{.digest = row.digest},
         .background = true},
        [this](OpContext& /*later*/, const storage::StoreResult& /*removed*/) { --awaited_; },
        Errands::Lasts::kForAny);
  }
  context.budget.Return(kPageBytes, bytes);
  visits_.front().from = std::move(page.next);
  if (visits_.front().from.empty()) visits_.pop_front();
}

}  // namespace eddy::node
