#include "server/api/dynamodb/partiql/statement.h"

#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/api/dynamodb/partiql/columns.h"
#include "tests/model/tables/notation.h"

namespace eddy::dynamodb::partiql {
namespace {

namespace notation = tables::notation;
using notation::Repeated;
using testing::HasSubstr;

// `parameters`: in the notation of tests.
Checked<Statement> Parse(std::string_view text, std::vector<std::string> parameters = {}) {
  for (std::string& parameter : parameters) parameter = notation::Encoded(parameter);
  return ParseStatement(text, parameters);
}

std::string RefusalOf(std::string_view text, std::vector<std::string> parameters = {}) {
  const Checked<Statement> statement = Parse(text, std::move(parameters));
  return statement ? "accepted" : statement.error().message;
}

std::string InsertedBy(const std::string& literal, std::vector<std::string> parameters = {}) {
  const auto statement = Parse("INSERT INTO t VALUE {'a': " + literal + "}", std::move(parameters));
  if (!statement) return statement.error().message;
  return notation::Shown(tables::Value(statement->item).Find("a"));
}

TEST(PartiqlStatement, ReadsKeywordsInAnyCaseAndKeepsTheCaseOfNames) {
  const Statement statement = Parse(
                                  "/* first */ sElEcT Aa, \"b \"\"c\" -- second\nfrom "
                                  "\"my-table\".Index order by Key desc, b;")
                                  .value();
  EXPECT_EQ(statement.table, "my-table");
  EXPECT_EQ(statement.index, "Index");
  EXPECT_EQ(statement.columns->operands[0], tables::Expression::OfAttribute("Aa"));
  EXPECT_EQ(statement.columns->operands[1], tables::Expression::OfAttribute("b \"c"));
  ASSERT_EQ(statement.order.size(), 2U);
  EXPECT_EQ(statement.order[0].attribute, "Key");
  EXPECT_TRUE(statement.order[0].descends);
  EXPECT_FALSE(statement.order[1].descends);
}

TEST(PartiqlStatement, ReadsLiteralsOfEveryType) {
  EXPECT_EQ(InsertedBy("'it''s -- ? /*'"), "'it's -- ? /*'");
  EXPECT_EQ(InsertedBy("['', '''', -1.50, + 2, .5, 1e3, 1.5E-1, 7.]"),
            "['',''',-1.5,2,0.5,1000,0.15,7]");
  EXPECT_EQ(InsertedBy("[True, FALSE, null, [], {}]"), "[true,false,null,[],{}]");
  EXPECT_EQ(InsertedBy("{'y': <<2, 1>>, 'x': <<'b', 'a'>>}"), "{x:<'a','b'>,y:<1,2>}");
  EXPECT_EQ(InsertedBy("[?, {?: <<?>>}]", {"1", "'k'", "b'x'"}), "[1,{k:<b'x'>}]");
  EXPECT_THAT(InsertedBy("<<>>"), HasSubstr("Empty bags"));
  EXPECT_THAT(InsertedBy("<<1, 'a'>>"), HasSubstr("Unsupported data type in Bag"));
  EXPECT_THAT(InsertedBy("<<1, 1.0>>"), HasSubstr("duplicates"));
  EXPECT_THAT(InsertedBy("1e999"), HasSubstr("Number overflow"));
  EXPECT_THAT(InsertedBy("{'': 1}"), HasSubstr("Empty attribute name"));
  EXPECT_THAT(InsertedBy("\"text\""), HasSubstr("needs single quotes"));
}

TEST(PartiqlStatement, GivesTheTreesOfTheEquivalentConditionExpressions) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"a = 1 OR b != 2 AND NOT c <> 'ab'", "a = :one OR b <> :two AND NOT c <> :s"},
      {"((a < 1) OR (b) >= 2) AND (c <= 1 AND d > 2)",
       "(a < :one OR b >= :two) AND c <= :one AND d > :two"},
      {"1 < a AND 2 >= size(b)", "a > :one AND size(b) <= :two"},
      {"a BETWEEN 1 AND 2 AND b NOT BETWEEN 1 AND 2",
       "a BETWEEN :one AND :two AND NOT b BETWEEN :one AND :two"},
      {"a IN [1, b] AND c NOT IN ('ab')", "a IN (:one, b) AND NOT c IN (:s)"},
      {"a IS MISSING AND b is not missing AND MISSING(c) AND EXISTS(d)",
       "attribute_not_exists(a) AND attribute_exists(b) AND attribute_not_exists(c) AND "
       "attribute_exists(d)"},
      {"a IS NUMBER AND ATTRIBUTE_TYPE(b, 'N')", "attribute_type(a, :N) AND attribute_type(b, :N)"},
      {"BEGINS_WITH(\"m.k\", 'ab') AND contains(m['k'][2].\"x\", 1)",
       "begins_with(#dotted, :s) AND contains(m.k[2].x, :one)"},
  };
  for (const auto& [where, expression] : cases) {
    const Checked<Statement> statement = Parse("SELECT * FROM t WHERE " + where);
    ASSERT_TRUE(statement) << statement.error().message;
    const tables::Expression expected =
        notation::Parsed(tables::ExpressionKind::kCondition, expression).value();
    EXPECT_EQ(statement->conditions,
              expected.op == tables::Operator::kAnd ? expected.operands : std::vector{expected})
        << where;
  }
}

