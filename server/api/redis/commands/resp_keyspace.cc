#include "server/api/redis/commands/resp_keyspace.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/api/redis/commands/resp_walk.h"

namespace eddy::server {

struct RespKeyspace::State {
  std::optional<Counts> counts;
  MonotonicTime fresh_until;
  // While it is counted:
  size_t left = 0;
  MonotonicTime since;
  Counts counting;
  std::vector<Told> waiting;

  void End(MonotonicTime now) {
    counts = counting;
    fresh_until = now + std::max<Duration>(kPeriodMin, kPartOfTime * (now - since));
    for (Told& told : std::exchange(waiting, {})) told(*counts);
  }
};

void RespKeyspace::Tell(Front* front, bool wants_fresh, Told told) {
  if (state_ == nullptr) state_ = std::make_shared<State>();
  const MonotonicTime now = front->now().monotonic;
  const bool is_fresh = state_->counts && now < state_->fresh_until;
  if (is_fresh || (state_->counts && !wants_fresh)) {
    told(*state_->counts);
  } else {
    state_->waiting.push_back(std::move(told));
  }
  if (is_fresh || state_->left > 0) return;
  state_->left = state_->counting.size();
  state_->since = now;
  for (uint32_t database = 0; database < state_->counting.size(); ++database) {
    RespCountKeys(front, database, [=, state = state_](std::optional<RespKeyCount> count) {
      // After a failure, the previous count is nearer to the truth than none.
      if (count) state->counting[database] = count;
      if (--state->left == 0) state->End(front->now().monotonic);
    });
  }
}

}  // namespace eddy::server
