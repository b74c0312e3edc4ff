#include "node/commands/transactions/transaction_lines.h"

#include <chrono>
#include <cstdint>
#include <list>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

MonotonicTime AtMs(int milliseconds) {
  return MonotonicTime(std::chrono::milliseconds(milliseconds));
}

TEST(TransactionLines, TheNextBeginsWhenTheKeysOfTheFirstAreReleased) {
  TransactionLines lines;
  EXPECT_TRUE(lines.Enter(AtMs(0), "a", 1));
  EXPECT_FALSE(lines.Enter(AtMs(0), "a", 2));
  EXPECT_FALSE(lines.Enter(AtMs(0), "a", 3));
  EXPECT_TRUE(lines.Enter(AtMs(0), "b", 4));
  lines.Replace(1, 100);
  EXPECT_EQ(lines.Leave(1), 0u);
  EXPECT_EQ(lines.Leave(2), 0u) << "it has not waited for its turn";
  EXPECT_EQ(lines.Leave(100), 3u);
  EXPECT_EQ(lines.Leave(3), 0u);
  EXPECT_TRUE(lines.Enter(AtMs(0), "a", 5));
}

TEST(TransactionLines, OnlyTheFirstDissolvesALine) {
  TransactionLines lines;
  lines.Enter(AtMs(0), "a", 1);
  lines.Enter(AtMs(0), "a", 2);
  EXPECT_TRUE(lines.Dissolve(2).empty());
  EXPECT_EQ(lines.Dissolve(1), (std::list<uint64_t>{1, 2}));
  EXPECT_EQ(lines.Leave(1), 0u);
  EXPECT_TRUE(lines.Enter(AtMs(0), "a", 3));
}

TEST(TransactionLines, ATransactionOvertakesALineThatIsStuck) {
  TransactionLines lines;
  lines.Enter(AtMs(0), "a", 1);
  lines.Enter(AtMs(0), "a", 2);
  EXPECT_EQ(lines.Advise(AtMs(249), 2, AtMs(1000)), TransactionLines::Advice::kWait);
  EXPECT_EQ(lines.Advise(AtMs(250), 2, AtMs(1000)), TransactionLines::Advice::kBegin);
}

TEST(TransactionLines, ATransactionStaysInALongLineUntilTooLittleTimeIsLeft) {
  TransactionLines lines;
  lines.Enter(AtMs(0), "a", 1);
  lines.Enter(AtMs(0), "a", 2);
  lines.NoteProgress(AtMs(600), 1);
  EXPECT_EQ(lines.Advise(AtMs(749), 2, AtMs(1000)), TransactionLines::Advice::kWait);
  EXPECT_EQ(lines.Advise(AtMs(750), 2, AtMs(1000)), TransactionLines::Advice::kRefuse);
}

}  // namespace
}  // namespace eddy::node
