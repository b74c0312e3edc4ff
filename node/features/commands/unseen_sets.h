// Which plain SETs a command may replace without having seen them (model/types/string_notes.h).
// Pure.
//
// A SET does not go to the key leader, so one can be in flight while a command reads the key. On a
// single server that SET would come second, so it has to win. A SET that is older than the command
// by more than a second, and still unseen, has failed or lies beyond a partition. It has to lose.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/hybrid_clock.h"
#include "node/cluster/view.h"
#include "node/origin.h"
#include "wire/releases.h"

namespace eddy::node {

// A node that is silent for longer counts as hung, and loses its keys.
inline constexpr std::chrono::milliseconds kSetInFlightMax{1'000};

// For types::EditTerms::outranks_before. It counts from the command's arrival, because a script may
// write long after its read, and by the slowest clock, because any node may have dated the SET.
inline Timestamp OutrankedBefore(const cluster::View& view, const Origin& command) {
  if (view.common_format < wire::kFormatOfExactTypes || !view.slowest_offset) return {};
  const auto arrival =
      std::chrono::floor<std::chrono::milliseconds>(command.since.time_since_epoch());
  const std::chrono::milliseconds before = arrival + *view.slowest_offset - kSetInFlightMax;
  return {before.count() > 0 ? static_cast<uint64_t>(before.count()) << 16U : 0};
}

}  // namespace eddy::node
