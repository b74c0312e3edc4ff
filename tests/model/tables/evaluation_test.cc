#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "model/tables/expression.h"
#include "tests/model/tables/notation.h"

namespace eddy::tables::notation {
namespace {

using testing::HasSubstr;

bool HoldsFor(std::string_view condition, std::string_view item) {
  return Holds(Parsed(ExpressionKind::kCondition, condition).value(), Value(Encoded(item)));
}

std::string Applied(const Expression& update, std::string_view item) {
  const Result<std::string> updated = ApplyUpdate(update, Value(Encoded(item)));
  return updated ? Shown(Value(*updated)) : updated.error().text;
}

std::string Updated(std::string_view update, std::string_view item) {
  return Applied(Parsed(ExpressionKind::kUpdate, update).value(), item);
}

std::string Projected(std::string_view paths, std::string_view item) {
  return Shown(
      Value(Project(Parsed(ExpressionKind::kProjection, paths).value(), Value(Encoded(item)))));
}

TEST(TableCondition, ComparesValuesOfOneType) {
  const std::string_view item =
      "{n:1,ten:10,s:'abc',b:b'abc',ss:<'c','a'>,ns:<1,5>,l:[{k:1},'ab'],m:{k:1},nil:null,e:'é😀'}";
  for (const std::string_view condition : {"n = :one",
                                           "ten > :two",
                                           "n <> :s",
                                           "s >= :s",
                                           "s < :t",
                                           "m = :m",
                                           "ss = :ss",
                                           "l[0].k <= n",
                                           "n BETWEEN :one AND ten",
                                           "n IN (:s, x, :one)",
                                           "begins_with(b, :b)",
                                           "contains(s, :t)",
                                           "contains(ns, :one)",
                                           "contains(l, :m)",
                                           "attribute_type(n, :N)",
                                           "attribute_exists(nil)",
                                           "size(l) = :two",
                                           "size(m) = n",
                                           "size(ss) = size(ns)",
                                           "size(e) = size(b)",
                                           "(n) = (:one)"}) {
    EXPECT_TRUE(HoldsFor(condition, item)) << condition;
  }
  for (const std::string_view condition :
       {"n < :s", "n >= :s", "m <= l[0]", "begins_with(s, :b)", "begins_with(ten, n)",
        "contains(ten, n)", "contains(ss, :ss)", "contains(m, :one)", "size(n) >= :one",
        "#dotted = :one", "m[0] = :one", "attribute_type(s, :N)", "ten BETWEEN :one AND :two"}) {
    EXPECT_FALSE(HoldsFor(condition, item)) << condition;
  }
}

TEST(TableCondition, AMissingAttributeEqualsNothing) {
  EXPECT_TRUE(HoldsFor("x <> :one AND x <> y AND attribute_not_exists(x.y)", "{}"));
  EXPECT_FALSE(HoldsFor("x = y OR x IN (y) OR x < :one OR contains(x, y) OR size(x) < :one", "{}"));
  EXPECT_TRUE(Holds(Parsed(ExpressionKind::kCondition, "attribute_not_exists(a)").value(), {}));
}

TEST(TableCondition, NotBindsTighterThanAndAndAndThanOr) {
  EXPECT_TRUE(HoldsFor("a = :one OR a = :two AND a = :s", "{a:1}"));
  EXPECT_FALSE(HoldsFor("(a = :one OR a = :two) AND a = :s", "{a:1}"));
  EXPECT_FALSE(HoldsFor("not a = :one and a = :two", "{a:1}"));
}

TEST(TableCondition, FindsLongSubstrings) {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    std::string text(900, 'a');
    std::string part(300, 'a');
    for (int i = 0; i < 4; ++i) text[random.Below(text.size())] = 'b';
    for (uint64_t i = random.Below(3); i > 0; --i) part[random.Below(part.size())] = 'b';
    const std::string item = std::string("{a:'").append(text).append("',b:'").append(part) + "'}";
    ASSERT_EQ(HoldsFor("contains(a, b)", item), text.contains(part));
  }
}

TEST(TableUpdate, ReadsAllOperandsFromTheOldItem) {
  EXPECT_EQ(Updated("SET a = b, b = a, d = a - c REMOVE c", "{a:1,b:2,c:3}"), "{a:2,b:1,d:-2}");
  EXPECT_EQ(Updated("SET a = if_not_exists(a, :two) + :one, b = (if_not_exists(x.y, a))", "{a:5}"),
            "{a:6,b:5}");
  EXPECT_EQ(Updated("SET a = list_append(:l, list_append(if_not_exists(x, a), a))", "{a:[1]}"),
            "{a:[9,1,1]}");
  EXPECT_EQ(Updated("SET m.k[0].z = :s, #dotted = :nil", "{m:{k:[{}]}}"),
            "{m:{k:[{z:'ab'}]},m.k:null}");
}

TEST(TableUpdate, ListIndexesAreThoseOfTheOldList) {
  EXPECT_EQ(Updated("REMOVE l[0], l[2], l[9] SET l[3] = :s", "{l:[0,1,2,3,4]}"), "{l:[1,'ab',4]}");
  EXPECT_EQ(Updated("SET l[20] = :two, l[10] = :one", "{l:[0]}"), "{l:[0,1,2]}");
}

TEST(TableUpdate, AddsAndDeletes) {
  EXPECT_EQ(Updated("ADD a :one, b :one, c :ns, m.d :ss", "{a:0.5,c:<2,10>,m:{}}"),
            "{a:1.5,b:1,c:<1,2,10>,m:{d:<'a','c'>}}");
  EXPECT_EQ(Updated("DELETE a :ns, b :ns, c :ns", "{a:<1>,b:<0,2,3>}"), "{b:<0,3>}");
}

TEST(TableUpdate, RefusesWhatTheItemDoesNotAllow) {
  const std::string_view item = "{n:9E125,s:'a',l:[],ss:<'a'>}";
  for (const std::string_view update :
       {"SET x.y = :s", "REMOVE x.y", "SET l.y = :s", "SET s[0] = :s", "ADD l[0].x :one"}) {
    EXPECT_THAT(Updated(update, item), HasSubstr("invalid for update")) << update;
  }
  for (const std::string_view update :
       {"SET x = s + n", "SET x = list_append(l, s)", "ADD s :one", "ADD ss :ns", "DELETE l :ss"}) {
    EXPECT_THAT(Updated(update, item), HasSubstr("incorrect data type")) << update;
  }
  EXPECT_THAT(Updated("SET a = x", item), HasSubstr("does not exist in the item"));
  EXPECT_THAT(Updated("ADD n :big", item), HasSubstr("Number overflow"));
  EXPECT_THAT(Updated("SET n = n + :one", item), HasSubstr("Number overflow"));
}

TEST(TableUpdate, LimitsTheDepthAndGivesUpOnHugeResults) {
  const std::string deep = "{d:" + Repeated("[", 31) + "1" + Repeated("]", 31) + ",m:{}}";
  EXPECT_THAT(Updated("SET a = d", deep), testing::StartsWith("{a:[["));
  EXPECT_EQ(Updated("SET m.a = d", deep), kTooDeep);
  const std::string large = "{l:['" + Repeated("x", 400'000) + "']}";
  EXPECT_THAT(Updated("SET a = l, b = l, c = l, d = l, e = l", large), HasSubstr("Item size"));
  EXPECT_THAT(
      Updated("SET a = " + Repeated("list_append(l,", 200) + "l" + Repeated(")", 200), large),
      HasSubstr("Item size"));
}

