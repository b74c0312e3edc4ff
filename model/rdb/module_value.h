// What a module of Redis has written, which only that module understands: it is read over. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "model/rdb/input.h"

namespace eddy::rdb {

// Of a module's type: nine letters, and the version of its encoding.
std::string ModuleName(uint64_t id);
// To the end that it says itself.
void SkipModuleValue(Input* input);

// Redis 8.6 and later write this byte, and then what modules have attached to a key, before the
// key's type.
inline constexpr uint8_t kKeyMetadata = 243;
void SkipKeyMetadata(Input* input);

}  // namespace eddy::rdb
