#include "tests/simulator/redis/connection_faults.h"

namespace eddy::sim {

void ConnectionFaults::Take(wire::ClientRequest request, Done done) {
  if (!request.is_background && random_.Chance(1, 16)) {
    // The node takes a conflict for the command's own error, and the client for a refusal.
    const Code code = bug_ == PlantedBug::kRefusalStopsNothing ? Code::kConflict : Code::kBusy;
    delayed_.emplace_back([told = std::move(done), code]() mutable {
      told({.error = Error{code, "nothing done: it waited too long"}});
    });
    return;
  }
  const bool is_delayed = random_.Chance(1, 4);
  if (bug_ == PlantedBug::kLateReadTrusted && !request.IsWrite() && request.connection != 0) {
    done = HideOvertaking(request.connection, is_delayed, std::move(done));
  }
  if (!is_delayed) return submit_(std::move(request), std::move(done));
  delayed_.emplace_back([this, late = std::move(request), told = std::move(done)]() mutable {
    submit_(std::move(late), std::move(told));
  });
}

ConnectionFaults::Done ConnectionFaults::HideOvertaking(uint64_t connection, bool is_delayed,
                                                        Done done) {
  const bool is_first = is_delayed && early_replies_.try_emplace(connection).second;
  return [this, connection, is_first, told = std::move(done)](wire::ClientReply&& reply) mutable {
    if (is_first) {
      auto early = early_replies_.extract(connection);
      told(std::move(reply));
      for (Action& answer : early.mapped()) answer();
    } else if (early_replies_.contains(connection)) {
      early_replies_[connection].emplace_back(
          [later = std::move(told), kept = std::move(reply)]() mutable { later(std::move(kept)); });
    } else {
      told(std::move(reply));
    }
  };
}

void ConnectionFaults::Tick() {
  for (Action& action : std::exchange(delayed_, {})) {
    random_.Chance(1, 2) ? action() : delayed_.push_back(std::move(action));
  }
}

}  // namespace eddy::sim
