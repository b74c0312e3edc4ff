#include "storage/census/census.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "base/prefetch.h"
#include "storage/key.h"
#include "storage/lifetime.h"

namespace eddy::storage {

namespace {

// Until the settings arrive.
constexpr size_t kFirstScheduleEntries = 16 * 1024;

BucketTally::Row CensusRowOf(std::string_view key, std::string_view record) {
  const bool is_chunk = !ChunkIn(key).empty();
  return {.token = TokenOfKey(key),
          .is_chunk = is_chunk,
          .bytes = record.empty() ? 0 : key.size() + record.size(),
          .lifetime = LifetimeOf(record, is_chunk)};
}

}  // namespace

BucketTally& Census::Counts::TallyOf(size_t bucket) {
  for (auto& [index, tally] : tallies) {
    if (index == bucket) return tally;
  }
  return tallies.emplace_back(bucket, BucketTally()).second;
}

void Census::Counts::Replace(std::optional<size_t> bucket, const BucketTally::Row& before,
                             const BucketTally::Row& after) {
  if (before.bytes > 0 && rows > 0) --rows;
  if (after.bytes > 0) ++rows;
  if (bucket) TallyOf(*bucket).Replace(before, after);
}

Census::Census(unsigned partition_bits)
    : partition_bits_(partition_bits),
      counts_(size_t{1} << partition_bits),
      garbage_(kGarbageKinds, TokenSchedule(counts_.size(), kFirstScheduleEntries)) {}

uint32_t Census::PartitionOf(uint64_t token) const {
  return partition_bits_ == 0 ? 0 : static_cast<uint32_t>(token >> (64 - partition_bits_));
}

std::optional<size_t> Census::BucketOf(std::string_view key) const {
  const std::string_view name = BucketIn(key);
  const auto& buckets = settings_.buckets;
  // Usually the first, which is Redis's database 0.
  if (!buckets.empty() && buckets.front().name == name) return 0;
  const auto found = std::ranges::lower_bound(buckets, name, {}, &CensusSettings::Bucket::name);
  if (found == buckets.end() || found->name != name) return std::nullopt;
  return static_cast<size_t>(found - buckets.begin());
}

bool Census::IsInCache(std::string_view key) const {
  const std::optional<size_t> bucket = BucketOf(key);
  return bucket && settings_.buckets[*bucket].is_cache;
}

void Census::Fetch(std::span<const std::string_view> keys) const {
  for (const std::string_view key : keys) {
    const std::optional<Counts>& counts = counts_[PartitionOf(TokenOfKey(key))];
    if (!counts || counts->tallies.empty()) continue;
    Prefetch(counts->tallies.data(), sizeof(counts->tallies.front()));
  }
}

std::optional<WallTime> Census::Change(std::string_view key, Before before,
                                       std::string_view after) {
  const BucketTally::Row row = CensusRowOf(key, after);
  const BucketTally::Row old{.token = row.token,
                             .is_chunk = row.is_chunk,
                             .bytes = before.record.empty() ? 0 : key.size() + before.bytes,
                             .lifetime = LifetimeOf(before.record, row.is_chunk)};
  const uint32_t partition = PartitionOf(row.token);
  const std::optional<size_t> bucket = BucketOf(key);
  if (counts_[partition]) counts_[partition]->Replace(bucket, old, row);
  if (recount_ && recount_->partition == partition) {
    if (key < recount_->next) {
      recount_->counts.Replace(bucket, old, row);
    } else {
      recount_->changed.insert_or_assign(std::string(key), row);
      if (recount_->changed.size() > kChangedMax) recount_.reset();
    }
  }
  const WallTime garbage_at = row.lifetime.garbage_at;
  if (after.empty() || garbage_at == Lifetime::kNever) return std::nullopt;
  // The visit for the earlier expiry finds the later one.
  const WallTime scheduled = old.lifetime.garbage_at;
  if (scheduled != Lifetime::kEnded && scheduled <= garbage_at) return std::nullopt;
  Schedule(row, bucket, settings_.died_at);
  return garbage_at == Lifetime::kEnded ? settings_.died_at : std::nullopt;
}

void Census::Schedule(const BucketTally::Row& row, std::optional<size_t> bucket,
                      std::optional<WallTime> died_at) {
  const WallTime garbage_at = row.lifetime.garbage_at;
  if (row.bytes == 0 || garbage_at == Lifetime::kNever) return;
  const bool expires = garbage_at != Lifetime::kEnded;
  const WallTime now = settings_.died_at.value_or(settings_.now);
  Schedule({.token = row.token,
            .kind = GarbageOf(expires, bucket && settings_.buckets[*bucket].is_cache),
            .since = expires ? garbage_at : std::min(died_at.value_or(now), now)});
}

void Census::Schedule(const GarbageNote& note) {
  garbage_[static_cast<size_t>(note.kind)].Add(PartitionOf(note.token), note.token, note.since);
}

void Census::NoteLateChunk(std::string_view key) {
  Schedule({.token = TokenOfKey(key), .kind = Garbage::kTombstone, .since = settings_.now});
}

void Census::Forget(std::string_view key) {
  const uint32_t partition = PartitionOf(TokenOfKey(key));
  counts_[partition].reset();
  if (recount_ && recount_->partition == partition) recount_.reset();
}

void Census::ForgetAll() {
  std::ranges::fill(counts_, std::nullopt);
  recount_.reset();
}

Result<std::string> Census::Execute(const CensusVerb& verb, const std::vector<Staged>& staged) {
  return std::visit([&](const auto& step) { return Run(step, staged); }, verb.step);
}

Result<std::string> Census::Run(const CensusSettings& settings,
                                const std::vector<Staged>& /*staged*/) {
  // A clock that was ahead has dropped keys from the tallies that have not expired.
  const bool clock_went_back = settings.now + std::chrono::minutes(1) < settings_.now;
  if (clock_went_back || settings.buckets != settings_.buckets) ForgetAll();
  settings_ = settings;
  for (TokenSchedule& schedule : garbage_) schedule.set_entries_max(settings.schedule_entries_max);
  for (std::optional<Counts>& counts : counts_) {
    if (!counts) continue;
    for (auto& [bucket, tally] : counts->tallies) tally.Expire(settings.now);
  }
  return Survey();
}

std::string Census::Survey() const {
  std::string reply;
  for (uint32_t partition = 0; partition < counts_.size(); ++partition) {
    const std::optional<Counts>& counts = counts_[partition];
    PartitionSurvey survey{.counted = counts.has_value(), .rows = counts ? counts->rows : 0};
    for (size_t kind = 0; kind < kGarbageKinds; ++kind) {
      survey.first_garbage[kind] = garbage_[kind].next_due(partition);
    }
    AppendSurvey(&reply, survey);
  }
  return reply;
}

void Census::KeepStaged(const std::vector<Staged>& staged) {
  recount_->changed.clear();
  for (const auto& [key, record] : staged) {
    if (PartitionOf(TokenOfKey(key)) == recount_->partition && key >= recount_->next) {
      recount_->changed.emplace(key, CensusRowOf(key, record));
    }
  }
}

Result<std::string> Census::Run(const CensusBegin& begin, const std::vector<Staged>& staged) {
  recount_.emplace(Recount{.partition = begin.partition});
  KeepStaged(staged);
  return std::string();
}

Result<std::string> Census::Run(const CensusFeed& feed, const std::vector<Staged>& staged) {
  if (!recount_) return Fail(Code::kBusy, "too much changed while the partition was counted");
  const auto add = [&](std::string_view key, const BucketTally::Row& row,
                       std::optional<WallTime> died_at) {
    const std::optional<size_t> bucket = BucketOf(key);
    recount_->counts.Replace(bucket, {}, row);
    Schedule(row, bucket, died_at);
    if (row.is_chunk) NoteLateChunk(key);
  };
  for (const ScannedRow& row : feed.rows) {
    if (!row.record || recount_->changed.contains(row.key)) continue;
    add(row.key, CensusRowOf(row.key, *row.record), row.died_at);
  }
  for (const auto& [key, row] : recount_->changed) {
    if (feed.next.empty() || key < feed.next) add(key, row, std::nullopt);
  }
  for (auto& [bucket, tally] : recount_->counts.tallies) tally.Expire(settings_.now);
  if (feed.next.empty()) {
    counts_[recount_->partition] = std::move(recount_->counts);
    recount_.reset();
  } else {
    recount_->next = feed.next;
    KeepStaged(staged);
  }
  return std::string();
}

Result<std::string> Census::Run(const GarbageTake& take, const std::vector<Staged>& staged) {
  for (const GarbageNote& note : take.notes) Schedule(note);
  if (!take.partition) return std::string();
  const uint32_t partition = *take.partition;
  std::vector<TokenSpan> spans;
  for (size_t kind = 0; kind < kGarbageKinds; ++kind) {
    garbage_[kind].Take(partition, take.since[kind], &spans);
  }
  for (const auto& [key, record] : staged) {
    if (PartitionOf(TokenOfKey(key)) != partition) continue;
    Schedule(CensusRowOf(key, record), BucketOf(key), std::nullopt);
  }
  NormalizeSpans(&spans);
  // Reading a few rows in between is cheaper than seeking past them.
  constexpr size_t kRowsPerSeek = 4;
  if (!spans.empty() && counts_[partition] &&
      kRowsPerSeek * spans.size() >= counts_[partition]->rows) {
    spans = {{spans.front().first, spans.back().last}};
  }
  return EncodeSpans(spans);
}

Result<std::string> Census::Run(const BucketCount& count, const std::vector<Staged>& /*staged*/) {
  const auto& buckets = settings_.buckets;
  const auto bucket = static_cast<size_t>(
      std::ranges::find(buckets, count.bucket, &CensusSettings::Bucket::name) - buckets.begin());
  std::string reply;
  for (uint32_t partition = 0; partition < counts_.size(); ++partition) {
    std::optional<Counts>& counts = counts_[partition];
    if (!counts || bucket == buckets.size()) {
      AppendCount(&reply, {.partition = partition, .counted = false});
      continue;
    }
    for (auto& [index, tally] : counts->tallies) {
      if (index != bucket) continue;
      tally.Expire(count.now);
      if (tally.totals().bytes == 0) continue;
      AppendCount(&reply, {.partition = partition,
                           .counted = true,
                           .totals = tally.totals(),
                           .rows = counts->rows,
                           .sample = tally.Sample(count.random)});
    }
  }
  return reply;
}

}  // namespace eddy::storage
