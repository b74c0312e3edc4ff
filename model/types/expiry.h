// Expiry as commands give it: a number of seconds or milliseconds, from now or since 1970. Kept as
// the moment itself, which travels with the value, so that replicas agree on it.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace eddy::types {

struct ExpiryUnit {
  bool seconds = true;
  bool absolute = false;

  friend bool operator==(const ExpiryUnit&, const ExpiryUnit&) = default;
};

// The unit that the words EX, PX, EXAT and PXAT name.
std::optional<ExpiryUnit> ExpiryUnitOf(std::string_view word);

enum class ExpirySign { kPositive, kAny };

// The moment, or the text of the error as Redis gives it: for what is no number, what is not
// positive where it must be, and what overflows. `command`: for that text.
[[nodiscard]] std::expected<WallTime, std::string> ReadExpiry(std::string_view command,
                                                              std::string_view number,
                                                              ExpiryUnit unit, ExpirySign sign,
                                                              WallTime now);

}  // namespace eddy::types
