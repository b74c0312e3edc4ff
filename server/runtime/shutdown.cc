#include "server/runtime/shutdown.h"

#include "base/check.h"

namespace eddy::server {

void Shutdown::Begin(MonotonicTime now, Then then) {
  CHECK(serving());
  stage_ = Stage::kDraining;
  stage_since_ = handed_over_at_ = now;
  then_ = then;
}

bool Shutdown::Advance(MonotonicTime now, const Progress& progress) {
  const Duration elapsed = now - stage_since_;
  if (progress.hands_over) handed_over_at_ = now;
  const bool is_idle =
      progress.requests_ended || (progress.requests_answered && elapsed > kStragglersMax);
  const Duration drain_max = progress.requests_answered ? kDrainMax : kAnswersMax;
  const bool drained = (is_idle && now >= handed_over_at_ + kLinger) || elapsed > drain_max;
  const bool left = (progress.clients_gone && progress.store_idle) || elapsed > kLeaveMax;
  if (stage_ == Stage::kDraining && drained) {
    stage_ = Stage::kLeaving;
  } else if (stage_ == Stage::kLeaving && left) {
    stage_ = Stage::kClosed;
  } else {
    return false;
  }
  stage_since_ = now;
  return true;
}

}  // namespace eddy::server
