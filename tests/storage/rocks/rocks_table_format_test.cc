#include "storage/rocks/rocks_table_format.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/sst_file_reader.h>

#include "base/ordered_bucket.h"
#include "storage/records/key.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_file_contents.h"
#include "storage/rocks/salvage/rocks_table_scan.h"
#include "storage/scan.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

class TableFormatTest : public testing::Test {
 protected:
  // From the end of a table.
  static constexpr int kVersionOffset = -12;
  static constexpr int kExtendedMagicOffset = -52;

  void SetUp() override {
    const auto engine = RocksEngine::Open({.path = path_});
    ASSERT_TRUE(engine.has_value());
    const WriteBatch batch = {
        {.space = Space::kData, .key = "a key of some length", .value = "value"}};
    ASSERT_TRUE((*engine)->Write(batch, Logging::kLogged).has_value());
    ASSERT_TRUE((*engine)->Flush().has_value());
    for (const auto& entry : std::filesystem::directory_iterator(path_)) {
      if (entry.path().extension() == ".sst") table_ = entry.path();
    }
    ASSERT_FALSE(table_.empty());
  }

  void Overwrite(int offset, const std::string& bytes) const {
    std::fstream(table_, std::ios::in | std::ios::out | std::ios::binary)
            .seekp(offset, std::ios::end)
        << bytes;
  }

  TempDir directory_;
  const std::string path_ = directory_.path() / "data";
  std::filesystem::path table_;
};

TEST_F(TableFormatTest, IsTheSameWithEveryVersionOfRocksDb) {
  EXPECT_EQ(std::ifstream(table_, std::ios::binary).seekg(kVersionOffset, std::ios::end).get(), 5);
}

TEST_F(TableFormatTest, ANewerOneIsRefusedAndNotSalvaged) {
  Overwrite(kVersionOffset, "\x07");
  Overwrite(kExtendedMagicOffset, std::string("\x3e\x00\x7a\x00", 4));
  for (const auto& opened : {RocksEngine::Open({.path = path_}), RocksEngine::OpenToRead(path_)}) {
    ASSERT_FALSE(opened.has_value());
    EXPECT_EQ(opened.error().code, Code::kUnsupported);
    EXPECT_THAT(opened.error().text, testing::HasSubstr("table format 7, which is too new"));
    EXPECT_FALSE(opened.error().text.contains("--replace"));
  }
  EXPECT_TRUE(std::filesystem::exists(table_));
}

TEST_F(TableFormatTest, ACorruptVersionIsNotTakenForANewerOne) {
  Overwrite(kVersionOffset, "\x07");
  EXPECT_TRUE(CheckTableFormats(path_).has_value());
}

TEST(BlockPolicy, GivesASmallTableItsOwnBlocksWhichScansAndSalvageFind) {
  constexpr size_t kSlots = 20;
  const TempDir directory;
  const std::string path = directory.path() / "data";
  const auto engine = RocksEngine::Open({.path = path});
  ASSERT_TRUE(engine.has_value());
  const std::string bucket = OrderedBucket{.id = 1, .parent = "b"}.Name();
  ScanVerb scan{
      .end = FirstKeyOf(UINT64_MAX), .rows_max = 100, .bucket = bucket, .is_strict = true};
  const std::string other(1500, 'x');
  std::vector<std::string> keys;
  for (uint64_t token = 1; token <= 4 * kSlots; ++token) {
    const bool is_item = token % 4 == 0;
    keys.push_back(EncodeKey({.token = token << 32, .bucket = is_item ? bucket : "b", .key = "k"}));
    if (is_item) scan.spans.push_back({token << 32, token << 32});
    const std::string value = is_item ? "item" : other;
    const WriteBatch batch = {{.space = Space::kData, .key = keys.back(), .value = value}};
    ASSERT_TRUE((*engine)->Write(batch, Logging::kLogged).has_value());
  }
  ASSERT_TRUE((*engine)->Flush().has_value());
  EXPECT_EQ(ScanPage(engine->get(), {.key = FirstKeyOf(0), .action = scan}).rows.size(), kSlots);

  rocksdb::SstFileMetaData table;
  table.smallestkey = keys.front();
  table.largestkey = keys.back();
  table.largest_seqno = UINT64_MAX;
  size_t small_blocks = 0;
  for (const auto& entry : std::filesystem::directory_iterator(path)) {
    if (entry.path().extension() != ".sst") continue;
    std::string bytes(entry.file_size(), '\0');
    std::ifstream(entry.path(), std::ios::binary).read(bytes.data(), std::ssize(bytes));
    const TableScan found = ScanTable(bytes, table);
    for (const auto& [offset, size, last_key] : found.blocks) {
      if (IsOrderedKey(last_key) && size < 100) ++small_blocks;
    }
  }
  EXPECT_EQ(small_blocks, kSlots);
}

