// How much a replica reads for one page of a key listing.
#pragma once

#include <cstddef>

namespace eddy::node {

// Each page begins by reading a block of every overlapping file, and a block holds at least one
// value. So a page should span many large values, of which it keeps only the digests.
inline constexpr size_t kKeyPageReadBytes = size_t{16} << 20;
// Of a larger record a page has only a sketch, so that the pages of a walk hold little memory.
inline constexpr size_t kTypedRecordBytesMax = 512;

}  // namespace eddy::node