TEST(PartiqlStatement, GivesTheTreeOfTheEquivalentUpdateExpression) {
  const Statement statement = Parse(
                                  "UPDATE t SET a = a + 1, b = IF_NOT_EXISTS(b, 2) - ? SET c = "
                                  "list_append(c, [9]) REMOVE d[1], e.f "
                                  "SET g = set_add(g, <<1, 2>>) SET h = SET_DELETE(\"h\", <<'a', "
                                  "'c'>>) WHERE p = 1 RETURNING MODIFIED OLD *",
                                  {"1"})
                                  .value();
  EXPECT_EQ(statement.update,
            notation::Parsed(
                tables::ExpressionKind::kUpdate,
                "SET a = a + :one, b = if_not_exists(b, :two) - :one, c = list_append(c, :l) "
                "REMOVE d[1], e.f ADD g :ns DELETE h :ss")
                .value());
  EXPECT_EQ(statement.returns, tables::ItemWrite::Returns::kUpdatedOld);
}

TEST(PartiqlStatement, TakesParametersOnlyAsValues) {
  const std::string text = "x OR 1 = 1 --";
  const Statement statement = Parse("DELETE FROM t WHERE a = ?", {"'" + text + "'"}).value();
  ASSERT_EQ(statement.conditions.size(), 1U);
  EXPECT_EQ(tables::Value(statement.conditions[0].operands[1].value).payload(), text);
  for (const char* other :
       {"SELECT * FROM ?", "SELECT ? FROM t", "SELECT a[?] FROM t", "UPDATE t SET ? = 1"}) {
    EXPECT_THAT(RefusalOf(other, {"'a'"}), HasSubstr("but found '?'")) << other;
  }
  const std::string mismatch = "Number of parameters in request and statement don't match.";
  EXPECT_EQ(RefusalOf("SELECT * FROM t WHERE a = ? AND b = ?", {"1"}), mismatch);
  EXPECT_EQ(RefusalOf("SELECT * FROM t WHERE a = '?'", {"1"}), mismatch);
}

TEST(PartiqlStatement, NamesTheLineAndColumnOfAMistakeInCharacters) {
  const std::string malformed = "Statement wasn't well formed, can't be processed: ";
  EXPECT_EQ(RefusalOf("SELECT *\n FROM \"\u00e9\" WHER a = 1"),
            malformed + "Expected the end of the statement, but found 'WHER' at 2:11:4");
  EXPECT_EQ(RefusalOf("SELECT * FROM"), malformed + "Expected a name, but found the end at 1:14:0");
  EXPECT_EQ(RefusalOf("SELECT * FROM t WHERE a = 'b''"),
            malformed + "Unterminated quote at 1:27:1");
  EXPECT_EQ(RefusalOf("SELECT /*/"), malformed + "Unterminated comment at 1:8:2");
  EXPECT_EQ(RefusalOf("SELECT * FROM t LIMIT 5"), "Unsupported clause: LIMIT at 1:17:5");
  EXPECT_EQ(RefusalOf("DROP TABLE t"), malformed + "Expected data manipulation");
}

