// A file system through which RocksDB can read tables that do not open, because their index,
// filter, properties or footer is corrupt, or because they are cut short or missing. Such a table
// appears with a new index of its intact data blocks, so RocksDB itself applies their sequence
// numbers, deletions and patches. Eddy writes no range deletions, which would be in the metadata.
//
// The new index exists only in memory. Call Reindex only while no database uses this file system.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <rocksdb/file_system.h>
#include <rocksdb/metadata.h>

#include "base/status.h"
#include "storage/rocks/salvage/rocks_reclaim.h"

namespace eddy::storage {

class ReindexingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  struct Table {
    uint64_t footer_offset = 0;
    // The footer, where the manifest expects it, and then the blocks that it refers to.
    std::string tail;
    std::vector<KeyRange> gaps;  // the table may have had more rows in these ranges
  };

  using FileSystemWrapper::FileSystemWrapper;

  // Holds the whole file in memory during the call.
  [[nodiscard]] Status Reindex(const rocksdb::SstFileMetaData& table);
  // Null unless that table was reindexed.
  const Table* Find(const std::string& path) const;

  const char* Name() const override { return "eddy.ReindexingFileSystem"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus GetFileSize(const std::string& path, const rocksdb::IOOptions& options,
                                uint64_t* size, rocksdb::IODebugContext* debug) override;

 private:
  std::map<std::string, Table> tables_;  // by file name
};

}  // namespace eddy::storage
