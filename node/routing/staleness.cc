#include "node/routing/staleness.h"

#include <algorithm>

namespace eddy::node {

namespace {

// C(m, r) / C(n, r), of Staleness::kWhole. Requires r <= n.
uint64_t AllAmong(uint64_t m, uint64_t n, uint64_t r) {
  if (m < r) return 0;
  uint64_t share = Staleness::kWhole;
  for (uint64_t i = 0; i < r; ++i) share = share * (m - i) / (n - i);
  return share;
}

}  // namespace

Staleness::Bucket* Staleness::Seek(std::string_view name) {
  const auto found = buckets_.find(name);
  if (found == buckets_.end() && buckets_.size() == kBucketsMax) return nullptr;
  last_ = found != buckets_.end() ? found : buckets_.try_emplace(std::string(name)).first;
  return &last_->second;
}

std::optional<uint32_t> Staleness::Bucket::Predicted(uint8_t r, size_t moment) const {
  uint64_t sum = 0;
  uint64_t count = 0;
  for (const Write& write : writes_.values()) {
    if (write.owners < r) continue;
    const uint64_t lack = write.owners - std::min(write.owners, write.have[moment]);
    sum += AllAmong(lack, write.owners, r);
    ++count;
  }
  if (count < kLeast) return std::nullopt;
  return static_cast<uint32_t>(sum / count);
}

std::optional<uint32_t> Staleness::Bucket::Observed() const {
  const auto& reads = reads_.values();
  if (reads.size() < kLeast) return std::nullopt;
  const auto stale = static_cast<uint64_t>(std::ranges::count(reads, true, &Read::stale));
  return static_cast<uint32_t>(stale * kWhole / reads.size());
}

Duration Staleness::Bucket::behind_max() const {
  Duration most{};
  for (const Read& read : reads_.values()) most = std::max(most, read.behind);
  return most;
}

uint8_t Staleness::Bucket::owners() const {
  uint8_t most = 0;
  for (const Write& write : writes_.values()) most = std::max(most, write.owners);
  return most;
}

}  // namespace eddy::node
