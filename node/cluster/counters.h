// What is counted of the cluster as a whole. A list, so that every counter has one stable name and
// shows wherever counters are shown; where a node counts the like, it has the same name there.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/counters.h"

namespace eddy::cluster {

enum class Count : uint8_t {
  kClustersFounded,
  kLayoutBallots,
  kLayoutsChosen,
  kLayoutsForced,
  kLayoutsRefused,
  kSettingsChosen,
  kClocksFarOff,
  kRefusedBusy,
  kRefusedMalformed,
  kRefusedStranger,
  kStoreErrors,
  kPartitionStepsChosen,
};

inline constexpr std::array<std::string_view, 12> kCountNames = {
    "clusters_founded",  "layout_ballots",    "layouts_chosen", "layouts_forced",
    "layouts_refused",   "settings_chosen",   "clocks_far_off", "refused_busy",
    "refused_malformed", "refused_strangers", "store_errors",   "partition_steps_chosen",
};

using Counters = CounterArray<Count, kCountNames.size()>;

}  // namespace eddy::cluster
