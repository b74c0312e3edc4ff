// Fallback nodes know only their hints. A delete that ran on those would uncover the value that a
// hint has overwritten, so it is refused.
#pragma once

#include "base/status.h"

namespace eddy::node {

inline Error DeleteNeedsPrimary() {
  return {Code::kUnavailable,
          "nothing written: none of the key's primary replicas answered, so it is not known what a "
          "delete has to remove; start its replicas, or try again",
          Reason::kNoPrimary};
}

}  // namespace eddy::node