TEST(BlockPolicy, KeepsSmallRowsOutOfTheBlocksOfLargeOnes) {
  for (const Space space : {Space::kData, Space::kHints}) {
    constexpr size_t kRows = 10;
    const TempDir directory;
    const std::string path = directory.path() / "data";
    const auto engine = RocksEngine::Open({.path = path});
    ASSERT_TRUE(engine.has_value());
    WriteBatch batch;
    for (uint64_t token = 0; token < kRows; ++token) {
      batch.push_back(
          {space, EncodeKey({token, "b", "k"}), std::string(token % 2 == 0 ? 20'000 : 10, 'x')});
    }
    ASSERT_TRUE((*engine)->Write(batch, Logging::kLogged).has_value());
    ASSERT_TRUE((*engine)->Flush().has_value());
    uint64_t blocks = 0;
    for (const auto& entry : std::filesystem::directory_iterator(path)) {
      if (entry.path().extension() != ".sst") continue;
      rocksdb::SstFileReader reader{rocksdb::Options()};
      ASSERT_TRUE(reader.Open(entry.path()).ok());
      blocks = std::max(blocks, reader.GetTableProperties()->num_data_blocks);
    }
    EXPECT_EQ(blocks, kRows);
  }
}

TEST(FileContents, LetAReadSkipNoMoreFilesThanItsLimit) {
  const std::string bucket = OrderedBucket{.id = 1, .parent = "b"}.Name();
  const auto is_read = FilterOfFilesWith({bucket, 0, 0}, /*skips_max=*/1);
  rocksdb::TableProperties file;
  EXPECT_TRUE(is_read(file)) << "a file of an older version";
  file.user_collected_properties.emplace("eddy.tables", "");
  EXPECT_FALSE(is_read(file));
  EXPECT_TRUE(is_read(file));
}

TEST(FileContents, LetAReadSkipTheFilesOfOtherTablesButNoDeletion) {
  const TempDir directory;
  const std::string path = directory.path() / "data";
  const auto engine = RocksEngine::Open({.path = path});
  ASSERT_TRUE(engine.has_value());
  const std::string ours = OrderedBucket{.id = 1, .parent = "b"}.Name();
  const std::string theirs = OrderedBucket{.id = 2, .parent = "b"}.Name();
  const std::string kept = EncodeKey({.token = 1, .bucket = ours, .key = "k"});
  const std::string foreign = EncodeKey({.token = 2, .bucket = theirs, .key = "k"});
  const std::string deleted = EncodeKey({.token = 3, .bucket = ours, .key = "k"});
  const std::string value = "item";
  const auto write_file = [&](const WriteBatch& batch) {
    ASSERT_TRUE((*engine)->Write(batch, Logging::kLogged).has_value());
    ASSERT_TRUE((*engine)->Flush().has_value());
  };
  write_file({{.space = Space::kData, .key = kept, .value = value},
              {.space = Space::kData, .key = deleted, .value = value}});
  write_file({{.space = Space::kData, .key = foreign, .value = value}});
  write_file({{.space = Space::kData, .key = deleted, .value = std::nullopt}});

  std::optional<Engine::Range> range = Engine::Range{FirstKeyOf(0), FirstKeyOf(4)};
  std::vector<std::string> seen;
  const Status browsed = (*engine)->BrowseEach(
      {ours, 0, 3}, [&] { return std::exchange(range, std::nullopt); },
      [&](std::string_view key, std::string_view /*stored*/) {
        seen.emplace_back(key);
        return true;
      });
  EXPECT_TRUE(browsed.has_value());
  EXPECT_THAT(seen, testing::ElementsAre(kept));
}

}  // namespace
}  // namespace eddy::storage
