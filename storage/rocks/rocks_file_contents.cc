#include "storage/rocks/rocks_file_contents.h"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "storage/records/key.h"

namespace eddy::storage {

namespace {

constexpr const char* kFileContentsProperty = "eddy.tables";

uint32_t ContentsEntryOf(std::string_view bucket, uint64_t token) {
  return static_cast<uint32_t>(Hash64(bucket) << 8 | token >> 56);
}

bool HasContentsBetween(std::string_view property, uint32_t first, uint32_t last) {
  size_t low = 0;
  size_t high = property.size() / sizeof(uint32_t);
  while (low < high) {
    const size_t middle = (low + high) / 2;
    const uint32_t entry = ByteReader(property.substr(middle * sizeof(uint32_t))).BigEndian32();
    if (entry < first) {
      low = middle + 1;
    } else if (entry > last) {
      high = middle;
    } else {
      return true;
    }
  }
  return false;
}

class FileContentsCollector final : public rocksdb::TablePropertiesCollector {
 public:
  // Deletions count too, because they hide the rows of older files.
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& /*value*/,
                             rocksdb::EntryType /*type*/, rocksdb::SequenceNumber /*sequence*/,
                             uint64_t /*file_size*/) override {
    const std::string_view row = key.ToStringView();
    if (entries_.size() <= kEntriesMax && IsOrderedKey(row)) {
      entries_.insert(ContentsEntryOf(BucketIn(row), TokenOfKey(row)));
    }
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (entries_.size() <= kEntriesMax) {
      std::string property;
      for (const uint32_t entry : entries_) AppendBigEndian32(&property, entry);
      properties->emplace(kFileContentsProperty, property);
    }
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "eddy.FileContents"; }

 private:
  // The property stays in memory while its file is open.
  static constexpr size_t kEntriesMax = 8192;

  std::set<uint32_t> entries_;
};

class FileContentsCollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return std::make_unique<FileContentsCollector>().release();
  }
  const char* Name() const override { return "eddy.FileContents"; }
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeFileContentsCollector() {
  return std::make_shared<FileContentsCollectorFactory>();
}

std::function<bool(const rocksdb::TableProperties&)> FilterOfFilesWith(
    const Engine::BucketRows& wanted, size_t skips_max) {
  if (!IsOrderedBucket(wanted.bucket)) return {};
  const uint32_t first = ContentsEntryOf(wanted.bucket, wanted.first_token);
  const uint32_t last = ContentsEntryOf(wanted.bucket, wanted.last_token);
  return [first, last, skips_left = skips_max](const rocksdb::TableProperties& file) mutable {
    const auto found = file.user_collected_properties.find(kFileContentsProperty);
    const bool is_read = skips_left == 0 || found == file.user_collected_properties.end() ||
                         HasContentsBetween(found->second, first, last);
    if (!is_read) --skips_left;
    return is_read;
  };
}

}  // namespace eddy::storage
