// faults set, faults show: what breaks one node's network, clock and disk on purpose, where it was
// started so that it may be.
#include <cstdint>
#include <memory>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "tools/ctl/command.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

Result<Json> AskNode(const GlobalOptions& global, const std::string& call, const Json& arguments) {
  const auto addresses = AddressesOf(global);
  if (!addresses) return std::unexpected(addresses.error());
  const auto said = AskAdminOfAll(global, {addresses->front()}, call, arguments.dump());
  if (!said[0]) return std::unexpected(said[0].error());
  return ParseNodeAnswer(*said[0]);
}

struct FaultOptions {
  std::string rules;
  int64_t clock_offset_ms = 0;
  bool disk_full = false;
};

ExitCode SetFaults(const GlobalOptions& global, const FaultOptions& options) {
  const Output& output = global.output;
  const auto parsed = ParseJsonInput(options.rules, kArgumentJsonLimits);
  if (!parsed && parsed.error().code == Code::kTooLarge) return output.Fail(parsed.error());
  const Json rules = parsed.value_or(Json());
  if (!rules.is_array()) {
    return output.Fail(ExitCode::kUsage, CodeName(Code::kInvalidArgument),
                       "RULES must be a JSON list, such as '[{\"peer\":\"n3\",\"drop\":true}]'; an "
                       "empty one ends all faults");
  }
  const auto done = AskNode(global, "fault.set",
                            {{"rules", rules},
                             {"clock_offset_ms", options.clock_offset_ms},
                             {"disk_full", options.disk_full}});
  if (!done) return output.Fail(done.error());
  if (output.json()) {
    output.Json(*done);
  } else {
    const bool machine = options.clock_offset_ms != 0 || options.disk_full;
    if (rules.empty() && !machine) output.Line("all faults cleared");
    if (rules.size() == 1) output.Line("1 rule is in force");
    if (rules.size() > 1) output.Line(fmt::format("{} rules are in force", rules.size()));
    if (machine) output.Line("the clock and disk faults are in force");
  }
  return ExitCode::kOk;
}

ExitCode ShowFaults(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto shown = AskNode(global, "fault.show", Json::object());
  if (!shown) return output.Fail(shown.error());
  if (output.json()) {
    output.Json(*shown);
    return ExitCode::kOk;
  }
  for (const Json& rule : shown->value("rules", Json::array())) output.Line(rule.dump());
  if (const auto offset = shown->value("clock_offset_ms", int64_t{0}); offset != 0) {
    output.Line(fmt::format("its clock is off by {:+} ms", offset));
  }
  if (shown->value("disk_full", false)) output.Line("its disk is full");
  output.Line(fmt::format("{} messages dropped, {} lost, {} delayed since the start",
                          shown->value("dropped", uint64_t{0}), shown->value("lost", uint64_t{0}),
                          shown->value("delayed", uint64_t{0})));
  return ExitCode::kOk;
}

}  // namespace

void AddFaultCommands(Verb app) {
  const Verb faults =
      app.Add("faults", "Inject network, clock and disk faults into a node of a test cluster");
  faults.RequirePart();
  const Verb set = faults.Add(
      "set", "Replace the faults of a node that was started with --enable-fault-injection");
  const auto options = std::make_shared<FaultOptions>();
  set.Take("RULES", &options->rules,
           "JSON list of objects: peer (name, or HOST:PORT of its peer port), way (in, out, both), "
           "drop, tunnel, lose_per_mille, delay_ms")
      .Required();
  set.Take("--clock-offset", &options->clock_offset_ms,
           "Shift the node's wall clock; negative means behind [0]")
      .Value("MILLISECONDS");
  set.Flag("--disk-full", &options->disk_full, "Simulate a full disk");
  set.Does([options](const GlobalOptions& global) { return SetFaults(global, *options); });
  const Verb show = faults.Add("show", "Show the active faults and their counters");
  show.Does([](const GlobalOptions& global) { return ShowFaults(global); });
}

}  // namespace eddy::tools
