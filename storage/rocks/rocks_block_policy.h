// Where RocksDB ends a data block: at kDataBlockBytes, or earlier where the rows of a table
// begin or end. A table has a few rows in each hash slot, so a scan of a small one would otherwise
// read and decompress mostly its neighbours. A large row has its own block, because reading a small
// key beside it would otherwise read, check and cache both. Any thread.
#pragma once

#include <memory>

#include <rocksdb/flush_block_policy.h>

namespace eddy::storage {

// For Space::kData and Space::kHints.
std::shared_ptr<rocksdb::FlushBlockPolicyFactory> MakeBlockPolicy();

}  // namespace eddy::storage
