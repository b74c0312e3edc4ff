// The files of a store, read beside it by RocksDB alone, with a cache as large: what a row that is
// not in memory costs at the least.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <rocksdb/db.h>

#include "tools/bench/store/rows.h"

namespace eddy::bench {

class ColdFiles {
 public:
  // `path`: of a store in which nothing is written any more. `engine_bytes`: what that gave to its
  // engine.
  ColdFiles(const std::string& path, size_t engine_bytes, uint64_t keys);
  ~ColdFiles();
  ColdFiles(const ColdFiles&) = delete;
  ColdFiles& operator=(const ColdFiles&) = delete;

  // Each client a thread that gets one row after the other.
  Measured Get(double seconds, size_t clients);

 private:
  const uint64_t keys_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  rocksdb::ColumnFamilyHandle* data_ = nullptr;
  uint64_t seed_ = 1;
};

}  // namespace eddy::bench
