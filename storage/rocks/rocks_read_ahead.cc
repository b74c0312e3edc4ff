#include "storage/rocks/rocks_read_ahead.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <ranges>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/ordered_bucket.h"
#include "storage/damage.h"
#include "storage/records/key.h"

namespace eddy::storage {

namespace {

constexpr const char* kRunsProperty = "eddy.runs";
constexpr uint64_t kRunPageBytes = 4096;
constexpr unsigned kRunLengthBits = 5;
// Further into a run, RocksDB reads ahead by itself.
constexpr uint64_t kRunPagesMax = 8;

// The bits of its bucket, and then those of its slot.
uint32_t RunIdOf(uint64_t share, uint64_t token) {
  return static_cast<uint32_t>(share >> 32 << kTokenRangeBits | TokenRangeOf(token));
}

class RunCollector final : public rocksdb::TablePropertiesCollector {
 public:
  // `block_offset`: the bytes that the file has so far, and so where this row's block will begin.
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType /*type*/, rocksdb::SequenceNumber /*sequence*/,
                             uint64_t block_offset) override {
    if (std::exchange(block_offset_, block_offset) != block_offset) EndBlock(block_offset);
    bytes_ += key.size() + value.size();
    const std::string_view row = key.ToStringView();
    if (!IsOrderedKey(row) || runs_.size() >= kCollectedMax) return rocksdb::Status::OK();
    const uint32_t id = RunIdOf(TokenOfKey(row), TokenOfKey(row));
    if (runs_.empty() || runs_.back().id != id) runs_.push_back({.id = id, .begin = block_offset});
    runs_.back().row_bytes += key.size() + value.size();
    first_in_block_ = std::min(first_in_block_, runs_.size() - 1);
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    EndBlock(block_offset_ + kRunPageBytes);
    KeepScatteredTables();
    std::ranges::sort(runs_, {}, &Run::id);
    std::string property;
    for (const Run& run : runs_) {
      const uint64_t page = run.begin / kRunPageBytes;
      const uint64_t pages = std::min((run.end - 1) / kRunPageBytes + 1 - page, kRunPagesMax);
      AppendBigEndian32(&property, run.id);
      AppendBigEndian32(&property, static_cast<uint32_t>(page << kRunLengthBits | pages));
    }
    if (!property.empty()) properties->emplace(kRunsProperty, std::move(property));
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "eddy.Runs"; }

 private:
  static constexpr size_t kCollectedMax = 65'536;
  // The property stays in memory while its file is open.
  static constexpr size_t kListedMax = 8192;

  struct Run {
    uint32_t id = 0;
    uint64_t begin = 0;  // of its first block
    uint64_t end = 0;    // of its last one
    uint64_t row_bytes = 0;

    uint32_t table() const { return id >> kTokenRangeBits; }
  };

  void EndBlock(uint64_t end) {
    for (; first_in_block_ < runs_.size(); ++first_in_block_) runs_[first_in_block_].end = end;
  }

  // Those with less than a quarter of the file, and the smallest of them if they are too many.
  void KeepScatteredTables() {
    std::map<uint32_t, uint64_t> bytes_of;
    for (const Run& run : runs_) bytes_of[run.table()] += run.row_bytes;
    std::erase_if(runs_, [&](const Run& run) { return 4 * bytes_of[run.table()] > bytes_; });
    if (runs_.size() <= kListedMax) return;
    std::ranges::nth_element(runs_, runs_.begin() + kListedMax, {}, [&](const Run& run) {
      return std::pair(bytes_of[run.table()], run.id);
    });
    runs_.resize(kListedMax);
  }

  std::vector<Run> runs_;
  size_t first_in_block_ = 0;  // of the runs with rows in the open block
  uint64_t block_offset_ = 0;
  uint64_t bytes_ = 0;  // of all rows
};

class RunCollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return std::make_unique<RunCollector>().release();
  }
  const char* Name() const override { return "eddy.Runs"; }
};

// False too if the file system cannot tell.
bool IsInPageCache(int fd, uint64_t offset) {
  char byte = 0;
  const iovec into{.iov_base = &byte, .iov_len = 1};
  return ::preadv2(fd, &into, 1, static_cast<off_t>(offset), RWF_NOWAIT) == 1;
}

void BeginLoading(int fd, const FileExtent& extent) {
  // Linux may ignore the rest of a longer request.
  constexpr uint64_t kAdvisedBytesMax = 128 << 10;
  for (uint64_t done = 0; done < extent.bytes; done += kAdvisedBytesMax) {
    ::posix_fadvise(fd, static_cast<off_t>(extent.offset + done),
                    static_cast<off_t>(std::min(extent.bytes - done, kAdvisedBytesMax)),
                    POSIX_FADV_WILLNEED);
  }
}

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeRunCollector() {
  return std::make_shared<RunCollectorFactory>();
}

std::vector<FileExtent> ExtentsOfRuns(const rocksdb::TableProperties& file,
                                      const Engine::BucketRows& wanted) {
  // The slots of a partition, by default. The page may end long before its range.
  constexpr size_t kExtentsMax = 64;
  const auto found = file.user_collected_properties.find(kRunsProperty);
  if (found == file.user_collected_properties.end()) return {};
  const std::string_view property = found->second;
  const auto reader_at = [&](uint32_t run) {
    return ByteReader(property.substr(run * sizeof(uint64_t)));
  };
  const uint64_t share = SlotShareOf(wanted.bucket).first;
  const auto runs = std::views::iota(0U, static_cast<uint32_t>(property.size() / sizeof(uint64_t)));
  auto run = std::ranges::lower_bound(runs, RunIdOf(share, wanted.first_token), {},
                                      [&](uint32_t each) { return reader_at(each).BigEndian32(); });
  std::vector<FileExtent> extents;
  for (; run != runs.end() && extents.size() < kExtentsMax; ++run) {
    ByteReader reader = reader_at(*run);
    if (reader.BigEndian32() > RunIdOf(share, wanted.last_token)) break;
    const uint32_t pages = reader.BigEndian32();
    extents.push_back({.offset = (pages >> kRunLengthBits) * kRunPageBytes,
                       .bytes = pages % (1U << kRunLengthBits) * kRunPageBytes});
  }
  return extents;
}

void ReadRunsAhead(const std::string& directory, const rocksdb::TableProperties& file,
                   const Engine::BucketRows& wanted) {
  const std::vector<FileExtent> extents = ExtentsOfRuns(file, wanted);
  if (extents.size() < 2) return;
  const std::string path = fmt::format("{}/{:06}.sst", directory, file.orig_file_number);
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  // Or the test of one page would load its neighbours.
  ::posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
  if (!IsInPageCache(fd, extents.back().offset)) {
    BeginLoading(fd, {.offset = file.data_size + file.filter_size, .bytes = file.index_size});
    for (const FileExtent& extent : extents) BeginLoading(fd, extent);
  }
  ::close(fd);
}

}  // namespace eddy::storage
