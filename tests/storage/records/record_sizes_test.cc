#include "storage/records/record_sizes.h"

#include <cstdint>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "storage/records/key.h"

namespace eddy::storage {
namespace {

uint64_t SizedToken(uint64_t number) { return number << 32; }

std::string SizedKey(uint64_t number, std::string_view chunk = {}) {
  return EncodeKey({SizedToken(number), "b", "k", chunk});
}

TEST(RecordSizes, FollowsARecordAndRoundsUpByAQuarterAtMost) {
  RecordSizes sizes(1024);
  for (const size_t bytes : {4096U, 5119U, 1'000'000U, 1U << 30, 77'777U}) {
    sizes.Note(SizedKey(1), bytes);
    EXPECT_GE(sizes.BytesOf(SizedToken(1)), bytes);
    EXPECT_LE(sizes.BytesOf(SizedToken(1)), bytes + bytes / 4);
    EXPECT_EQ(sizes.BytesOf(SizedToken(2)), 0U);
  }
  sizes.Note(SizedKey(1), 4095);
  EXPECT_TRUE(sizes.empty());
}

TEST(RecordSizes, TakesMemoryOnlyWhereItListsRecords) {
  RecordSizes sizes(size_t{64} << 20);
  sizes.Note(EncodeKey({1, "b", "k"}), 1'000'000);
  sizes.Note(EncodeKey({1'000'000, "b", "k"}), 100);
  EXPECT_EQ(sizes.taken_bytes(), 4096U);
  EXPECT_GE(sizes.BytesOf(1), 1'000'000U);
  EXPECT_EQ(sizes.BytesOf(1'000'000), 0U);
}

TEST(RecordSizes, ACollectionIsAsLargeAsItsLargestChunk) {
  RecordSizes sizes(1024);
  sizes.Note(SizedKey(1, "a"), 1'000'000);
  sizes.Note(SizedKey(1, "b"), 10'000);
  sizes.Note(SizedKey(1), 100);
  EXPECT_GE(sizes.BytesOf(SizedToken(1)), 1'000'000U);
  sizes.Note(SizedKey(1, "a"), 0);
  EXPECT_EQ(sizes.BytesOf(SizedToken(1)), 10'240U);
}

TEST(RecordSizes, NoRecordIsUnderestimatedWhenTheTableIsFull) {
  RecordSizes sizes(0);
  const auto bytes_of = [](uint64_t number) { return 10'000 * (number * 37 % 100 + 1); };
  for (uint64_t number = 0; number < 100; ++number) sizes.Note(SizedKey(number), bytes_of(number));
  for (uint64_t number = 0; number < 100; ++number) {
    EXPECT_GE(sizes.BytesOf(SizedToken(number)), bytes_of(number));
  }
}

}  // namespace
}  // namespace eddy::storage
