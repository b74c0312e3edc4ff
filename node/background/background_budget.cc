#include "node/background/background_budget.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

namespace {

Duration P99(const Histogram& requests) {
  return Duration(static_cast<int64_t>(requests.Quantile(9'900)));
}

}  // namespace

bool BackgroundBudget::Take(MonotonicTime now, size_t bytes) {
  const bool fits =
      items_in_flight_ == 0 || (items_in_flight_ < options_.items_in_flight_max &&
                                bytes_in_flight_ + bytes <= options_.bytes_in_flight_max);
  if (!fits) return false;
  if (options_.bytes_per_second > 0) {
    const auto rate = static_cast<int64_t>(Rate());
    const int64_t burst = rate * kBurst.count() / Duration::period::den;
    const Duration since = std::min<Duration>(now - credited_at_, kIdleMax);
    credit_ = std::min(burst, credit_ + rate * since.count() / Duration::period::den);
    credited_at_ = now;
    if (credit_ <= 0) return false;
    credit_ -= static_cast<int64_t>(bytes);
  }
  ++items_in_flight_;
  bytes_in_flight_ += bytes;
  Work();
  return true;
}

void BackgroundBudget::Work() {
  worked_ = true;
  if (std::exchange(surprises_, false)) share_ = std::min(share_, kShareFirst);
}

void BackgroundBudget::Return(size_t bytes, size_t used) {
  --items_in_flight_;
  bytes_in_flight_ -= bytes;
  if (options_.bytes_per_second > 0) credit_ += static_cast<int64_t>(bytes - std::min(used, bytes));
}

void BackgroundBudget::Tick(MonotonicTime now) {
  if (now - spared_at_ >= kSpareFor) {
    spared_at_ = now;
    spared_[1] = std::exchange(spared_[0], 0);
  }
  const Duration since = now - judged_at_;
  const bool enough = answered_.count() >= kRequestsMin || since >= kJudgeAfter;
  if (since >= kJudgeEvery && enough) Judge(now);
}

void BackgroundBudget::Judge(MonotonicTime now) {
  const auto steps = static_cast<uint64_t>((now - std::exchange(judged_at_, now)) / kJudgeEvery);
  const Histogram answered = std::exchange(answered_, {});
  const bool quiet = !std::exchange(worked_, items_in_flight_ > 0);
  surprises_ = quiet && answered.count() >= kRequestsMin;
  if (quiet && answered.count() > 0) {
    if (quiet_[0].count() >= kQuietRequestsMax) quiet_[1] = std::exchange(quiet_[0], {});
    quiet_[0].Join(answered);
    quiet_at_ = now;
  }
  share_ = P99(answered) > Bearable(now) ? std::max(kShareMin, share_ / 2)
                                         : std::min(kWhole, share_ + steps * kShareStep);
}

Duration BackgroundBudget::Bearable(MonotonicTime now) const {
  Histogram quiet = quiet_[0];
  quiet.Join(quiet_[1]);
  if (quiet.count() < kRequestsMin || now - quiet_at_ > kUsedToFor) {
    return options_.foreground_p99_max;
  }
  return std::min(options_.foreground_p99_max, std::max(kFelt, P99(quiet) * 3 / 2));
}

}  // namespace eddy::node
