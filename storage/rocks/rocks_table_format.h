// The format of RocksDB's table files. Eddy writes the same one with every version of RocksDB, so
// that data directories and backups move between systems in both directions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::storage {

// The newest that RocksDB 7.8 reads. The default is 6 from RocksDB 9.0 on.
inline constexpr uint32_t kTableFormatVersion = 5;

// The scan of a table without its index relies on these. A block ends with the entry that reaches
// the size, or earlier.
inline constexpr size_t kDataBlockBytes = 4096;
inline constexpr size_t kEntriesPerRestart = 16;

// A table ends with a footer, whose last fields are the format version and the magic number.
inline constexpr size_t kTableFooterBytes = 53;
inline constexpr size_t kTableFooterVersionAt = 41;
inline constexpr std::string_view kTableMagic = "\xf7\xcf\xf4\x85\xb7\x41\xe2\x88";

// kUnsupported if a table in the directory is too new for the RocksDB in this program, which would
// call it corrupt. A table that really is corrupt passes. Reads the end of each table.
Status CheckTableFormats(const std::string& path);

}  // namespace eddy::storage
