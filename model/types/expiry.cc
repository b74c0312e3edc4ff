#include "model/types/expiry.h"

#include <fmt/format.h>

#include "base/text/text.h"
#include "model/record/record.h"
#include "model/types/run.h"
#include "model/types/structures/number.h"

namespace eddy::types {

std::optional<ExpiryUnit> ExpiryUnitOf(std::string_view word) {
  if (WordIs(word, "EX")) return ExpiryUnit{.seconds = true, .absolute = false};
  if (WordIs(word, "PX")) return ExpiryUnit{.seconds = false, .absolute = false};
  if (WordIs(word, "EXAT")) return ExpiryUnit{.seconds = true, .absolute = true};
  if (WordIs(word, "PXAT")) return ExpiryUnit{.seconds = false, .absolute = true};
  return std::nullopt;
}

std::expected<WallTime, std::string> ReadExpiry(std::string_view command, std::string_view number,
                                                ExpiryUnit unit, ExpirySign sign, WallTime now) {
  const auto parsed = ParseInteger(number);
  if (!parsed) return std::unexpected(std::string(kNotAnInteger));
  int64_t when = *parsed;
  const int64_t base = unit.absolute ? 0 : now.time_since_epoch().count();
  if ((sign == ExpirySign::kPositive && when <= 0) ||
      (unit.seconds && __builtin_mul_overflow(when, 1000, &when)) ||
      __builtin_add_overflow(when, base, &when) ||
      WallTime(std::chrono::milliseconds(when)) == lattice::Sibling::kNever) {
    return std::unexpected(
        fmt::format("ERR invalid expire time in '{}' command", LowerCase(command)));
  }
  return WallTime(std::chrono::milliseconds(when));
}

}  // namespace eddy::types
