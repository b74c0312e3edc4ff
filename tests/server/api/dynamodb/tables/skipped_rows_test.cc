#include "server/api/dynamodb/tables/skipped_rows.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr MonotonicTime kNow{std::chrono::hours(1)};

TEST(SkippedRows, NamesATableWhileMostOfItsPagesSkipManyRows) {
  SkippedRows rows;
  for (int page = 0; page < 100; ++page) {
    rows.NotePage(kNow, "queue", 1, 5000);
    rows.NotePage(kNow, "few-deleted", 1, 50);
    rows.NotePage(kNow, "mostly-live", 9000, 5000);
    rows.NotePage(kNow, "rarely", 1, page % 3 == 0 ? 5000 : 0);
  }
  EXPECT_THAT(rows.Tables(kNow), ElementsAre("queue"));
  EXPECT_THAT(rows.Tables(kNow + SkippedRows::kRememberedFor), IsEmpty());

  for (int page = 0; page < 20; ++page) rows.NotePage(kNow, "queue", 1, 0);
  EXPECT_THAT(rows.Tables(kNow), IsEmpty()) << "the application has been corrected";
}

}  // namespace
}  // namespace eddy::server
