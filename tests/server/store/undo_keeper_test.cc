#include "server/store/undo_keeper.h"

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

TEST(UndoKeeper, AFullDiskCostsTheHistoryOnlyIfWritesThenResume) {
  UndoKeeper::Situation full{.refuses_writes = true, .disk_bytes = 1000, .missing_bytes = 60};
  EXPECT_FALSE(UndoKeeper::FreesUsefulSpace(59, full));
  EXPECT_TRUE(UndoKeeper::FreesUsefulSpace(60, full));
  full.cores = 2;
  EXPECT_TRUE(UndoKeeper::FreesUsefulSpace(30, full));
  full.holds_checkpoint = true;
  EXPECT_FALSE(UndoKeeper::FreesUsefulSpace(500, full));
}

TEST(UndoKeeper, OnlyALargeHistoryIsShortenedToPreventARefusal) {
  EXPECT_FALSE(UndoKeeper::FreesUsefulSpace(500, {.lacks_space = true, .disk_bytes = 1000}));
  EXPECT_FALSE(UndoKeeper::FreesUsefulSpace(9, {.disk_bytes = 1000, .missing_bytes = 1}));
  EXPECT_TRUE(UndoKeeper::FreesUsefulSpace(10, {.disk_bytes = 1000, .missing_bytes = 1}));
}

}  // namespace
}  // namespace eddy::server
