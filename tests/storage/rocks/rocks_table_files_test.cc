// The event loop reads tables from the kernel's page cache, and never waits for the disk.
#include "storage/rocks/rocks_table_files.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/records/key.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/data_files.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

// The disk space of a file after a first small write, if RocksDB expects it to grow to 8 MiB.
uint64_t SpaceAfterFirstWrite(const std::string& path) {
  TableFiles files(rocksdb::FileSystem::Default());
  std::unique_ptr<rocksdb::FSWritableFile> file;
  EXPECT_TRUE(files.NewWritableFile(path, {}, &file, nullptr).ok());
  file->SetPreallocationBlockSize(size_t{8} << 20);
  file->PrepareWrite(0, 3, {}, nullptr);
  EXPECT_TRUE(file->Append("row", {}, nullptr).ok());
  struct stat status{};
  EXPECT_EQ(::stat(path.c_str(), &status), 0);
  return static_cast<uint64_t>(status.st_blocks) * 512;
}

TEST(TableWrites, ATableTakesOnlyTheSpaceThatIsWritten) {
  const TempDir directory;
  if (SpaceAfterFirstWrite(directory / "000001.log") < size_t{8} << 20) {
    GTEST_SKIP() << "the temporary directory's file system allocates no space in advance";
  }
  EXPECT_LT(SpaceAfterFirstWrite(directory / "000002.sst"), size_t{1} << 20);
}

// One table with a block for each row, of which the block cache has none.
class PageCacheReads : public testing::Test {
 protected:
  static constexpr int kRows = RocksEngine::kPageCacheReadsMax + 2;
  static constexpr int kLargeRow = 0;

