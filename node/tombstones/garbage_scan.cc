#include "node/tombstones/garbage_scan.h"

#include <algorithm>
#include <iterator>

#include "storage/records/key.h"

namespace eddy::node {

void GarbageScan::Plan(uint32_t partition, const storage::GarbageTimes& since) {
  // Its spans would pile up while it cannot be read.
  if (std::ranges::find(failed_, partition, &Visit::partition) != failed_.end()) return;
  if (std::ranges::find(visits_, partition, &Visit::partition) != visits_.end()) return;
  visits_.push_back({.partition = partition, .since = since});
}

void GarbageScan::PlanRetries() {
  std::ranges::move(failed_, std::back_inserter(visits_));
  failed_.clear();
}

void GarbageScan::Continue(OpContext& context) {
  if (awaits_store_ || errands_.full()) return;
  const bool visits = !done() && visits_.front().spans.empty();
  if (visits || !notes_.empty()) return Take(context, visits);
  if (!done()) ScanPage(context);
}

void GarbageScan::Take(OpContext& context, bool visits) {
  storage::GarbageTake take{.notes = std::exchange(notes_, {}), .partition = {}};
  if (visits) {
    take.partition = visits_.front().partition;
    take.since = visits_.front().since;
  }
  awaits_store_ = true;
  errands_.Ask(
      context, {.key = {}, .action = storage::CensusVerb{std::move(take)}},
      [this, visits](OpContext& /*later*/, const storage::StoreResult& result) {
        awaits_store_ = false;
        if (!visits) return;
        const std::vector<storage::TokenSpan> spans = storage::DecodeSpans(result.reply);
        visits_.front().spans.assign(spans.begin(), spans.end());
        if (spans.empty()) visits_.pop_front();
      },
      Errands::Lasts::kForAny);
}

void GarbageScan::ScanPage(OpContext& context) {
  if (!context.budget.Take(context.now.monotonic, kPageBytes)) return;
  const Visit& visit = visits_.front();
  const size_t spans = std::min(visit.spans.size(), kPageSpans);
  storage::ScanVerb scan{.end = {}, .rows_max = kPageRows, .bytes_max = kPageBytes};
  std::copy_n(visit.spans.begin(), spans, std::back_inserter(scan.spans));
  awaits_store_ = true;
  errands_.Ask(
      context, {.key = visit.from, .action = std::move(scan)},
      [this, spans](OpContext& later, storage::StoreResult page) {
        OnScanned(later, spans, std::move(page));
      },
      Errands::Lasts::kForAny);
}

size_t GarbageScan::Deliver(OpContext& context, uint32_t partition, storage::StoreResult& page) {
  size_t bytes = 0;
  for (const storage::ScannedRow& row : page.rows) bytes += row.key.size() + row.bytes;
  const size_t live = on_page_(context, partition, page);
  paid_bytes_ = std::min(paid_bytes_ + kReadsPerGarbage * (bytes - live), kPaidBytesMax);
  const size_t paid = std::min(live, paid_bytes_);
  paid_bytes_ -= paid;
  return std::min(live - paid, kPageBytes);
}

void GarbageScan::OnScanned(OpContext& context, size_t spans, storage::StoreResult page) {
  awaits_store_ = false;
  Visit& visit = visits_.front();
  if (!page.record) {
    context.budget.Return(kPageBytes, 0);
    failed_.push_back(std::move(visit));
    return visits_.pop_front();
  }
  context.budget.Return(kPageBytes, Deliver(context, visit.partition, page));
  visit.from = std::move(page.next);
  const auto is_read = [&](const storage::TokenSpan& span) {
    return visit.from.empty() || span.last < storage::TokenOfKey(visit.from);
  };
  for (; spans > 0 && is_read(visit.spans.front()); --spans) visit.spans.pop_front();
  if (visit.spans.empty()) return visits_.pop_front();
  // Partitions take turns, but a collection's chunks have to follow its first record.
  if (const auto next = storage::DecodeKey(visit.from); next && next->IsChunk()) return;
  visits_.push_back(std::move(visit));
  visits_.pop_front();
}

}  // namespace eddy::node
