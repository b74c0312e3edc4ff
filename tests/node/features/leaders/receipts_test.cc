#include "node/features/leaders/receipts.h"

#include <chrono>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

class ReceiptsTest : public ::testing::Test {
 protected:
  using Finding = wire::OutcomeReply::Finding;

  uint64_t Arrive(uint64_t sequence, const std::string& reply, bool is_replaced = false) {
    wire::WriteRequest write{.key = "a", .record = {}, .hint_for = {}, .more = {{"b", {}}}};
    AppendReceipt(&write.receipts, {.id = {7, sequence}}, reply);
    return receipts_.Note(now_, is_replaced, &write);
  }
  Finding FindingOf(uint64_t sequence) { return receipts_.Find({7, sequence}).value().finding; }

  MonotonicTime now_;
  Receipts receipts_{{}};
};

TEST_F(ReceiptsTest, GivesTheReplyAndKeysOnceTheBatchIsStored) {
  const uint64_t batch = Arrive(1, "job");
  EXPECT_EQ(FindingOf(1), Finding::kStoring);
  receipts_.Settle(batch, true);
  EXPECT_EQ(FindingOf(1), Finding::kStored);
  EXPECT_EQ(receipts_.Find({7, 1})->reply, "job");
  EXPECT_EQ(receipts_.Find({7, 1})->keys, (std::vector<std::string>{"a", "b"}));
  EXPECT_FALSE(receipts_.Find({7, 2}));
}

TEST_F(ReceiptsTest, ARefusedBatchProvesNothingUntilItIsSentAgain) {
  receipts_.Settle(Arrive(1, "job"), false);
  EXPECT_EQ(FindingOf(1), Finding::kUnknown);
  receipts_.Settle(Arrive(1, "job"), true);
  EXPECT_EQ(FindingOf(1), Finding::kStored);
}

TEST_F(ReceiptsTest, ABatchThatASuccessorMayHaveMissedProvesNothing) {
  receipts_.Settle(Arrive(1, "job", /*is_replaced=*/true), true);
  EXPECT_EQ(FindingOf(1), Finding::kUnknown);
}

TEST_F(ReceiptsTest, AReplyThatIsTooLongIsUnknown) {
  receipts_.Settle(Arrive(1, std::string(Receipts::kReplyBytesMax + 1, 'x')), true);
  EXPECT_EQ(FindingOf(1), Finding::kUnknown);
}

TEST_F(ReceiptsTest, StaysWithinItsBoundAndSaysHowFarBackItIsComplete) {
  const std::string reply(Receipts::kBytesMax / 32, 'x');
  for (uint64_t sequence = 1; sequence <= 100; ++sequence) {
    now_ += std::chrono::milliseconds(1);
    receipts_.Settle(Arrive(sequence, reply), true);
    EXPECT_EQ(FindingOf(sequence), Finding::kStored);
    EXPECT_LE(receipts_.bytes(), Receipts::kBytesMax);
  }
  EXPECT_FALSE(receipts_.Find({7, 69}));
  EXPECT_EQ(receipts_.CompleteFor(now_, MonotonicTime()), std::chrono::milliseconds(31));
  receipts_.Tick(now_ + Receipts::kKeptFor);
  EXPECT_EQ(receipts_.bytes(), 0u);
}

}  // namespace
}  // namespace eddy::node
