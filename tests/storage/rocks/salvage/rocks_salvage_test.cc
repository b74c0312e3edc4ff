// A bad block costs only its own rows, even if all rows share one token.
#include "storage/rocks/salvage/rocks_salvage.h"

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "storage/hints/hint_key.h"
#include "storage/records/key.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/data_files.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

class BadBlockTest : public testing::TestWithParam<Space> {
 protected:
  static constexpr int kRowCount = 2000;
  static constexpr int kBlockRowsMax = 11;

  static std::string RowKey(int row) {
    const std::string name = std::to_string(10'000 + row);
    const std::string key = EncodeKey({.token = 7, .bucket = "b", .key = name});
    return GetParam() == Space::kHints ? EncodeHintKey(NodeId{1, 1}, key) : key;
  }
  static std::string RowValue(int row) {
    return std::string(400, 'v').append(std::to_string(10'000 + row));
  }

  std::unique_ptr<RocksEngine> OpenEngine() const {
    return RocksEngine::Open({.path = path_}).value();
  }

  // One uncompressed table with the rows for which `has_row` is true.
  void WriteTable(bool (*has_row)(int)) const {
    const auto engine = OpenEngine();
    for (int row = 0; row < kRowCount; ++row) {
      if (!has_row(row)) continue;
      ASSERT_TRUE(engine->Write({{GetParam(), RowKey(row), RowValue(row)}}, Logging::kLogged));
    }
    ASSERT_TRUE(engine->Flush());
  }

  // `offset` counts from the first byte of the row's value.
  void FlipBit(int row, size_t offset = 0) const {
    for (const std::filesystem::path& table : FilesEndingWith(path_, ".sst")) {
      std::ifstream file(table, std::ios::binary);
      std::string bytes{std::istreambuf_iterator<char>(file), {}};
      const size_t at = bytes.find(RowValue(row));
      if (at == std::string::npos) continue;
      bytes.at(at + offset) ^= 1;
      std::ofstream(table, std::ios::binary) << bytes;
      return;
    }
    FAIL() << "no table has row " << row;
  }

  std::filesystem::path NewestTable() const { return FilesEndingWith(path_, ".sst").back(); }

  void FlipBitBeforeEnd(std::streamoff distance) const {
    std::fstream file(NewestTable(), std::ios::in | std::ios::out | std::ios::binary);
    const int byte = file.seekg(-distance, std::ios::end).get();
    ASSERT_TRUE(file.seekp(-distance, std::ios::end).put(static_cast<char>(byte ^ 1)));
  }

  void CompressTables() const {
    RocksOptions options = MakeRocksOptions(RocksEngine::kMemoryLimitBytesMin, 0, FileSizes());
    for (auto& space : options.spaces) space.compression_per_level.clear();
    const auto families = Families::Open(path_, options, Families::Access::kWrite).value();
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    ASSERT_TRUE(families->db()->CompactRange(all, families->Of(GetParam()), nullptr, nullptr).ok());
    ASSERT_LT(std::filesystem::file_size(NewestTable()), size_t{100} * kRowCount);
  }

  int RowsLostInSalvage() const {
    EXPECT_TRUE(AskForSalvage(path_));
    const auto engine = OpenEngine();
    EXPECT_TRUE(engine->news().contains("were rewritten")) << engine->news();
    int lost = 0;
    for (int row = 0; row < kRowCount; ++row) {
      std::string value;
      EXPECT_TRUE(engine->Get(GetParam(), RowKey(row), Tier::kDisk, &value).has_value());
      if (value != RowValue(row)) ++lost;
    }
    EXPECT_EQ(ReadDamage(engine.get()).value().empty(), lost == 0 || GetParam() == Space::kHints);
    return lost;
  }

  TempDir directory_;
  const std::string path_ = directory_ / "data";
};

TEST_P(BadBlockTest, TheRowsBetweenBadBlocksAreKept) {
  WriteTable([](int) { return true; });
  for (const int row : {0, 200, 1000, kRowCount - 1}) FlipBit(row);
  EXPECT_LE(RowsLostInSalvage(), 4 * kBlockRowsMax);
}

TEST_P(BadBlockTest, TheRowsOfAnotherBadTableInItsRangeAreKept) {
  WriteTable([](int row) { return row % 500 != 0; });
  WriteTable([](int row) { return row % 500 == 0; });
  FlipBit(500);
  FlipBit(700);
  EXPECT_LE(RowsLostInSalvage(), 2 * kBlockRowsMax);
}

TEST_P(BadBlockTest, ABadFilterCostsNoRow) {
  WriteTable([](int) { return true; });
  // The filter follows the last row, and has ten bits for each.
  FlipBit(kRowCount - 1, 1000);
  EXPECT_EQ(RowsLostInSalvage(), 0);
}

TEST_P(BadBlockTest, BadMetadataCostsNoRow) {
  WriteTable([](int) { return true; });
  // The footer's two ends, the metaindex, the properties and a partition of the index.
  for (const int distance : {1, 53, 70, 500, 1500}) {
    FlipBitBeforeEnd(distance);
    EXPECT_EQ(RowsLostInSalvage(), 0) << distance;
  }
}

TEST_P(BadBlockTest, CompressedBlocksAreFoundWithoutTheIndex) {
  WriteTable([](int) { return true; });
  CompressTables();
  FlipBitBeforeEnd(1);
  FlipBitBeforeEnd(15'000);
  EXPECT_LE(RowsLostInSalvage(), kBlockRowsMax);
}

TEST_P(BadBlockTest, ABadFooterAddsNothingToTheCostOfBadBlocks) {
  WriteTable([](int row) { return row % 2 == 0; });
  WriteTable([](int row) { return row % 2 == 1; });
  for (const int row : {1, 500, 1001, kRowCount - 1}) FlipBit(row);
  FlipBitBeforeEnd(1);
  EXPECT_LE(RowsLostInSalvage(), 4 * kBlockRowsMax);
}

TEST_P(BadBlockTest, ATableThatIsCutShortKeepsItsFirstBlocks) {
  WriteTable([](int) { return true; });
  std::filesystem::resize_file(NewestTable(), std::filesystem::file_size(NewestTable()) / 2);
  EXPECT_LE(RowsLostInSalvage(), (kRowCount / 2) + kBlockRowsMax);
}

TEST_P(BadBlockTest, ABadFooterBringsNoOlderVersionBack) {
  WriteTable([](int) { return true; });
  auto engine = OpenEngine();
  ASSERT_TRUE(engine->Write({{GetParam(), RowKey(1), std::nullopt},
                             {GetParam(), RowKey(2), "new"},
                             {GetParam(), RowKey(3), "new"}},
                            Logging::kLogged));
  ASSERT_TRUE(engine->Flush());
  FlipBitBeforeEnd(1);
  ASSERT_TRUE(engine->Write({{GetParam(), RowKey(3), "newest"}}, Logging::kLogged));
  ASSERT_TRUE(engine->AskForSalvage());
  engine.reset();
  engine = OpenEngine();
  EXPECT_TRUE(engine->news().contains("were rewritten; 0 of")) << engine->news();
  std::string value;
  EXPECT_NE(engine->Get(GetParam(), RowKey(1), Tier::kDisk, &value).value(), Presence::kFound);
  EXPECT_EQ(engine->Get(GetParam(), RowKey(2), Tier::kDisk, &value), Presence::kFound);
  EXPECT_EQ(value, "new");
  EXPECT_EQ(engine->Get(GetParam(), RowKey(3), Tier::kDisk, &value), Presence::kFound);
  EXPECT_EQ(value, "newest");
}

INSTANTIATE_TEST_SUITE_P(Spaces, BadBlockTest, testing::Values(Space::kData, Space::kHints));

}  // namespace
}  // namespace eddy::storage
