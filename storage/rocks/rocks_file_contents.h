// Notes in each file of RocksDB which tables (base/ordered_bucket.h) have rows in it, and in which
// 256ths of the ring. A range read skips the other files, in each of which every seek would read a
// block of another table. Any thread.
//
//   property = (hash-of-bucket(3 bytes) first-byte-of-token)*, ascending
//
// A file without the property may hold any table, and older versions ignore it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include <rocksdb/table_properties.h>

#include "storage/engine.h"

namespace eddy::storage {

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeFileContentsCollector();

// For ReadOptions::table_filter. Empty unless the bucket is a table's. Once it has skipped
// `skips_max` files, it accepts all others.
std::function<bool(const rocksdb::TableProperties&)> FilterOfFilesWith(
    const Engine::BucketRows& wanted, size_t skips_max = SIZE_MAX);

}  // namespace eddy::storage
