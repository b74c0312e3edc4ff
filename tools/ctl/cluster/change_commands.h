// Membership changes that are shown, confirmed and applied in one command.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

struct ImmediateChange {
  nlohmann::ordered_json changes;  // as the admin call cluster.order takes them
  bool without_vote = false;
  bool insist = false;        // on that, although it may lose data or split the cluster
  bool loses_writes = false;  // that a majority had acknowledged
  bool plan = false;          // only show the effect
  bool yes = false;
  bool wait = false;
  std::string note = {};  // shown before the question
  // May refuse the change before the question.
  std::function<Status(const nlohmann::ordered_json& plan)> check = nullptr;
  // A further change, which begins when this one has settled and reports the end of both.
  FinalStep sequel = nullptr;
  // Runs between the confirmation and the order. If it returns a step, the command waits.
  std::function<Result<FinalStep>(const nlohmann::ordered_json& plan)> prepare = nullptr;
};

// Applies these changes alone, whatever is staged.
ExitCode ChangeAtOnce(const GlobalOptions& global, const ImmediateChange& change);

std::string WarnOfNoVote(std::string_view lost);

}  // namespace eddy::tools
