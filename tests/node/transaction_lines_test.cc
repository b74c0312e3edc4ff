#include "node/commands/transaction_lines.h"

#include <cstdint>
#include <list>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

TEST(TransactionLines, TheNextBeginsWhenTheKeysOfTheFirstAreReleased) {
  TransactionLines lines;
  EXPECT_TRUE(lines.Enter("a", 1));
  EXPECT_FALSE(lines.Enter("a", 2));
  EXPECT_FALSE(lines.Enter("a", 3));
  EXPECT_TRUE(lines.Enter("b", 4));
  lines.Replace(1, 100);
  EXPECT_EQ(lines.Leave(1), 0u);
  EXPECT_EQ(lines.Leave(2), 0u) << "it has not waited for its turn";
  EXPECT_EQ(lines.Leave(100), 3u);
  EXPECT_EQ(lines.Leave(3), 0u);
  EXPECT_TRUE(lines.Enter("a", 5));
}

TEST(TransactionLines, OnlyTheFirstDissolvesALine) {
  TransactionLines lines;
  lines.Enter("a", 1);
  lines.Enter("a", 2);
  EXPECT_TRUE(lines.Dissolve(2).empty());
  EXPECT_EQ(lines.Dissolve(1), (std::list<uint64_t>{1, 2}));
  EXPECT_EQ(lines.Leave(1), 0u);
  EXPECT_TRUE(lines.Enter("a", 3));
}

}  // namespace
}  // namespace eddy::node
