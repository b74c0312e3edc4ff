// Since when the replicas of each partition are known to be equal: what the members answer to
// repair.status, put together. Pure functions; those that read an answer throw what the JSON
// library throws where it is not one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"

namespace eddy::insight {

struct PartitionState {
  uint32_t partition = 0;
  std::optional<uint64_t> equal_ms_ago;  // nullopt: never since its start
  // Since the repair that was begun there, of the comparisons that are its to begin.
  bool equal_since_begun = false;
};
struct RepairState {
  bool compares = false;
  uint64_t trees_known = 0;
  std::vector<PartitionState> partitions;
};
struct NodeRepair {
  std::string node;
  Result<RepairState> state;
};

// `begun_at_us`: of the repair that was begun there, by the member's clock.
RepairState ReadRepairState(const nlohmann::ordered_json& json, int64_t begun_at_us);

// For each partition that any answer names, the least lately found equal of them.
std::map<uint32_t, std::optional<uint64_t>> EqualMsAgo(const std::vector<NodeRepair>& said);

struct RepairSummary {
  size_t partitions = 0;  // with more than one owner
  size_t never = 0;       // of them, since a node started
  // When the least lately compared was found equal; nullopt: one never was, or a member is silent.
  std::optional<uint64_t> oldest_ms_ago;
  bool answered = true;  // every member
};
RepairSummary SummaryOf(const std::vector<NodeRepair>& said);

nlohmann::ordered_json ToJson(const std::vector<NodeRepair>& said);

}  // namespace eddy::insight
