// The plan of a membership change: which data moves, how long that takes, and what is at risk.
#pragma once

#include <cstdint>
#include <string>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// Asks one member for a plan, and adds to it what the others know. Counting the keys that would be
// lost takes long, so it is left out of a change that is `confirmed` already.
Result<nlohmann::ordered_json> AskPlan(const GlobalOptions& global, const wire::NodeStatus& status,
                                       const std::string& call,
                                       const nlohmann::ordered_json& arguments,
                                       bool confirmed = false);

// The verdict that a change of members or replicas would cause, and what it would wait for.
void PrintVerdict(const Output& output, const nlohmann::ordered_json& plan);

// Refuses a plan that would be stuck from the start, if the node is too old to let it wait.
Status CheckCanFinish(const nlohmann::ordered_json& plan);
// Not a refusal, because the node keeps the order until the members are back.
void WarnOfMissingMajority(const Output& output, const nlohmann::ordered_json& plan);

// `is_answer`: the plan is the command's result, so --json and --quiet print it too.
void ShowPlan(const Output& output, const nlohmann::ordered_json& plan, bool is_answer);

}  // namespace eddy::tools
