#include "server/api/dynamodb/partiql/statement_requests.h"

#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/model/tables/notation.h"
#include "tests/server/api/dynamodb/partiql/sample_tables.h"

namespace eddy::dynamodb::partiql {
namespace {

using tables::notation::Encoded;
using testing::HasSubstr;

Checked<StatementRequest> Decode(std::string_view statement, std::string_view token = {}) {
  JsonWriter out;
  out.BeginObject().Name("Statement").String(statement);
  if (!token.empty()) out.Name("NextToken").String(token);
  JsonParser parser;
  return DecodeStatement(parser.Parse(out.EndObject().Take()).value(), SampleTables());
}

std::string ErrorOfDecoding(std::string_view statement, std::string_view token = {}) {
  const Checked<StatementRequest> decoded = Decode(statement, token);
  return decoded ? "accepted" : decoded.error().message;
}

// Which of the items a1 to a5 and b1 to b5 each range has, in the order of reading.
std::string ItemsReadBy(const std::string& where) {
  const Checked<StatementRequest> decoded = Decode("SELECT * FROM tab WHERE " + where);
  if (!decoded) return decoded.error().message;
  const auto* const selection = std::get_if<Selection>(&*decoded);
  if (selection == nullptr) return "one item";
  if (selection->scans) return "scan";
  std::string shown = selection->query.reverse ? "reverse " : "";
  for (const tables::KeyRange& range : selection->ranges) {
    shown += "[";
    for (const char partition : {'a', 'b'}) {
      for (int sort = 1; sort <= 5; ++sort) {
        const std::string item = Encoded(fmt::format("{{p:'{}',s:{}}}", partition, sort));
        const auto key = tables::KeyOf(selection->query.keys(), tables::Value(item));
        if (range.Contains(*key)) shown += fmt::format("{}{}", partition, sort);
      }
    }
    shown += "]";
  }
  return shown;
}

TEST(PartiqlSelection, ReadsOnlyTheKeysThatItsConditionsAllow) {
  EXPECT_EQ(ItemsReadBy("s = 1 AND (x = 2 AND 'a' = p)"), "one item");
  EXPECT_EQ(ItemsReadBy("p = 'a' AND x = 2"), "[a1a2a3a4a5]");
  EXPECT_EQ(ItemsReadBy("p = 'a' AND s > 1 AND 4 >= s"), "[a2a3a4]");
  EXPECT_EQ(ItemsReadBy("p IN ['b', 'a', 'b'] AND s IN [4, 2]"), "[a2][a4][b2][b4]");
  EXPECT_EQ(ItemsReadBy("p = 'a' AND s < 3 OR s = 5 AND p = 'b'"), "[a1a2][b5]");
  EXPECT_EQ(ItemsReadBy("p = 'a' AND (s BETWEEN 1 AND 3 OR s BETWEEN 2 AND 4)"), "[a1a2a3a4]");
  EXPECT_EQ(ItemsReadBy("p = 'a' AND (s = 1 OR x = 1)"), "[a1a2a3a4a5]");
  EXPECT_EQ(ItemsReadBy("p = 'a' AND p = 'b'"), "");
  for (const char* where : {"s = 1", "p > 'a'", "p = 'a' OR x = 1", "NOT p = 'a'", "p = x"}) {
    EXPECT_EQ(ItemsReadBy(where), "scan") << where;
  }
  EXPECT_THAT(ItemsReadBy("p = 1"),
              HasSubstr("should match its data type in table's schema: Key p"));
  EXPECT_THAT(ItemsReadBy("p = 'a' AND s > 'b'"), HasSubstr("Key s"));
}

TEST(PartiqlSelection, ReadsAtMostFiftyPartitionKeys) {
  std::string pairs = "s = 0 AND p = '0'";
  for (int i = 1; i < 50; ++i) pairs += fmt::format(" OR s = {0} AND p = '{0}'", i);
  EXPECT_EQ(ItemsReadBy(pairs), tables::notation::Repeated("[]", 50));
  EXPECT_THAT(ItemsReadBy(pairs + " OR p = 'a'"), HasSubstr("Too many decomposed read operations"));
}

TEST(PartiqlSelection, OrdersOnlyByKeys) {
  const std::string four = "p IN ['a', 'b'] AND s IN [1, 2] ORDER BY ";
  EXPECT_EQ(ItemsReadBy(four + "p DESC"), "[b1][b2][a1][a2]");
  EXPECT_EQ(ItemsReadBy(four + "p, s DESC"), "reverse [a2][a1][b2][b1]");
  EXPECT_THAT(ItemsReadBy(four + "s"), HasSubstr("Must have hash key in ORDER BY"));
  EXPECT_THAT(ItemsReadBy("p = 'a' ORDER BY x"), HasSubstr("x in ORDER BY clause must be part"));
  EXPECT_THAT(ItemsReadBy("x = 1 ORDER BY s"), HasSubstr("non-optional hash key condition"));
}

TEST(PartiqlSelection, ResumesOnlyInsideItsOwnRanges) {
  const std::string text = "SELECT * FROM tab WHERE p IN ['a', 'b']";
  const Selection first = std::get<Selection>(Decode(text).value());
  const std::string last_key = Encoded("{p:'b',s:1}");
  const Selection next = std::get<Selection>(Decode(text, first.TokenAt(1, last_key)).value());
  EXPECT_EQ(next.first_range, 1U);
  EXPECT_EQ(next.query.page.start, last_key);
  for (const std::string& token :
       {first.TokenAt(0, last_key), first.TokenAt(2, ""), first.TokenAt(1, "x"),
        first.TokenAt(1, Encoded("{p:'b'}")), std::string("no token")}) {
    EXPECT_EQ(ErrorOfDecoding(text, token), "Invalid NextToken");
  }
  EXPECT_EQ(ErrorOfDecoding("SELECT * FROM tab", first.TokenAt(0, "")),
            "NextToken does not match request");
}

TEST(PartiqlWrite, HasTheConditionThatItsStatementImplies) {
  // For an absent item, one with x = 1 and one with x = 2.
  const auto outcomes = [](std::string_view statement) {
    const WriteRequest request = std::get<WriteRequest>(Decode(statement).value());
    const std::optional<tables::Expression>& condition = request.writes.front().write.condition;
    std::string holds;
    for (const std::string& item :
         {std::string(), Encoded("{p:'a',s:1,x:1}"), Encoded("{p:'a',s:1,x:2}")}) {
      holds += !condition || tables::Holds(*condition, tables::Value(item)) ? 'y' : 'n';
    }
    return holds;
  };
  EXPECT_EQ(outcomes("INSERT INTO tab VALUE {'p': 'a', 's': 1}"), "ynn");
  EXPECT_EQ(outcomes("UPDATE tab SET y = 1 WHERE p = 'a' AND s = 1"), "nyy");
  EXPECT_EQ(outcomes("UPDATE tab SET y = 1 WHERE p = 'a' AND s = 1 AND x <> 2"), "nyn");
  EXPECT_EQ(outcomes("DELETE FROM tab WHERE p = 'a' AND s = 1 AND x = 2"), "yny");
  EXPECT_EQ(outcomes("DELETE FROM tab WHERE p = 'a' AND s = 1 AND p = 'b'"), "ynn");
}

TEST(PartiqlWrite, NeedsTheWholeKeyAndLeavesItAlone) {
  for (const char* where :
       {"", "WHERE p = 'a'", "WHERE p = 'a' AND s > 1", "WHERE p = 'a' AND s = 1 OR x = 1"}) {
    EXPECT_EQ(ErrorOfDecoding(std::string("DELETE FROM tab ") + where),
              "Where clause does not contain a mandatory equality on all key attributes");
  }
  EXPECT_THAT(ErrorOfDecoding("UPDATE tab SET s = 2 WHERE p = 'a' AND s = 1"),
              HasSubstr("Cannot update attribute s"));
  EXPECT_THAT(ErrorOfDecoding("INSERT INTO tab VALUE {'p': 'a'}"), HasSubstr("Missing the key s"));
  EXPECT_THAT(ErrorOfDecoding("INSERT INTO tab VALUE {'p': 'a', 's': 1, 'g': 1}"),
              HasSubstr("Type mismatch for Index Key g"));
}

}  // namespace
}  // namespace eddy::dynamodb::partiql
