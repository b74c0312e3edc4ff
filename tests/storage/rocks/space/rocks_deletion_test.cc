#include "storage/rocks/space/rocks_deletion.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

class GradualDeletionTest : public testing::Test {
 protected:
  static constexpr uint64_t kFileBytes = (3 << 20) + 100;
  static constexpr std::chrono::hours kNoStep{24};

  std::string MakeFile(const std::string& name, uint64_t bytes = kFileBytes) const {
    std::ofstream(directory_ / name) << std::string(bytes, 'x');
    return directory_ / name;
  }
  static void Delete(GradualDeletion* deletion, const std::string& path) {
    EXPECT_TRUE(deletion->DeleteFile(path, {}, nullptr).ok());
    EXPECT_FALSE(std::filesystem::exists(path));
  }
  static GradualDeletion With(const GradualDeletion::Options& options) {
    return {rocksdb::FileSystem::Default(), options};
  }

  const TempDir directory_;
};

TEST_F(GradualDeletionTest, ALargeFileLosesItsNameBeforeItsSpace) {
  GradualDeletion deletion = With({.files_max = 8, .pause = kNoStep});
  Delete(&deletion, MakeFile("1.sst"));
  Delete(&deletion, MakeFile("2.log"));
  Delete(&deletion, MakeFile("3.sst", 1000));
  EXPECT_EQ(deletion.pending_bytes(), 2 * kFileBytes);
  EXPECT_FALSE(deletion.DeleteFile(directory_ / "1.sst", {}, nullptr).ok());
}

TEST_F(GradualDeletionTest, AFileShrinksToOneStepBeforeItIsClosed) {
  GradualDeletion deletion = With({.files_max = 8});
  const std::string path = MakeFile("1.sst");
  // Such a descriptor cannot read, so the file does not count as open.
  const int observer = ::open(path.c_str(), O_PATH | O_CLOEXEC);
  Delete(&deletion, path);
  while (deletion.pending_bytes() > 0) std::this_thread::yield();
  struct stat file{};
  EXPECT_EQ(::fstat(observer, &file), 0);
  EXPECT_EQ(file.st_size, 1 << 20);
  ::close(observer);
}

TEST_F(GradualDeletionTest, AFileWithAnotherNameOrAReaderStaysWhole) {
  GradualDeletion deletion = With({.files_max = 8, .pause = kNoStep});
  std::filesystem::create_hard_link(MakeFile("1.sst"), directory_ / "checkpoint.sst");
  std::filesystem::create_symlink(MakeFile("elsewhere.sst"), directory_ / "2.sst");
  const std::ifstream reader(MakeFile("3.sst"));
  for (const char* const name : {"1.sst", "2.sst", "3.sst"}) Delete(&deletion, directory_ / name);
  EXPECT_EQ(deletion.pending_bytes(), 0U);
}

TEST_F(GradualDeletionTest, FilesBeyondTheLimitAreFreedAtOnce) {
  GradualDeletion deletion = With({.files_max = 1, .pause = kNoStep});
  Delete(&deletion, MakeFile("1.sst"));
  Delete(&deletion, MakeFile("2.sst"));
  EXPECT_EQ(deletion.pending_bytes(), kFileBytes);
  EXPECT_EQ(deletion.overflows(), 1U);
}

TEST_F(GradualDeletionTest, AFullDiskGetsItsSpaceAtOnce) {
  GradualDeletion deletion = With({.files_max = 8, .free_bytes_min = UINT64_MAX, .pause = kNoStep});
  Delete(&deletion, MakeFile("1.sst"));
  EXPECT_EQ(deletion.pending_bytes(), 0U);
  EXPECT_EQ(deletion.overflows(), 1U);
}

}  // namespace
}  // namespace eddy::storage
