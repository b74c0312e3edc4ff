// transfers: what the cluster is moving, from whom to whom, and how far it is.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "server/insight/transfers.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct TransfersOptions {
  bool watch = false;
  bool wait = false;
};

ExitCode ShowTransfers(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto said = AskAdminOfAll(global, AddressesOfMembers(*status), "cluster.transfers", "{}");
  if (const auto refusal = RefusalAmong(said)) return output.Fail(*refusal);
  std::vector<std::pair<std::string, Json>> answers;
  const auto members = CurrentMembers(*status);
  for (size_t i = 0; i < said.size(); ++i) {
    answers.emplace_back(members[i].name, said[i] ? ParseNodeAnswer(*said[i]) : Json(nullptr));
  }
  const Json transfers = insight::MergeTransfers(answers);
  if (output.json()) {
    output.Json(transfers);
  } else {
    for (const std::string& line : insight::DescribeTransfers(transfers)) output.Line(line);
  }
  return transfers.at("silent").empty() ? ExitCode::kOk : ExitCode::kUnhealthy;
}

ExitCode Transfers(const GlobalOptions& global, const TransfersOptions& options) {
  if (options.watch) return Watch(global, [&] { return ShowTransfers(global); });
  if (!options.wait) return ShowTransfers(global);
  const auto status = AskStatus(global);
  if (!status) return global.output.Fail(status.error());
  return WaitUntilSettled(global, AddressesOfMembers(*status));
}

}  // namespace

void AddTransfersCommand(Verb app) {
  const Verb transfers = app.Add("transfers", "Show the progress of data streaming between nodes");
  const auto options = std::make_shared<TransfersOptions>();
  const Option watch = transfers.Flag("--watch", &options->watch, kWatchHelp);
  transfers.Flag("--wait", &options->wait, "Wait until all data has moved, like cluster wait")
      .Excludes(watch);
  transfers.Does([options](const GlobalOptions& global) { return Transfers(global, *options); });
}

}  // namespace eddy::tools
