#include "node/upkeep/summary_build.h"

#include <utility>

#include "storage/key.h"

namespace eddy::node {

void SummaryBuild::Start(OpContext& context) {
  using storage::SummaryVerb;
  const MonotonicTime now = context.now.monotonic;
  if (step_ == Step::kDone || under_way_ || now < not_before_) return;
  if (setting_.errands.full()) return;
  storage::StoreVerb verb;
  if (step_ == Step::kScan) {
    if (!context.budget.Take(now, kPageBytes)) return;
    verb.key = from_;
    verb.action = storage::ScanVerb{.end = {},
                                    .rows_max = kPageRows,
                                    .bytes_max = kPageBytes,
                                    .digests_only = true,
                                    .summaries = storage::ScanVerb::Summaries::kToo};
  } else if (step_ == Step::kRewrite) {
    verb.key = chunks_.back();
    verb.action = SummaryVerb{SummaryVerb::Step::kRewrite};
    verb.background = true;
  } else {
    verb.action =
        SummaryVerb{step_ == Step::kBegin ? SummaryVerb::Step::kBegin : SummaryVerb::Step::kFinish};
  }
  under_way_ = true;
  setting_.errands.Ask(
      context, std::move(verb),
      [this](OpContext& later, storage::StoreResult result) { OnResult(later, std::move(result)); },
      Errands::Lasts::kForAny);
}

void SummaryBuild::OnResult(OpContext& context, storage::StoreResult result) {
  under_way_ = false;
  if (step_ == Step::kScan) {
    size_t read = 0;
    for (const storage::ScannedRow& row : result.rows) read += row.key.size() + row.bytes;
    context.budget.Return(kPageBytes, read);
  }
  if (!result.record) {
    not_before_ = context.now.monotonic + kPause;
    return;
  }
  if (step_ == Step::kBegin || step_ == Step::kFinish) {
    step_ = step_ == Step::kBegin && result.summaries_missing ? Step::kScan : Step::kDone;
    return;
  }
  if (step_ == Step::kScan) {
    from_ = std::move(result.next);
    for (storage::ScannedRow& row : result.rows) {
      if (!storage::ChunkIn(row.key).empty()) chunks_.push_back(std::move(row.key));
    }
  } else {
    chunks_.pop_back();
  }
  step_ = !chunks_.empty() ? Step::kRewrite : from_.empty() ? Step::kFinish : Step::kScan;
}

}  // namespace eddy::node
