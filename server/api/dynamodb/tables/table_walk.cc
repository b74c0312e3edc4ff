#include "server/api/dynamodb/tables/table_walk.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "model/tables/number.h"
#include "model/tables/stored_item.h"
#include "ring/token.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::server {

namespace {

constexpr size_t kSchedulesBytesMax = 4 * 1024 * 1024;
constexpr size_t kRunningJobsMax = 4;
constexpr std::chrono::milliseconds kJobTurn{200};
// Expiry yields to clients only so far, because their writes would otherwise fill the disk.
constexpr Duration kJobRestMax = 4 * kJobTurn;
constexpr std::chrono::seconds kWalkRetryPause{2};
// The other replicas leave an item to the first one for so long, which may not know of it.
constexpr std::chrono::seconds kFirstReplicaLead{10};
// Items are read again only as a precaution. Stale entries are rare, and harmless while they stay.
constexpr std::chrono::hours kItemsReadEvery{24};
constexpr std::chrono::hours kEntriesReadEvery{1};

// For each second, and for all tables together.
constexpr Duration kItemsBudget = std::chrono::microseconds(3500);
constexpr Duration kEntriesBudget = std::chrono::milliseconds(1);
// With this, a small table is read at once.
constexpr Duration kFirstBudget = std::chrono::milliseconds(20);
// Items have to go as fast as they come, so each delete pays for finding the next ones.
constexpr Duration kBudgetPerDelete = std::chrono::milliseconds(2);
constexpr Duration kSavedBudgetMax = std::chrono::seconds(30);

// An estimate of the CPU time of all replicas. The time that a page takes would also count waits
// for the network, the disk and other clients.
Duration CostOfPage(const ItemPage& page, bool is_index) {
  constexpr size_t kPageMicroseconds = 100;
  constexpr size_t kBytesPerMicrosecond = 50;
  const size_t row_microseconds = is_index ? 150 : 25;
  size_t bytes = 0;
  for (const std::string& item : page.items) bytes += item.size();
  return std::chrono::microseconds(kPageMicroseconds + bytes / kBytesPerMicrosecond +
                                   (page.items.size() + page.skipped) * row_microseconds);
}

// From when the item counts as expired. As in DynamoDB, a time more than five years ago is taken
// for something else, such as a counter.
std::optional<WallTime> ExpiryOfItem(const insight::Table& table, tables::Value item,
                                     WallTime now) {
  const tables::Value expiry = item.Find(table.ttl_attribute);
  if (expiry.type() != tables::Type::kNumber) return std::nullopt;
  const auto seconds = [](WallTime time) {
    return time.time_since_epoch() / std::chrono::seconds(1);
  };
  const std::optional<int64_t> at = tables::WholePartOf(expiry.payload());
  if (!at || *at <= seconds(now - std::chrono::years(5)) || *at >= seconds(WallTime::max())) {
    return std::nullopt;
  }
  return WallTime(std::chrono::seconds(*at + 1));
}

}  // namespace

void TableWalk::Follow() {
  const WallTime now = context_.now().wall;
  auto before = std::exchange(jobs_, {});
  const auto keep = [&](const std::string& bucket, PageRequest request, WallTime first_read) {
    const auto known = before.find(bucket);
    if (known != before.end() &&
        known->second.request.table->ttl_attribute == request.table->ttl_attribute) {
      jobs_.insert(before.extract(known));
    }
    const auto [job, is_new] = jobs_.try_emplace(bucket, bucket, first_read);
    job->second.request = std::move(request);
    job->second.request.scope = kBackgroundScope;
    if (is_new && job->second.expires()) job->second.budget = kFirstBudget;
  };
  size_t expiring = 0;
  for (const auto& [name, table] : catalogue_.tables()) {
    if (!table->ttl_attribute.empty()) {
      ++expiring;
      keep(table->Bucket(), {.table = table}, WallTime());
    }
    if (!catalogue_.IsLinearizable(*table)) continue;
    for (const insight::TableIndex& index : table->indexes) {
      // Each entry takes a read of its item, so a whole page would be a burst of work.
      constexpr uint32_t kEntries = 32;
      if (index.id == 0) continue;
      keep(table->BucketOfIndex(index.id), {.table = table, .index = &index, .limit = kEntries},
           now + std::chrono::ceil<std::chrono::seconds>(30 * context_.deadline()));
    }
  }
  for (auto& [bucket, job] : jobs_) {
    if (job.expires()) job.schedule.SetBytesMax(kSchedulesBytesMax / expiring);
  }
  std::erase_if(waiting_, [&](const Job* job) { return before.contains(job->bucket); });
  std::erase_if(running_, [&](const auto& run) { return before.contains(run.first->bucket); });
}

