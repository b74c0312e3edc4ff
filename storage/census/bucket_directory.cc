#include "storage/census/bucket_directory.h"

#include <algorithm>

#include "base/hash.h"
#include "storage/damage.h"
#include "storage/records/key.h"
#include "storage/scan.h"

namespace eddy::storage {

namespace {

uint64_t SlotBitOf(uint64_t token) { return uint64_t{1} << (TokenRangeOf(token) % 64); }

}  // namespace

bool BucketDirectory::IsColocated(std::string_view bucket) {
  constexpr std::string_view kPrefix = "redis:";
  return bucket.starts_with(kPrefix) && bucket.size() <= kPrefix.size() + 2 &&
         bucket.find_first_not_of("0123456789", kPrefix.size()) == std::string_view::npos;
}

void BucketDirectory::CountLiveRow(std::string_view bucket, uint64_t token, bool is_live) {
  if (!IsColocated(bucket)) return;
  auto tokens = live_.find(bucket);
  if (tokens == live_.end()) tokens = live_.emplace(bucket, LiveTokens()).first;
  is_live ? tokens->second.Add(token) : tokens->second.Remove(token);
}

void BucketDirectory::Replace(std::string_view key, const BucketTally::Row& before,
                              const BucketTally::Row& after) {
  const bool is_table = IsOrderedKey(key);
  const bool was_there = before.bytes > 0;
  const bool is_there = after.bytes > 0;
  const bool was_live = was_there && !before.lifetime.is_tombstone;
  const bool is_live = is_there && !after.lifetime.is_tombstone;
  if (was_live != is_live) CountLiveRow(BucketIn(key), after.token, is_live);
  if (was_there == is_there && was_live == is_live && !(is_table && is_there)) return;
  const std::string_view name = BucketIn(key);
  const uint64_t hash = Hash64(name);
  auto bucket = std::ranges::lower_bound(buckets_, hash, {}, &Bucket::hash);
  if (bucket == buckets_.end() || bucket->hash != hash) {
    const bool has_room = buckets_.size() < kBucketsMax;
    // Once a row has been left out, a bucket that is not listed may have more.
    lists_all_ &= is_table || has_room;
    if (!is_table && !lists_all_) return;
    is_exact_ &= !was_there;
    if (was_there) return;
    bucket =
        buckets_.insert(bucket, {.hash = hash, .is_large = !has_room, .name = std::string(name)});
  }
  is_exact_ &= bucket->name == name;
  if (is_table && was_there && before.lifetime.visible_until == Lifetime::kNever) {
    bucket->items -= std::min<uint64_t>(bucket->items, 1);
    bucket->item_bytes -= std::min<uint64_t>(bucket->item_bytes, before.bytes);
  }
  if (is_table && is_there && after.lifetime.visible_until == Lifetime::kNever) {
    ++bucket->items;
    bucket->item_bytes += after.bytes;
  }
  if (!is_table && was_live) bucket->items -= std::min<uint64_t>(bucket->items, 1);
  if (!is_table && is_live) ++bucket->items;
  if (!was_there) AddRow(&*bucket, after.token);
  if (!is_there) RemoveRow(&*bucket, after.token);
  if (bucket->rows == 0) buckets_.erase(bucket);
}

void BucketDirectory::AddRow(Bucket* bucket, uint64_t token) {
  ++bucket->rows;
  bucket->slots |= SlotBitOf(token);
  if (bucket->is_large) return;
  auto place = std::ranges::lower_bound(bucket->places, token, {}, &Place::token);
  if (place != bucket->places.end() && place->token == token) {
    ++place->rows;
  } else if (bucket->places.size() < kTokensMax) {
    bucket->places.insert(place, {.token = token, .rows = 1});
  } else {
    bucket->is_large = true;
    bucket->places = std::vector<Place>();
  }
}

void BucketDirectory::RemoveRow(Bucket* bucket, uint64_t token) {
  --bucket->rows;
  if (bucket->is_large) return;
  const auto place = std::ranges::find(bucket->places, token, &Place::token);
  if (place == bucket->places.end()) {
    is_exact_ = false;
  } else if (--place->rows == 0) {
    bucket->places.erase(place);
  }
}

const BucketDirectory::Bucket* BucketDirectory::Find(std::string_view name) const {
  const uint64_t hash = Hash64(name);
  const auto bucket = std::ranges::lower_bound(buckets_, hash, {}, &Bucket::hash);
  return bucket != buckets_.end() && bucket->hash == hash ? &*bucket : nullptr;
}

std::optional<std::vector<TokenSpan>> BucketDirectory::SpansOf(std::string_view bucket,
                                                               TokenSpan within) const {
  const Bucket* const found = Find(bucket);
  if (is_exact_ && found != nullptr && found->is_large && IsOrderedBucket(bucket)) {
    std::vector<TokenSpan> shares = SpansOfTable(bucket, within);
    std::erase_if(shares, [&](const TokenSpan& share) {
      return (found->slots & SlotBitOf(share.first)) == 0;
    });
    return shares;
  }
  const bool is_known = found != nullptr ? !found->is_large : lists_all_ || IsOrderedBucket(bucket);
  if (!is_exact_ || !is_known) return std::nullopt;
  std::vector<TokenSpan> spans;
  if (found == nullptr) return spans;
  for (const auto& [token, rows] : found->places) {
    if (token >= within.first && token <= within.last) spans.push_back({token, token});
  }
  return spans;
}

std::optional<std::vector<TokenSpan>> BucketDirectory::LiveSpansOf(std::string_view bucket,
                                                                   TokenSpan within) const {
  if (!is_exact_) return std::nullopt;
  const auto tokens = live_.find(bucket);
  if (tokens == live_.end()) return std::vector<TokenSpan>();
  // Reading a few tombstones is cheaper than seeking past them. A few rows are always worth a seek
  // each, because other buckets in the partition may be large.
  constexpr uint64_t kRowsPerSeek = 4;
  constexpr uint64_t kFewRows = 256;
  const uint64_t live = tokens->second.rows();
  const Bucket* const all = Find(bucket);
  const bool is_sparse = live <= kFewRows || (all != nullptr && all->rows > kRowsPerSeek * live);
  return is_sparse ? tokens->second.Spans(within) : SpansOf(bucket, within);
}

std::optional<std::vector<TokenSpan>> BucketDirectory::SpansWhere(const BucketFilter& matches,
                                                                  TokenSpan within) const {
  if (!is_exact_) return std::nullopt;
  std::vector<TokenSpan> spans;
  for (const Bucket& bucket : buckets_) {
    if (!matches(bucket.name)) continue;
    const std::optional<std::vector<TokenSpan>> own = SpansOf(bucket.name, within);
    if (!own) return std::nullopt;
    spans.insert(spans.end(), own->begin(), own->end());
  }
  NormalizeSpans(&spans);
  return spans;
}

bool BucketDirectory::HasOnlyTombstones(std::string_view bucket) const {
  const Bucket* const found = Find(bucket);
  return is_exact_ && found != nullptr && found->items == 0 && !IsOrderedBucket(bucket);
}

KeyTotals BucketDirectory::TotalsOfTable(std::string_view bucket) const {
  const Bucket* const found = Find(bucket);
  if (found == nullptr) return {};
  return {.keys = found->items, .bytes = found->item_bytes, .signature = found->items};
}

std::vector<std::string> BucketDirectory::Among(const DroppedTables& dropped) const {
  constexpr size_t kNamesMax = 16;
  std::vector<std::string> names;
  for (const Bucket& bucket : buckets_) {
    const auto table = OrderedBucket::Parse(bucket.name);
    if (table && dropped.Contains(table->id)) names.push_back(bucket.name);
    if (names.size() == kNamesMax) break;
  }
  return names;
}

}  // namespace eddy::storage
