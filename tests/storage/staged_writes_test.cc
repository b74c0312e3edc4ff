#include "storage/staged_writes.h"

#include <string>

#include <gtest/gtest.h>

namespace eddy::storage {
namespace {

TEST(StagedWrites, FindsShortKeysAfterItHasGrown) {
  constexpr size_t kWrites = 5000;
  StagedWrites writes;
  for (size_t i = 0; i < kWrites; ++i) {
    writes.AddRecord(Space::kData, std::to_string(i)).remembered_since = i;
  }
  for (size_t i = 0; i < kWrites; ++i) {
    const StagedWrite* const found = writes.FindRecord(Space::kData, std::to_string(i));
    ASSERT_NE(found, nullptr) << i;
    EXPECT_EQ(found->remembered_since, i);
  }
}

TEST(StagedWrites, ForgetsATakenWriteOnlyInItsOwnSpace) {
  StagedWrites writes;
  writes.AddRecord(Space::kData, "key").write.value = "record";
  writes.AddRecord(Space::kHints, "key").write.value = "hint";
  EXPECT_EQ(writes.Take(0).value, "record");
  EXPECT_FALSE(writes.HasRecord(Space::kData, "key"));
  EXPECT_TRUE(writes.HasRecord(Space::kHints, "key"));
}

}  // namespace
}  // namespace eddy::storage
