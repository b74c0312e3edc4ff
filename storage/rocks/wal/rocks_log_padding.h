// Makes frequent small syncs of the write-ahead log cheaper. A sync of a file that has grown must
// also write the file system's metadata, so the log is padded with zeros that later records
// overwrite. RocksDB's recovery skips zeros.
//
// Padding writes each byte twice, so a log is padded only while its syncs are small. A log loses
// its padding when the next one begins, and checkpoints get none from an open log. Any thread.
//
// Padding does not help on copy-on-write file systems such as ZFS and Btrfs. A synced record that
// the disk turns into zeros is not mistaken for padding, because the file SYNCED says how far the
// log was synced. RocksDB can recycle old logs instead, but before version 9.2 its recovery could
// then bring old records back.
#pragma once

#include <memory>

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

namespace eddy::storage {

// For DBOptions::env. It must outlive the database.
std::unique_ptr<rocksdb::Env> MakeLogPaddingEnv(const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace eddy::storage
