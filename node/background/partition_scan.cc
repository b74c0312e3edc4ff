#include "node/background/partition_scan.h"

#include <algorithm>

#include "node/background/partition_page.h"

namespace eddy::node {

void PartitionScan::Start(OpContext& context) {
  if (awaits_store_ || setting_.errands.full()) return;
  if (verbs_.empty()) EndPage(context);
  if (joined_.empty()) BeginPass(context.now.monotonic);
  if (joined_.empty()) return;
  verbs_.empty() ? ScanPage(context) : RunVerb(context);
}

void PartitionScan::BeginPass(MonotonicTime now) {
  const auto shares = [](const ScanConsumer* consumer) {
    return consumer->rows() != ScanConsumer::Rows::kDigestsAndSummaries;
  };
  for (size_t asked = 0; asked < consumers_.size() && joined_.empty(); ++asked) {
    ScanConsumer* const first = consumers_[turn_++ % consumers_.size()];
    const std::optional<uint32_t> partition = first->Due(now);
    if (!partition) continue;
    partition_ = *partition;
    from_.emplace();
    for (ScanConsumer* const consumer : consumers_) {
      if (consumer != first && !(shares(first) && shares(consumer))) continue;
      if (auto verbs = consumer->Join(now, partition_)) {
        joined_.push_back(consumer);
        Enqueue(consumer, *std::move(verbs));
      }
    }
  }
}

void PartitionScan::Enqueue(ScanConsumer* consumer, ScanConsumer::Verbs verbs) {
  for (storage::StoreVerb& verb : verbs) verbs_.emplace_back(consumer, std::move(verb));
}

void PartitionScan::RunVerb(OpContext& context) {
  ScanConsumer* const consumer = verbs_.front().first;
  const auto then = [this, consumer](OpContext& later, const storage::StoreResult& result) {
    awaits_store_ = false;
    if (result.record && !result.next.empty()) cuts_.emplace_back(consumer, result.next);
    if (result.record && consumer->Continues(result)) return;
    std::erase_if(verbs_, [&](const auto& each) { return each.first == consumer; });
    std::erase(joined_, consumer);
    consumer->End(later, false);
  };
  awaits_store_ = true;
  setting_.errands.Ask(context, std::move(verbs_.front().second), then, Errands::Lasts::kForAny);
  verbs_.pop_front();
}

void PartitionScan::EndPage(OpContext& context) {
  if (!from_) {
    for (const auto& [consumer, key] : cuts_) std::erase(joined_, consumer);
    EndPass(context, true);
    for (const auto& [consumer, key] : cuts_) joined_.push_back(consumer);
  }
  if (cuts_.empty()) return;
  context.counters.Add(Count::kScanPagesRepeated);
  for (const auto& [consumer, key] : cuts_) from_ = std::min(from_.value_or(key), key);
  cuts_.clear();
}

void PartitionScan::ScanPage(OpContext& context) {
  if (context.now.monotonic < scan_at_) return;
  if (!context.budget.Take(context.now.monotonic, kPageBytes)) return;
  const auto needs = [&](ScanConsumer::Rows rows) {
    return std::ranges::count(joined_, rows, &ScanConsumer::rows) > 0;
  };
  storage::StoreVerb verb =
      PartitionPage(partition_, partition_bits_, *from_, kPageRows, kPageBytes);
  auto& scan = std::get<storage::ScanVerb>(verb.action);
  scan.digests_only = !needs(ScanConsumer::Rows::kRecords);
  if (needs(ScanConsumer::Rows::kDigestsAndSummaries))
    scan.summaries = storage::ScanVerb::Summaries::kToo;
  if (joined_.size() == 1) scan.spans = joined_.front()->spans();
  if (!scan.spans.empty()) {
    const uint64_t first = storage::TokenOfKey(verb.key);
    std::erase_if(scan.spans, [&](const storage::TokenSpan& span) { return span.last < first; });
    if (scan.spans.empty()) scan.spans.push_back({first, first});
  }
  awaits_store_ = true;
  setting_.errands.Ask(
      context, std::move(verb),
      [this](OpContext& later, storage::StoreResult page) { FeedPage(later, std::move(page)); },
      Errands::Lasts::kForAny);
}

void PartitionScan::FeedPage(OpContext& context, storage::StoreResult page) {
  awaits_store_ = false;
  size_t read = 0;
  for (const storage::ScannedRow& row : page.rows) read += row.key.size() + row.bytes;
  context.budget.Return(kPageBytes, read);
  // Beginning again would never get a large partition read on a busy node.
  if (!page.record && page.record.error().code == Code::kBusy) {
    context.counters.Add(Count::kScanPagesRepeated);
    scan_at_ = context.now.monotonic + kBusyPause;
    return;
  }
  if (!page.record) return EndPass(context, false);
  for (ScanConsumer* const consumer : joined_) {
    auto rows = consumer == joined_.back() ? std::exchange(page.rows, {}) : page.rows;
    Enqueue(consumer, consumer->Feed(context, std::move(rows), page.next));
  }
  from_ = page.next.empty() ? std::nullopt : std::optional(std::move(page.next));
}

void PartitionScan::EndPass(OpContext& context, bool is_complete) {
  for (ScanConsumer* const consumer : std::exchange(joined_, {}))
    consumer->End(context, is_complete);
}

}  // namespace eddy::node