void TableWalk::Stop() {
  running_.clear();
  waiting_.clear();
  jobs_.clear();
}

void TableWalk::RowChanged(std::string_view key, std::string_view record) {
  const auto found = jobs_.find(storage::BucketIn(key));
  if (found == jobs_.end() || !found->second.expires()) return;
  const Result<storage::RecordKey> row = storage::DecodeKey(key);
  const Result<storage::Voted> voted = storage::DecodeVoted(record);
  if (!row || !voted) return;
  Job& job = found->second;
  job.schedule.Remove(row->key);
  const auto note = [&](std::string_view value) {
    const tables::Value item = tables::StoredItem(value).item();
    if (const auto at = ExpiryOfItem(*job.request.table, item, context_.now().wall)) {
      Schedule(&job, row->key, *at);
    }
  };
  if (const auto value = storage::OnlyValueIn(voted->record)) return note(*value);
  if (const Result<lattice::Record> decoded = storage::DecodeRecord(voted->record)) {
    for (const lattice::Sibling& sibling : decoded->siblings()) note(sibling.value);
  }
}

void TableWalk::Schedule(Job* job, std::string_view key, WallTime due_at, bool is_overdue) {
  const ring::PartitionId partition =
      context_.host().front().layout().PartitionOf(ring::TokenOf(job->bucket, key));
  job->schedule.Add(key, {.due_at = due_at, .partition = partition, .is_overdue = is_overdue});
}

void TableWalk::Tick() {
  std::erase_if(running_, [this](const auto& run) {
    if (!run.second.done()) return false;
    run.first->is_active = HasWork(*run.first);
    if (run.first->is_active) waiting_.push_back(run.first);
    return true;
  });
  if (context_.now().monotonic >= review_at_) Review();
  for (; !waiting_.empty() && running_.size() < kRunningJobsMax; waiting_.pop_front()) {
    running_.emplace_back(waiting_.front(), RunTurn(waiting_.front()));
  }
}

void TableWalk::Review() {
  review_at_ = context_.now().monotonic + std::chrono::seconds(1);
  tended_.clear();
  for (const bool expires : {true, false}) {
    std::vector<Job*> needy;
    for (auto& [bucket, job] : jobs_) {
      if (job.expires() == expires && job.budget <= Duration::zero() && WantsToRead(job))
        needy.push_back(&job);
    }
    const Duration budget = expires ? kItemsBudget : kEntriesBudget;
    for (Job* const job : needy) job->budget += std::max(budget / std::ssize(needy), Duration(1));
  }
  for (auto& [bucket, job] : jobs_) {
    if (job.is_active || !HasWork(job)) continue;
    job.is_active = true;
    waiting_.push_back(&job);
  }
}

const std::vector<bool>& TableWalk::TendedBy(const Job& job) {
  std::vector<bool>& tended = tended_[job.request.table->parent];
  const uint32_t partitions = context_.host().front().layout().partition_count();
  for (auto number = static_cast<uint32_t>(tended.size()); number < partitions; ++number) {
    tended.push_back(context_.host().Tends(job.bucket, {number}));
  }
  return tended;
}

bool TableWalk::WantsToRead(const Job& job) {
  return !job.rest.empty() || job.schedule.DuePartition(context_.now().wall, TendedBy(job));
}

bool TableWalk::HasWork(const Job& job) {
  return job.schedule.HasDueItem(context_.now().wall) ||
         (job.budget > Duration::zero() && WantsToRead(job));
}

