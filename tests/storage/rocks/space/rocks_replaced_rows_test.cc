#include "storage/rocks/space/rocks_replaced_rows.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::storage {
namespace {

class ReplacedRowsTest : public testing::Test {
 protected:
  void AddTable(std::string name, std::string first, std::string last, uint64_t bytes) {
    rocksdb::LiveFileMetaData& table = tables_.emplace_back();
    table.name = std::move(name);
    table.smallestkey = std::move(first);
    table.largestkey = std::move(last);
    table.size = bytes;
  }
  std::vector<std::string> TakeDueTables() {
    const auto tokens = rows_.TakeDue(tables_);
    std::vector<std::string> names;
    for (const rocksdb::LiveFileMetaData& table : tables_) {
      if (tokens && tokens->MayBeIn(table)) names.push_back(table.name);
    }
    return names;
  }
  static ReplacedRows::Clock::time_point At(int milliseconds) {
    return ReplacedRows::Clock::time_point(std::chrono::milliseconds(milliseconds));
  }

  ReplacedRows rows_;
  std::vector<rocksdb::LiveFileMetaData> tables_;
};

TEST_F(ReplacedRowsTest, NamesOnlyTheTablesThatMayHoldTheRows) {
  AddTable("before", "11111111", "22222222z", 1000);
  AddTable("around", "22222222", "44444444", 100);
  AddTable("exactly", "33333333key", "33333333key", 100);
  AddTable("behind", "33333334", "99999999", 1000);
  rows_.NoteReplaced("33333333key", 100, At(0));
  EXPECT_THAT(TakeDueTables(), testing::ElementsAre("around", "exactly"));
  EXPECT_THAT(TakeDueTables(), testing::IsEmpty());
}

TEST_F(ReplacedRowsTest, WaitsWhileRowsKeepBeingReplaced) {
  EXPECT_FALSE(rows_.MayBeDue(At(5000)));
  rows_.NoteReplaced("33333333key", 100, At(5000));
  rows_.NoteReplaced("33333333key", 100, At(5900));
  EXPECT_FALSE(rows_.MayBeDue(At(6800)));
  EXPECT_TRUE(rows_.MayBeDue(At(6900)));
}

TEST_F(ReplacedRowsTest, ALargeTableWaitsUntilScansHaveReadHalfOfItsSizeInVain) {
  AddTable("large", "11111111", "99999999", 1000);
  rows_.NoteReadInVain(1000);  // no rewrite would have spared that
  EXPECT_FALSE(rows_.MayBeDue(At(5000)));
  rows_.NoteReplaced("33333333key", 100, At(0));
  for (int scan = 0; scan < 4; ++scan) {
    EXPECT_THAT(TakeDueTables(), testing::IsEmpty());
    EXPECT_FALSE(rows_.MayBeDue(At(5000)));
    rows_.NoteReadInVain(100);
    EXPECT_TRUE(rows_.MayBeDue(At(5000)));
  }
  EXPECT_THAT(TakeDueTables(), testing::ElementsAre("large"));
}

}  // namespace
}  // namespace eddy::storage
