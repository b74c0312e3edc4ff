#include "tests/simulator/scenario_script.h"

#include <vector>

#include "base/words.h"
#include "model/types/reply.h"

namespace eddy::sim {

namespace {

// Followed by a key and a value for each access, packed; the value of a read is empty.
constexpr std::string_view kScriptPrefix = "script ";

}  // namespace

wire::EditAction PackScript(std::span<const ScriptAccess> accesses) {
  std::vector<std::string_view> pairs;
  for (const ScriptAccess& access : accesses) {
    pairs.emplace_back(access.key);
    pairs.push_back(access.value ? std::string_view(*access.value) : std::string_view());
  }
  const std::string program = std::string(kScriptPrefix) + PackWords(pairs);
  std::vector<std::string_view> words = {node::kProgramCommand, program};
  for (const ScriptAccess& access : accesses) words.emplace_back(access.key);
  return {.words = PackWords(words)};
}

bool IsScript(std::string_view program) { return program.starts_with(kScriptPrefix); }

node::ProgramOutput RunScript(const node::ProgramInput& input) {
  const auto pairs = *UnpackWords(input.program.substr(kScriptPrefix.size()));
  std::vector<std::string> values;
  for (size_t at = 0; at < pairs.size(); at += 2) {
    const std::string key(pairs[at]);
    if (!pairs[at + 1].empty()) {
      input.keys->Run(key, PackWords(std::vector<std::string_view>{"SET", pairs[at + 1]}));
      continue;
    }
    const std::string reply = input.keys->Run(key, PackWords(std::vector<std::string_view>{"GET"}));
    const auto value = types::ReplyReader(reply).Next();
    if (value && value->kind == types::ReplyKind::kBulk) values.emplace_back(value->text);
  }
  return {.reply = PackWords(std::vector<std::string_view>(values.begin(), values.end()))};
}

}  // namespace eddy::sim
