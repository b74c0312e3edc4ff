#include "server/memory/reply_memory.h"

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

class ReplyMemoryTest : public testing::Test {
 protected:
  static constexpr size_t kBudgetBytes = size_t{4} << 20;
  static constexpr MonotonicTime kWaitEnd{std::chrono::seconds(10)};

  void Admit(int requests) {
    for (; requests > 0; --requests) {
      memory_.Admit(kWaitEnd, [this](auto charge) { charges_.push_back(std::move(charge)); });
    }
  }

  bool can_send_ = true;
  ReplyMemory memory_{kBudgetBytes, [this] { return can_send_; }};
  std::vector<std::unique_ptr<ReplyMemory::Charge>> charges_;
};

TEST_F(ReplyMemoryTest, OnlyTheOldestRequestGrowsBeyondTheBudget) {
  Admit(2);
  ASSERT_EQ(charges_.size(), 2U);
  EXPECT_TRUE(charges_[0]->TryGrowTo(10 * kBudgetBytes));
  EXPECT_TRUE(charges_[1]->TryGrowTo(kBudgetBytes));
  EXPECT_FALSE(charges_[1]->TryGrowTo(kBudgetBytes + 1));
  charges_.clear();
  EXPECT_EQ(memory_.bytes(), 0U);
}

TEST_F(ReplyMemoryTest, RequestsWaitForMemoryAndForClientsUntilTheirTimeIsOver) {
  Admit(5);
  ASSERT_EQ(memory_.waiting(), 2U);
  charges_[1].reset();
  can_send_ = false;
  EXPECT_FALSE(memory_.HasNext());
  can_send_ = true;
  memory_.BeginWaiting();
  memory_.RefuseExpired(kWaitEnd);
  ASSERT_EQ(charges_.size(), 5U);
  EXPECT_TRUE(charges_[3] != nullptr);
  EXPECT_TRUE(charges_[4] == nullptr);
}

TEST_F(ReplyMemoryTest, ManyRunAtOnceWhileRepliesAreSmall) {
  for (int round = 0; round < 100; ++round) {
    Admit(1);
    charges_.clear();
  }
  Admit(40);
  EXPECT_EQ(memory_.waiting(), 0U);
}

}  // namespace
}  // namespace eddy::server
