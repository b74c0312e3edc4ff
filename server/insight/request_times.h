// How long clients waited between two moments, by what a node says at each of them (the admin call
// requests.show). Pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include <nlohmann/json_fwd.hpp>

namespace eddy::insight {

// By operation, since the node's start: how many replies took less than so many microseconds, and
// no less than the bound before.
using RequestTimes = std::map<std::string, std::map<uint64_t, uint64_t>>;

// Throws what the JSON library throws where the object is not as it should be.
RequestTimes ReadRequestTimes(const nlohmann::ordered_json& said);

// What `per_myriad` of 10,000 replies took less than, in microseconds. Nothing where there was no
// reply, or the node was started between the two.
std::optional<uint64_t> TookLess(const RequestTimes& before, const RequestTimes& after,
                                 const std::string& operation, uint32_t per_myriad);

}  // namespace eddy::insight
