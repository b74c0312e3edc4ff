// The grammar of a write-ahead log file, as far as it takes to look through one: RocksDB's
// db/log_format.h, without recycled or compressed files.
//
//   file     = block*                  of 32 KiB; the last may be shorter
//   block    = fragment* zeros         fewer zeros than a fragment's header has bytes
//   fragment = checksum(u32) length(u16) type(u8) payload
//   checksum = CRC-32C of type and payload, masked (storage/rocks/wal/rocks_crc.h)
//   batch    = a whole fragment, or a first, any number of middle ones, and a last
//
// The payloads of a batch are one rocksdb::WriteBatch: sequence(u64) rows(u32), then its rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace eddy::storage {

inline constexpr size_t kLogBlockBytes = 32 * 1024;
inline constexpr size_t kLogHeaderBytes = 7;
inline constexpr size_t kLogTypeAt = 6;  // in the header
inline constexpr size_t kBatchHeaderBytes = 12;

enum class FragmentType : uint8_t { kWhole = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

// The fields of a fragment's header. Require at least kLogHeaderBytes.
uint32_t FragmentCrc(std::string_view fragment);  // masked
size_t FragmentLength(std::string_view fragment);
inline FragmentType FragmentTypeOf(std::string_view fragment) {
  return static_cast<FragmentType>(fragment[kLogTypeAt]);
}

// How many bytes the sound fragment at the beginning of `rest`, which ends with its block, has; 0:
// there is none.
size_t SoundFragment(std::string_view rest);

// A sound fragment with this payload.
std::string MakeFragment(FragmentType type, std::string_view payload);

}  // namespace eddy::storage
