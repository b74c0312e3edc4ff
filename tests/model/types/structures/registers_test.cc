// That counts are near the truth, and that registers survive being kept and joined.
#include "model/types/structures/registers.h"

#include <algorithm>
#include <cstdlib>
#include <string>

#include <gtest/gtest.h>

namespace eddy::types {
namespace {

TEST(Registers, CountsWithinTwoPercent) {
  Registers registers;
  EXPECT_EQ(registers.Estimate(), 0);
  int64_t added = 0;
  for (const int64_t until : {1, 10, 1000, 20'000, 300'000}) {
    for (; added < until; ++added) registers.Add("element:" + std::to_string(added));
    EXPECT_LE(std::llabs(registers.Estimate() - until), until / 50) << until;
  }
  const int64_t before = registers.Estimate();
  EXPECT_FALSE(registers.Add("element:7"));
  EXPECT_EQ(registers.Estimate(), before);
}

TEST(Registers, AreKeptInEitherForm) {
  Registers registers;
  size_t longest = 0;
  for (int i = 0; i < 30'000; ++i) {
    registers.Add(std::to_string(i));
    if (i % 500 != 0) continue;
    const std::string encoded = registers.Encode();
    const Registers again(encoded);
    ASSERT_EQ(again.Estimate(), registers.Estimate()) << i;
    ASSERT_EQ(again.Encode(), encoded);
    longest = std::max(longest, encoded.size());
  }
  EXPECT_EQ(longest, 12'288u);
}

TEST(Registers, AddInPlaceToTheSameBytesInEitherForm) {
  Registers registers;
  std::string encoded;
  for (int i = 0; i < 12'000; ++i) {
    const std::string element = std::to_string(i % 11'000);
    ASSERT_EQ(Registers::AddTo(&encoded, element), registers.Add(element)) << i;
    const bool changes_form = encoded.size() > 12'270 && i < 4900;
    if (i % 200 == 0 || changes_form) {
      ASSERT_EQ(encoded, registers.Encode()) << i;
    }
  }
  EXPECT_EQ(encoded.size(), 12'288u);
  EXPECT_EQ(encoded, registers.Encode());
}

TEST(Registers, JoinWithoutRegardToOrder) {
  Registers a;
  Registers b;
  for (int i = 0; i < 9000; ++i) (i % 3 == 0 ? a : b).Add(std::to_string(i));
  Registers ab = a;
  ab.Join(b.Encode());
  Registers ba = b;
  ba.Join(a.Encode());
  EXPECT_EQ(ab.Encode(), ba.Encode());
  ab.Join(b.Encode());
  EXPECT_EQ(ab.Encode(), ba.Encode());
}

TEST(Registers, TakesAnyBytes) {
  for (size_t size = 0; size < 20; ++size) {
    std::string damaged(size, '\xff');
    EXPECT_GE(Registers(damaged).Estimate(), 0);
    EXPECT_TRUE(Registers::AddTo(&damaged, "element"));
  }
  EXPECT_GE(Registers(std::string(12'288, '\xff')).Estimate(), 0);
}

}  // namespace
}  // namespace eddy::types
