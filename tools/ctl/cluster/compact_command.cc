// compact, compact status: returning the disk space of deleted and expired keys now.
#include "tools/ctl/cluster/compact_command.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "ring/region.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct CompactOptions {
  std::string member;  // empty: all
  std::string region;  // empty: all
  bool no_wait = false;
  bool purge = false;
  bool keep_history = false;
  bool yes = false;
};

// What a member says about its latest requested compaction.
struct MemberCompaction {
  bool running = false;
  bool requested = false;
  bool is_handing_over = false;
  uint64_t bytes_total = 0;
  uint64_t bytes_checked = 0;
  uint64_t bytes_freed = 0;
  uint64_t files_rewritten = 0;
  uint64_t file_bytes = 0;
  std::string error;
};
using MemberCompactions = std::vector<Result<MemberCompaction>>;

MemberCompactions AskCompactions(const GlobalOptions& global,
                                 const std::vector<AskedMember>& members, const std::string& call,
                                 const Json& arguments = Json::object()) {
  const auto read = [](const nlohmann::ordered_json& json, size_t /*member*/) {
    const auto& error = json.at("error");
    return MemberCompaction{.running = json.at("running").get<bool>(),
                            .requested = json.at("requested").get<bool>(),
                            .is_handing_over = json.value("handing_over", false),
                            .bytes_total = json.at("bytes_total").get<uint64_t>(),
                            .bytes_checked = json.at("bytes_checked").get<uint64_t>(),
                            .bytes_freed = json.at("bytes_freed").get<uint64_t>(),
                            .files_rewritten = json.at("files_rewritten").get<uint64_t>(),
                            .file_bytes = json.at("file_bytes").get<uint64_t>(),
                            .error = error.is_null() ? "" : error.get<std::string>()};
  };
  return AskEach<MemberCompaction>(global, members, call, arguments, read);
}

MemberCompactions StartPurges(const GlobalOptions& global, const std::vector<AskedMember>& members,
                              bool keeps_history) {
  return AskCompactions(global, members, "compact.start",
                        {{"purge", true}, {"keep_history", keeps_history}});
}

std::vector<AskedMember> MembersIn(wire::NodeStatus status, const std::set<std::string>& regions) {
  std::erase_if(status.members, [&](const wire::MemberStatus& member) {
    return !regions.contains(ring::ShownRegionName(member.region));
  });
  return MembersOf(status);
}

Result<std::vector<AskedMember>> MembersToCompact(const GlobalOptions& global,
                                                  const CompactOptions& options) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  std::vector<AskedMember> members =
      options.region.empty() ? MembersOf(*status) : MembersIn(*status, {options.region});
  if (members.empty() && !options.region.empty()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("there is no region {}: 'eddyctl region list' lists them",
                            Quoted(options.region)));
  }
  if (options.member.empty()) return members;
  std::erase_if(members, [&](const AskedMember& member) { return member.name != options.member; });
  if (!members.empty()) return members;
  return Fail(
      Code::kInvalidArgument,
      fmt::format("there is no member {}: 'eddyctl members' lists them", Quoted(options.member)));
}

// Empty if nothing has gone wrong.
std::string CompactionFailure(const Result<MemberCompaction>& state) {
  return state ? state->error : state.error().text;
}

std::string DescribeCompaction(const Result<MemberCompaction>& state) {
  if (!state) return state.error().text;
  if (!state->requested) return "no compaction has been requested since the node started";
  if (state->is_handing_over)
    return "waits until it has delivered its hints and its outbox, and data has moved";
  if (state->running && state->bytes_total == 0) return "started";
  if (state->running) {
    return fmt::format("checked {} of {}, freed {} so far", FormatBytes(state->bytes_checked),
                       FormatBytes(state->bytes_total), FormatBytes(state->bytes_freed));
  }
  return fmt::format("freed {}; the data files now take {}{}{}", FormatBytes(state->bytes_freed),
                     FormatBytes(state->file_bytes),
                     state->error.empty() ? "" : "; incomplete: ", state->error);
}

ExitCode ReportCompactions(const Output& output, const std::vector<AskedMember>& members,
                           const MemberCompactions& states) {
  if (const auto refusal = RefusalAmong(states)) return output.Fail(*refusal);
  Json nodes = Json::array();
  bool failed = false;
  for (size_t i = 0; i < members.size(); ++i) {
    const std::string failure = CompactionFailure(states[i]);
    failed = failed || !failure.empty();
    if (!output.json()) {
      output.Line(fmt::format("{}  {}", members[i].name, DescribeCompaction(states[i])));
    }
    Json node = {{"name", members[i].name}, {"error", failure.empty() ? Json() : Json(failure)}};
    if (const Result<MemberCompaction>& state = states[i]) {
      node.update(Json{{"running", state->running},
                       {"requested", state->requested},
                       {"bytes_total", state->bytes_total},
                       {"bytes_checked", state->bytes_checked},
                       {"bytes_freed", state->bytes_freed},
                       {"files_rewritten", state->files_rewritten},
                       {"file_bytes", state->file_bytes}});
    }
    nodes.push_back(std::move(node));
  }
  if (output.json()) output.Json({{"nodes", std::move(nodes)}});
  return failed ? ExitCode::kUnhealthy : ExitCode::kOk;
}

