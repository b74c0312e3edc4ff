#include "storage/rocks/salvage/rocks_reindex.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <utility>

#include <rocksdb/table.h>

#include "base/bytes.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_table_format.h"
#include "storage/rocks/salvage/rocks_table_scan.h"

namespace eddy::storage {

namespace {

using BlockEntries = std::vector<std::pair<std::string, std::string>>;

std::string EncodeBlockHandle(uint64_t offset, uint64_t contents_bytes) {
  std::string handle;
  AppendVarint(&handle, offset);
  AppendVarint(&handle, contents_bytes);
  return handle;
}

std::string EncodePlainBlock(const BlockEntries& entries) {
  std::string block;
  std::vector<size_t> restarts = {0};
  for (const auto& [key, value] : entries) {
    if (!block.empty()) restarts.push_back(block.size());
    for (const size_t length : {size_t{0}, key.size(), value.size()}) AppendVarint(&block, length);
    block.append(key).append(value);
  }
  for (const size_t restart : restarts) AppendU32(&block, static_cast<uint32_t>(restart));
  AppendU32(&block, static_cast<uint32_t>(restarts.size()));
  return block;
}

std::string EncodeTableTail(const TableScan& scan, uint64_t file_bytes) {
  std::string blocks;
  const auto add_block = [&](const BlockEntries& entries) {
    const std::string contents = EncodePlainBlock(entries);
    const uint64_t offset = file_bytes + blocks.size();
    blocks.append(contents).append(BlockTrailer(contents, rocksdb::kNoCompression));
    return EncodeBlockHandle(offset, contents.size());
  };
  BlockEntries index;
  for (const TableScan::Block& block : scan.blocks) {
    index.emplace_back(block.last_key, EncodeBlockHandle(block.offset, block.contents_bytes));
  }
  std::string index_type;
  AppendU32(&index_type, rocksdb::BlockBasedTableOptions::kBinarySearch);
  const std::string properties =
      add_block({{rocksdb::BlockBasedTablePropertyNames::kIndexType, index_type}});

  std::string footer;
  AppendU8(&footer, rocksdb::kXXH3);
  footer += add_block({{"rocksdb.properties", properties}});
  footer += add_block(index);
  footer.resize(kTableFooterVersionAt);
  AppendU32(&footer, kTableFormatVersion);
  return footer.append(kTableMagic).append(blocks);
}

// Pages that are missing or unreadable read as zeros, which fail the checksums of their blocks.
class ReindexedFile final : public rocksdb::FSRandomAccessFile {
 public:
  // `file` is null if it is missing. `table` outlives this.
  ReindexedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file,
                const ReindexingFileSystem::Table* table)
      : file_(std::move(file)), table_(table) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    constexpr uint64_t kPageBytes = 4096;
    std::memset(scratch, 0, size);
    const uint64_t end = offset + size;
    for (uint64_t at = offset; file_ != nullptr && at < end;) {
      const uint64_t bytes = std::min(end - at, kPageBytes - (at % kPageBytes));
      char* const to = scratch + (at - offset);
      rocksdb::Slice page;
      rocksdb::IOStatus read = file_->Read(at, bytes, options, &page, to, debug);
      if (!read.ok() && !IsRot(read)) return read;
      if (read.ok()) std::memmove(to, page.data(), page.size());
      at += bytes;
    }
    const uint64_t from = std::max(offset, table_->footer_offset);
    if (from < std::min(end, table_->footer_offset + table_->tail.size())) {
      table_->tail.copy(scratch + (from - offset), end - from, from - table_->footer_offset);
    }
    *result = rocksdb::Slice(scratch, size);
    return rocksdb::IOStatus::OK();
  }

 private:
  std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  const ReindexingFileSystem::Table* table_;
};

}  // namespace

Status ReindexingFileSystem::Reindex(const rocksdb::SstFileMetaData& table) {
  const std::string path = table.db_path + table.name;
  Table& reindexed = tables_[std::filesystem::path(path).filename()];
  reindexed.footer_offset = table.size - kTableFooterBytes;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  std::string buffer(reindexed.footer_offset, '\0');
  rocksdb::Slice bytes;
  rocksdb::IOStatus read = NewRandomAccessFile(path, rocksdb::FileOptions(), &file, nullptr);
  if (!read.ok()) return ToStatus(read);
  read = file->Read(0, buffer.size(), rocksdb::IOOptions(), &bytes, buffer.data(), nullptr);
  if (!read.ok()) return ToStatus(read);
  TableScan scan = ScanTable(bytes.ToStringView(), table);
  reindexed.tail = EncodeTableTail(scan, table.size);
  reindexed.gaps = std::move(scan.gaps);
  return {};
}

const ReindexingFileSystem::Table* ReindexingFileSystem::Find(const std::string& path) const {
  const auto found = tables_.find(std::filesystem::path(path).filename());
  return found == tables_.end() ? nullptr : &found->second;
}

rocksdb::IOStatus ReindexingFileSystem::NewRandomAccessFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus opened = target()->NewRandomAccessFile(path, options, file, debug);
  const Table* const table = Find(path);
  if (table == nullptr || (!opened.ok() && !IsRot(opened))) return opened;
  *file = std::make_unique<ReindexedFile>(std::move(*file), table);
  return rocksdb::IOStatus::OK();
}

rocksdb::IOStatus ReindexingFileSystem::GetFileSize(const std::string& path,
                                                    const rocksdb::IOOptions& options,
                                                    uint64_t* size,
                                                    rocksdb::IODebugContext* debug) {
  const Table* const table = Find(path);
  if (table == nullptr) return target()->GetFileSize(path, options, size, debug);
  *size = table->footer_offset + kTableFooterBytes;
  return rocksdb::IOStatus::OK();
}

}  // namespace eddy::storage
