// A transaction as a list of steps: commands on keys of any linearizable buckets, and what must be
// so of them. All steps are done, at one moment, or none is. It travels as an edit of one of its
// keys (wire/client_message.h): kStepsCommand, then each step packed. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/types/overlay.h"

namespace eddy::types {

inline constexpr std::string_view kStepsCommand = "EDDY.TXN";
inline constexpr std::string_view kCheckCommand = "EDDY.CHECK";

struct KeyStep {
  std::string bucket;
  std::string key;
  std::vector<std::string> words;  // a command of model/types/command.h
};

// What a step says of the key: EDDY.CHECK and conditions (model/types/commands/conditional.cc).
KeyStep CheckStep(std::string bucket, std::string key, std::string condition);

std::string PackSteps(std::span<const KeyStep> steps);
// kInvalidArgument for what is no list of steps, of commands that this version knows.
Result<std::vector<KeyStep>> UnpackSteps(std::string_view packed);

// The name of a key of any bucket, as a program of several buckets knows it.
std::string NameOfKey(std::string_view bucket, std::string_view key);

// Runs them on keys that are named so.
std::string RunSteps(std::span<const KeyStep> steps, Overlay* keys);

struct StepsReply {
  // The step that was in the way, so that nothing is done: a check that has failed, whose reply is
  // the version that the key has, or a command, whose reply is an error.
  std::optional<size_t> failed;
  std::vector<std::string> replies;  // up to that one
};
// nullopt: no reply of RunSteps.
std::optional<StepsReply> ReadStepsReply(std::string_view reply);

}  // namespace eddy::types
