#include "server/insight/staleness.h"

#include <gtest/gtest.h>

namespace eddy::insight {
namespace {

using Json = nlohmann::ordered_json;

TEST(Staleness, IsTheMeanOfWhatNodesSeeByHowMuchTheySee) {
  const auto merged = MergeStaleness(
      {Json::parse(
           R"({"buckets": [{"bucket_base64": "Yg==", "writes": 300, "reads": 0, "observed": null,
             "behind_ms": 0,
         "predicted": [{"r": 1, "after_ms": 0, "share": 0.1}, {"r": 2, "after_ms": 0,
           "share": 0}]}]})"),
       Json::parse(
           R"({"buckets": [{"bucket_base64": "Yg==", "writes": 100, "reads": 50, "observed": 0.02,
             "behind_ms": 40,
         "predicted": [{"r": 1, "after_ms": 0, "share": 0.3}]}]})")});
  const BucketStaleness& bucket = merged.at("b");
  ASSERT_EQ(bucket.predicted.size(), 2u);
  EXPECT_EQ(bucket.predicted[0].r, 1u);
  EXPECT_DOUBLE_EQ(bucket.predicted[0].share, 0.15);
  EXPECT_EQ(bucket.observed, 0.02);
  EXPECT_EQ(
      SayStaleness(bucket),
      "a read with r = 1 misses a write that was just acknowledged: 15.00 % at once; 2.00 % of "
      "reads got an older value first, by 40 ms at most");
  EXPECT_EQ(SayStaleness({}), "");
}

}  // namespace
}  // namespace eddy::insight