// Asks the members that are still compacting. One that fails does not end the wait for the others.
HowFar UpdateCompactions(const GlobalOptions& global, const std::vector<AskedMember>& members,
                         MemberCompactions* states) {
  const auto is_running = [](const Result<MemberCompaction>& state) {
    return state && state->running;
  };
  std::vector<AskedMember> running;
  for (size_t i = 0; i < members.size(); ++i) {
    if (is_running((*states)[i])) running.push_back(members[i]);
  }
  MemberCompactions answers = AskCompactions(global, running, "compact.status");
  auto answer = answers.begin();
  HowFar far;
  for (Result<MemberCompaction>& state : *states) {
    if (is_running(state)) state = std::move(*answer++);
    if (state && !state->requested) {
      state = Fail(Code::kUnavailable, "restarted before it had finished: compact it again");
    }
    if (!state) continue;
    far.done += state->bytes_checked >> 20;
    far.total += state->bytes_total >> 20;
  }
  far.ended = std::ranges::none_of(*states, is_running);
  return far;
}

// False: Ctrl-C has ended the wait.
bool AwaitCompactions(const GlobalOptions& global, const std::vector<AskedMember>& members,
                      MemberCompactions* states) {
  if (RefusalAmong(*states)) return true;
  const auto waited = WaitFor(global.output, "MiB", [&]() -> Result<HowFar> {
    return UpdateCompactions(global, members, states);
  });
  if (!waited || !waited->interrupted) return true;
  global.output.Note("the compaction continues: 'eddyctl compact status' shows its progress");
  return false;
}

std::vector<std::string> LossesOfPurge(const GlobalOptions& global,
                                       const std::vector<AskedMember>& members) {
  const auto counts = AskEach<size_t>(
      global, members, "undo.show", Json::object(),
      [](const Json& json, size_t /*member*/) { return json.at("buckets").size(); });
  const auto keeping = std::ranges::count_if(
      counts, [](const Result<size_t>& count) { return count && *count > 0; });
  if (keeping == 0) return {};
  return {
      fmt::format("A purge deletes the history of all buckets with point_in_time on {} of the "
                  "nodes, so later backups cannot be restored to a time before it.",
                  keeping)};
}

ExitCode Compact(const GlobalOptions& global, const CompactOptions& options) {
  const Output& output = global.output;
  const auto members = MembersToCompact(global, options);
  if (!members) return output.Fail(members.error());
  if (options.purge && !options.keep_history) {
    const auto losses = LossesOfPurge(global, *members);
    if (const auto ended = ConfirmLosses(output, options.yes, losses, "--keep-history"))
      return *ended;
  }
  MemberCompactions states = options.purge ? StartPurges(global, *members, options.keep_history)
                                           : AskCompactions(global, *members, "compact.start");
  if (!options.no_wait && !AwaitCompactions(global, *members, &states))
    return ExitCode::kInterrupted;
  return ReportCompactions(output, *members, states);
}

ExitCode ShowCompactions(const GlobalOptions& global, const CompactOptions& options) {
  const auto members = MembersToCompact(global, options);
  if (!members) return global.output.Fail(members.error());
  return ReportCompactions(global.output, *members,
                           AskCompactions(global, *members, "compact.status"));
}

}  // namespace

ExitCode PurgeRegions(const GlobalOptions& global, const std::set<std::string>& regions) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const std::vector<AskedMember> members = MembersIn(*status, regions);
  MemberCompactions states = StartPurges(global, members, /*keeps_history=*/true);
  if (!AwaitCompactions(global, members, &states)) return ExitCode::kInterrupted;
  for (size_t i = 0; i < members.size(); ++i) {
    const std::string failure = CompactionFailure(states[i]);
    const bool has_no_files = !states[i] && states[i].error().code == Code::kUnsupported;
    if (failure.empty() || has_no_files) continue;
    return output.Fail(
        {Code::kUnavailable,
         fmt::format("the data has moved, but {} may still have some of it in its files ({}). "
                     "Finish with 'eddyctl compact --purge --keep-history'",
                     members[i].name, failure)},
        ExitCode::kPartial);
  }
  return ExitCode::kOk;
}

void AddCompactCommands(Verb app) {
  const auto options = std::make_shared<CompactOptions>();
  const Verb compact = app.Add("compact", "Free the disk space of deleted and expired keys now");
  compact.Take("--member", &options->member, "Only this member [all]").Value("NAME");
  compact.Take("--region", &options->region, "Only the members of this region [all]").Value("NAME");
  compact.Flag(
      "--purge", &options->purge,
      "Rewrite all files, so that nothing of a moved bucket stays in them, not even key names");
  compact.Flag("--keep-history", &options->keep_history,
               "With --purge: keep the point_in_time history of buckets that have not moved");
  compact.Flag("--yes", &options->yes, "Do not ask before a purge deletes history");
  compact.Flag("--no-wait", &options->no_wait, "Start the compaction and return at once");
  compact.Does([options](const GlobalOptions& global) { return Compact(global, *options); });

  const Verb status = compact.Add("status", "Show the progress or result of the last compaction");
  status.Take("--member", &options->member, "Only this member [all]").Value("NAME");
  status.Does([options](const GlobalOptions& global) { return ShowCompactions(global, *options); });
}

}  // namespace eddy::tools
