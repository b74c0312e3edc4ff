#include "server/insight/verdict/missing_trees.h"

#include <cstdint>

#include <fmt/format.h>

#include "base/database_properties.h"
#include "base/text/figures.h"
#include "ring/token.h"

namespace eddy::insight {

std::optional<MissingTrees> FindMissingTrees(const NodeView& view) {
  constexpr uint64_t kLongBuildSeconds = 3;
  const std::string& node = view.member.name;
  if (const uint64_t failing = CounterOf(view, "now_trees_failing").value_or(0); failing > 0) {
    return MissingTrees{
        .is_failing = true,
        .text = fmt::format("{} keeps failing to build the Merkle trees of {} partition{}, so "
                            "anti-entropy cannot repair its replicas there",
                            node, failing, failing == 1 ? "" : "s"),
        .advice = "look for disk errors in its log, and replace the node if its disk is failing"};
  }
  const uint64_t seconds = CounterOf(view, "now_tree_build_seconds").value_or(0);
  if (seconds < kLongBuildSeconds) return std::nullopt;
  std::string build =
      fmt::format("its Merkle trees ({} left)", CounterOf(view, "now_trees_missing").value_or(0));
  for (const std::string& database : ColocatedDatabases()) {
    if (CounterOf(view, "now_tree_build_slot") != uint64_t{ring::SlotOf(database)}) continue;
    build =
        fmt::format("the Merkle tree of {} ({} % after {})", database,
                    CounterOf(view, "now_tree_build_percent").value_or(0), FormatSeconds(seconds));
  }
  return MissingTrees{
      .text = fmt::format("{} is rebuilding {}, and may lack older writes until that has finished",
                          node, build),
      .advice =
          "wait for it before you stop another node; background.bytes_per_second limits its speed"};
}

}  // namespace eddy::insight
