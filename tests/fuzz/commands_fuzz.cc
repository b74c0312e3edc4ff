// The payloads of RESTORE, and the arguments of the commands on one key.
//
// An input is a script of commands, one a line, and then a payload without its checksum. The
// payload is restored first, so the script runs on contents that no command would have made.
#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "model/types/run.h"
#include "tests/fuzz/target.h"
#include "tests/fuzz/typed_key.h"

namespace eddy::fuzz {

namespace {

bool RunCommands(std::string_view input) {
  const auto [script, body] = SplitParts(input);
  std::string payload(body);
  AppendU64(&payload, Hash64(payload));
  TypedKey key;
  if (!body.empty()) {
    if (key.Run(std::to_array<std::string_view>({"RESTORE", "0", payload})) != "OK") return false;
  }
  key.RunScript(script);
  if (script.empty()) key.Exercise();
  return true;
}

// A fuzzer does not guess the names of commands, so each has a seed.
void AddCommandNames(types::Type type,
                     std::initializer_list<std::span<const types::Command>> tables, Inputs* seeds) {
  const std::string_view script = SampleScripts()[static_cast<size_t>(type)];
  const std::string_view start = script.substr(0, script.find('\n', script.size() / 4) + 1);
  for (const auto table : tables) {
    for (const types::Command& command : table) {
      std::string& seed = seeds->emplace_back(start).append(command.name);
      for (size_t word = 1; word < command.words_min(); ++word) seed += " 1";
    }
  }
}

// Nor does it guess the numbers at which arithmetic overflows: each takes the place of each number
// of the script, which then ends with that command.
void AddExtremeNumbers(std::string_view script, Inputs* seeds) {
  constexpr std::string_view kDigits = "0123456789";
  for (size_t at = script.find_first_of(kDigits); at != std::string_view::npos;) {
    const size_t begin = script[at - 1] == '-' ? at - 1 : at;
    const size_t end = std::min(script.find_first_not_of(kDigits, at), script.size());
    const std::string_view rest = script.substr(end, script.find('\n', end) - end);
    for (const std::string_view number : {"9223372036854775807", "-9223372036854775808", "1e308"}) {
      seeds->emplace_back(script.substr(0, begin)).append(number).append(rest);
    }
    at = script.find_first_of(kDigits, end);
  }
}

Inputs CommandSeeds() {
  using enum types::Type;
  Inputs seeds = {"EDDY.LOAD hash -1 a 1 -1 b 2 1800000000000\nHGETALL",
                  "EDDY.LOAD zset 1800000000000 a 1.5\nZSCAN 0", "EDDY.LOAD string -1 a\nGETDEL",
                  "EDDY.CHECK !*\nSET a PXAT 1800000000000 NX\nDELIFEQ a"};
  AddCommandNames(kString,
                  {types::StringCommands(), types::BitCommands(), types::BitFieldCommands(),
                   types::ConditionalCommands(), types::LockCommands(), types::VerdictCommands()},
                  &seeds);
  AddCommandNames(kHash, {types::HashCommands(), types::KeyCommands(), types::TraitCommands()},
                  &seeds);
  AddCommandNames(kSet, {types::SetCommands()}, &seeds);
  AddCommandNames(kSortedSet,
                  {types::SortedSetCommands(), types::GeoCommands(), types::GeoSearchCommands()},
                  &seeds);
  AddCommandNames(kList, {types::ListCommands(), types::ListClaimCommands()}, &seeds);
  AddCommandNames(kStream, {types::StreamCommands(), types::StreamGroupCommands()}, &seeds);
  for (const std::string_view script : SampleScripts()) {
    seeds.emplace_back(script);
    AddExtremeNumbers(script, &seeds);
    TypedKey key;
    CHECK(key.RunScript(script));
    std::string payload = key.Run(std::to_array<std::string_view>({"DUMP"}));
    if (payload.empty()) continue;
    payload.resize(payload.size() - sizeof(uint64_t));
    seeds.push_back(JoinParts("", payload));
    seeds.push_back(JoinParts(script.substr(0, script.find('\n')), payload));
  }
  return seeds;
}

}  // namespace

Target CommandsTarget() { return {.name = "commands", .run = RunCommands, .seeds = CommandSeeds}; }

}  // namespace eddy::fuzz