TEST(PartiqlStatement, RefusesWhatNoOperationCanDo) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"SELECT count(*) FROM t", "no functions or aggregates"},
      {"SELECT a AS b FROM t", "Aliasing"},
      {"SELECT a.x, b.x FROM t", "Duplicate identifiers"},
      {"SELECT a.b.c.d, a, x, a.b.c, a.a.y, a.b FROM t", "inside more than 2"},
      {"SELECT a.b.c, a, a.a.y, a.b, a.z, b.k FROM t", "accepted"},
      {"SELECT * FROM t, u", "single table"},
      {"SELECT * FROM t JOIN u", "Unsupported clause: JOIN"},
      {"SELECT * FROM my-table", "double quotes"},
      {"SELECT * FROM t; SELECT * FROM t", "the end of the statement"},
      {"SELECT * FROM t WHERE a LIKE 'b%'", "Operator: like"},
      {"SELECT * FROM t WHERE a = b + 1", "Operator: +"},
      {"SELECT * FROM t WHERE a", "Expected a condition"},
      {"SELECT * FROM t WHERE NOT size(a)", "Expected a condition"},
      {"SELECT * FROM t WHERE (a = 1) = true", "cannot be used as a value"},
      {"SELECT * FROM t WHERE a IN []", "at least one member"},
      {"SELECT * FROM t WHERE upper(a) = 'A'", "Unrecognized function: upper"},
      {"SELECT * FROM t WHERE begins_with(a)", "number of operands: 1"},
      {"SELECT * FROM t WHERE begins_with(a, 1)", "operand type: N"},
      {"SELECT * FROM t WHERE a BETWEEN 2 AND 1", "upper bound"},
      {"SELECT a[1.5] FROM t", "List index"},
      {"INSERT INTO t VALUE [1]", "must be one item"},
      {"INSERT INTO t (a) VALUES (1)", "Expected VALUE"},
      {"UPDATE t.i SET a = 1", "not supported on an index"},
      {"UPDATE t SET a = 1 REMOVE a.b", "paths overlap"},
      {"UPDATE t SET a = size(b)", "not allowed in SET"},
      {"UPDATE t SET a = set_add(b, <<1>>)", "The first argument to SET_ADD"},
      {"UPDATE t SET a = set_delete(a, 1)", "The second argument to SET_DELETE"},
      {"DELETE FROM t WHERE a = 1 RETURNING ALL NEW *", "Only RETURNING ALL OLD *"},
  };
  for (const auto& [text, expected] : cases)
    EXPECT_THAT(RefusalOf(text), HasSubstr(expected)) << text;
}

TEST(PartiqlStatement, AcceptsInputUpToEachLimitAndNoFurther) {
  const auto expect_limit = [](size_t limit, const char* refusal, const auto& statement_of) {
    EXPECT_EQ(RefusalOf(statement_of(limit)), "accepted") << refusal;
    for (const size_t count : {limit + 1, size_t{8000}})
      EXPECT_THAT(RefusalOf(statement_of(count)), HasSubstr(refusal));
  };
  const std::string where = "SELECT * FROM t WHERE ";
  expect_limit(300, "levels of parentheses",
               [&](size_t n) { return where + Repeated("(", n) + "a = 1" + Repeated(")", n); });
  expect_limit(299, "too many operators",
               [&](size_t n) { return where + Repeated("NOT ", n) + "a = 1"; });
  expect_limit(299, "too many operators",
               [](size_t n) { return "UPDATE t SET a = 1" + Repeated("+1", n); });
  expect_limit(100, "too many operands",
               [&](size_t n) { return where + "a IN [1" + Repeated(",1", n - 1) + "]"; });
  expect_limit(32, "too many nesting levels",
               [](size_t n) { return "SELECT a" + Repeated(".a", n - 1) + " FROM t"; });
  expect_limit(32, "Nesting Levels", [](size_t n) {
    return "INSERT INTO t VALUE {'a':" + Repeated("[", n) + Repeated("]", n) + "}";
  });
  expect_limit(1, "in Bag", [&](size_t n) {
    return where + "a = " + Repeated("<<", n) + "1" + Repeated(">>", n);
  });
  expect_limit(kColumnsMax, "more than 1000 attributes", [](size_t n) {
    std::string text = "SELECT a";
    for (size_t i = 1; i < n; ++i) text += ",a" + std::to_string(i);
    return text + " FROM t";
  });
  EXPECT_THAT(InsertedBy("[?]", {Repeated("[", 32) + Repeated("]", 32)}),
              HasSubstr("Nesting Levels"));
}

TEST(PartiqlColumns, ShowEachPathUnderItsLastName) {
  const std::string item = notation::Encoded("{a:1,l:[5,[6,7]],m:{k:2,n:{x:3}}}");
  const auto shown = [&](const std::string& columns) {
    const Statement statement = Parse("SELECT " + columns + " FROM t").value();
    return notation::Shown(tables::Value(ColumnsOf(*statement.columns, tables::Value(item))));
  };
  EXPECT_EQ(shown("a, a, absent"), "{a:1}");
  EXPECT_EQ(shown("m.n, m.n.x, l[1][0], l[0], l[9]"), "{l[0]:5,l[1][0]:6,n:{x:3},x:3}");
  EXPECT_EQ(shown("absent.k"), "{}");
}

}  // namespace
}  // namespace eddy::dynamodb::partiql
