// Buckets as the members decide them: the same words as in a configuration, the same mistakes
// named.
#include "server/config/cluster_buckets.h"

#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>

namespace eddy::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

cluster::Settings SettingsWith(const std::vector<std::pair<std::string, std::string>>& values) {
  cluster::SettingsOrder order{.id = "1", .by = "ann", .at = {}, .changes = {}};
  for (const auto& [name, text] : values) order.changes.push_back({.name = name, .value = text});
  return *cluster::Settings().With(order);
}

constexpr const char* kToml = R"(
[bucket_defaults]
r = 1
[bucket.carts]
n = 5
conflict = "lww"
[bucket.redis]
w = 3
)";

TEST(ClusterBuckets, TheFirstVersionSaysWhatTheConfigurationSaid) {
  Config config;
  ASSERT_TRUE(ReadConfig(kToml, "eddy.toml", &config).empty());
  const auto said = BucketSettingsOf(config);
  EXPECT_THAT(
      said, ElementsAre(Pair("bucket/carts", R"({"n":5,"conflict":"lww"})"),
                        Pair("bucket/redis", R"({"w":3})"), Pair("bucket_defaults", R"({"r":1})")));
  const auto buckets = BucketsOf(SettingsWith({said.begin(), said.end()}));
  ASSERT_TRUE(buckets.has_value()) << buckets.error().text;
  EXPECT_EQ(buckets->Find("any").r, 1);
  EXPECT_EQ(buckets->Find("carts").n, 5);
  EXPECT_EQ(buckets->Find("carts").r, 1) << "from the defaults";
  EXPECT_EQ(buckets->Find("redis").conflict, node::Conflict::kLastWriter);
  EXPECT_EQ(buckets->Find("redis").w, 3);
  EXPECT_EQ(buckets->ReplicasDigest(), config.buckets.ReplicasDigest());
  EXPECT_TRUE(BucketsNotObeyed(config, *buckets).empty());
}

TEST(ClusterBuckets, WhatTheConfigurationSaysOtherwiseIsNamed) {
  Config config;
  ASSERT_TRUE(ReadConfig(kToml, "eddy.toml", &config).empty());
  const auto buckets =
      BucketsOf(SettingsWith({{"bucket/carts", R"({"n":5,"conflict":"lww","w":1})"}}));
  ASSERT_TRUE(buckets.has_value());
  EXPECT_THAT(BucketsNotObeyed(config, *buckets),
              ElementsAre("bucket_defaults.r = 1, and the cluster uses null",
                          "bucket.redis.w = 3, and the cluster uses null"));
}

TEST(ClusterBuckets, MistakesAreNamed) {
  const std::vector<std::pair<std::string, std::string>> wrong = {
      {R"({"w":9})", "w = 9"},
      {R"({"conflct":"lww"})", "did you mean 'conflict'?"},
      {R"({"conflict":"last"})", "one of"},
      {R"({"r":[1]})", "r takes"},
      {R"([1])", "JSON object"},
      {R"({"n":3)", "JSON object"},
  };
  for (const auto& [text, expected] : wrong) {
    const auto refused = BucketsOf(SettingsWith({{"bucket/carts", text}}));
    ASSERT_FALSE(refused.has_value()) << text;
    EXPECT_EQ(refused.error().code, Code::kInvalidArgument);
    EXPECT_THAT(refused.error().text, HasSubstr(expected));
  }
}

TEST(ClusterBuckets, RememberHowManyReplicasTheyHadInOlderLayouts) {
  node::BucketTable before;
  ASSERT_TRUE(before.Set("carts", {.n = 3}).has_value());
  ASSERT_TRUE(before.Set("gone", {.n = 5}).has_value());
  ASSERT_TRUE(before.Set("empty", {.n = 5}).has_value());
  const auto wanted = BucketsOf(SettingsWith(
      {{"bucket_defaults", R"({"n":4})"}, {"bucket/carts", R"({"n":2})"}, {"bucket/new", "{}"}}));
  const auto changed = ReplicasChanged(before, *wanted, {"empty"});
  EXPECT_THAT(changed, ElementsAre(Pair("", 3), Pair("carts", 3), Pair("gone", 5), Pair("new", 3)));

  const auto buckets =
      BucketsOf(SettingsWith({{"bucket_defaults", R"({"n":4})"},
                              {"bucket/carts", R"({"n":2})"},
                              {"bucket/new", "{}"},
                              {"replicas_before", R"({"":3,"carts":3,"gone":5,"new":3})"}}));
  ASSERT_TRUE(buckets.has_value()) << buckets.error().text;
  EXPECT_EQ(buckets->replicas_since(), 1u);
  EXPECT_EQ(buckets->Find("any").replicas(), node::ReplicaCount(3, 4));
  EXPECT_EQ(buckets->Find("carts").replicas(), node::ReplicaCount(3, 2));
  EXPECT_EQ(buckets->Find("gone").replicas(), node::ReplicaCount(5, 4));
  EXPECT_EQ(buckets->Find("redis").replicas(), node::ReplicaCount(3));
  EXPECT_NE(buckets->ReplicasDigest(), wanted->ReplicasDigest());
}

TEST(ClusterBuckets, TablesAndTheirTransactionsFollowTheBuiltInParent) {
  const auto buckets = BucketsOf(SettingsWith({{"bucket_defaults", R"({"n":2,"r":1})"},
                                               {"bucket/~tables", R"({"holds_tables":true,"n":5})"},
                                               {"replicas_before", R"({"~tables":3})"}}));
  ASSERT_TRUE(buckets.has_value()) << buckets.error().text;
  const std::string items = OrderedBucket().Name();
  EXPECT_TRUE(buckets->Find(items).one_order());
  EXPECT_EQ(buckets->Find(items).replicas(), node::ReplicaCount(3, 5));
  EXPECT_EQ(buckets->Find("~transactions" + buckets->TransactionSuffix(items)).n, 5);
  EXPECT_FALSE(
      BucketsOf(SettingsWith({{"bucket/~tables", R"({"holds_tables":true,"r":1})"}})).has_value());
}

TEST(ClusterBuckets, AnOrdinaryBucketWithTheNameOfTheBuiltInParentPlacesNoTable) {
  const auto before = BucketsOf(SettingsWith({{"bucket/~tables", R"({"n":5})"}}));
  const auto after =
      BucketsOf(SettingsWith({{"bucket/~tables", R"({"holds_tables":true,"n":5})"}}));
  EXPECT_EQ(PropertiesNamed(before.value(), "~tables").n, 3);
  EXPECT_THAT(ReplicasChanged(before.value(), after.value(), {}), ElementsAre(Pair("~tables", 3)));
}

TEST(ClusterBuckets, WhatANewerVersionSaysLeavesThoseBefore) {
  Config config;
  std::string wrong;
  node::BucketTable before;
  before.SetDefault({.n = 4});
  const auto settings = SettingsWith({{"bucket_defaults", R"({"replicas_by_zone":1})"}});
  EXPECT_EQ(BucketsInForce(config, settings, before, &wrong).defaults().n, 4);
  EXPECT_THAT(wrong, HasSubstr("replicas_by_zone"));
}

}  // namespace
}  // namespace eddy::server
