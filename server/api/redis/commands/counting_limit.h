// Bounds the memory of a DBSIZE that has to list the keys of a database with a replicated log.
#pragma once

#include <cstddef>
#include <cstdint>

namespace eddy::server {

struct CountingLimit {
  // With more keys it keeps no names, so it cannot correct its count for concurrent writes.
  size_t names_max = 100'000;
  uint64_t exceeded = 0;
};

}  // namespace eddy::server