TEST(TableUpdate, TheLegacyAddAppendsToAList) {
  const Expression update = Expression::Of(
      Operator::kUpdate,
      {Expression::Of(Operator::kLegacyAdd, {Expression::OfAttribute("a.b"),
                                             Expression::OfValue(Value(Encoded("[1]")))})});
  EXPECT_EQ(Applied(update, "{a.b:[1]}"), "{a.b:[1,1]}");
  EXPECT_EQ(Applied(update, "{a.b:1}"), "Type mismatch for attribute to update");
}

TEST(TableProjection, KeepsTheShapeAndTheOrderOfLists) {
  const std::string_view item = "{a:1,l:[0,{x:1,y:2},2,3],m:{e:{},k:1}}";
  EXPECT_EQ(Projected("l[3], m.e, l[1].y, a, l[7]", item), "{a:1,l:[{y:2},3],m:{e:{}}}");
  EXPECT_EQ(Projected("x, a.b, m[0], l[1].z", item), "{}");
}

TEST(TableProjection, ShowsOnlyTheUpdatedPaths) {
  const Expression update = Parsed(ExpressionKind::kUpdate, "SET m.k = b REMOVE a").value();
  const std::string old = Encoded("{a:1,b:2,m:{j:0}}");
  EXPECT_EQ(Shown(Value(ProjectUpdated(update, Value(old), Image::kOld))), "{a:1}");
  EXPECT_EQ(
      Shown(Value(ProjectUpdated(update, Value(*ApplyUpdate(update, Value(old))), Image::kNew))),
      "{m:{k:2}}");
  EXPECT_EQ(ProjectUpdated(update, Value(Encoded("{b:2}")), Image::kOld), "");
}

}  // namespace
}  // namespace eddy::tables::notation
