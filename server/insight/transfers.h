// What the members say of the data that they move (the admin call cluster.transfers), put together
// and put into words. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

namespace eddy::insight {

struct TransferEstimate {
  uint64_t bytes_per_second = 0;  // so far
  // nullopt: not known yet.
  std::optional<uint64_t> bytes_left;
  std::optional<uint64_t> seconds_left;
};

struct TransferProgress {
  uint64_t partitions = 0;
  uint64_t copied = 0;  // of them
  uint64_t bytes = 0;
  uint64_t elapsed_ms = 0;
  // Nodes of version 0.4 do not count it, and partitions are then taken to be of one size.
  std::optional<uint64_t> bytes_left = {};
};

TransferEstimate EstimateTransfer(const TransferProgress& progress);

// One object for all: `moving`, `receivers`, `handing_over`, `moves`, `leaving` and `silent`, the
// members that did not answer. `answers`: each member's name with what it said, or null. Throws
// Json::exception where an answer is not what a node gives.
nlohmann::ordered_json MergeTransfers(
    const std::vector<std::pair<std::string, nlohmann::ordered_json>>& answers);

// How many partitions have switched, and for whom the others wait. `moves` has the number
// `switched`, the names of the `full` members, and `partitions` with the fields of
// node::MovingPartition.
std::vector<std::string> DescribeMoves(const nlohmann::ordered_json& moves);

// The result of MergeTransfers for people.
std::vector<std::string> DescribeTransfers(const nlohmann::ordered_json& transfers);

}  // namespace eddy::insight
