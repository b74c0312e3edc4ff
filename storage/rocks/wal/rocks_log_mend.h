// Puts right what has rotted in a write-ahead log: one wrong byte of a fragment, which its checksum
// tells (storage/rocks/wal/rocks_crc.h). Of more than that it says nothing.
//
// Works on bytes in memory; storage/rocks/wal/rocks_log_check.h decides what becomes of a file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "storage/damage.h"

namespace eddy::storage {

// A stretch of whole batches that were put right.
struct MendedBatches {
  std::string bytes;  // what belongs in the stretch's place
  // Ranges of rows that do not bear their own checksum all the same: to be taken for damaged.
  std::set<TokenRange> doubtful;
};

// `bytes`: from the first fragment of a bad batch, `in_block` bytes behind the beginning of a
// block, to the next sound batch, or to the end of the file if `ends_log`. nullopt: more than one
// byte of a fragment is wrong, or something is missing.
std::optional<MendedBatches> MendBatches(std::string bytes, size_t in_block, bool ends_log);

// An empty batch that fills `bytes` bytes which begin `in_block` bytes behind the beginning of a
// block, so that whoever reads the log comes to what follows. `sequence`: of the next row. Requires
// the room of a batch with a row.
std::string MakeFiller(size_t bytes, size_t in_block, uint64_t sequence);

}  // namespace eddy::storage
