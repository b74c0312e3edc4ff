// Detects an older write-ahead log that is cut short or missing. The logs cannot show that, because
// unlogged writes also leave gaps in their sequence numbers, and SYNCED (rocks_synced_mark.h)
// guards only the newest log. So the file SYNCED-LOGS says how much of each older log was synced:
//
//   file    = length(varint) entries XXH3-64(entries) ignored*
//   entries = (log_number(u64) synced_bytes(u64))*
//
// The file is never synced, and earlier releases do not update it. It may therefore be behind, but
// never ahead, and only RocksDB's manifest says whether a listed log is still needed. Any thread.
#pragma once

#include <memory>
#include <string>

#include <rocksdb/file_system.h>

#include "base/status.h"

namespace eddy::storage {

std::string LogSizesPath(const std::string& directory);

// The default file system, which also keeps that file for the database in `directory`.
std::shared_ptr<rocksdb::FileSystem> MakeLogSizesFileSystem(const std::string& directory);

// Whether an older log that recovery needs lacks synced bytes. False without a valid SYNCED-LOGS.
// Changes nothing. Requires that no process has the directory open.
[[nodiscard]] Result<bool> IsOlderLogCutShort(const std::string& directory);

}  // namespace eddy::storage
