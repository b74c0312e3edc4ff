// A bad block costs only its own rows, even if all rows share one token.
#include "storage/rocks/rocks_salvage.h"

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "storage/hint_key.h"
#include "storage/key.h"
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

INSTANTIATE_TEST_SUITE_P(Spaces, BadBlockTest, testing::Values(Space::kData, Space::kHints));

}  // namespace
}  // namespace eddy::storage
