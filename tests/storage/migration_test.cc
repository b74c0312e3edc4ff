// What a node changes in the directory of an earlier release when it opens it.
#include <cstdint>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "storage/features/chunk_summaries.h"
#include "storage/identity.h"
#include "storage/memory_engine.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {
namespace {

class MigrationTest : public testing::Test {
 protected:
  MigrationTest() { Start(); }

  void Start() { ASSERT_TRUE(OpenIdentity(&engine_, {.cluster = "c"}, &random_)); }

  // Leaves the directory as an earlier release does that has not built the summaries of chunks.
  void Age(uint32_t format, std::optional<uint32_t> rows_format = {}) {
    WriteBatch rows = {{Space::kMeta, FormatRowKey(), FormatRowValue(format)},
                       {Space::kMeta, std::string(kSummariesRow), std::nullopt}};
    if (rows_format) {
      std::string row;
      AppendU32(&row, *rows_format);
      SealRow("rows-format", &row);
      rows.push_back({Space::kMeta, "rows-format", row});
    }
    ASSERT_TRUE(engine_.Write(rows, Logging::kLogged));
  }

  MemoryEngine engine_;
  Random random_{1};
};

TEST_F(MigrationTest, ANewDirectoryCanBeOpenedByThePreviousRelease) {
  EXPECT_EQ(FormatOf(&engine_), kCommonFormatMin);
  EXPECT_EQ(HasAllSummaries(&engine_), true);
}

TEST_F(MigrationTest, RaisesEveryOlderFormatAndLowersNone) {
  for (uint32_t format = 1; format <= kFormatVersion; ++format) {
    Age(format);
    EXPECT_EQ(PeekIdentity(&engine_).value().format, format) << "tools change nothing";
    Start();
    EXPECT_EQ(FormatOf(&engine_), format < kCommonFormatMin ? kCommonFormatMin : format);
    EXPECT_EQ(HasAllSummaries(&engine_), format < 5) << "chunks exist from format 5 on";
  }
}

TEST_F(MigrationTest, DeletesTheJournalOfAKeyLeaderAndKeepsItsRecords) {
  Age(20);
  const WriteBatch rows = {{Space::kMeta, "journal/0", "page"},
                           {Space::kMeta, "single/redis", "bucket"},
                           {Space::kData, "counter", "record"}};
  ASSERT_TRUE(engine_.Write(rows, Logging::kLogged));
  Start();
  for (const Write& row : rows) {
    EXPECT_EQ(engine_.Peek(row.space, row.key) != nullptr, row.space == Space::kData) << row.key;
  }
}

TEST_F(MigrationTest, UsesTheFormatOfTheRowsOnceAndDeletesIt) {
  for (const uint32_t rows_format : {4U, 5U}) {
    Age(20, rows_format);
    Start();
    EXPECT_EQ(HasAllSummaries(&engine_), rows_format == 4);
    EXPECT_EQ(engine_.Get(Space::kMeta, "rows-format", Tier::kDisk, nullptr), Presence::kAbsent);
  }
}

}  // namespace
}  // namespace eddy::storage
