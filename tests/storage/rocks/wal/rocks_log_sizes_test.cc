// An older write-ahead log that lacks synced bytes is damage, unless recovery does not need it.
#include "storage/rocks/wal/rocks_log_sizes.h"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "storage/damage.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/wal/rocks_log_check.h"
#include "tests/storage/data_files.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

class LogSizesTest : public testing::Test {
 protected:
  using Path = std::filesystem::path;

  // Leaves two logs, each with rows that no table has, and unlogged rows between them.
  void SetUp() override {
    const auto engine = RocksEngine::Open({.path = original_}).value();
    const Path first = FilesEndingWith(original_, ".log").back();
    older_ = copy_ / first.filename();
    ASSERT_TRUE(engine->Write({{Space::kData, "first", "1"}}, Logging::kLogged));
    record_end_ = std::filesystem::file_size(first);
    ASSERT_TRUE(engine->Write({{Space::kData, "second", "2"}}, Logging::kLogged));
    // RocksDB begins a new log when the hints have filled their memtable.
    while (FilesEndingWith(original_, ".log").back() == first) {
      ASSERT_TRUE(
          engine->Write({{Space::kHints, "hint", std::string(300'000, 'h')}}, Logging::kUnlogged));
    }
    ASSERT_TRUE(engine->Write({{Space::kData, "last", "3"}}, Logging::kLogged));
    ASSERT_TRUE(engine->Sync());
    while (engine->Usage().files_bytes == 0) std::this_thread::yield();
  }

  void MakeCopy() const {
    std::filesystem::remove_all(copy_);
    CopyFiles(original_, copy_);
  }

  void ExpectDamage(bool is_damaged) const {
    EXPECT_EQ(LogsHaveRotted(copy_), is_damaged);
    const auto engine = RocksEngine::Open({.path = copy_});
    ASSERT_TRUE(engine.has_value()) << engine.error().text;
    EXPECT_EQ(ReadDamage(engine->get()).value().size(),
              is_damaged ? size_t{1} << kTokenRangeBits : size_t{0});
    std::string value;
    EXPECT_EQ((*engine)->Get(Space::kData, "last", Tier::kDisk, &value), Presence::kFound);
  }

  TempDir directory_;
  const Path original_ = directory_ / "original";
  const Path copy_ = directory_ / "copy";
  Path older_;
  uint64_t record_end_ = 0;
};

TEST_F(LogSizesTest, ALogThatIsCutShortIsDamage) {
  // To nothing, at a record's end, in a header and in a payload.
  for (const uint64_t bytes : {uint64_t{0}, record_end_, record_end_ + 3, record_end_ + 10}) {
    SCOPED_TRACE(bytes);
    MakeCopy();
    std::filesystem::resize_file(older_, bytes);
    ExpectDamage(true);
  }
}

TEST_F(LogSizesTest, AMissingLogIsDamage) {
  MakeCopy();
  ASSERT_TRUE(std::filesystem::remove(older_));
  ExpectDamage(true);
}

// As after a power cut, or after an earlier release has used the directory.
TEST_F(LogSizesTest, OutdatedSizesAreNoDamage) {
  MakeCopy();
  ExpectDamage(false);
  std::filesystem::remove(older_);
  std::filesystem::copy_file(LogSizesPath(original_), LogSizesPath(copy_),
                             std::filesystem::copy_options::overwrite_existing);
  ExpectDamage(false);
}

TEST_F(LogSizesTest, TornOrMissingSizesAreNoDamage) {
  MakeCopy();
  std::filesystem::resize_file(LogSizesPath(copy_), 20);
  EXPECT_EQ(LogsHaveRotted(copy_), false);
  std::filesystem::remove(LogSizesPath(copy_));
  ExpectDamage(false);
}

TEST_F(LogSizesTest, APowerCutMayTakeWhatWasNotSynced) {
  MakeCopy();
  const auto env = rocksdb::NewCompositeEnv(MakeLogSizesFileSystem(copy_));
  rocksdb::EnvOptions options;
  options.use_mmap_writes = false;
  const Path path = copy_ / "000100.log";
  std::unique_ptr<rocksdb::WritableFile> older;
  std::unique_ptr<rocksdb::WritableFile> newer;
  ASSERT_TRUE(env->NewWritableFile(path, &older, options).ok());
  ASSERT_TRUE(older->Append("1234").ok() && older->Sync().ok() && older->Append("56").ok());
  ASSERT_TRUE(env->NewWritableFile(copy_ / "000101.log", &newer, options).ok());
  std::filesystem::resize_file(path, 4);
  EXPECT_EQ(IsOlderLogCutShort(copy_), false);
  std::filesystem::resize_file(path, 3);
  EXPECT_EQ(IsOlderLogCutShort(copy_), true);
}

}  // namespace
}  // namespace eddy::storage
