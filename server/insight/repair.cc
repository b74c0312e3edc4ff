#include "server/insight/repair.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

RepairState ReadRepairState(const Json& json, int64_t begun_at_us) {
  RepairState state{.compares = json.at("compares").get<bool>(),
                    .trees_known = json.at("trees_known").get<uint64_t>(),
                    .partitions = {}};
  for (const Json& row : json.at("partitions")) {
    PartitionState partition{.partition = row.at("partition").get<uint32_t>()};
    if (!row.at("equal_ms_ago").is_null()) {
      partition.equal_ms_ago = row.at("equal_ms_ago").get<uint64_t>();
    }
    // Of two owners one begins, and it alone can tell what came after it was told to begin.
    const auto at = row.find("begun_equal_at_us");
    partition.equal_since_begun =
        at == row.end() || (!at->is_null() && at->get<int64_t>() >= begun_at_us);
    state.partitions.push_back(partition);
  }
  return state;
}

std::map<uint32_t, std::optional<uint64_t>> EqualMsAgo(const std::vector<NodeRepair>& said) {
  std::map<uint32_t, std::optional<uint64_t>> partitions;
  for (const NodeRepair& node : said) {
    if (!node.state) continue;
    for (const PartitionState& state : node.state->partitions) {
      const auto [at, fresh] = partitions.try_emplace(state.partition, state.equal_ms_ago);
      if (fresh) continue;
      std::optional<uint64_t>& ago = at->second;
      ago = ago && state.equal_ms_ago ? std::optional(std::max(*ago, *state.equal_ms_ago))
                                      : std::nullopt;
    }
  }
  return partitions;
}

RepairSummary SummaryOf(const std::vector<NodeRepair>& said) {
  RepairSummary summary{.partitions = 0, .never = 0, .oldest_ms_ago = 0, .answered = true};
  for (const NodeRepair& node : said) summary.answered = summary.answered && node.state;
  for (const auto& [partition, ago] : EqualMsAgo(said)) {
    ++summary.partitions;
    if (!ago) ++summary.never;
    std::optional<uint64_t>& oldest = summary.oldest_ms_ago;
    oldest = oldest && ago ? std::optional(std::max(*oldest, *ago)) : std::nullopt;
  }
  return summary;
}

Json ToJson(const std::vector<NodeRepair>& said) {
  const RepairSummary summary = SummaryOf(said);
  const bool is_known = summary.oldest_ms_ago && summary.answered;
  Json nodes = Json::array();
  for (const NodeRepair& node : said) {
    if (node.state) {
      nodes.push_back({{"name", node.node},
                       {"compares", node.state->compares},
                       {"trees_known", node.state->trees_known},
                       {"partitions_shared", node.state->partitions.size()}});
    } else {
      nodes.push_back({{"name", node.node}, {"error", node.state.error().text}});
    }
  }
  Json rows = Json::array();
  for (const auto& [partition, ago] : EqualMsAgo(said)) {
    rows.push_back({{"partition", partition}, {"equal_ms_ago", ago ? Json(*ago) : Json()}});
  }
  return {{"oldest_equal_ms_ago", is_known ? Json(*summary.oldest_ms_ago) : Json()},
          {"partitions_never_equal", summary.never},
          {"nodes", std::move(nodes)},
          {"partitions", std::move(rows)}};
}

}  // namespace eddy::insight
