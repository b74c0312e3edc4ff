#include "node/features/commands/transactions/transaction_queues.h"

#include <chrono>
#include <cstdint>
#include <list>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

MonotonicTime AtMs(int milliseconds) {
  return MonotonicTime(std::chrono::milliseconds(milliseconds));
}

TEST(TransactionQueues, TheNextBeginsWhenTheKeysOfTheFirstAreReleased) {
  TransactionQueues queues;
  EXPECT_TRUE(queues.Enter(AtMs(0), "a", 1));
  EXPECT_FALSE(queues.Enter(AtMs(0), "a", 2));
  EXPECT_FALSE(queues.Enter(AtMs(0), "a", 3));
  EXPECT_TRUE(queues.Enter(AtMs(0), "b", 4));
  queues.Replace(1, 100);
  EXPECT_EQ(queues.Leave(1), 0u);
  EXPECT_EQ(queues.Leave(2), 0u) << "it has not waited for its turn";
  EXPECT_EQ(queues.Leave(100), 3u);
  EXPECT_EQ(queues.Leave(3), 0u);
  EXPECT_TRUE(queues.Enter(AtMs(0), "a", 5));
}

TEST(TransactionQueues, AReservedTurnGoesToTheContinuationOrLapses) {
  TransactionQueues queues;
  EXPECT_TRUE(queues.Enter(AtMs(0), "k", 1));
  EXPECT_FALSE(queues.Enter(AtMs(0), "k", 2));
  EXPECT_FALSE(queues.Reserve(2, AtMs(100)));
  EXPECT_FALSE(queues.Resume("k", 3));
  EXPECT_TRUE(queues.Reserve(1, AtMs(100)));
  EXPECT_TRUE(queues.Resume("k", 3));
  EXPECT_FALSE(queues.Resume("k", 4));

  EXPECT_TRUE(queues.Reserve(3, AtMs(200)));
  EXPECT_TRUE(queues.Lapsed(AtMs(199)).empty());
  EXPECT_EQ(queues.Lapsed(AtMs(200)), std::vector<uint64_t>{3});
  EXPECT_EQ(queues.Leave(3), 2U);
  EXPECT_TRUE(queues.Lapsed(AtMs(200)).empty());
}

TEST(TransactionQueues, OnlyTheFirstDissolvesAQueue) {
  TransactionQueues queues;
  queues.Enter(AtMs(0), "a", 1);
  queues.Enter(AtMs(0), "a", 2);
  EXPECT_TRUE(queues.Dissolve(2).empty());
  EXPECT_EQ(queues.Dissolve(1), (std::list<uint64_t>{1, 2}));
  EXPECT_EQ(queues.Leave(1), 0u);
  EXPECT_TRUE(queues.Enter(AtMs(0), "a", 3));
}

TEST(TransactionQueues, ATransactionOvertakesAQueueThatIsStuck) {
  TransactionQueues queues;
  queues.Enter(AtMs(0), "a", 1);
  queues.Enter(AtMs(0), "a", 2);
  EXPECT_EQ(queues.Advise(AtMs(249), 2, AtMs(1000)), TransactionQueues::Advice::kWait);
  EXPECT_EQ(queues.Advise(AtMs(250), 2, AtMs(1000)), TransactionQueues::Advice::kBegin);
}

TEST(TransactionQueues, ATransactionStaysInALongQueueUntilTooLittleTimeIsLeft) {
  TransactionQueues queues;
  queues.Enter(AtMs(0), "a", 1);
  queues.Enter(AtMs(0), "a", 2);
  queues.NoteProgress(AtMs(600), 1);
  EXPECT_EQ(queues.Advise(AtMs(749), 2, AtMs(1000)), TransactionQueues::Advice::kWait);
  EXPECT_EQ(queues.Advise(AtMs(750), 2, AtMs(1000)), TransactionQueues::Advice::kRefuse);
}

}  // namespace
}  // namespace eddy::node
