#include "tools/backup/restore/restore_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

class RestoreSettingsTest : public ::testing::Test {
 protected:
  const SettingValues backup_ = {{"bucket_defaults", R"({"conflict":"lww"})"},
                                 {"bucket/bank", R"({"consistency":"linearizable"})"},
                                 {"bucket/old", R"({"closed":true})"},
                                 {"redis/library/shop", R"({"code":"x"})"},
                                 {"replicas_before", R"({"bank":5})"},
                                 {"user/app", R"("on nopass ~* +@all")"},
                                 {"user/default", R"("off")"}};
};

TEST_F(RestoreSettingsTest, APlacementIsReducedToTheRegionsThatAreLeft) {
  const SettingValues backup = {{"bucket/jobs", R"({"regions":"eu,us","home":"eu","w_regions":2})"},
                                {"bucket/redis", R"({"regions":"eu"})"}};
  const SettingsPlan plan =
      PlanSettings(backup, {.is_new = true, .regions = {{"us", 2}, {"asia", 3}}}, {});
  EXPECT_EQ(plan.before_keys,
            (SettingValues{{"bucket/jobs", R"({"regions":"us:2","w_regions":1})"}}));
  EXPECT_TRUE(plan.Withholds("redis:3"));
  EXPECT_FALSE(plan.Withholds("jobs"));
  EXPECT_FALSE(plan.Withholds("other"));
  // Without its properties, the bucket would reach asia too.
  EXPECT_TRUE(PlanSettings(backup, {.regions = {{"us", 2}, {"asia", 3}}}, {.keep = true})
                  .Withholds("jobs"));
}

TEST_F(RestoreSettingsTest, AClusterWithOneZoneIsNotAskedForTwo) {
  const SettingValues backup = {{"bucket/orders", R"({"w_zones":2})"}};
  EXPECT_EQ(PlanSettings(backup, {.is_new = true}, {}).before_keys, backup);
  const SettingsPlan plan = PlanSettings(backup, {.is_new = true, .has_zones = false}, {});
  EXPECT_EQ(plan.before_keys, (SettingValues{{"bucket/orders", R"({"w_zones":1})"}}));
  EXPECT_EQ(plan.differences.size(), 1U);
}

TEST_F(RestoreSettingsTest, ANewClusterGetsAllAndWhatWouldStopTheRestoreComesLast) {
  const SettingsPlan plan = PlanSettings(backup_, {.is_new = true}, {});
  SettingValues before = backup_;
  before.erase("replicas_before");
  before.erase("user/default");
  before["bucket/old"] = "{}";
  EXPECT_EQ(plan.before_keys, before);
  EXPECT_EQ(plan.after_keys,
            (SettingValues{{"bucket/old", R"({"closed":true})"}, {"user/default", R"("off")"}}));
  EXPECT_THAT(plan.differences, ::testing::IsEmpty());
  EXPECT_FALSE(plan.stays_open);
}

TEST_F(RestoreSettingsTest, AnUnrelatedClusterInUseGetsWhatItLacksAndKeepsWhatItHas) {
  SettingValues backup = backup_;
  backup["bucket/carts"] = R"({"n":5,"w":4,"ttl_ms":1000})";
  const RestoreTarget target{.settings = {{"redis/library/shop", R"({"code":"y"})"}},
                             .occupied = {"carts", "bank"},
                             .is_other = true,
                             .is_unrelated = true};
  const SettingsPlan plan = PlanSettings(backup, target, {});
  EXPECT_EQ(plan.before_keys.at("bucket/carts"), R"({"ttl_ms":1000})");
  EXPECT_TRUE(plan.before_keys.contains("user/app"));
  EXPECT_FALSE(plan.before_keys.contains("redis/library/shop"));
  EXPECT_THAT(plan.unused, ::testing::ElementsAre("old"));
  EXPECT_THAT(plan.weakened, ::testing::ElementsAre("bank"));
  EXPECT_THAT(plan.kept_functions, ::testing::SizeIs(1));
  EXPECT_EQ(PlanSettings(backup, target, {.replaces_functions = true})
                .before_keys.at("redis/library/shop"),
            backup.at("redis/library/shop"));
}

