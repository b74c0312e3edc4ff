#include "node/features/log/replica_backlog.h"

#include <ranges>
#include <string_view>
#include <unordered_set>
#include <utility>

namespace eddy::node {

void ReplicaBacklog::Plan(MonotonicTime now, bool may_defer, const std::vector<AppendOp::Row>& rows,
                          AppendOp::Terms* terms) {
  if (std::exchange(epoch_, terms->epoch) != terms->epoch) first_ = asked_ = 0;
  terms->has_last_row = std::exchange(asked_, ~terms->left_out);
  size_t bytes = bytes_;
  for (const AppendOp::Row& row : rows) bytes += row.key.size() + row.record.size();
  has_deferred_ = may_defer && now < full_at_ && bytes <= kBytesMax &&
                  terms->placement.IsWriteQuorum(first_) &&
                  first_ != PlaceBit(terms->placement.replicas.size()) - 1;
  if (has_deferred_) {
    terms->deferred = ~first_;
    asked_ &= first_;
    bytes_ = bytes;
    for (const AppendOp::Row& row : rows) records_.push_back({row.key, row.record});
    return;
  }
  full_at_ = now + kFullEvery;
  bytes_ = 0;
  if (records_.empty()) return;
  terms->behind = ~first_;
  std::unordered_set<std::string_view> newer;  // lookup only
  newer.reserve(rows.size() + records_.size());
  for (const AppendOp::Row& row : rows) newer.insert(row.key);
  for (AppendOp::Row& row : std::views::reverse(records_)) {
    if (newer.insert(row.key).second) terms->backlog.push_back({row.key, std::move(row.record)});
  }
  records_.clear();
}

void ReplicaBacklog::Decided(const AppendResult& result) {
  if (!has_deferred_) {
    first_ = result.acked;
  } else if ((result.acked & ~first_) != 0) {
    // One of the first was late, so the next vote chooses again.
    full_at_ = {};
  }
}

}  // namespace eddy::node
