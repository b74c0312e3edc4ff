#include "tools/chaos/chaos_order.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

ChaosTransaction::Step Counts(uint32_t key, int64_t to) { return {key, true, to}; }
ChaosTransaction::Step Reads(uint32_t key, int64_t number) { return {key, false, number}; }

ChaosTransaction During(int began, int ended, std::vector<ChaosTransaction::Step> steps,
                        ChaosOperation::Outcome outcome = ChaosOperation::Outcome::kDone) {
  return {std::move(steps), Duration(began), Duration(ended), outcome};
}

std::string BrokenBy(const std::vector<ChaosTransaction>& history) {
  const auto violations = JudgeOrder(history);
  return violations.empty() ? "" : violations.front().promise;
}

TEST(ChaosOrder, ThoseThatOverlapMayHaveAnyOrderAndOthersNot) {
  EXPECT_EQ(BrokenBy({During(0, 5, {Counts(2, 2)}), During(1, 2, {Counts(2, 1)}),
                      During(3, 9, {Reads(2, 1)})}),
            "");
  EXPECT_EQ(BrokenBy({During(0, 1, {Counts(2, 1)}), During(2, 3, {Reads(2, 0)})}), "one order");
}

TEST(ChaosOrder, FindsWriteSkew) {
  const ChaosTransaction first = During(0, 9, {Counts(2, 1), Reads(3, 0)});
  EXPECT_EQ(BrokenBy({first, During(0, 9, {Counts(3, 1), Reads(2, 1)})}), "");
  EXPECT_EQ(BrokenBy({first, During(0, 9, {Counts(3, 1), Reads(2, 0)})}), "one order");
}

TEST(ChaosOrder, WhatIsUnknownCountsOnceAndWhollyOrNotAtAll) {
  const ChaosTransaction unknown =
      During(0, 1, {Counts(0, 0), Counts(1, 0)}, ChaosOperation::Outcome::kUnknown);
  EXPECT_EQ(
      BrokenBy({unknown, During(2, 3, {Reads(0, 0)}), During(4, 5, {Reads(0, 1), Reads(1, 1)})}),
      "");
  EXPECT_EQ(BrokenBy({unknown, During(4, 5, {Reads(0, 1), Reads(1, 0)})}), "all or nothing");
  EXPECT_EQ(BrokenBy({unknown, During(4, 5, {Reads(0, 2)})}), "counted once");
}

TEST(ChaosOrder, FindsALostUpdateAndARefusalThatWasNone) {
  EXPECT_EQ(BrokenBy({During(0, 9, {Counts(2, 1)}), During(0, 9, {Counts(2, 1)})}), "counted once");
  EXPECT_EQ(BrokenBy({During(0, 1, {Counts(2, 0)}, ChaosOperation::Outcome::kNotDone),
                      During(2, 3, {Reads(2, 1)})}),
            "counted once");
}

}  // namespace
}  // namespace eddy::tools