TEST_F(RestoreSettingsTest, ACopyIsOpenAndKeepsItsOriginalsConsistencyAndRegions) {
  SettingValues backup = {{"bucket/redis", R"({"log_databases":true})"},
                          {"bucket/patients", R"({"closed":true,"regions":"eu"})"}};
  CopyBucketProperties("redis:0", "redis:1", &backup);
  CopyBucketProperties("redis:0", "spread", &backup);
  CopyBucketProperties("patients", "redis:2", &backup);
  EXPECT_EQ(backup.at("bucket/redis:1"), R"({"log":true})");
  EXPECT_EQ(backup.at("bucket/spread"), R"({"conflict":"lww","consistency":"linearizable"})");
  EXPECT_EQ(backup.at("bucket/redis:2"), R"({"conflict":"siblings","log":false,"regions":"eu"})");
  EXPECT_TRUE(
      PlanSettings(backup, {.regions = {{"us", 3}}}, {.bucket = "redis:2"}).Withholds("redis:2"));
}

TEST_F(RestoreSettingsTest, TheSameSettingsNeedNoWord) {
  const SettingsPlan plan = PlanSettings(backup_, {.settings = backup_, .is_new = true}, {});
  EXPECT_TRUE(plan.before_keys.empty() && plan.after_keys.empty());
  EXPECT_TRUE(plan.added.empty() && plan.differences.empty());
}

TEST_F(RestoreSettingsTest, NoUserIsEverChangedAndNoneIsAddedToAClusterInUse) {
  const SettingValues open = {{"user/default", R"("on nopass ~* +@all")"},
                              {"user/gone", R"("on nopass ~* +@all")"}};
  const SettingValues secured = {{"user/default", R"("off")"}};
  SettingsPlan plan = PlanSettings(open, {.settings = secured}, {});
  EXPECT_TRUE(plan.before_keys.empty() && plan.after_keys.empty());
  EXPECT_EQ(plan.differences.size(), 2u);
  EXPECT_TRUE(plan.can_add);
  plan = PlanSettings(open, {.settings = secured, .is_new = true}, {.add = true});
  EXPECT_THAT(plan.before_keys, ::testing::ElementsAre(::testing::Key("user/gone")));
  EXPECT_TRUE(plan.after_keys.empty());
}

TEST_F(RestoreSettingsTest, ABucketWithKeysStaysAndOneWithoutGetsWhatItInherited) {
  const SettingsPlan plan = PlanSettings(backup_, {.occupied = {"bank"}}, {});
  EXPECT_EQ(plan.before_keys, (SettingValues{{"bucket/old", R"({"conflict":"lww"})"}}));
  EXPECT_THAT(plan.weakened, ::testing::ElementsAre("bank"));
  EXPECT_TRUE(plan.stays_open);
}

TEST_F(RestoreSettingsTest, APropertyThatTheClusterSetsStays) {
  const SettingValues target = {{"bucket/bank", R"({"consistency":"eventual"})"}};
  const SettingsPlan plan = PlanSettings(backup_, {.settings = target}, {.bucket = "bank"});
  EXPECT_EQ(plan.before_keys,
            (SettingValues{{"bucket/bank", R"({"conflict":"lww","consistency":"eventual"})"}}));
  EXPECT_THAT(plan.weakened, ::testing::ElementsAre("bank"));
}

TEST_F(RestoreSettingsTest, KeysInAnyRedisDatabaseKeepDatabaseZeroAsItIs) {
  const SettingValues backup = {{"bucket/redis", R"({"consistency":"linearizable"})"}};
  EXPECT_TRUE(PlanSettings(backup, {.occupied = {"redis:7"}}, {}).before_keys.empty());
  EXPECT_TRUE(BucketSettings(BucketPropertiesIn(backup)).Linearizable("redis:7"));
}

}  // namespace
}  // namespace eddy::tools
