// Points in time as operators type and read them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/time.h"

namespace eddy::tools {

// Returns Unix seconds, and drops any fraction. Accepts these forms, and no other order of fields:
//
//   2026-03-01T10:41:55Z, 2026-03-01 11:41+01:00, 20260301T104155.000Z, 2026-03-01 10:41:55 UTC
//   10:41 (the latest in the past), today 9:41:55, yesterday 10:41 UTC+2
//   1772361715, @1772361715, and milliseconds, microseconds or nanoseconds
//   10m ago, 1h30m ago, 1.5 hours ago, -10m
//   Sun Mar  1 11:41:55 AM CET 2026, [01/Mar/2026:10:41:55 +0000], Mar 1 10:41:55 (the latest)
//   2026-03-01 (its first second)
//
// A time without an offset is local, as in ISO 8601, so the caller should show the result. A
// local time that the clock skips or repeats is refused, like any other ambiguous one.
[[nodiscard]] Result<uint64_t> ParseTypedTime(std::string_view text, WallTime now);

// "2026-03-01T10:41:55Z"
std::string FormatUnixSecond(uint64_t second);
uint64_t UnixSecondOf(WallTime time);

}  // namespace eddy::tools
