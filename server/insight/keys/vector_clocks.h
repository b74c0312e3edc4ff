// A key's vector clocks as people read them: writers by name, and which versions and copies are
// older than, newer than or concurrent with each other (Dynamo, section 4.4). Pure functions, which
// throw what the JSON library throws where an answer is malformed.
//
// A replica keeps one clock for all siblings of a key, and for each sibling only its dot. So the
// order of two versions is inferred from the copies: a version is older than another if the copies
// that hold the other have all seen it and dropped it.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/ids.h"
#include "model/vector_clock/causal_context.h"
#include "server/insight/keys/explain.h"

namespace eddy::insight {

// The relations between versions grow with the square of their number.
inline constexpr size_t kVersionsMax = 200;

// By actor, in hexadecimal.
using WriterByActor = std::map<std::string, std::string>;

// "n1", or "unknown (b84d9fdf)".
std::string WriterOf(const WriterByActor& writers, ActorId actor);

// [{"writer": "n1", "actor": "b84d..", "counter": 7}]: the last counter of each writer, in the
// order of their names. Marks that are stored as dots of no node are left out.
nlohmann::ordered_json ClockOf(const lattice::CausalContext& context, const WriterByActor& writers);
// "{n1:7, n2:3}"
std::string ClockText(const nlohmann::ordered_json& clock);

// Adds `writers`, `clock` and `versions` to an answer of key.explain that has its `nodes`, and to
// each of its records `clock`, `versions` and the relations to the others
// (docs/reference/admin-api.md).
void AddVectorClocks(const std::vector<NodeOfKey>& nodes, nlohmann::ordered_json* explained);

// By the argument `values` of key.show and key.explain, which a query string gives as text.
bool WantsValues(const nlohmann::ordered_json& arguments);
// Removes the siblings' values from an answer of key.show.
void RemoveValues(nlohmann::ordered_json* shown);

}  // namespace eddy::insight
