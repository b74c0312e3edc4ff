// What replication between regions reads and writes. The protocol is tested by the simulator
// (tests/simulator/region_world.h).
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "node/bucket_regions.h"
#include "node/regions/parcel.h"
#include "storage/key.h"
#include "storage/outbox_rows.h"

namespace eddy::node {
namespace {

TEST(RegionShares, AreReadAsPeopleTypeThem) {
  const RegionShares expected = {{"eu", 3}, {"", 0}};
  for (const char* text : {"eu:3,default", " eu : 3 , default "})
    EXPECT_EQ(ParseRegionShares(text), expected) << text;
  EXPECT_EQ(FormatRegionShares(expected), "eu:3,default");
  EXPECT_EQ(ParseRegionShares(""), RegionShares());
  for (const char* text : {"eu,eu", "eu:0", "eu:17", "eu:", ":3", "eu;us", "eu us", "eu:3:3"}) {
    EXPECT_EQ(ParseRegionShares(text), std::nullopt) << text;
  }
}

TEST(Parcel, HoldsItsRecordsAndSurvivesDamage) {
  std::vector<wire::KeyedRecord> records;
  for (uint64_t i = 0; i < 100; ++i) {
    records.push_back(
        {storage::EncodeKey({i, "bucket", std::to_string(i)}), std::string(100, 'v')});
  }
  ParcelCodec codec;
  const std::string packed = codec.Pack(records);
  EXPECT_LT(packed.size(), 2000U);
  EXPECT_EQ(codec.Unpack(packed), records);
  for (size_t size = 0; size < packed.size(); ++size)
    EXPECT_EQ(codec.Unpack(packed.substr(0, size)), std::nullopt);
  records.back().key = "no key";
  EXPECT_EQ(codec.Unpack(codec.Pack(records)), std::nullopt);
}

TEST(OutboxSizes, AreKnownToWithinAPercentOfTheWhole) {
  constexpr uint64_t kPages = 20'000;
  Random random(1);
  storage::OutboxSizes sizes;
  std::vector<uint64_t> before = {0};
  for (uint64_t page = 0; page < kPages; ++page) {
    const uint64_t bytes = random.Between(50, 500);
    sizes.Add(page, bytes);
    before.push_back(before.back() + bytes);
  }
  for (uint64_t page = 0; page < kPages; ++page) {
    const uint64_t exact = before.back() - before[page];
    ASSERT_GE(sizes.BytesFrom(page), exact);
    ASSERT_LE(sizes.BytesFrom(page), exact + before.back() / 100);
  }
  EXPECT_EQ(sizes.BytesFrom(kPages), 0U);
}

}  // namespace
}  // namespace eddy::node
