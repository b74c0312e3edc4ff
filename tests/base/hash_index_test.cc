#include "base/hash_index.h"

#include <cstddef>
#include <cstdint>

#include <gtest/gtest.h>

namespace eddy {
namespace {

TEST(HashIndex, FindsEveryPositionAmongEqualHashesWhileItGrows) {
  // These begin at the last slots, so searches wrap around.
  const auto hash_of = [](size_t position) { return UINT64_MAX - position % 3; };
  HashIndex index;
  for (size_t size = 0; size < 100; ++size) {
    for (size_t wanted = 0; wanted <= size; ++wanted) {
      ASSERT_EQ(index.Find(hash_of(wanted), [&](size_t at) { return at == wanted; }),
                wanted < size ? wanted : HashIndex::kAbsent);
    }
    index.Add(hash_of(size), size);
  }
}

TEST(HashIndex, TellsAHashOfZeroFromAFreeSlot) {
  HashIndex index;
  index.Reserve(4);
  EXPECT_FALSE(index.HasHash(0));
  index.Add(0, 0);
  EXPECT_TRUE(index.HasHash(0));
  EXPECT_FALSE(index.HasHash(1024));
}

}  // namespace
}  // namespace eddy
