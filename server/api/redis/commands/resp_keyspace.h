// How many keys each database has, over the whole cluster, for INFO: programs ask it every second,
// and counting asks all members. So it is counted anew only now and then, while somebody asks. Loop
// thread only.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "node/routing/bucket.h"
#include "server/api/front.h"
#include "server/api/redis/commands/resp_walk.h"

namespace eddy::server {

class RespKeyspace {
 public:
  // By database; nullopt where it could not be counted.
  using Counts =
      std::array<std::optional<RespKeyCount>, node::BucketTable::kStandaloneDatabase + 1>;
  using Told = std::move_only_function<void(const Counts& counts)>;

  // Counting takes this part of the time at most: one in so many.
  static constexpr int kPartOfTime = 20;
  static constexpr std::chrono::seconds kPeriodMin = std::chrono::seconds(1);

  // `told` is called once, perhaps from inside: with what was counted last, or, where that is not
  // fresh and `wants_fresh`, or there is nothing yet, with what is counted now.
  void Tell(Front* front, bool wants_fresh, Told told);

 private:
  // Outlives this object in the counts under way.
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace eddy::server
