#include "base/text/size_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "base/text/text.h"

namespace eddy {

namespace {

std::optional<double> FactorOfUnit(std::string_view unit) {
  if (unit.empty() || unit == "b") return 1;
  const size_t power = std::string_view("kmgtp").find(unit.front());
  const std::string_view rest = unit.substr(1);
  const bool is_binary = rest == "b" || rest == "i" || rest == "ib";
  if (power == std::string_view::npos || !(is_binary || rest.empty())) return std::nullopt;
  return std::pow(is_binary ? 1024.0 : 1000.0, static_cast<double>(power + 1));
}

}  // namespace

std::optional<uint64_t> ParseTypedSize(std::string_view text) {
  // A double holds every integer up to here.
  constexpr auto kBytesMax = static_cast<double>(uint64_t{1} << 53);
  const size_t digits = std::min(text.find_first_not_of("0123456789."), text.size());
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + digits, number);
  if (error != std::errc() || end != text.data() + digits) return std::nullopt;
  std::string_view unit = text.substr(digits);
  if (unit.starts_with(' ')) unit.remove_prefix(1);
  const auto factor = FactorOfUnit(LowerCase(unit));
  if (!factor || number * *factor > kBytesMax) return std::nullopt;
  if (*factor == 1 && number != std::floor(number)) return std::nullopt;
  return static_cast<uint64_t>(std::llround(number * *factor));
}

std::string SizeForNodes(uint64_t bytes) {
  constexpr std::array<std::string_view, 5> kUnits = {"B", "KiB", "MiB", "GiB", "TiB"};
  size_t unit = 0;
  for (; bytes > 0 && bytes % 1024 == 0 && unit + 1 < kUnits.size(); ++unit) bytes /= 1024;
  return fmt::format("{}{}", bytes, kUnits[unit]);
}

}  // namespace eddy
