#include "storage/rocks/rocks_warning_log.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_options.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

namespace fs = std::filesystem;

std::string TextOf(const fs::path& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator(file), {}};
}

TEST(RocksWarningLog, ADatabaseSurvivesFailedWritesToItAndLogsAgainAfterwards) {
  const TempDir directory;
  const fs::path file = directory.path() / "LOG";
  RocksOptions options = MakeRocksOptions(RocksEngine::kMemoryLimitBytesMin);
  options.database.create_if_missing = true;
  const auto families = Families::Open(directory.path(), options, Families::Access::kWrite);
  ASSERT_TRUE(families.has_value());
  const auto log = (*families)->db()->GetDBOptions().info_log;

  fs::remove(file);
  fs::create_symlink("/dev/full", file);
  for (int line = 0; line < 1000; ++line) rocksdb::Warn(log, "dropped line %d", line);
  fs::remove(file);
  rocksdb::Info(log, "of no interest");
  rocksdb::Warn(log, "line %d", 7);
  EXPECT_THAT(TextOf(file), testing::MatchesRegex("[-0-9T:]+Z .WARN. line 7\n"));
}

TEST(RocksWarningLog, KeepsOneFullFileBesideTheCurrentOne) {
  const TempDir directory;
  const fs::path file = directory.path() / "LOG";
  RocksWarningLog log(directory.path());
  for (int round = 0; round < 3; ++round) {
    rocksdb::Warn(&log, "first");
    fs::resize_file(file, RocksWarningLog::kFileBytesMax - 1);
    rocksdb::Warn(&log, "last");
    EXPECT_GT(fs::file_size(file), RocksWarningLog::kFileBytesMax);
  }
  rocksdb::Warn(&log, "next");
  EXPECT_THAT(TextOf(file), testing::MatchesRegex("[^\n]* next\n"));
  EXPECT_EQ(std::distance(fs::directory_iterator(directory.path()), {}), 2);
}

}  // namespace
}  // namespace eddy::storage
