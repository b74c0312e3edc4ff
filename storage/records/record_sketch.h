// What a listing of keys needs to know of a large record, so that nobody reads it a second time.
// Pure.
#pragma once

#include <string>
#include <string_view>

namespace eddy::storage {

// A small record with the same generation. At any time it shows either the key's type or no key,
// and in that case only a read can tell. It must never be stored. Empty for a record whose type
// depends on chunks or on a vote. Both are encoded.
std::string SketchOf(std::string_view record);

}  // namespace eddy::storage
