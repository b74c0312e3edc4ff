// Writes what model/rdb/ reads, as Redis does, so that tests can make any of it: also encodings
// that only old versions had.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "model/rdb/packed.h"

namespace eddy::rdb {

using Texts = std::vector<std::string>;

std::string LittleEndian(uint64_t value, size_t bytes);
std::string BigEndian(uint64_t value, size_t bytes);
std::string Length(uint64_t length);
// As bytes, as a number where it is one, or compressed.
std::string Plain(std::string_view text);
std::string Numbered(int32_t number);
std::string Compressed(std::string_view text);

// Elements one behind the other; those that are numbers in the shortest way. An intset takes
// numbers alone.
std::string Pack(Packing packing, const Texts& elements);

// Redis's LZF, without much search.
std::string Compress(std::string_view text);

// A whole file of these parts, whose sum is right.
std::string FileOf(std::string_view parts, std::string_view magic = "REDIS0011");

}  // namespace eddy::rdb
