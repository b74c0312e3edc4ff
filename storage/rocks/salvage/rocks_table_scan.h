// Finds the intact data blocks of a table file without its index. Pure. In table format 5:
//
//   table    = block* ...                   the filter, the index and the rest follow the data
//   block    = contents compression(u8) checksum(u32)
//   contents = plain | plain_bytes(varint) LZ4(plain)
//   plain    = entry+ restart_offset(u32)+ restart_count(u32)
//   entry    = shared_key_bytes(varint) key_bytes(varint) value_bytes(varint) key value
//
// A whole key ends in a tag of eight bytes: the sequence number times 256, plus the entry's type.
// Both kinds of contents show where they end, so a block needs only one checksum computation.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/metadata.h>
#include <rocksdb/options.h>

#include "storage/rocks/salvage/rocks_reclaim.h"

namespace eddy::storage {

struct TableScan {
  struct Block {
    uint64_t offset = 0;
    uint64_t contents_bytes = 0;
    std::string last_key;  // with its tag
  };

  std::vector<Block> blocks;
  std::vector<KeyRange> gaps;  // they contain the keys of all other data blocks
};

// `table`: what the manifest says about the file.
TableScan ScanTable(std::string_view file, const rocksdb::SstFileMetaData& table);

// The bytes that follow these contents in a block.
std::string BlockTrailer(std::string_view contents, rocksdb::CompressionType compression);

}  // namespace eddy::storage
