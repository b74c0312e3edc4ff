#include "server/insight/keys/key_loads.h"

#include <gtest/gtest.h>

namespace eddy::insight {
namespace {

using Json = nlohmann::ordered_json;

TEST(KeyLoads, AddUpWhatNodesSeeOfOneKeyWhateverTimeTheyLookAt) {
  // "b", with the keys "hot" and "cold"
  const KeyLoads loads = MergeKeyLoads({Json::parse(R"({"seconds": 10, "requests": 1000, "keys": [
         {"bucket_base64": "Yg==", "key_base64": "Y29sZA==", "key_bytes": 4, "reads": 100,
           "writes": 0, "bytes": 9},
         {"bucket_base64": "Yg==", "key_base64": "aG90", "key_bytes": 3, "reads": 600,
           "writes": 0, "bytes": 5}]})"),
                                        Json::parse(R"({"seconds": 60, "requests": 6000, "keys": [
         {"bucket_base64": "Yg==", "key_base64": "aG90", "key_bytes": 3, "reads": 0,
           "writes": 1200, "bytes": 7}]})")});
  EXPECT_DOUBLE_EQ(loads.requests, 200);
  ASSERT_EQ(loads.keys.size(), 2u);
  EXPECT_EQ(loads.keys[0].key, "hot");
  EXPECT_DOUBLE_EQ(loads.keys[0].reads, 60);
  EXPECT_DOUBLE_EQ(loads.keys[0].writes, 20);
  EXPECT_EQ(loads.keys[0].bytes, 7u);
  EXPECT_DOUBLE_EQ(loads.ShareOf(loads.keys[0]), 0.4);
}

}  // namespace
}  // namespace eddy::insight
