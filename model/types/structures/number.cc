#include "model/types/structures/number.h"

#include <bit>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <limits>

#include "base/bytes.h"

namespace eddy::types {

namespace {

// As in Redis: room for all digits of the greatest long double.
constexpr size_t kFloatBytesMax = 5 * 1024;

int64_t AddBounded(int64_t a, int64_t b) {
  int64_t sum = 0;
  if (!__builtin_add_overflow(a, b, &sum)) return sum;
  return b > 0 ? std::numeric_limits<int64_t>::max() : std::numeric_limits<int64_t>::min();
}

// strtold and its kin take blanks in front, and want an end.
template <class Number>
std::optional<Number> ParseWith(Number (*parse)(const char*, char**), std::string_view text) {
  if (text.empty() || text.size() > kFloatBytesMax || static_cast<unsigned char>(text[0]) <= ' ') {
    return std::nullopt;
  }
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const Number value = parse(copy.c_str(), &end);
  const bool overflows = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != copy.c_str() + copy.size() || std::isnan(value) || overflows) return std::nullopt;
  return value;
}

}  // namespace

Amount& Amount::operator+=(const Amount& other) {
  whole = AddBounded(whole, other.whole);
  fraction += other.fraction;
  // What infinities leave of each other.
  if (std::isnan(fraction)) fraction = 0;
  return *this;
}

Amount& Amount::operator-=(const Amount& other) {
  // The least number has no opposite.
  const int64_t least = std::numeric_limits<int64_t>::min();
  whole = other.whole == least ? AddBounded(AddBounded(whole, -(least + 1)), 1)
                               : AddBounded(whole, -other.whole);
  fraction -= other.fraction;
  if (std::isnan(fraction)) fraction = 0;
  return *this;
}

std::string EncodeAmount(const Amount& amount) {
  std::string encoded;
  AppendU64(&encoded, static_cast<uint64_t>(amount.whole));
  if (amount.fraction == 0) return encoded;
  char text[64];
  // As many digits as give back the same number.
  const int size = std::snprintf(text, sizeof(text), "%.21Lg", amount.fraction);
  return encoded.append(text, static_cast<size_t>(size));
}

std::string_view TailOfAmount(std::string_view encoded) {
  return encoded.substr(std::min(encoded.find('\0', sizeof(uint64_t)), encoded.size()));
}

Amount DecodeAmount(std::string_view encoded) {
  encoded.remove_suffix(TailOfAmount(encoded).size());
  ByteReader reader(encoded);
  Amount amount{.whole = static_cast<int64_t>(reader.U64())};
  if (!reader.ok()) return {};
  if (!reader.rest().empty()) {
    amount.fraction = ParseWith<long double>(std::strtold, reader.rest()).value_or(0);
  }
  return amount;
}

std::optional<int64_t> ParseInteger(std::string_view text) {
  const std::string_view digits = text.starts_with('-') ? text.substr(1) : text;
  if (digits.starts_with('0') && text != "0") return std::nullopt;
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<long double> ParseFloat(std::string_view text) {
  return ParseWith<long double>(std::strtold, text);
}

std::optional<double> ParseScore(std::string_view text) {
  return ParseWith<double>(std::strtod, text);
}

std::string EncodeScore(double score) {
  std::string encoded;
  AppendU64(&encoded, std::bit_cast<uint64_t>(score));
  return encoded;
}

double DecodeScore(std::string_view encoded) {
  return std::bit_cast<double>(ByteReader(encoded).U64());
}

double ScoreAfter(std::string_view encoded, const Amount& increments) {
  const long double more = static_cast<long double>(increments.whole) + increments.fraction;
  const auto score = static_cast<double>(DecodeScore(encoded) + more);
  // Concurrent writes can add opposite infinities, and NaN has no place in a sort order.
  return std::isnan(score) ? 0 : score;
}

std::string FormatScore(double score) {
  if (std::isinf(score)) return score > 0 ? "inf" : "-inf";
  constexpr double kUsualMin = 1e-5;
  constexpr double kUsualMax = 1e17;
  const double size = std::fabs(score);
  const bool usual = size == 0 || (size >= kUsualMin && size < kUsualMax);
  char text[64];
  const auto format = usual ? std::chars_format::fixed : std::chars_format::scientific;
  return {text, std::to_chars(text, text + sizeof(text), score, format).ptr};
}

std::string FormatFloat(long double value) {
  // Room for the largest number there is.
  std::string text(5120, '\0');
  text.resize(static_cast<size_t>(std::snprintf(text.data(), text.size(), "%.17Lf", value)));
  if (text.find('.') != std::string::npos) {
    text.resize(text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.pop_back();
  }
  return text == "-0" ? "0" : text;
}

std::string FormatAmount(const Amount& amount) {
  if (amount.fraction == 0) return std::to_string(amount.whole);
  return FormatFloat(static_cast<long double>(amount.whole) + amount.fraction);
}

}  // namespace eddy::types
