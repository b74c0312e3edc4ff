#include "storage/census/bucket_tally.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <functional>

namespace eddy::storage {

namespace {

WallTime RoundedExpiry(const Lifetime& lifetime) {
  const int64_t expiry_ms = lifetime.visible_until.time_since_epoch().count();
  if (expiry_ms == 0 || expiry_ms > INT64_MAX / 2) return lifetime.visible_until;
  const int64_t ttl_ms = (lifetime.visible_until - lifetime.written_at).count();
  const auto step_ms = static_cast<int64_t>(
      std::bit_floor(static_cast<uint64_t>(std::max<int64_t>(ttl_ms / 128, 1))));
  return WallTime(std::chrono::milliseconds((expiry_ms + step_ms - 1) / step_ms * step_ms));
}

KeyTotals TotalsOfRow(const BucketTally::Row& row) {
  if (row.is_chunk) return {.bytes = row.bytes};
  return {.keys = 1,
          .expiring_keys = row.lifetime.visible_until == Lifetime::kNever ? 0U : 1U,
          .bytes = row.bytes,
          .signature = row.token};
}

}  // namespace

KeyTotals& KeyTotals::operator+=(const KeyTotals& more) {
  keys += more.keys;
  expiring_keys += more.expiring_keys;
  bytes += more.bytes;
  signature += more.signature;
  return *this;
}

KeyTotals& KeyTotals::operator-=(const KeyTotals& less) {
  keys -= std::min(keys, less.keys);
  expiring_keys -= std::min(expiring_keys, less.expiring_keys);
  bytes -= std::min(bytes, less.bytes);
  signature -= less.signature;
  return *this;
}

void BucketTally::Replace(const Row& before, const Row& after) {
  if (before.lifetime.visible_until == Lifetime::kNever &&
      after.lifetime.visible_until == Lifetime::kNever) {
    totals_.bytes += after.bytes - std::min<uint64_t>(totals_.bytes, before.bytes);
    return;
  }
  Remove(before);
  Add(after);
}

void BucketTally::Add(const Row& row) {
  const WallTime until = RoundedExpiry(row.lifetime);
  if (until <= expired_until_) return;
  totals_ += TotalsOfRow(row);
  if (!row.is_chunk) AddSample({row.token, row.lifetime.visible_until});
  if (until == Lifetime::kNever) return;
  auto slot = std::ranges::lower_bound(expiring_, until, {}, &Expiring::at);
  if (slot == expiring_.end() || slot->at != until) slot = expiring_.insert(slot, {until, {}});
  slot->totals += TotalsOfRow(row);
}

void BucketTally::Remove(const Row& row) {
  const WallTime until = RoundedExpiry(row.lifetime);
  if (until <= expired_until_) return;
  totals_ -= TotalsOfRow(row);
  if (!row.is_chunk) {
    std::erase_if(samples_, [&](const LiveKey& key) { return key.token == row.token; });
  }
  const auto slot = std::ranges::lower_bound(expiring_, until, {}, &Expiring::at);
  if (slot == expiring_.end() || slot->at != until) return;
  slot->totals -= TotalsOfRow(row);
  if (slot->totals.bytes == 0) expiring_.erase(slot);
}

void BucketTally::AddSample(const LiveKey& key) {
  if (samples_.size() == kSamplesMax) {
    if (key.until <= samples_.back().until) return;
    samples_.pop_back();
  }
  samples_.insert(std::ranges::upper_bound(samples_, key.until, std::greater(), &LiveKey::until),
                  key);
}

void BucketTally::Expire(WallTime now) {
  expired_until_ = std::max(expired_until_, now);
  auto live = expiring_.begin();
  for (; live != expiring_.end() && live->at <= now; ++live) totals_ -= live->totals;
  expiring_.erase(expiring_.begin(), live);
  while (!samples_.empty() && samples_.back().until <= now) samples_.pop_back();
}

std::optional<uint64_t> BucketTally::Sample(uint64_t random) const {
  if (samples_.empty()) return std::nullopt;
  return samples_[random % samples_.size()].token;
}

}  // namespace eddy::storage