Task<bool> TableWalk::RunTurn(Job* job) {
  const MonotonicTime until = context_.now().monotonic + kJobTurn;
  while (context_.now().monotonic < until && HasWork(*job)) {
    const Task<bool> expiry = ExpireDueItems(job);
    co_await expiry;
    if (job->budget <= Duration::zero()) continue;
    const Task<bool> reading = ReadPage(job);
    co_await reading;
  }
  const Duration rest = std::min(context_.RestAfter(kJobTurn), kJobRestMax);
  if (rest > Duration::zero() && HasWork(*job)) {
    const Future<bool> pause = context_.Pause(rest);
    co_await pause;
  }
  co_return true;
}

Task<bool> TableWalk::ExpireDueItems(Job* job) {
  // Items may have 400 KB each.
  constexpr size_t kAtOnce = 32;
  const WallTime now = context_.now().wall;
  std::vector<Task<bool>> deletes;
  while (deletes.size() < kAtOnce && job->schedule.HasDueItem(now)) {
    auto [key, item] = job->schedule.TakeItem();
    if (item.is_overdue || context_.host().Tends(job->bucket, item.partition)) {
      deletes.push_back(ReadAndExpire(job, std::move(key)));
    } else {
      Schedule(job, key, now + kFirstReplicaLead, /*is_overdue=*/true);
    }
  }
  for (const Task<bool>& each : deletes) co_await each;
  co_return true;
}

Task<bool> TableWalk::ReadPage(Job* job) {
  if (job->rest.empty()) {
    const WallTime now = context_.now().wall;
    const auto due = job->schedule.DuePartition(now, TendedBy(*job));
    if (!due) co_return true;
    const unsigned partition_bits = context_.host().front().layout().partition_bits();
    job->partition = *due;
    job->rest = RowRange::OfTokens(job->bucket, ring::TokensOf(*due, partition_bits));
    job->schedule.BeginRead(*due, now + (job->expires() ? kItemsReadEvery : kEntriesReadEvery));
  }
  const auto walked = reader_.Walk(job->request, &job->rest);
  Result<ItemPage> page = co_await walked;
  if (!page) {
    job->rest = RowRange();
    job->schedule.ReadBy(job->partition, context_.now().wall + kWalkRetryPause);
    page = ItemPage();
  }
  job->budget -= CostOfPage(*page, !job->expires());
  context_.counters().rows_walked += page->items.size() + page->skipped;
  if (!job->expires()) co_return true;
  std::vector<Task<bool>> deletes;
  for (std::string& item : page->items) deletes.push_back(Expire(job, std::move(item)));
  for (const Task<bool>& each : deletes) co_await each;
  co_return true;
}

Task<bool> TableWalk::ReadAndExpire(Job* job, std::string key) {
  const auto reading = reader_.Get({job->request.table, key}, kBackgroundScope);
  Result<std::string> item = co_await reading;
  if (!item) {
    Schedule(job, key, context_.now().wall + kWalkRetryPause);
    co_return true;
  }
  const Task<bool> expiry = Expire(job, *std::move(item));
  co_return co_await expiry;
}

Task<bool> TableWalk::Expire(Job* job, std::string item) {
  const TableRef table = job->request.table;
  const auto at = ExpiryOfItem(*table, tables::Value(item), context_.now().wall);
  const auto key = at ? tables::KeyOf(table->keys, tables::Value(item)) : std::nullopt;
  if (!key) co_return true;
  if (*at > context_.now().wall) {
    Schedule(job, *key, *at);
    co_return true;
  }
  const auto deleting = writer_.Expire(table, std::move(item));
  const Result<tables::ItemResult> result = co_await deleting;
  if (result && result->outcome == tables::ItemResult::Outcome::kDone) {
    ++context_.counters().items_expired;
    job->budget = std::min(job->budget + kBudgetPerDelete, kSavedBudgetMax);
  } else {
    Schedule(job, *key, context_.now().wall + kWalkRetryPause);
  }
  co_return true;
}

}  // namespace eddy::server
