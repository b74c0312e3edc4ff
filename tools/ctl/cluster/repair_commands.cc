// repair, repair status: bringing replicas level now, and since when they are known to be.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/routing.h"
#include "server/insight/repair.h"
#include "tools/ctl/command.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using insight::PartitionState;
using insight::RepairState;

// Of each member; `begun_at_us` of each, or empty.
std::vector<Result<RepairState>> AskStates(const GlobalOptions& global,
                                           const std::vector<AskedMember>& members,
                                           const std::vector<int64_t>& begun_at_us) {
  return AskEach<RepairState>(
      global, members, "repair.status", Json::object(), [&](const Json& json, size_t i) {
        return insight::ReadRepairState(json, begun_at_us.empty() ? 0 : begun_at_us[i]);
      });
}

std::string Ago(std::optional<uint64_t> ms) {
  if (!ms) return "not since a restart";
  return *ms < 60'000 ? fmt::format("{:.1f} s ago", static_cast<double>(*ms) / 1000)
                      : fmt::format("{} min ago", *ms / 60'000);
}

ExitCode ShowRepair(const GlobalOptions& global, bool each) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const std::vector<AskedMember> members = MembersOf(*status);
  auto states = AskStates(global, members, {});
  if (const auto refusal = RefusalAmong(states)) return output.Fail(*refusal);
  std::vector<insight::NodeRepair> said;
  for (size_t i = 0; i < members.size(); ++i) {
    said.push_back({.node = members[i].name, .state = std::move(states[i])});
  }
  const insight::RepairSummary summary = insight::SummaryOf(said);
  const ExitCode code = summary.answered ? ExitCode::kOk : ExitCode::kUnhealthy;
  if (output.json()) {
    output.Json(insight::ToJson(said));
    return code;
  }
  if (summary.partitions == 0) {
    output.Line("no partition has more than one replica: there is nothing to compare");
  } else if (summary.never > 0) {
    output.Line(
        fmt::format("{} of {} partitions have not been verified in sync on all their replicas "
                    "since a node started",
                    summary.never, summary.partitions));
  } else {
    output.Line(fmt::format(
        "all {} partitions were verified in sync on {}; the oldest check was {}",
        summary.partitions, summary.answered ? "all their replicas" : "the replicas that answer",
        Ago(summary.oldest_ms_ago)));
  }
  for (const insight::NodeRepair& node : said) {
    if (!node.state) {
      output.Line(fmt::format("{}  {}", node.node, node.state.error().text));
    } else if (node.state->compares) {
      output.Line(fmt::format("{}  Merkle trees of {} of {} partitions are built", node.node,
                              node.state->trees_known, node.state->partitions.size()));
    } else {
      output.Line(fmt::format("{}  anti-entropy is off (anti_entropy_seconds = 0)", node.node));
    }
  }
  if (each) {
    for (const auto& [partition, ago] : insight::EqualMsAgo(said)) {
      output.Line(fmt::format("partition {:<6} {}", partition, Ago(ago)));
    }
  }
  return code;
}

struct RepairOptions {
  std::optional<uint32_t> partition;
  std::string key;
  std::string bucket = "default";
  bool all = false;
  bool wait = false;
};

// By partition, whether every member has found it equal since the repair was begun there.
std::map<uint32_t, bool> EqualSinceBegun(const std::vector<Result<RepairState>>& said,
                                         std::optional<uint32_t> only) {
  std::map<uint32_t, bool> partitions;
  for (const Result<RepairState>& answer : said) {
    for (const PartitionState& state : answer->partitions) {
      if (only && state.partition != *only) continue;
      const auto [found, fresh] = partitions.try_emplace(state.partition, state.equal_since_begun);
      if (!fresh) found->second = found->second && state.equal_since_begun;
    }
  }
  return partitions;
}

