// Stored patches (storage/records/record_patch.h) as RocksDB's merge operands. RocksDB applies them
// when it reads, flushes or compacts a row, so the rest of Eddy sees only whole rows.
#pragma once

#include <memory>

#include <rocksdb/db.h>
#include <rocksdb/merge_operator.h>

namespace eddy::storage {

// It never reports a failure, because that would stop all compactions. A patch without its base
// gives a row that fails its checksum, and is repaired like any other corrupt row.
std::shared_ptr<rocksdb::MergeOperator> MakePatchOperator();

// Whether the key's newest row is made by patching `row`, which must then stay although it is not
// the newest. Also true if that cannot be read.
bool IsBaseOfPatches(rocksdb::DB* db, const rocksdb::ReadOptions& options,
                     rocksdb::ColumnFamilyHandle* family, const rocksdb::Slice& key,
                     const rocksdb::Slice& row);

}  // namespace eddy::storage
