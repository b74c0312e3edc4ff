// A fuzz target: one parser, the properties that hold for every input, and inputs to start from.
// libFuzzer (fuzzer.cc) and the replay test (replay_test.cc) run the same targets.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace eddy::fuzz {

using Inputs = std::vector<std::string>;

struct Target {
  std::string_view name;
  // Returns whether the parser accepted the input. A broken property fails a CHECK.
  bool (*run)(std::string_view input);
  // Inputs that the parser accepts. They are generated, so they follow the formats as these change.
  Inputs (*seeds)();
};

// Each is defined in NAME_fuzz.cc.
Target CommandsTarget();
Target DocumentsTarget();
Target DynamodbTarget();
Target ExpressionsTarget();
Target FramesTarget();
Target GossipTarget();
Target GroupsTarget();
Target HttpTarget();
Target LuaTarget();
Target PartiqlTarget();
Target RdbTarget();
Target RecordTarget();
Target RespTarget();
Target RowsTarget();
Target TokensTarget();
Target TransactionTarget();

std::span<const Target> AllTargets();

// For targets that take two inputs in one. Without a separator, the second part is empty.
std::string JoinParts(std::string_view first, std::string_view second);
std::pair<std::string_view, std::string_view> SplitParts(std::string_view input);

}  // namespace eddy::fuzz
