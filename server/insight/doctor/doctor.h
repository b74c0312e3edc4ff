// What is wrong, or soon will be, with a cluster: a judgement on what its members say of
// themselves, each finding with what to do. Pure functions.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/insight/verdict/health.h"

namespace eddy::insight {

// How far a node's clock is ahead of ours (negative: behind), and how uncertain that is, since the
// question and the answer took time.
struct ClockReading {
  std::chrono::milliseconds ahead{0};
  std::chrono::milliseconds uncertain{0};
};

// One member, as it shows itself. What it did not answer is missing.
struct NodeFacts {
  NodeView view;
  std::optional<nlohmann::ordered_json> process;  // of process.show
  std::optional<nlohmann::ordered_json> config;   // of config.show
  std::optional<nlohmann::ordered_json> cluster;  // of cluster.show
  std::optional<ClockReading> clock;
  std::optional<nlohmann::ordered_json> keys = {};  // of keys.top
};

// What a node says of its process; asked and answered at these moments of our clock, since 1970.
void TakeProcess(nlohmann::ordered_json process, std::chrono::milliseconds asked,
                 std::chrono::milliseconds answered, NodeFacts* node);

enum class Weight { kGood, kWarning, kProblem };
std::string_view WeightName(Weight weight);

struct Finding {
  Weight weight = Weight::kGood;
  std::string subject;  // nodes, versions, clocks, disk, memory, layout, configuration, ..
  std::string text;     // what is so
  std::string advice;   // what to do; empty where it is good
  // The shell commands that `advice` proposes, each exactly as it appears there. Only these may be
  // offered for copying, because any other part of a finding can hold names that users chose.
  std::vector<std::string> commands = {};
};

// In the order of the subjects; each subject has at least one. `version`: eddyctl's own.
// `recovery`: the answer to cluster.recovery, if it is known.
std::vector<Finding> Diagnose(const std::vector<NodeFacts>& nodes, std::string_view version,
                              const std::optional<BucketRules>& rules = std::nullopt,
                              const nlohmann::ordered_json& recovery = nullptr);

// `problems`, `warnings`, and `findings` with weight, subject, text, advice and commands.
nlohmann::ordered_json ToJson(const std::vector<Finding>& findings);

}  // namespace eddy::insight
