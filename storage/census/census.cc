#include "storage/census/census.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/prefetch.h"
#include "base/text/short_less.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/scan.h"

namespace eddy::storage {

namespace {

// Until the settings arrive.
constexpr size_t kFirstScheduleEntries = 16 * 1024;

BucketTally::Row CensusRowOf(std::string_view key, std::string_view record) {
  // Like a chunk, an index entry takes space but is no key.
  const bool is_chunk = !ChunkIn(key).empty() || IsEntryRecord(key);
  return {.token = TokenOfKey(key),
          .is_chunk = is_chunk,
          .bytes = record.empty() ? 0 : key.size() + record.size(),
          .lifetime = LifetimeOf(record, is_chunk)};
}

std::optional<size_t> IndexOfBucket(const std::vector<CensusSettings::Bucket>& buckets,
                                    std::string_view name) {
  // Usually the first, which is Redis's database 0.
  if (!buckets.empty() && buckets.front().name == name) return 0;
  const auto found =
      std::ranges::lower_bound(buckets, name, ShortLess(), &CensusSettings::Bucket::name);
  if (found == buckets.end() || found->name != name) return std::nullopt;
  return static_cast<size_t>(found - buckets.begin());
}

}  // namespace

Census::Census(unsigned partition_bits, size_t changes_max)
    : partition_bits_(partition_bits),
      changes_max_(changes_max),
      counts_(size_t{1} << partition_bits),
      garbage_(kGarbageKinds, TokenSchedule(counts_.size(), kFirstScheduleEntries)) {}

uint32_t Census::PartitionOf(uint64_t token) const {
  return partition_bits_ == 0 ? 0 : static_cast<uint32_t>(token >> (64 - partition_bits_));
}

std::optional<size_t> Census::BucketOf(std::string_view key) const {
  return IndexOfBucket(settings_.buckets, BucketIn(key));
}

size_t Census::UncountedBitOf(std::string_view bucket) { return Hash64(bucket) % kUncountedBits; }

void Census::Count(PartitionCounts* counts, std::string_view key, std::optional<size_t> bucket,
                   const BucketTally::Row& before, const BucketTally::Row& after) {
  const bool is_cache = bucket && settings_.buckets[*bucket].is_cache;
  if (!bucket && before.bytes == 0) uncounted_.set(UncountedBitOf(BucketIn(key)));
  if (before.bytes == 0 && IsDropped(key)) may_have_dropped_rows_ = true;
  if (is_cache && after.bytes > before.bytes) has_grown_[*bucket] = true;
  const size_t room = settings_.list_bytes_max - std::min(list_bytes_, settings_.list_bytes_max);
  list_bytes_ -= counts->list_bytes();
  counts->Apply({key, bucket, is_cache, before, after}, room);
  list_bytes_ += counts->list_bytes();
  const BucketDirectory& directory = counts->directory();
  if (!directory.lists_all() && before.bytes == 0 && !directory.Lists(BucketIn(key))) {
    NoteUnlisted(BucketIn(key));
  }
}

void Census::NoteUnlisted(std::string_view bucket) {
  constexpr size_t kNodeBytes = 80;
  if (unlisted_bytes_ > kUnlistedBytesMax || unlisted_.contains(bucket)) return;
  unlisted_.emplace(bucket);
  unlisted_bytes_ += kNodeBytes + bucket.size();
  if (unlisted_bytes_ > kUnlistedBytesMax) unlisted_.clear();
}

bool Census::MayBeUnlisted(const BucketFilter& matches) const {
  return unlisted_bytes_ > kUnlistedBytesMax || std::ranges::any_of(unlisted_, std::cref(matches));
}

std::optional<std::vector<TokenSpan>> Census::SpansWhere(const BucketFilter& matches,
                                                         TokenSpan within) const {
  const uint32_t partition = PartitionOf(within.first);
  if (!counts_[partition] || PartitionOf(within.last) != partition) return std::nullopt;
  const BucketDirectory& directory = counts_[partition]->directory();
  if (!directory.lists_all() && MayBeUnlisted(matches)) return std::nullopt;
  return directory.SpansWhere(matches, within);
}

std::vector<TokenSpan> Census::AllSpansWhere(const BucketFilter& matches,
                                             bool skips_tombstones) const {
  const bool may_be_unlisted = MayBeUnlisted(matches);
  std::vector<TokenSpan> all;
  for (size_t partition = 0; partition < counts_.size(); ++partition) {
    const TokenSpan whole = SpanOfPartition(partition, partition_bits_);
    std::optional<std::vector<TokenSpan>> spans;
    if (counts_[partition] && (counts_[partition]->directory().lists_all() || !may_be_unlisted)) {
      const BucketDirectory& directory = counts_[partition]->directory();
      const auto is_wanted = [&](std::string_view bucket) {
        return matches(bucket) && !(skips_tombstones && directory.HasOnlyTombstones(bucket));
      };
      spans = directory.SpansWhere(is_wanted, whole);
    }
    if (spans) {
      all.insert(all.end(), spans->begin(), spans->end());
    } else if (!all.empty() && all.back().last + 1 == whole.first) {
      all.back().last = whole.last;
    } else {
      all.push_back(whole);
    }
  }
  return all;
}

std::vector<bool> Census::PartitionsWith(const BucketFilter& matches) const {
  std::vector<bool> partitions(counts_.size());
  for (const TokenSpan& span : AllSpansWhere(matches, /*skips_tombstones=*/false)) {
    std::fill(partitions.begin() + PartitionOf(span.first),
              partitions.begin() + PartitionOf(span.last) + 1, true);
  }
  return partitions;
}

bool Census::IsInCache(std::string_view key) const {
  const std::optional<size_t> bucket = BucketOf(key);
  return bucket && settings_.buckets[*bucket].is_cache;
}

bool Census::IsDropped(std::string_view key) const { return IsDroppedBucket(BucketIn(key)); }

bool Census::IsDroppedBucket(std::string_view name) const {
  if (settings_.dropped.next_id == settings_.dropped.live.size() + 1) return false;
  const auto bucket = OrderedBucket::Parse(name);
  return bucket && settings_.dropped.Contains(bucket->id);
}

std::optional<std::vector<TokenSpan>> Census::SpansOf(std::string_view bucket, TokenSpan within,
                                                      bool skips_tombstones) const {
  const uint32_t partition = PartitionOf(within.first);
  if (!counts_[partition] || PartitionOf(within.last) != partition) return std::nullopt;
  const BucketDirectory& directory = counts_[partition]->directory();
  return skips_tombstones ? directory.LiveSpansOf(bucket, within)
                          : directory.SpansOf(bucket, within);
}

void Census::Fetch(std::span<const std::string_view> keys) const {
  for (const std::string_view key : keys) {
    const std::optional<PartitionCounts>& counts = counts_[PartitionOf(TokenOfKey(key))];
    if (!counts || counts->tallies().empty()) continue;
    Prefetch(counts->tallies().data(), sizeof(PartitionCounts::Tally));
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
  if (counts_[partition]) Count(&*counts_[partition], key, bucket, old, row);
  if (recount_ && recount_->partition == partition) {
    if (recount_->cursor.HasPassed(key)) {
      Count(&recount_->counts, key, bucket, old, row);
    } else {
      recount_->cursor.NoteChange(key, row);
    }
  }
  // A cache has a tombstone for each write, and each replica would look for it once more.
  if (after.empty() && !row.is_chunk && bucket && settings_.buckets[*bucket].is_cache) {
    garbage_[static_cast<size_t>(Garbage::kCacheTombstone)].Cancel(partition, row.token);
  }
  if (row.lifetime.trim_at < old.lifetime.trim_at) Schedule(key, row, bucket, std::nullopt);
  const WallTime garbage_at = row.lifetime.garbage_at;
  if (after.empty() || garbage_at == Lifetime::kNever) return std::nullopt;
  // The visit for the earlier expiry finds the later one.
  const WallTime scheduled = old.lifetime.garbage_at;
  if (scheduled != Lifetime::kEnded && scheduled <= garbage_at) return std::nullopt;
  Schedule(key, row, bucket, settings_.died_at);
  return garbage_at == Lifetime::kEnded ? settings_.died_at : std::nullopt;
}

void Census::Schedule(std::string_view key, const BucketTally::Row& row,
                      std::optional<size_t> bucket, std::optional<WallTime> died_at) {
  if (row.lifetime.trim_at != Lifetime::kNever) {
    Schedule({.token = row.token, .kind = Garbage::kCacheExpired, .since = row.lifetime.trim_at});
  }
  const WallTime garbage_at = row.lifetime.garbage_at;
  if (row.bytes == 0 || garbage_at == Lifetime::kNever) return;
  const bool expires = garbage_at != Lifetime::kEnded;
  const WallTime now = settings_.died_at.value_or(settings_.now);
  const bool goes_soon = (bucket && settings_.buckets[*bucket].is_cache) ||
                         IsOrderedBucket(BucketIn(key)) || IsEntryRecord(key) ||
                         (bucket && settings_.buckets[*bucket].has_log && expires && !row.is_chunk);
  Schedule({.token = row.token,
            .kind = GarbageOf(expires, goes_soon),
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

void Census::FollowBuckets(const std::vector<CensusSettings::Bucket>& buckets) {
  const std::vector<CensusSettings::Bucket>& before = settings_.buckets;
  const auto for_each_partition = [this](const auto& visit) {
    for (std::optional<PartitionCounts>& counts : counts_) {
      if (counts) visit(*counts);
    }
    if (recount_) visit(recount_->counts);
  };
  std::vector<std::optional<size_t>> index_of;
  std::vector<bool> has_grown(buckets.size());
  for (size_t was = 0; was < before.size(); ++was) {
    const std::optional<size_t> is =
        index_of.emplace_back(IndexOfBucket(buckets, before[was].name));
    if (is) has_grown[*is] = has_grown_[was];
    if (!is) uncounted_.set(UncountedBitOf(before[was].name));
  }
  has_grown_ = std::move(has_grown);
  for_each_partition(
      [&](PartitionCounts& counts) { counts.Renumber([&](size_t was) { return index_of[was]; }); });
  for (size_t is = 0; is < buckets.size(); ++is) {
    const std::optional<size_t> was = IndexOfBucket(before, buckets[is].name);
    if (!was && uncounted_.test(UncountedBitOf(buckets[is].name))) {
      const std::vector<bool> has_rows =
          PartitionsWith([&](std::string_view bucket) { return bucket == buckets[is].name; });
      for (size_t partition = 0; partition < counts_.size(); ++partition) {
        if (counts_[partition] && has_rows[partition]) counts_[partition]->AddIncomplete(is);
      }
      if (recount_ && has_rows[recount_->partition]) recount_->counts.AddIncomplete(is);
    } else if (was && before[*was].is_cache != buckets[is].is_cache) {
      for_each_partition(
          [&](PartitionCounts& counts) { counts.SetListsKeys(is, buckets[is].is_cache); });
    }
  }
}

Result<std::string> Census::Run(const CensusSettings& settings,
                                const std::vector<Staged>& /*staged*/) {
  // A clock that was ahead has dropped keys from the tallies that have not expired.
  if (settings.now + std::chrono::minutes(1) < settings_.now) ForgetAll();
  if (settings.buckets != settings_.buckets) FollowBuckets(settings.buckets);
  may_have_dropped_rows_ |= settings.dropped != settings_.dropped;
  settings_ = settings;
  for (TokenSchedule& schedule : garbage_) schedule.set_entries_max(settings.schedule_entries_max);
  // That only frees memory, because a count expires what it reads. So it can be spread over time.
  constexpr size_t kExpiredParts = 16;
  for (size_t i = 0; i <= counts_.size() / kExpiredParts; ++i) {
    std::optional<PartitionCounts>& counts = counts_[next_to_expire_++ % counts_.size()];
    if (counts) counts->Expire(settings.now);
  }
  list_bytes_ = recount_ ? recount_->counts.list_bytes() : 0;
  for (const std::optional<PartitionCounts>& counts : counts_) {
    if (counts) list_bytes_ += counts->list_bytes();
  }
  return Survey();
}

std::string Census::Survey() {
  std::string reply;
  const bool looks_for_dropped = std::exchange(may_have_dropped_rows_, false);
  for (uint32_t partition = 0; partition < counts_.size(); ++partition) {
    const std::optional<PartitionCounts>& counts = counts_[partition];
    PartitionSurvey survey{.counted = counts.has_value(),
                           .outdated = counts && counts->is_outdated(),
                           .rows = counts ? counts->rows() : 0,
                           .bytes = counts ? counts->bytes() : 0,
                           .tombstone_bytes = counts ? counts->tombstone_bytes() : 0};
    for (size_t kind = 0; kind < kGarbageKinds; ++kind) {
      survey.first_garbage[kind] = garbage_[kind].next_due(partition);
    }
    if (looks_for_dropped && counts) survey.dropped = counts->directory().Among(settings_.dropped);
    may_have_dropped_rows_ |= !survey.dropped.empty();
    AppendSurvey(&reply, survey);
  }
  return reply;
}

void Census::KeepStaged(const std::vector<Staged>& staged) {
  for (const auto& [key, record] : staged) {
    if (PartitionOf(TokenOfKey(key)) == recount_->partition) {
      recount_->cursor.NoteChange(key, CensusRowOf(key, record));
    }
  }
}

Result<std::string> Census::Run(const CensusBegin& begin, const std::vector<Staged>& staged) {
  recount_.emplace(
      Recount{.partition = begin.partition, .cursor = ScanCursor<BucketTally::Row>(changes_max_)});
  KeepStaged(staged);
  return std::string();
}

Result<std::string> Census::Run(const CensusFeed& feed, const std::vector<Staged>& staged) {
  if (!recount_) return Fail(Code::kBusy, "corruption or a failed write has interrupted the count");
  const auto add = [&](std::string_view key, const BucketTally::Row& row,
                       std::optional<WallTime> died_at = {}) {
    const std::optional<size_t> bucket = BucketOf(key);
    Count(&recount_->counts, key, bucket, {}, row);
    Schedule(key, row, bucket, died_at);
    if (!ChunkIn(key).empty()) NoteLateChunk(key);
  };
  for (const ScannedRow& row : feed.rows) {
    if (!row.record) recount_->counts.directory().NoteUnreadableRow();
    if (!row.record || !recount_->cursor.Accepts(row.key)) continue;
    add(row.key, CensusRowOf(row.key, *row.record), row.died_at);
  }
  std::string cut = recount_->cursor.Advance(feed.next, add);
  list_bytes_ -= recount_->counts.list_bytes();
  recount_->counts.Expire(settings_.now);
  list_bytes_ += recount_->counts.list_bytes();
  if (feed.next.empty() && cut.empty()) {
    if (const auto& former = counts_[recount_->partition]) list_bytes_ -= former->list_bytes();
    may_have_dropped_rows_ |= !recount_->counts.directory().Among(settings_.dropped).empty();
    counts_[recount_->partition] = std::move(recount_->counts);
    recount_.reset();
  } else {
    KeepStaged(staged);
  }
  return cut;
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
    Schedule(key, CensusRowOf(key, record), BucketOf(key), std::nullopt);
  }
  NormalizeSpans(&spans);
  // Reading a few rows in between is cheaper than seeking past them.
  constexpr size_t kRowsPerSeek = 4;
  if (!spans.empty() && counts_[partition] &&
      kRowsPerSeek * spans.size() >= counts_[partition]->rows()) {
    spans = {{spans.front().first, spans.back().last}};
  }
  return EncodeSpans(spans);
}

std::string Census::CountOfTable(std::string_view bucket) const {
  std::string reply;
  for (uint32_t partition = 0; partition < counts_.size(); ++partition) {
    const std::optional<PartitionCounts>& counts = counts_[partition];
    const KeyTotals totals = counts ? counts->directory().TotalsOfTable(bucket) : KeyTotals();
    if (counts && totals.keys == 0) continue;
    AppendCount(&reply, {.partition = partition, .counted = counts.has_value(), .totals = totals});
  }
  return reply;
}

Result<std::string> Census::Run(const BucketCount& count, const std::vector<Staged>& /*staged*/) {
  if (IsOrderedBucket(count.bucket)) return CountOfTable(count.bucket);
  const std::optional<size_t> bucket = IndexOfBucket(settings_.buckets, count.bucket);
  std::string reply;
  for (uint32_t partition = 0; partition < counts_.size(); ++partition) {
    std::optional<PartitionCounts>& counts = counts_[partition];
    PartitionCounts::Tally* const tally = counts && bucket ? counts->Find(*bucket) : nullptr;
    if (!counts || !bucket || (tally != nullptr && !tally->is_complete)) {
      AppendCount(&reply, {.partition = partition, .counted = false});
      continue;
    }
    if (tally == nullptr) continue;
    tally->sums.Expire(count.now);
    if (tally->sums.totals().bytes == 0) continue;
    AppendCount(&reply, {.partition = partition,
                         .counted = true,
                         .totals = tally->sums.totals(),
                         .rows = counts->rows(),
                         .sample = tally->sums.Sample(count.random)});
  }
  return reply;
}

Result<std::string> Census::Run(const ListedKeysRead& read, const std::vector<Staged>& /*staged*/) {
  const std::optional<size_t> bucket = IndexOfBucket(settings_.buckets, read.bucket);
  ListedKeys listed{.keys = {}, .next = read.wanted.from};
  LiveKeys::Wanted wanted = read.wanted;
  for (const uint32_t partition : read.partitions) {
    std::optional<PartitionCounts>& counts = counts_[partition];
    PartitionCounts::Tally* const tally = counts && bucket ? counts->Find(*bucket) : nullptr;
    listed.has_no_list = tally == nullptr || !tally->keys;
    if (listed.has_no_list) break;
    const size_t size = tally->keys->size();
    const std::optional<uint64_t> next = tally->keys->Read(wanted, &listed.keys);
    wanted.from = listed.next = next.value_or(0);
    if (next) break;
    ++listed.partitions_ended;
    if (size >= wanted.keys_max) break;
    wanted.keys_max -= size;
  }
  return EncodeListedKeys(listed);
}

Result<std::string> Census::Run(const GrownCachesTake& /*take*/,
                                const std::vector<Staged>& /*staged*/) {
  std::string names;
  for (size_t bucket = 0; bucket < has_grown_.size(); ++bucket) {
    if (has_grown_[bucket]) AppendBytes(&names, settings_.buckets[bucket].name);
    has_grown_[bucket] = false;
  }
  return names;
}

}  // namespace eddy::storage
