#include "tools/backup/bucket_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "tests/tools/fake_cluster.h"

namespace eddy::tools {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(BucketSettings, WithoutAWordBucketsAreAsNobodyHasToldThemAnything) {
  const BucketSettings nothing;
  EXPECT_FALSE(nothing.known());
  EXPECT_TRUE(nothing.LastWriterWins("redis"));
  EXPECT_FALSE(nothing.LastWriterWins("carts"));
  EXPECT_FALSE(nothing.ValuesExpire("carts"));
}

TEST(BucketSettings, ABucketOfItsOwnGoesByItsOwn) {
  const BucketSettings settings = FakeCluster::SettingsOf({"lww-ttl"});
  EXPECT_TRUE(settings.LastWriterWins("lww-ttl"));
  EXPECT_TRUE(settings.ValuesExpire("lww-ttl"));
  EXPECT_FALSE(settings.LastWriterWins("carts"));
}

TEST(BucketSettings, WhatIsWrittenIsReadBackAndDamageIsSeen) {
  const BucketSettings settings = FakeCluster::SettingsOf({"lww", "a \"name\""});
  const std::string text = settings.Encode();
  const auto back = BucketSettings::Decode(text);
  ASSERT_TRUE(back.has_value());
  EXPECT_EQ(*back, settings);
  std::string damaged = text;
  damaged.replace(damaged.find("lww"), 3, "lvv");
  EXPECT_EQ(BucketSettings::Decode(damaged).error().code, Code::kCorruption);
  EXPECT_EQ(BucketSettings::Decode("{").error().code, Code::kCorruption);
  std::string newer = text;
  newer.replace(newer.find("\"eddy_buckets\": 1"), 17, "\"eddy_buckets\": 9");
  EXPECT_EQ(BucketSettings::Decode(newer).error().code, Code::kWrongCluster);
}

TEST(BucketSettings, ADifferenceNamesTheBucketAndBothValues) {
  const BucketSettings then = FakeCluster::SettingsOf({"lww"});
  EXPECT_THAT(then.DifferencesFrom(then), IsEmpty());
  EXPECT_THAT(then.DifferencesFrom(BucketSettings()), IsEmpty()) << "nobody knows";
  EXPECT_THAT(then.DifferencesFrom(FakeCluster::SettingsOf({})),
              ElementsAre(AllOf(HasSubstr("[bucket.lww] conflict = \"lww\""),
                                HasSubstr("conflict = \"siblings\" here"))));
}

}  // namespace
}  // namespace eddy::tools
