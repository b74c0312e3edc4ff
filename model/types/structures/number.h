// Numbers that several nodes add to at once, without one addition being lost: the plain value that
// somebody has set, and beside it a running total of each node that has added to it
// (model/record/record.h: Sibling::chain, Mark). What a reader sees is all of it together.
//
//   INCR by 3 at A      total of A's chain 5: 3
//   DEL at B            nothing left, and a mark: chain 5 had come to 3
//   INCR by 2 at A      total of A's chain 5: 5                    A has not seen the DEL yet
//   joined              5 - 3 = 2
//
// Whole numbers and fractions are added up apart, so that the former stay exact.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace eddy::types {

struct Amount {
  int64_t whole = 0;
  long double fraction = 0;  // anything that was added as a fraction, however large

  // Bounded by what 64 bits hold.
  Amount& operator+=(const Amount& other);
  Amount& operator-=(const Amount& other);
};

std::string EncodeAmount(const Amount& amount);
// Nothing for what EncodeAmount has not made.
Amount DecodeAmount(std::string_view encoded);
// An encoded amount may be followed by a tail that begins with a zero byte. Empty: it has none.
std::string_view TailOfAmount(std::string_view encoded);

// As Redis takes them: a whole 64-bit number without blanks, a '+' or leading zeros; and a decimal
// number, which may be infinite but not NaN.
std::optional<int64_t> ParseInteger(std::string_view text);
std::optional<long double> ParseFloat(std::string_view text);
std::optional<double> ParseScore(std::string_view text);

// As it is kept.
std::string EncodeScore(double score);
double DecodeScore(std::string_view encoded);
// The encoded score, or 0 for none, with these increments. Never NaN.
double ScoreAfter(std::string_view encoded, const Amount& increments);
// The shortest text that means this number, without an exponent where it has a usual size.
std::string FormatScore(double score);
// With 17 digits behind the point, and no zeros at their end.
std::string FormatFloat(long double value);
// A whole number where no fraction was ever added.
std::string FormatAmount(const Amount& amount);

}  // namespace eddy::types