  static std::string KeyOfRow(int row) {
    return EncodeKey({static_cast<uint64_t>(row) << 48, "bucket", "key"});
  }
  static std::string ValueOfRow(int row) {
    Random random(static_cast<uint64_t>(row));
    std::string value(row == kLargeRow ? TableFiles::kBlockBytesMax : 20'000, '\0');
    for (char& byte : value) byte = static_cast<char>(random.Next());
    return value;
  }

  void SetUp() override {
    engine_ = RocksEngine::Open({.path = directory_ / "data"}).value();
    for (int row = 0; row < kRows; ++row) {
      ASSERT_TRUE(
          engine_->Write({{Space::kData, KeyOfRow(row), ValueOfRow(row)}}, Logging::kLogged));
    }
    ASSERT_TRUE(engine_->Flush());
    table_ = FilesEndingWith(directory_ / "data", ".sst").at(0);
    fd_ = ::open(table_.c_str(), O_RDONLY | O_CLOEXEC);
    bytes_ = std::filesystem::file_size(table_);
    pages_ = ::mmap(nullptr, bytes_, PROT_READ, MAP_SHARED, fd_, 0);
    // Otherwise the kernel could evict them at any time.
    if (::mlock(pages_, bytes_) != 0) GTEST_SKIP() << "this process cannot lock memory";
    char byte = 0;
    const iovec into{.iov_base = &byte, .iov_len = 1};
    if (::preadv2(fd_, &into, 1, 0, RWF_NOWAIT) != 1) {
      GTEST_SKIP() << "the temporary directory's file system lacks RWF_NOWAIT";
    }
    engine_->RenewPageCacheReads();
  }

  void TearDown() override {
    if (fd_ < 0) return;
    ::munmap(pages_, bytes_);
    ::close(fd_);
  }

  // False: the file system keeps the pages.
  bool EmptyPageCache() {
    ::munmap(pages_, bytes_);
    ::posix_fadvise(fd_, 0, 0, POSIX_FADV_DONTNEED);
    pages_ = ::mmap(nullptr, bytes_, PROT_READ, MAP_SHARED, fd_, 0);
    unsigned char is_resident = 0;
    return ::mincore(pages_, 1, &is_resident) == 0 && is_resident == 0;
  }

  // Whether that tier has the row. An error or a wrong value fails the test.
  bool Has(int row, Tier tier = Tier::kCache) {
    std::string value;
    const Result<Presence> presence = engine_->Get(Space::kData, KeyOfRow(row), tier, &value);
    if (presence == Presence::kNotCached) return false;
    EXPECT_EQ(presence, Presence::kFound);
    EXPECT_TRUE(value == ValueOfRow(row)) << row;
    return true;
  }

  TempDir directory_;
  std::unique_ptr<RocksEngine> engine_;
  std::filesystem::path table_;
  int fd_ = -1;
  size_t bytes_ = 0;
  void* pages_ = nullptr;
};

TEST_F(PageCacheReads, AreLimitedUntilTheyAreRenewed) {
  constexpr int kLimit = RocksEngine::kPageCacheReadsMax;
  for (int row = 1; row <= kLimit; ++row) EXPECT_TRUE(Has(row)) << row;
  EXPECT_FALSE(Has(kLimit + 1));
  EXPECT_TRUE(Has(1)) << "the block cache has no such limit";
  EXPECT_GE(engine_->Usage().page_cache_read_bytes, kLimit * 20'000U);
  engine_->RenewPageCacheReads();
  EXPECT_TRUE(Has(kLimit + 1));
}

TEST_F(PageCacheReads, LeaveALargeBlockAndTheRowsAfterItToReaders) {
  EXPECT_FALSE(Has(kLargeRow));
  EXPECT_FALSE(Has(1));
  EXPECT_TRUE(Has(kLargeRow, Tier::kDisk));
}

TEST_F(PageCacheReads, AnEmptiedPageCacheIsNoErrorAndNoDamage) {
  if (!EmptyPageCache()) GTEST_SKIP() << "the temporary directory is in memory";
  int refused = 0;
  for (int row = kRows - 1; row > 0; --row) {
    engine_->RenewPageCacheReads();
    refused += Has(row) ? 0 : 1;
    EXPECT_TRUE(Has(row, Tier::kDisk));
  }
  // Not always all, because the kernel starts to read what it refuses, and may finish in time.
  EXPECT_GT(refused, 0);
  EXPECT_FALSE(engine_->Health().damaged.has_value());
}

TEST_F(PageCacheReads, LeaveACorruptBlockToAReaderThatReportsIt) {
  std::fstream(table_, std::ios::in | std::ios::out | std::ios::binary)
      .seekp(TableFiles::kBlockBytesMax + 10'000)
      .write("corruption", 10);
  EXPECT_FALSE(Has(1));
  EXPECT_FALSE(engine_->Get(Space::kData, KeyOfRow(1), Tier::kDisk, nullptr).has_value());
  EXPECT_TRUE(engine_->Health().damaged.has_value());
}

// Opening a FIFO hangs until it has a writer, as opening a file does on a hanging disk.
TEST(TableFiles, TheLoopNeitherOpensATableNorWaitsForAThreadThatDoes) {
  TempDir directory;
  const std::string path = directory / "000007.sst";
  ASSERT_EQ(::mkfifo(path.c_str(), 0600), 0);
  TableFiles files(rocksdb::FileSystem::Default());
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  const auto open_table = [&] { return files.NewRandomAccessFile(path, {}, &file, nullptr).ok(); };
  EXPECT_FALSE(files.ReadWithoutWaiting([&] { EXPECT_FALSE(open_table()); }));

  std::thread reader([&] { EXPECT_TRUE(open_table()); });
  while (files.ReadWithoutWaiting([] {})) std::this_thread::yield();
  EXPECT_FALSE(files.ReadWithoutWaiting([] { ADD_FAILURE() << "it could wait for the reader"; }));
  ::close(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  reader.join();
  EXPECT_TRUE(files.ReadWithoutWaiting([] {}));
}

TEST(TableFiles, AMissingTableCountsAsDamageAndAShortOneEndsEarly) {
  TempDir directory;
  const std::string path = directory / "000007.sst";
  TableFiles files(rocksdb::FileSystem::Default());
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  EXPECT_TRUE(IsRot(files.NewRandomAccessFile(path, {}, &file, nullptr)));
  std::ofstream(path) << "short";
  ASSERT_TRUE(files.NewRandomAccessFile(path, {}, &file, nullptr).ok());
  std::string buffer(10, '\0');
  rocksdb::Slice bytes;
  const auto read = [&] { return file->Read(0, 10, {}, &bytes, buffer.data(), nullptr).ok(); };
  EXPECT_FALSE(files.ReadWithoutWaiting([&] { EXPECT_FALSE(read()); }));
  EXPECT_TRUE(read());
  EXPECT_EQ(bytes.ToString(), "short");
}

}  // namespace
}  // namespace eddy::storage
