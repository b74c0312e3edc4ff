#include "server/insight/keys/collection_json.h"

#include <limits>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace eddy::insight {
namespace {

using types::Collection;
using types::Type;

constexpr double kInfinity = std::numeric_limits<double>::infinity();

TEST(CollectionJson, ShowsEachTypeAsPeopleWriteIt) {
  Collection hash{.type = Type::kHash, .elements = {{.name = "b", .value = "2"}, {.name = "a"}}};
  EXPECT_EQ(ToJson(hash).dump(), R"({"b":"2","a":""})");
  EXPECT_EQ(ToJson(hash, HashAs::kPairs).dump(), R"([["b","2"],["a",""]])");
  hash.elements[1].expires_at = WallTime(std::chrono::milliseconds(4102444800000));
  EXPECT_EQ(ToJson(hash, HashAs::kPairs).dump(), R"([["b","2"],["a","",4102444800000]])");
  const Collection set{.type = Type::kSet, .elements = {{.name = "x"}, {.name = "\xff"}}};
  EXPECT_EQ(ToJson(set).dump(), R"(["x",{"base64":"/w=="}])");
  const Collection list{.type = Type::kList, .elements = {{.value = "x"}, {.value = "x"}}};
  EXPECT_EQ(ToJson(list).dump(), R"(["x","x"])");
}

TEST(CollectionJson, ScoresAreNumbersWhereJsonHasThem) {
  Collection zset{.type = Type::kSortedSet};
  for (const double score : {-kInfinity, -0.0, 0.1, 5.0, 1e300, kInfinity}) {
    zset.elements.push_back({.name = "m", .score = score});
  }
  EXPECT_EQ(ToJson(zset).dump(),
            R"([["m","-inf"],["m",-0.0],["m",0.1],["m",5],["m",1e+300],["m","inf"]])");
}

TEST(CollectionJson, AHashWithANameThatIsNoTextIsAListOfPairs) {
  const Collection hash{.type = Type::kHash, .elements = {{.name = "a"}, {.name = "\x01"}}};
  EXPECT_EQ(ToJson(hash).dump(), R"([["a",""],[{"base64":"AQ=="},""]])");
}

}  // namespace
}  // namespace eddy::insight
