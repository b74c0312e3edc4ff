#include "model/tables/number.h"

#include <fstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::tables {
namespace {

std::string TextOrError(const Result<std::string>& number) {
  return number ? FormatNumber(*number) : number.error().text;
}

TEST(TableNumber, IsWrittenWithoutExponentOrSpareZeros) {
  const std::vector<std::pair<std::string_view, std::string_view>> cases = {
      {"-0", "0"},         {"0e999999999999999999999", "0"},
      {"+007.50", "7.5"},  {".5", "0.5"},
      {"5.", "5"},         {"-1.2E+3", "-1200"},
      {"12e-4", "0.0012"}, {"100", "100"}};
  for (const auto& [text, written] : cases) EXPECT_EQ(TextOrError(ParseNumber(text)), written);
}

TEST(TableNumber, RefusesOtherTexts) {
  for (const std::string text :
       {" 1", "1 ", ".", "-", "e1", "1e", "1e+", "--1", "1.2.3", "NaN", "0x1"}) {
    EXPECT_EQ(TextOrError(ParseNumber(text)),
              "The parameter cannot be converted to a numeric value: " + text);
  }
  EXPECT_FALSE(ParseNumber(""));
}

TEST(TableNumber, HasDynamoDbsRange) {
  const std::string nines(38, '9');
  EXPECT_EQ(TextOrError(ParseNumber(nines + "E88")), nines + std::string(88, '0'));
  EXPECT_EQ(TextOrError(ParseNumber("-1E-130")), "-0." + std::string(129, '0') + "1");
  EXPECT_THAT(TextOrError(ParseNumber("1E126")), testing::StartsWith("Number overflow"));
  EXPECT_THAT(TextOrError(ParseNumber("1E99999999999999999999")),
              testing::StartsWith("Number overflow"));
  EXPECT_THAT(TextOrError(ParseNumber("9E-131")), testing::StartsWith("Number underflow"));
  EXPECT_THAT(TextOrError(ParseNumber(nines + "9")), testing::HasSubstr("38 significant digits"));
}

TEST(TableNumber, WholePartDropsTheFraction) {
  EXPECT_EQ(WholePartOf(*ParseNumber("-12.9")), -12);
  EXPECT_EQ(WholePartOf(*ParseNumber("0.9")), 0);
  EXPECT_EQ(WholePartOf(*ParseNumber("1E18")), std::nullopt);
}

// number_cases.py wrote the cases.
TEST(TableNumber, AgreesWithPythonsDecimal) {
  const auto expect = [](const Result<std::string>& result, const std::string& expected) {
    if (const Result<std::string> number = ParseNumber(expected)) {
      EXPECT_TRUE(result == number) << TextOrError(result);
    } else {
      EXPECT_THAT(TextOrError(result), testing::HasSubstr(expected));
    }
  };
  std::ifstream cases(EDDY_TESTS_DIR "/model/tables/number_cases.txt");
  size_t count = 0;
  int order = 0;
  for (std::string a, b, sum, difference; cases >> a >> b >> order >> sum >> difference; ++count) {
    SCOPED_TRACE(testing::Message() << a << " " << b);
    const std::string left = ParseNumber(a).value();
    const std::string right = ParseNumber(b).value();
    EXPECT_EQ(left <=> right, order <=> 0);
    EXPECT_EQ(ParseNumber(FormatNumber(left)), left);
    expect(AddNumbers(left, right), sum);
    expect(SubtractNumbers(left, right), difference);
  }
  EXPECT_EQ(count, 400U);
}

TEST(TableNumber, SortsAndAddsAsIntegersDo) {
  Random random(1);
  const auto draw = [&] {
    auto value = static_cast<int64_t>(random.Below(uint64_t{1} << random.Below(30)));
    for (uint64_t zeros = random.Below(8); zeros > 0; --zeros) value *= 10;
    return random.Chance(1, 2) ? value : -value;
  };
  for (int round = 0; round < 10'000; ++round) {
    const int64_t a = draw();
    const int64_t b = random.Chance(1, 4) ? a + 1 : draw();
    ASSERT_EQ(NumberOf(a) <=> NumberOf(b), a <=> b) << a << " " << b;
    ASSERT_EQ(TextOrError(AddNumbers(NumberOf(a), NumberOf(b))), std::to_string(a + b));
    ASSERT_EQ(WholePartOf(*SubtractNumbers(NumberOf(a), NumberOf(b))), a - b);
  }
}

}  // namespace
}  // namespace eddy::tables
