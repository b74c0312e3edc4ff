#include "tools/ctl/data/bucket_losses.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/size_text.h"

namespace eddy::tools {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(TypedSize, ReadsTheUnitsThatPeopleType) {
  EXPECT_EQ(ParseTypedSize("10"), 10u);
  EXPECT_EQ(ParseTypedSize("2MB"), 2u << 20);
  EXPECT_EQ(ParseTypedSize("100mb"), 100u << 20);
  EXPECT_EQ(ParseTypedSize("1.5 GiB"), 1536u << 20);
  EXPECT_EQ(ParseTypedSize("2Gi"), 2048u << 20);
  EXPECT_EQ(ParseTypedSize("3k"), 3000u);
  for (const char* text : {"", "GiB", "1.5", "-1MB", "1,5GB", "1.2.3MB", "2 bits", "99999PB"}) {
    EXPECT_EQ(ParseTypedSize(text), std::nullopt) << text;
  }
  EXPECT_EQ(SizeForNodes(1536u << 20), "1536MiB");
  EXPECT_EQ(SizeForNodes(3000), "3000B");
}

TEST(BucketLosses, APolicyThatReachesMoreKeysEvictsToo) {
  const auto policy = [](const char* name) {
    return BucketSettings::Own{{"pages", {{"bytes_max", "1024"}, {"eviction", name}}}};
  };
  EXPECT_FALSE(MayLoseData(ChangeBetween({}, policy(R"("noeviction")"))));
  EXPECT_TRUE(MayLoseData(ChangeBetween(policy(R"("noeviction")"), policy(R"("volatile-lru")"))));
  EXPECT_TRUE(MayLoseData(ChangeBetween(policy(R"("volatile-lru")"), policy(R"("allkeys-lru")"))));
  EXPECT_FALSE(MayLoseData(ChangeBetween(policy(R"("allkeys-lru")"), policy(R"("allkeys-lfu")"))));
}

TEST(BucketLosses, OnlyALimitBelowTheStoredSizeEvicts) {
  const UsageByBucket usage = {{"pages", {.keys = 100, .bytes = 1000, .stored_bytes = 4096}}};
  const auto limit = [](const char* bytes) {
    return BucketSettings::Own{{"pages", {{"bytes_max", bytes}}}};
  };
  EXPECT_THAT(LossesOf(ChangeBetween({}, limit(R"("1KiB")")), usage),
              ElementsAre(HasSubstr("75 keys (3.0 KiB)")));
  EXPECT_THAT(LossesOf(ChangeBetween({}, limit("4096")), usage), IsEmpty());
  EXPECT_TRUE(MayLoseData(ChangeBetween({}, limit("4096"))));
  EXPECT_FALSE(MayLoseData(ChangeBetween(limit("10"), limit("20"))));
  EXPECT_FALSE(MayLoseData(ChangeBetween(limit("10"), {})));
}

TEST(BucketLosses, ADatabaseThatInheritsItsRegionsIsNotExportedUnseen) {
  const UsageByBucket usage = {{"redis:0", {.keys = 2, .bytes = 10}}};
  const BucketSettings::Own resident = {{"redis", {{"regions", R"("eu:2")"}}}};
  const auto in_us = [](bool begins) {
    insight::RegionChanges changes;
    changes["redis:0"]["us"] = begins;
    return changes;
  };
  EXPECT_THAT(
      LossesOf(ChangeBetween(resident, {}, in_us(true)), usage),
      ElementsAre(HasSubstr("'redis:0' holds 2 keys (10 B): they are copied to region us")));
  EXPECT_THAT(LossesOf(ChangeBetween({}, resident, in_us(false)), usage),
              ElementsAre(HasSubstr("deleted from region us")));
  EXPECT_FALSE(MayLoseData(ChangeBetween({}, {{"", {{"r", "1"}}}})));
}

}  // namespace
}  // namespace eddy::tools
