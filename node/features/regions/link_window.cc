#include "node/features/regions/link_window.h"

#include <algorithm>

namespace eddy::node {

namespace {

constexpr size_t kWindowBytesMin = size_t{32} << 10;
constexpr size_t kWindowBytesFirst = size_t{256} << 10;
constexpr size_t kParcelBytesMax = size_t{256} << 10;
constexpr Duration kQuickestPeriod = std::chrono::seconds(30);
constexpr Duration kBurstTimeMax = std::chrono::milliseconds(40);
// Replies that are read together would show an unlimited rate.
constexpr Duration kBurstTimeMin = std::chrono::milliseconds(5);
// A receiver that pauses for a moment must not make the link look slower.
constexpr int kBestRateRoundTrips = 8;

}  // namespace

LinkWindow::LinkWindow(size_t bytes_max)
    : bytes_max_(bytes_max), bytes_(std::min(kWindowBytesFirst, bytes_max)) {}

size_t LinkWindow::parcel_bytes() const {
  return std::clamp(bytes_ / 8, kWindowBytesMin, kParcelBytesMax);
}

void LinkWindow::Forget() {
  quickest_ = {Duration::max(), Duration::max()};
  bytes_ = std::min(bytes_, kWindowBytesFirst);
  doubles_below_ = SIZE_MAX;
  at_best_rate_ = 0;
}

void LinkWindow::Answered(MonotonicTime now, MonotonicTime sent_at, size_t bytes,
                          size_t bytes_in_flight) {
  if (now >= period_ends_at_) {
    period_ends_at_ = now + kQuickestPeriod;
    quickest_ = {Duration::max(), quickest_[0]};
  }
  // So few bytes cause no queue, so a late reply means a longer route.
  if (bytes_ == kWindowBytesMin && bytes_in_flight <= 2 * kWindowBytesMin && sent_at >= shrunk_at_)
    Forget();
  const Duration took = now - sent_at;
  quickest_[0] = std::min(quickest_[0], took);
  const size_t at_rate = BytesAtRateOfReplies(now, bytes);
  if (took <= std::ranges::min(quickest_) + kQueueingMax) {
    if (is_full_) bytes_ += bytes / (bytes_ < doubles_below_ ? 1 : 8);
    if (is_full_) bytes_ = std::max(bytes_, doubles_below_ == SIZE_MAX ? at_rate : at_best_rate_);
  } else if (sent_at >= shrunk_at_) {
    // Once for all parcels that were in flight together.
    shrunk_at_ = now;
    bytes_ = std::clamp(at_best_rate_, bytes_ - bytes_ / 4, bytes_);
    doubles_below_ = bytes_;
  }
  bytes_ = std::min(std::max(bytes_, kWindowBytesMin), bytes_max_);
}

size_t LinkWindow::BytesAtRateOfReplies(MonotonicTime now, size_t bytes) {
  const Duration quickest = std::ranges::min(quickest_);
  const Duration took = std::max(now - burst_began_at_, kBurstTimeMin);
  // A long link gets some queue, which keeps it busy while the sender pauses.
  const Duration held_for = quickest + std::min(quickest / 4, kQueueingMax);
  burst_bytes_ += bytes;
  const size_t at_rate =
      burst_bytes_ * static_cast<size_t>(held_for.count()) / static_cast<size_t>(took.count());
  if (took < std::max(kBurstTimeMax, quickest / 4)) return at_rate;
  if (at_rate >= at_best_rate_ || now >= best_rate_until_) {
    at_best_rate_ = at_rate;
    best_rate_until_ = now + kBestRateRoundTrips * quickest;
  }
  burst_began_at_ = now;
  burst_bytes_ = 0;
  return 0;
}

}  // namespace eddy::node
