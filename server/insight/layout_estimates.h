// The figures and warnings that eddyctl and the web console add to a `plan`, an answer of
// cluster.plan, from what the members report. Pure functions, which throw what the JSON library
// throws if the plan is malformed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

namespace eddy::insight {

inline constexpr std::string_view kLacksMajority =
    "nothing changes until a majority of the members can be reached. Start them; 'eddyctl doctor' "
    "says what to do if they are permanently lost.";

// Adds the members' shares in percent. If the average size of a partition's replica is known, it
// also adds the bytes of the moves and their duration.
nlohmann::ordered_json WithEstimates(nlohmann::ordered_json plan,
                                     std::optional<uint64_t> bytes_of_replica);

// These two require a plan with estimates.
std::vector<std::string> SayMoves(const nlohmann::ordered_json& plan);
std::map<std::string, uint64_t> BytesReceivedIn(const nlohmann::ordered_json& plan);

std::vector<std::string> LeavingIn(const nlohmann::ordered_json& plan);
std::string SayShorterRecovery(const std::vector<std::string>& leaving);

// A warning if the machine has too little room for the bytes that it receives.
std::optional<std::string> SayShortage(const std::string& machine, uint64_t bytes, bool is_full,
                                       std::optional<uint64_t> free_bytes);

// Adds that warning for the nodes that are no members yet. Requires a plan with estimates.
void WarnOfSmallNewNodes(nlohmann::ordered_json* plan);

// A sentence with the time that this many bytes take on common links.
std::string SayWanTransfer(uint64_t bytes);

}  // namespace eddy::insight
