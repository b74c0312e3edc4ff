// How fresh the reads of a bucket are to be, "99.9% @ 10ms": so many of those that begin so long
// after the answer to a write show it. A value.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace eddy::node {

struct StalenessTarget {
  // Of a thousand reads; nodes remember no more than that (node/routing/staleness.h).
  uint16_t fresh = 0;
  std::chrono::milliseconds after{0};

  // nullopt: no such text, or a share that is not 50 to 99.9 %, in tenths.
  static std::optional<StalenessTarget> Parse(std::string_view text);
  std::string ToText() const;

  friend bool operator==(const StalenessTarget&, const StalenessTarget&) = default;
};

}  // namespace eddy::node
