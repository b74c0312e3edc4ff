#include "storage/rocks/rocks_block_policy.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include <rocksdb/slice.h>
#include <rocksdb/table.h>

#include "storage/records/key.h"
#include "storage/rocks/rocks_table_format.h"

namespace eddy::storage {

namespace {

class TableBoundaryPolicy final : public rocksdb::FlushBlockPolicy {
 public:
  explicit TableBoundaryPolicy(std::unique_ptr<rocksdb::FlushBlockPolicy> by_size)
      : by_size_(std::move(by_size)) {}

  // True: the row begins a new block.
  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const std::string_view row = key.ToStringView();
    const std::string_view table = IsOrderedKey(row) ? BucketIn(row) : std::string_view();
    bool ends_block = by_size_->Update(key, value);
    if (std::exchange(has_rows_, true) && value.size() >= kLargeRowBytes) ends_block = true;
    if (table != table_) {
      table_ = table;
      if (!ends_block && credit_bytes_ >= kBytesPerCut) {
        credit_bytes_ -= kBytesPerCut;
        ends_block = true;
      }
    }
    credit_bytes_ = std::min(credit_bytes_ + key.size() + value.size(), kCreditBytesMax);
    return ends_block;
  }

 private:
  static constexpr size_t kLargeRowBytes = 16 * 1024;
  // Rows earn the early ends, or many small tables would get a block for each row.
  static constexpr size_t kBytesPerCut = kDataBlockBytes / 2;
  static constexpr size_t kCreditBytesMax = 16 * kBytesPerCut;

  const std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
  std::string table_;  // the bucket of the last row; empty unless it is a table's
  size_t credit_bytes_ = 0;
  bool has_rows_ = false;  // RocksDB cannot end an empty block
};

class TableBoundaryPolicyFactory final : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "eddy.TableBoundaries"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(
      const rocksdb::BlockBasedTableOptions& options,
      const rocksdb::BlockBuilder& block) const override {
    std::unique_ptr<rocksdb::FlushBlockPolicy> by_size(
        by_size_.NewFlushBlockPolicy(options, block));
    return std::make_unique<TableBoundaryPolicy>(std::move(by_size)).release();
  }

 private:
  rocksdb::FlushBlockBySizePolicyFactory by_size_;
};

}  // namespace

std::shared_ptr<rocksdb::FlushBlockPolicyFactory> MakeBlockPolicy() {
  return std::make_shared<TableBoundaryPolicyFactory>();
}

}  // namespace eddy::storage
