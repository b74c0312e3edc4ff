// The Redis databases allow the empty key (base/limits.h), but a node of 0.1 takes a record with
// that key for corruption.
#pragma once

#include <string_view>

#include "base/status.h"
#include "node/cluster/view.h"

namespace eddy::node {

[[nodiscard]] inline Status CheckEmptyKey(const cluster::View& view, std::string_view key) {
  if (!key.empty() || view.all_upgraded) return {};
  return Fail(
      Code::kUnsupported,
      "the key is empty, which is allowed once all members run Eddy 0.2: finish the upgrade");
}

}  // namespace eddy::node
