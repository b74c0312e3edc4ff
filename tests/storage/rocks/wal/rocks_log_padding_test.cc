// A write-ahead log with padding recovers, is repaired and is backed up like one without.
#include "storage/rocks/wal/rocks_log_padding.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "storage/damage.h"
#include "storage/records/record_codec.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/data_files.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

class LogPaddingTest : public testing::Test {
 protected:
  using Path = std::filesystem::path;

  static std::unique_ptr<RocksEngine> OpenAt(const Path& path) {
    return RocksEngine::Open({.path = path, .memory_limit_bytes = 256 << 20}).value();
  }
  static std::string BytesOf(const Path& path) {
    std::ifstream file(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  static Path LogIn(const Path& directory) { return FilesEndingWith(directory, ".log").back(); }
  static bool IsPadded(const Path& log) { return BytesOf(log).ends_with(std::string(64, '\0')); }

  void Write(size_t bytes) {
    const std::string key = "the row " + std::to_string(rows_++);
    std::string value(bytes, 'v');
    SealRow(key, &value);
    ASSERT_TRUE(engine_->Write({{Space::kData, key, value}}, Logging::kLogged));
  }
  void WriteAndSync(int rows, size_t bytes) {
    for (int row = 0; row < rows; ++row) {
      Write(bytes);
      ASSERT_TRUE(engine_->Sync());
    }
  }
  std::string Log() const { return BytesOf(LogIn(directory_ / "live")); }

  struct Recovered {
    int rows = 0;
    bool is_damaged = false;
    std::string news;
  };
  // As after a crash that has left this log.
  Recovered Recover(const std::string& log) const {
    const Path copy = directory_ / "crashed";
    std::filesystem::remove_all(copy);
    CopyFiles(directory_ / "live", copy);
    std::ofstream(LogIn(copy), std::ios::binary) << log;
    const auto engine = OpenAt(copy);
    Recovered recovered{.is_damaged = !ReadDamage(engine.get()).value().empty(),
                        .news = engine->news()};
    EXPECT_TRUE(
        engine->Scan(Space::kData, "", "", [&](auto, auto) { return ++recovered.rows > 0; }));
    return recovered;
  }

  TempDir directory_;
  std::unique_ptr<RocksEngine> engine_ = OpenAt(directory_ / "live");
  int rows_ = 0;
};

TEST_F(LogPaddingTest, SmallSyncsDoNotGrowTheLog) {
  WriteAndSync(40, 100);
  const size_t bytes = Log().size();
  WriteAndSync(40, 100);
  EXPECT_EQ(Log().size(), bytes);
}

TEST_F(LogPaddingTest, LargeSyncsGetNoPadding) {
  WriteAndSync(40, 100'000);
  EXPECT_FALSE(IsPadded(LogIn(directory_ / "live")));
}

TEST_F(LogPaddingTest, AKilledProcessLosesNothing) {
  WriteAndSync(100, 20'000);
  Write(1'000'000);
  WriteAndSync(3, 100);
  ASSERT_TRUE(IsPadded(LogIn(directory_ / "live")));
  const Recovered recovered = Recover(Log());
  EXPECT_EQ(recovered.rows, rows_);
  EXPECT_EQ(recovered.news, "");
}

TEST_F(LogPaddingTest, APowerCutLosesOnlyTheUnsyncedBatch) {
  constexpr size_t kPage = 4096;
  WriteAndSync(40, 100);
  const std::string synced = Log();
  Write(40'000);
  const std::string written = Log();
  for (size_t at = synced.rfind('v') / kPage * kPage; at < written.rfind('v'); at += kPage) {
    for (const size_t lost : {kPage, written.size()}) {
      const Recovered recovered = Recover(std::string(written).replace(at, lost, synced, at, lost));
      EXPECT_EQ(recovered.rows, 40) << at;
      EXPECT_EQ(recovered.news, "") << at;
    }
  }
}

TEST_F(LogPaddingTest, AWrongByteInTheLastBatchIsCorrected) {
  WriteAndSync(40, 100);
  std::string log = Log();
  log[log.rfind("vvvv")] = 'w';
  const Recovered recovered = Recover(log);
  EXPECT_EQ(recovered.rows, 40);
  EXPECT_FALSE(recovered.is_damaged);
}

TEST_F(LogPaddingTest, AWrongByteInThePaddingCostsNothing) {
  WriteAndSync(40, 100);
  std::string log = Log();
  log[log.size() / 2] = 1;
  const Recovered recovered = Recover(log);
  EXPECT_EQ(recovered.rows, 40);
  EXPECT_FALSE(recovered.is_damaged);
}

TEST_F(LogPaddingTest, ASyncedBatchThatTurnsIntoZerosIsNotTakenForPadding) {
  WriteAndSync(40, 100);
  const std::string earlier = Log();
  WriteAndSync(1, 100);
  EXPECT_TRUE(Recover(earlier).is_damaged);
}

TEST_F(LogPaddingTest, RecoveryContinuesInTheNextLog) {
  WriteAndSync(40, 100);
  const Path first = LogIn(directory_ / "live");
  // RocksDB begins a new log when the hints have filled their memtable.
  while (LogIn(directory_ / "live") == first) {
    ASSERT_TRUE(
        engine_->Write({{Space::kHints, "hint", std::string(300'000, 'h')}}, Logging::kLogged));
  }
  Write(100);
  while (engine_->Usage().files_bytes == 0 || engine_->Usage().flushes > 0)
    std::this_thread::yield();
  // RocksDB truncates a log when it closes it, but a power cut may undo that.
  std::filesystem::resize_file(first, 8 << 20);
  const Recovered recovered = Recover(Log());
  EXPECT_EQ(recovered.rows, 41);
  EXPECT_EQ(recovered.news, "");
}

// A checkpoint copies a log up to its size, or links it.
TEST_F(LogPaddingTest, RocksDbDoesNotSeeThePadding) {
  const auto env = MakeLogPaddingEnv(rocksdb::FileSystem::Default());
  const Path log = directory_ / "000001.log";
  std::unique_ptr<rocksdb::WritableFile> file;
  ASSERT_TRUE(env->NewWritableFile(log, &file, {}).ok());
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(file->Append("r").ok() && file->Sync().ok());
  ASSERT_TRUE(IsPadded(log));
  uint64_t bytes = 0;
  EXPECT_TRUE(env->GetFileSize(log, &bytes).ok());
  EXPECT_EQ(bytes, 40u);
  EXPECT_TRUE(env->LinkFile(log, directory_ / "link").ok());
  EXPECT_EQ(BytesOf(directory_ / "link"), std::string(40, 'r'));
}

}  // namespace
}  // namespace eddy::storage
