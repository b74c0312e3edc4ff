// The CRC that ends RDB files and DUMP payloads: 64 bits, the polynomial of Jones, reflected, begun
// with 0. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace eddy::rdb {

// Of what came before, and of these bytes after it.
uint64_t Checksum(std::string_view bytes, uint64_t before = 0);

}  // namespace eddy::rdb
