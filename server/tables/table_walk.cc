#include "server/tables/table_walk.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "model/tables/number.h"

namespace eddy::server {

namespace {

constexpr int kPausePerReading = 99;
constexpr std::chrono::seconds kWalkPauseMin{1};

// As in DynamoDB, a time more than five years ago is taken for something else, such as a counter.
bool HasExpired(tables::Value expiry, WallTime now) {
  if (expiry.type() != tables::Type::kNumber) return false;
  const auto seconds = [](WallTime time) {
    return time.time_since_epoch() / std::chrono::seconds(1);
  };
  const std::optional<int64_t> at = tables::WholePartOf(expiry.payload());
  return at && *at < seconds(now) && *at > seconds(now - std::chrono::years(5));
}

}  // namespace

void TableWalk::Tick() {
  const MonotonicTime now = context_.now().monotonic;
  for (Pass* const pass : {&expiry_, &tidying_}) {
    if (pass->task && pass->task->done()) {
      pass->task.reset();
      // Stale entries are rare, and harmless while they stay.
      const Duration least = pass->expires ? kWalkPauseMin : 30 * context_.deadline();
      pass->due_at = now + std::max(std::exchange(pass->owed, {}), least);
    }
    if (!pass->task && now >= pass->due_at) pass->task.emplace(Run(pass));
  }
}

void TableWalk::Stop() {
  expiry_.task.reset();
  tidying_.task.reset();
}

Task<Status> TableWalk::Run(Pass* pass) {
  std::vector<PageRequest> requests;
  for (const auto& [name, table] : catalogue_.tables()) {
    if (pass->expires && !table->ttl_attribute.empty()) requests.push_back({.table = table});
    if (pass->expires || !catalogue_.IsLinearizable(*table)) continue;
    for (const insight::TableIndex& index : table->indexes) {
      if (index.id != 0) requests.push_back({.table = table, .index = &index});
    }
  }
  for (const PageRequest& request : requests) {
    const Task<Status> visit = Visit(pass, request);
    static_cast<void>(co_await visit);
  }
  co_return Status();
}

Task<Status> TableWalk::Visit(Pass* pass, PageRequest request) {
  const insight::Table& table = *request.table;
  const std::string bucket =
      pass->expires ? table.Bucket() : table.BucketOfIndex(request.index->id);
  const unsigned partition_bits = context_.host().front().layout().partition_bits();
  for (ring::PartitionId partition; partition.value < ring::PartitionCount(partition_bits);
       ++partition.value) {
    RowRange range = RowRange::OfTokens(bucket, ring::TokensOf(partition, partition_bits));
    while (!range.empty() && context_.host().Tends(bucket, partition)) {
      const MonotonicTime begun_at = context_.now().monotonic;
      const auto walked = reader_.Walk(request, &range);
      Result<ItemPage> page = co_await walked;
      // A page that has waited for a failed node has kept nobody busy.
      const Duration took =
          std::min<Duration>(context_.now().monotonic - begun_at, kWalkPauseMin / 10);
      const TableRef current = catalogue_.Find(table.name);
      if (current == nullptr || current->id != table.id ||
          (pass->expires && current->ttl_attribute != table.ttl_attribute)) {
        co_return Status();
      }
      // The next pass comes back to the partition.
      if (!page) break;
      size_t expired = 0;
      if (pass->expires) {
        const Task<size_t> expiry = Expire(current, *std::move(page));
        expired = co_await expiry;
      }
      // Items have to go as fast as they come, so only reading in vain earns a pause.
      if (expired == 0) pass->owed += kPausePerReading * took;
      if (pass->owed < kWalkPauseMin) continue;
      const Future<bool> pause = context_.Pause(std::exchange(pass->owed, {}));
      co_await pause;
    }
  }
  co_return Status();
}

Task<size_t> TableWalk::Expire(TableRef table, ItemPage page) {
  const WallTime now = context_.now().wall;
  std::vector<Task<Result<tables::ItemResult>>> deletes;
  for (std::string& item : page.items) {
    if (!HasExpired(tables::Value(item).Find(table->ttl_attribute), now)) continue;
    deletes.push_back(writer_.Expire(table, std::move(item)));
  }
  size_t deleted = 0;
  for (const Task<Result<tables::ItemResult>>& each : deletes) {
    const Result<tables::ItemResult> result = co_await each;
    if (result && result->outcome == tables::ItemResult::Outcome::kDone) ++deleted;
  }
  context_.counters().items_expired += deleted;
  co_return deleted;
}

}  // namespace eddy::server
