// The steps of one request on every node, put together from what each node has noted of it (the
// admin call key.trace). Pure functions.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

namespace eddy::insight {

// What each node has said, by its name.
using TraceNotes = std::map<std::string, nlohmann::ordered_json>;

// A request of a client's, at each node that it came to, the first one first; more than one where
// the client had to try again. `request`: its id in hexadecimal digits; empty: the first one of
// anybody's.
//
//   node, door, command, queued_us, us (null: under way), ending
//   steps: node, what (read, write, hint, promise, request: handed on), at_us since the request
//     came, us (null: not done yet), error, awaited (the answer waited for it);
//     nobody_waits, where that is so: us stays null;
//     of a hint: hint_for, the owner that does not answer;
//     of the node's own store: taken_us, until it was merged; waited_for_disk
//     of another node: way_us, to it and back, with what it had to do before; and there_us and
//     steps, both as that one says itself
//
// Throws what the JSON library throws where a node's answer is not as it should be.
nlohmann::ordered_json PutTogether(const TraceNotes& notes, const std::string& request);

// Whether something that it tells of is under way still.
bool IsUnderWay(const nlohmann::ordered_json& requests);

// As lines of a table: when, how long, which node, what.
std::vector<std::vector<std::string>> SayTrace(const nlohmann::ordered_json& request);

}  // namespace eddy::insight
