#include "node/features/commands/chunks/summary_build.h"

#include <chrono>
#include <utility>

#include "storage/records/key.h"

namespace eddy::node {

using storage::SummaryVerb;

std::optional<uint32_t> SummaryBuild::Due(MonotonicTime now) {
  return next_ < partitions_ && now >= not_before_ ? std::optional(next_) : std::nullopt;
}

std::optional<ScanConsumer::Verbs> SummaryBuild::Join(MonotonicTime /*now*/,
                                                      uint32_t /*partition*/) {
  return has_begun_ ? Verbs() : Verbs{{.action = SummaryVerb{SummaryVerb::Step::kBegin}}};
}

bool SummaryBuild::Continues(const storage::StoreResult& result) {
  if (!std::exchange(has_begun_, true) && !result.summaries_missing) next_ = partitions_;
  return next_ < partitions_;
}

ScanConsumer::Verbs SummaryBuild::Feed(OpContext& /*context*/,
                                       std::vector<storage::ScannedRow> rows,
                                       const std::string& next) {
  Verbs verbs;
  for (storage::ScannedRow& row : rows) {
    if (storage::ChunkIn(row.key).empty()) continue;
    verbs.push_back(
        {.key = std::move(row.key), .action = SummaryVerb{SummaryVerb::Step::kRewrite}});
    verbs.back().background = true;
  }
  if (next.empty() && next_ + 1 == partitions_)
    verbs.push_back({.action = SummaryVerb{SummaryVerb::Step::kFinish}});
  return verbs;
}

void SummaryBuild::End(OpContext& context, bool is_complete) {
  if (is_complete) {
    ++next_;
  } else {
    not_before_ = context.now.monotonic + std::chrono::seconds(1);
  }
}

}  // namespace eddy::node
