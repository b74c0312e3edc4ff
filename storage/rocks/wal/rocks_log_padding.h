// Makes frequent small syncs of the write-ahead log cheaper. A sync of a file that has grown must
// also write the file system's metadata, so the log is padded with zeros that later records
// overwrite (docs/internals/decisions/group-commit.md). RocksDB's recovery skips zeros.
//
// Padding writes each byte twice, so a log is padded only while its syncs are small. A log loses
// its padding when the next one begins, and checkpoints get none from an open log. Any thread.
#pragma once

#include <memory>

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

namespace eddy::storage {

// For DBOptions::env. It must outlive the database.
std::unique_ptr<rocksdb::Env> MakeLogPaddingEnv(const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace eddy::storage
