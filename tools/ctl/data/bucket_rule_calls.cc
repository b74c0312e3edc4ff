#include "tools/ctl/data/bucket_rule_calls.h"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "tools/ctl/admin_json.h"

namespace eddy::tools {

std::optional<insight::BucketRules> AskBucketRules(const GlobalOptions& global,
                                                   const wire::NodeStatus& first,
                                                   std::vector<insight::NodeView> members) {
  std::ranges::stable_partition(
      members, [&](const insight::NodeView& view) { return view.member.id == first.node; });
  for (const insight::NodeView& view : members) {
    if (!view.ready()) continue;
    const auto answer =
        AskJson(global, AddressOf(view.member), "buckets.rules", nlohmann::ordered_json::object());
    if (answer) return insight::BucketRulesFromJson(*answer);
  }
  return std::nullopt;
}

}  // namespace eddy::tools
