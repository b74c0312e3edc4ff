#include "storage/rocks/rocks_table_format.h"

#include <filesystem>
#include <fstream>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/rocks/rocks_engine.h"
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

}  // namespace
}  // namespace eddy::storage