ExitCode WaitUntilEqual(const GlobalOptions& global, std::optional<uint32_t> only,
                        const std::vector<AskedMember>& members,
                        const std::vector<int64_t>& begun_at_us) {
  const Output& output = global.output;
  HowFar far;
  const auto waited = WaitFor(output, "partitions", [&]() -> Result<HowFar> {
    const auto said = AskStates(global, members, begun_at_us);
    if (const auto refusal = RefusalAmong(said)) return std::unexpected(*refusal);
    for (size_t i = 0; i < members.size(); ++i) {
      if (said[i]) continue;
      return Fail(Code::kUnavailable, fmt::format("{} {}: its partitions cannot be compared",
                                                  members[i].name, said[i].error().text));
    }
    const auto partitions = EqualSinceBegun(said, only);
    far.total = partitions.size();
    far.done = static_cast<uint64_t>(
        std::ranges::count_if(partitions, [](const auto& partition) { return partition.second; }));
    far.ended = far.done == far.total;
    return far;
  });
  if (IsRefusal(waited)) return output.Fail(waited.error());
  if (!waited) return output.Fail(waited.error(), ExitCode::kUnhealthy);
  if (waited->interrupted) {
    output.Note(
        fmt::format("{} of {} partitions are in sync; the repair continues in the background",
                    far.done, far.total));
    return ExitCode::kInterrupted;
  }
  if (output.json()) {
    output.Json({{"partitions", far.total}, {"equal", far.done}, {"seconds", waited->seconds}});
  } else {
    output.Line(fmt::format("{} partitions are in sync on all their replicas, after {:.1f} s",
                            far.total, waited->seconds));
  }
  return ExitCode::kOk;
}

ExitCode Repair(const GlobalOptions& global, const RepairOptions& options) {
  const Output& output = global.output;
  const int chosen = (options.partition ? 1 : 0) + (options.key.empty() ? 0 : 1) + options.all;
  if (chosen != 1) {
    return output.Fail(ExitCode::kUsage, "invalid_argument",
                       "choose what to repair with one of --partition P, --key KEY and --all; "
                       "'repair status' shows the current state");
  }
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto layout = client::LayoutOf(*status);
  if (!layout) return output.Fail(layout.error());
  std::optional<uint32_t> only = options.partition;
  if (!options.key.empty()) {
    only = layout->PartitionOf(ring::TokenOf(options.bucket, options.key)).value;
  }
  if (only && *only >= layout->partition_count()) {
    return output.Fail(
        {Code::kInvalidArgument, fmt::format("there is no partition {}: the last is {}", *only,
                                             layout->partition_count() - 1)});
  }
  const std::vector<AskedMember> members = MembersOf(*status);
  std::vector<int64_t> begun_at_us(members.size());
  Json arguments = Json::object();
  if (only) arguments["partition"] = *only;
  struct Begun {
    uint64_t comparisons = 0;
    int64_t at_us = 0;
  };
  const auto said =
      AskEach<Begun>(global, members, "repair.start", arguments, [](const Json& json, size_t) {
        return Begun{json.at("begun").get<uint64_t>(), json.at("begun_at_us").get<int64_t>()};
      });

  if (const auto refusal = RefusalAmong(said)) return output.Fail(*refusal);
  uint64_t comparisons = 0;
  std::vector<std::string> failed;
  std::optional<Code> code;
  for (size_t i = 0; i < members.size(); ++i) {
    const Result<Begun>& answer = said[i];
    if (answer) {
      comparisons += answer->comparisons;
      begun_at_us[i] = answer->at_us;
    } else {
      failed.push_back(fmt::format("{}: {}", members[i].name, answer.error().text));
      if (!code) code = answer.error().code;
    }
  }
  if (code) {
    return output.Fail({*code, fmt::format("started {} comparisons, but some nodes failed: {}",
                                           comparisons, fmt::join(failed, "; "))},
                       *code == Code::kConflict ? ExitCode::kRefused : ExitCode::kUnhealthy);
  }
  if (options.wait) return WaitUntilEqual(global, only, members, begun_at_us);
  if (output.json()) {
    output.Json({{"comparisons", comparisons}});
  } else {
    output.Advice(fmt::format(
        "started {} comparisons between replicas: 'eddyctl repair status' shows the progress",
        comparisons));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddRepairCommands(Verb app) {
  const Verb repair =
      app.Add("repair", "Run anti-entropy now: compare replicas and repair their differences");
  const auto options = std::make_shared<RepairOptions>();
  repair.Take("--partition", &options->partition, "Repair this partition").Value("P");
  repair.Take("--key", &options->key, "Repair the partition of this key").Value("KEY");
  repair.Take("--bucket", &options->bucket, "The key's bucket [default]").Value("NAME");
  repair.Flag("--all", &options->all, "Repair every partition");
  repair.Flag("--wait", &options->wait, "Wait until all replicas are in sync");
  repair.Does([options](const GlobalOptions& global) { return Repair(global, *options); });

  const Verb status = repair.Add("status", "Show when replicas were last verified in sync");
  const auto each = std::make_shared<bool>(false);
  status.Flag("--partitions", each.get(), "Show each partition");
  status.Does([each](const GlobalOptions& global) { return ShowRepair(global, *each); });
}

}  // namespace eddy::tools
