#include "model/tables/expression_parser.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/model/tables/notation.h"

namespace eddy::tables::notation {
namespace {

using Refusals = std::vector<std::pair<std::string, std::string>>;

void ExpectRefusals(ExpressionKind kind, const Refusals& refusals) {
  for (const auto& [text, part] : refusals) {
    const Result<Expression> parsed = Parsed(kind, text);
    EXPECT_THAT(parsed ? "accepted" : parsed.error().text, testing::HasSubstr(part)) << text;
  }
}

TEST(ExpressionParser, ASyntaxErrorShowsTheTokenAndItsNeighbours) {
  ExpectRefusals(ExpressionKind::kUpdate,
                 {{"", "Invalid UpdateExpression: The expression can not be empty;"},
                  {"not valid here",
                   R"(Invalid UpdateExpression: Syntax error; token: "not", near: "not valid")"},
                  {"SET a  b = :s", R"(token: "b", near: "a  b =")"},
                  {"SET a =", R"(token: "<EOF>", near: "=")"},
                  {"SET my-name = :s", R"(token: "-", near: "my-name")"},
                  {"SET a = 1", R"(token: "1", near: "= 1")"},
                  {"SET a = b + c + d", R"(token: "+", near: "c + d")"},
                  {"SET a = :s, REMOVE b", R"(token: "REMOVE", near: ", REMOVE b")"},
                  {"ADD a b", R"(token: "b", near: "a b")"}});
  ExpectRefusals(ExpressionKind::kProjection,
                 {{"!!!", R"(Invalid ProjectionExpression: Syntax error; token: "!", near: "!!")"},
                  {" ", R"(token: "<EOF>", near: "")"},
                  {"_id", R"(token: "_", near: "_id")"},
                  {"a[-1]", R"(token: "-", near: "[-1")"},
                  {"aé", R"(token: "é", near: "aé")"},
                  {":s", R"(token: ":s", near: ":s")"}});
  ExpectRefusals(ExpressionKind::kFilter,
                 {{"a", R"(Invalid FilterExpression: Syntax error; token: "<EOF>", near: "a")"},
                  {"a == :s", R"(token: "=", near: "== :s")"},
                  {"(a = :s", R"(token: "<EOF>", near: ":s")"},
                  {"size()", R"x(token: ")", near: "()")x"}});
}

TEST(ExpressionParser, RefusesMistakesInConditions) {
  ExpectRefusals(
      ExpressionKind::kCondition,
      {{"((a = :s))", "Invalid ConditionExpression: The expression has redundant parentheses;"},
       {"((a)) = :s", "redundant parentheses"},
       {"m.Name = :s", "reserved keyword: Name"},
       {"#x = :s", "is not defined; attribute name: #x"},
       {"a = :x", "is not defined; attribute value: :x"},
       {"Contains(a, :s)", "Invalid function name; function: Contains"},
       {"if_not_exists(a, :s) = :s",
        "not allowed in a condition expression; function: if_not_exists"},
       {"size(a)", "used this way in an expression; function: size"},
       {"attribute_exists(a) = :yes", "used this way in an expression; function: attribute_exists"},
       {"begins_with(a)", "operator or function: begins_with, number of operands: 1"},
       {"begins_with(a, :one)", "operator or function: begins_with, operand type: N"},
       {"size(size(a)) = :one", "operator or function: size, operand type: N"},
       {"a < :m", "operator or function: <, operand type: M"},
       {"attribute_exists(:s)", "requires a document path; operator or function: attribute_exists"},
       {"attribute_type(a, :s)", "Invalid attribute type name found; type: ab,"},
       {"a.b[1] = #a.b[1]", "operator: =, first operand: [a, b, [1]]"},
       {"a BETWEEN :two AND :one",
        "equal to lower bound; lower bound operand: AttributeValue: {N:2}, upper bound operand: "
        "AttributeValue: {N:1}"},
       {"a between :s and :b",
        "same data type for lower and upper bounds; lower bound operand: AttributeValue: {S:ab}, "
        "upper bound operand: AttributeValue: {B:YWI=}"}});
}

TEST(ExpressionParser, RefusesMistakesInUpdates) {
  ExpectRefusals(
      ExpressionKind::kUpdate,
      {{"SET a = :s set b = :s", R"(The "SET" section can only be used once)"},
       {"SET a.b = :s REMOVE #a",
        "overlap with each other; must remove or rewrite one of these paths; path one: [a, b], "
        "path two: [a]"},
       {"REMOVE a[0], a.b",
        "conflict with each other; must remove or rewrite one of these paths; path one: [a, [0]], "
        "path two: [a, b]"},
       {"ADD a :l", "operator: ADD, operand type: LIST"},
       {"DELETE a :one", "operator: DELETE, operand type: NUMBER"},
       {"SET a = a + :s", "operator or function: +, operand type: S"},
       {"SET a = list_append(a, :m)", "operator or function: list_append, operand type: M"},
       {"SET a = if_not_exists(:s, a)", "requires a document path"},
       {"SET a = size(b)", "not allowed in an update expression; function: size"}});
}

TEST(ExpressionParser, OfSeveralMistakesNamesTheOneThatDynamoDbDoes) {
  ExpectRefusals(ExpressionKind::kCondition, {{"name = :x AND", "Syntax error"},
                                              {"name = :x AND f(a)", "Invalid function name"},
                                              {"a = :x AND name = :s", "reserved keyword"},
                                              {"a = a AND b = :x", "must be distinct"},
                                              {":x = #x", "attribute value: :x"}});
  ExpectRefusals(ExpressionKind::kUpdate, {{"SET a = f(name)", "reserved keyword"},
                                           {"SET a = :x, #x = :s", "attribute name: #x"},
                                           {"REMOVE a[0], a.b, c, c", "overlap"},
                                           {"SET a = a + :s ADD b :s", "operator: ADD"}});
}

TEST(ExpressionParser, EnforcesTheLimits) {
  ExpectRefusals(
      ExpressionKind::kCondition,
      {{"a = b" + Repeated(" ", 4091), "accepted"},
       {"a = b" + Repeated(" ", 4092), "maximum allowed size; expression size: 4097"},
       {"NOT a=b" + Repeated(" OR a=b", 149), "accepted"},
       {"a=b" + Repeated(" OR a=b", 150), "too many operators; operator count: 301"},
       {"a IN (b" + Repeated(",b", 99) + ")", "accepted"},
       {"a IN (b" + Repeated(",b", 100) + ")", "too many operands; number of operands: 101"},
       {"b = a" + Repeated(".a", 31), "accepted"},
       {"b = a" + Repeated("[0]", 32), "nesting levels: 33"},
       {"b = a[2147483648]", "List index is not within the allowable range"},
       {Repeated("(", 2000) + "a=b" + Repeated(")", 2000), "redundant parentheses"},
       {Repeated("(", 4096), "too many operators"},
       {Repeated("f(", 2048), "too many operators"}});

  Placeholders placeholders;
  ASSERT_TRUE(placeholders.DefineValue(":v", MakeValue(Type::kString, Repeated("x", 400'000))));
  EXPECT_FALSE(ParseExpression(ExpressionKind::kFilter, "a IN (:v" + Repeated(",:v", 20) + ")",
                               &placeholders));
}

TEST(ExpressionParser, TheDeepestExpressionTravels) {
  const Expression deepest =
      Parsed(ExpressionKind::kFilter, Repeated("NOT (", 299) + "a.b[7] = :m" + Repeated(")", 299))
          .value();
  std::string bytes;
  AppendExpression(&bytes, deepest);
  ByteReader reader(bytes);
  EXPECT_TRUE(ReadExpression(&reader) == deepest && reader.AtEnd());
  for (size_t size = 0; size < bytes.size(); size += 7) {
    ByteReader cut(std::string_view(bytes).substr(0, size));
    EXPECT_FALSE(ReadExpression(&cut));
  }
  const std::string endless = Repeated(bytes.substr(0, 2), 100'000);
  ByteReader too_deep(endless);
  EXPECT_FALSE(ReadExpression(&too_deep));
}

TEST(ExpressionParser, PlaceholdersMustBeWellFormedAndUsed) {
  Placeholders placeholders;
  EXPECT_EQ(placeholders.DefineName("a", "a").error().text,
            R"(ExpressionAttributeNames contains invalid key: Syntax error; key: "a")");
  EXPECT_FALSE(placeholders.DefineName("#a", ""));
  EXPECT_FALSE(placeholders.DefineValue(":a-b", Encoded("1")));
  EXPECT_FALSE(placeholders.DefineValue(":" + Repeated("a", 255), Encoded("1")));
  ASSERT_TRUE(placeholders.DefineValue(":1", Encoded("1")) && placeholders.DefineName("#z", "z") &&
              placeholders.DefineName("#_", "y"));
  EXPECT_EQ(placeholders.CheckAllUsed().error().text,
            "Value provided in ExpressionAttributeNames unused in expressions: keys: {#z, #_}");
  ASSERT_TRUE(ParseExpression(ExpressionKind::kProjection, "#z, #_", &placeholders));
  EXPECT_EQ(placeholders.CheckAllUsed().error().text,
            "Value provided in ExpressionAttributeValues unused in expressions: keys: {:1}");
  ASSERT_TRUE(ParseExpression(ExpressionKind::kFilter, "a = :1", &placeholders));
  EXPECT_TRUE(placeholders.CheckAllUsed());
}

TEST(ExpressionParser, AKeyConditionBecomesOneComparisonForEachAttribute) {
  const auto comparisons_of = [](std::string_view text) {
    return KeyComparisonsOf(Parsed(ExpressionKind::kKeyCondition, text).value());
  };
  const auto comparisons = comparisons_of("(:one < b) AND (#a BETWEEN :s AND :t)").value();
  ASSERT_EQ(comparisons.size(), 2U);
  EXPECT_TRUE(comparisons[0].attribute == "b" && comparisons[0].op == Operator::kGreater);
  EXPECT_THAT(comparisons[1].values, testing::ElementsAre(Encoded("'ab'"), Encoded("'b'")));

  for (const auto& [text, part] : Refusals{{"a = :s OR b = :s", "KeyConditionExpression: OR"},
                                           {"a = :s AND contains(b, :s)", "Expression: contains"},
                                           {"size(a) = :one", "nested operations"},
                                           {"a.b = :s", "nested attributes"},
                                           {"a = b", "Multiple attribute names"},
                                           {":s = :t", "No key attribute"},
                                           {"begins_with(:s, a)", "as its first operand"},
                                           {"a > :s AND a < :t", "one condition per key"}}) {
    EXPECT_THAT(comparisons_of(text).error().text, testing::HasSubstr(part));
  }
}

TEST(ExpressionParser, TellsWrittenAttributesFromThoseThatAreRead) {
  const Expression update = Parsed(ExpressionKind::kUpdate, "SET a = b[0] REMOVE c.d").value();
  const std::vector<TouchedAttribute> touched = TouchedAttributes(update);
  ASSERT_EQ(touched.size(), 3U);
  EXPECT_TRUE(touched[0].name == "a" && !touched[0].nested &&
              touched[0].action->op == Operator::kSet);
  EXPECT_TRUE(touched[1].name == "b" && touched[1].nested && touched[1].action == nullptr);
  EXPECT_TRUE(touched[2].name == "c" && touched[2].action->op == Operator::kRemove);
}

}  // namespace
}  // namespace eddy::tables::notation
