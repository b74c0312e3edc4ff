// A node without the Merkle tree of a partition cannot be repaired or copied from there. This puts
// that into words for `status` and `doctor`. Pure.
#pragma once

#include <optional>
#include <string>

#include "server/insight/verdict/health.h"

namespace eddy::insight {

struct MissingTrees {
  bool is_failing = false;  // the node does not get them by waiting
  std::string text;
  const char* advice = "";
};

// nullopt also for the short builds that follow every crash.
std::optional<MissingTrees> FindMissingTrees(const NodeView& view);

}  // namespace eddy::insight
