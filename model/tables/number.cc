#include "model/tables/number.h"

#include <algorithm>
#include <utility>

namespace eddy::tables {
namespace {

constexpr char kNegativeMark = 1;
constexpr char kZeroMark = 2;
constexpr char kPositiveMark = 3;
// Above every inverted pair, so that -1 sorts after -1.01.
constexpr char kNegativeEnd = '\xff';

constexpr int64_t kExponentMin = -130;
constexpr int64_t kExponentMax = 125;
constexpr size_t kDigitsMax = 38;

// d.ddd times 10 to the exponent.
struct Decimal {
  bool negative = false;
  int64_t exponent = 0;
  std::string digits = {};  // as text; none for zero

  int64_t last_exponent() const { return exponent + 1 - static_cast<int64_t>(digits.size()); }
  int DigitAt(int64_t power) const {
    if (power > exponent || power < last_exponent()) return 0;
    return digits[static_cast<size_t>(exponent - power)] - '0';
  }
  void TrimZeros() {
    const size_t leading = std::min(digits.find_first_not_of('0'), digits.size());
    exponent -= static_cast<int64_t>(leading);
    digits.erase(0, leading);
    digits.resize(digits.find_last_not_of('0') + 1);
  }
};

Decimal DecodeDecimal(std::string_view payload) {
  if (payload.size() < 3) return {};
  Decimal number{.negative = payload[0] == kNegativeMark};
  if (number.negative) payload.remove_suffix(1);
  const unsigned mask = number.negative ? 0xff : 0;
  number.exponent = (static_cast<uint8_t>(payload[1]) ^ mask) + kExponentMin;
  for (const char byte : payload.substr(2, kDigitsMax / 2)) {
    const unsigned pair = ((static_cast<uint8_t>(byte) ^ mask) - 1) % 100;
    number.digits.push_back(static_cast<char>('0' + pair / 10));
    number.digits.push_back(static_cast<char>('0' + pair % 10));
  }
  number.TrimZeros();
  return number;
}

std::unexpected<Error> NumberOverflow() {
  return Fail(Code::kInvalidArgument,
              "Number overflow. Attempting to store a number with magnitude larger than "
              "supported range");
}

Result<std::string> EncodeDecimal(Decimal number) {
  number.TrimZeros();
  if (number.digits.empty()) return std::string(1, kZeroMark);
  if (number.exponent > kExponentMax) return NumberOverflow();
  if (number.exponent < kExponentMin) {
    return Fail(Code::kInvalidArgument,
                "Number underflow. Attempting to store a number with magnitude smaller than "
                "supported range");
  }
  if (number.digits.size() > kDigitsMax) {
    return Fail(Code::kInvalidArgument,
                "Attempting to store more than 38 significant digits in a Number");
  }
  const int mask = number.negative ? 0xff : 0;
  std::string payload(1, number.negative ? kNegativeMark : kPositiveMark);
  payload.push_back(static_cast<char>((number.exponent - kExponentMin) ^ mask));
  for (int64_t power = number.exponent; power >= number.last_exponent(); power -= 2) {
    const int pair = 10 * number.DigitAt(power) + number.DigitAt(power - 1);
    payload.push_back(static_cast<char>((1 + pair) ^ mask));
  }
  if (number.negative) payload.push_back(kNegativeEnd);
  return payload;
}

Result<std::string> SumOfDecimals(Decimal larger, Decimal smaller) {
  if (larger.digits.empty()) return EncodeDecimal(std::move(smaller));
  if (smaller.digits.empty()) return EncodeDecimal(std::move(larger));
  if (larger.exponent != smaller.exponent ? larger.exponent < smaller.exponent
                                          : larger.digits < smaller.digits) {
    std::swap(larger, smaller);
  }
  const int sign = larger.negative == smaller.negative ? 1 : -1;
  Decimal sum{.negative = larger.negative, .exponent = larger.exponent + 1};
  int carry = 0;
  for (int64_t power = std::min(larger.last_exponent(), smaller.last_exponent());
       power <= sum.exponent; ++power) {
    const int digit = larger.DigitAt(power) + sign * smaller.DigitAt(power) + carry;
    carry = digit < 0 ? -1 : digit / 10;
    sum.digits.push_back(static_cast<char>('0' + digit - 10 * carry));
  }
  std::reverse(sum.digits.begin(), sum.digits.end());
  sum.TrimZeros();
  // DynamoDB reports an inexact sum as an overflow.
  if (sum.digits.size() > kDigitsMax) return NumberOverflow();
  return EncodeDecimal(std::move(sum));
}

// Whether the sign is a minus.
bool TakeSign(std::string_view* text) {
  const bool negative = text->starts_with('-');
  if (negative || text->starts_with('+')) text->remove_prefix(1);
  return negative;
}

std::string_view TakeDigits(std::string_view* text) {
  size_t count = 0;
  while (count < text->size() && (*text)[count] >= '0' && (*text)[count] <= '9') ++count;
  const std::string_view digits = text->substr(0, count);
  text->remove_prefix(count);
  return digits;
}

std::optional<Decimal> ReadDecimal(std::string_view text) {
  Decimal number{.negative = TakeSign(&text)};
  number.digits = TakeDigits(&text);
  number.exponent = static_cast<int64_t>(number.digits.size()) - 1;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    number.digits += TakeDigits(&text);
  }
  if (text.starts_with('e') || text.starts_with('E')) {
    text.remove_prefix(1);
    const bool negative = TakeSign(&text);
    const std::string_view digits = TakeDigits(&text);
    if (digits.empty()) return std::nullopt;
    // Further out of range than any number of digits can make up for.
    constexpr int64_t kShiftMax = int64_t{1} << 48;
    int64_t shift = 0;
    for (const char digit : digits) shift = std::min(10 * shift + (digit - '0'), kShiftMax);
    number.exponent += negative ? -shift : shift;
  }
  if (number.digits.empty() || !text.empty()) return std::nullopt;
  return number;
}

}  // namespace

