#include "server/store/drop_passes.h"

#include <algorithm>
#include <utility>

#include "storage/records/key.h"

namespace eddy::server {

std::chrono::milliseconds DropPasses::Pause(MonotonicTime now, std::string_view bucket, Rate rate) {
  using std::chrono::milliseconds;
  std::erase_if(passes_, [&](const auto& each) { return each.second.IsAbandoned(now); });
  const uint64_t bytes_per_ms =
      rate.bytes_per_second * std::max(rate.percent, kPercentMin) / 100 / 1000;
  const Duration elapsed = now - std::exchange(paid_at_, now);
  if (passes_.empty() || bytes_per_ms == 0) {
    owed_bytes_ = 0;
  } else {
    // Some pass has asked within kAbandonedAfter, so the product cannot overflow.
    const auto elapsed_ms = static_cast<uint64_t>(elapsed / milliseconds(1));
    owed_bytes_ -= std::min(owed_bytes_, elapsed_ms * bytes_per_ms);
  }
  passes_[std::string(bucket)].asked_at = now;
  if (owed_bytes_ == 0) return milliseconds::zero();
  return std::min(kPauseMax, milliseconds(static_cast<int64_t>(owed_bytes_ / bytes_per_ms)));
}

void DropPasses::NotePage(std::string_view bucket, const wire::KeyListReply& page,
                          uint64_t bytes_scanned) {
  const auto pass = passes_.find(bucket);
  if (pass == passes_.end()) return;
  owed_bytes_ += bytes_scanned + page.keys.size() * kBytesPerKey;
  if (page.cursor.empty()) {
    passes_.erase(pass);
  } else if (page.cursor.size() >= sizeof(uint64_t)) {
    pass->second.token = storage::TokenOfKey(page.cursor);
  }
}

std::optional<uint64_t> DropPasses::Position(MonotonicTime now) const {
  std::optional<uint64_t> least;
  for (const auto& [bucket, pass] : passes_) {
    if (!pass.IsAbandoned(now)) least = std::min(least.value_or(UINT64_MAX), pass.token);
  }
  return least;
}

}  // namespace eddy::server
