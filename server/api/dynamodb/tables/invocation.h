// Names a request of an SDK through all its attempts, so that it takes effect once
// (model/tables/attempt.h). A value.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace eddy::server {

struct Invocation {
  RequestId id;  // none: the client does not say
  uint32_t attempt = 1;
};

}  // namespace eddy::server