Result<std::string> ParseNumber(std::string_view text) {
  if (std::optional<Decimal> number = ReadDecimal(text)) return EncodeDecimal(std::move(*number));
  std::string message = "The parameter cannot be converted to a numeric value";
  if (!text.empty()) message.append(": ").append(text);
  return Fail(Code::kInvalidArgument, std::move(message));
}

std::string FormatNumber(std::string_view payload) {
  std::string text;
  AppendFormattedNumber(&text, payload);
  return text;
}

void AppendFormattedNumber(std::string* out, std::string_view payload) {
  const Decimal number = DecodeDecimal(payload);
  if (number.negative) out->push_back('-');
  const int64_t last = std::min<int64_t>(number.last_exponent(), 0);
  for (int64_t power = std::max<int64_t>(number.exponent, 0); power >= last; --power) {
    if (power == -1) out->push_back('.');
    out->push_back(static_cast<char>('0' + number.DigitAt(power)));
  }
}

std::string NumberOf(int64_t value) { return *ParseNumber(std::to_string(value)); }

std::optional<int64_t> WholePartOf(std::string_view payload) {
  const Decimal number = DecodeDecimal(payload);
  if (number.exponent >= 18) return std::nullopt;
  int64_t whole = 0;
  for (int64_t power = number.exponent; power >= 0; --power) {
    whole = 10 * whole + number.DigitAt(power);
  }
  return number.negative ? -whole : whole;
}

Result<std::string> AddNumbers(std::string_view left, std::string_view right) {
  return SumOfDecimals(DecodeDecimal(left), DecodeDecimal(right));
}

Result<std::string> SubtractNumbers(std::string_view left, std::string_view right) {
  Decimal negated = DecodeDecimal(right);
  negated.negative = !negated.negative;
  return SumOfDecimals(DecodeDecimal(left), std::move(negated));
}

// DynamoDB counts one byte, one for a minus sign, and one for each pair of digits, where the pairs
// are counted from the decimal point.
size_t NumberBytes(std::string_view payload) {
  const Decimal number = DecodeDecimal(payload);
  if (number.digits.empty()) return 1;
  const int64_t pairs = (number.exponent >> 1) - (number.last_exponent() >> 1) + 1;
  return static_cast<size_t>(1 + pairs + (number.negative ? 1 : 0));
}

bool IsNumber(std::string_view payload) {
  const Result<std::string> canonical = EncodeDecimal(DecodeDecimal(payload));
  return canonical && *canonical == payload;
}

}  // namespace eddy::tables
