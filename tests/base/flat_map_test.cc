#include "base/flat_map.h"

#include <cstdint>
#include <map>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy {
namespace {

TEST(FlatMap, AgreesWithAnOrderedMapWhenHashesCollide) {
  struct FewHashes {
    uint64_t operator()(uint64_t key) const { return key % 23; }
  };
  FlatMap<uint64_t, int, FewHashes> flat;
  std::map<uint64_t, int> model;
  Random random(1);
  for (int step = 0; step < 20'000; ++step) {
    const uint64_t key = random.Below(200);
    ASSERT_EQ(flat.contains(key), model.contains(key));
    if (random.Below(2) == 0) {
      ASSERT_EQ(++flat[key], ++model[key]);
    } else {
      flat.Erase(key);
      model.erase(key);
      ASSERT_EQ(flat.Find(key), nullptr);
    }
  }
  for (const auto& entry : model) flat.Erase(entry.first);
  EXPECT_TRUE(flat.empty());
}

}  // namespace
}  // namespace eddy
