#include "tools/ctl/cluster/accept_loss.h"

#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/data/occupied_buckets.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

struct LossOptions {
  std::vector<std::string> buckets;
  bool all = false;
  bool yes = false;
};

Status CheckNamesAreLost(const GlobalOptions& global, const insight::LostBuckets& lost,
                         const std::vector<std::string>& names) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const TablesByName defined = AskTables(global, *status).value_or(TablesByName());
  for (const std::string& name : names) {
    if (defined.contains(name) && !lost.losses.contains(name)) {
      return Fail(Code::kConflict,
                  fmt::format("nothing was changed: {} is a table. Name its bucket, {}, which "
                              "reopens all tables in it",
                              name, Quoted(ListedParent(defined.at(name).parent))));
    }
    if (name.empty() || !lost.Contains(name)) {
      return Fail(Code::kConflict,
                  fmt::format("nothing was changed: bucket {} is not lost", Quoted(name)));
    }
    // The mark for all unlisted buckets also matches a mistyped name. If that mark refuses
    // requests, even a bucket without keys needs reopening.
    if (!lost.losses.contains(name) && !lost.Of(name).refuses &&
        WasNeverWritten(global, name).value_or(false)) {
      return Fail(Code::kConflict,
                  fmt::format("nothing was changed: bucket {} does not exist, or has no keys left. "
                              "Check the name, or pass --all",
                              Quoted(name)));
    }
  }
  return {};
}

ExitCode AcceptLoss(const GlobalOptions& global, const LossOptions& options) {
  const Output& output = global.output;
  if (options.all != options.buckets.empty()) {
    return output.Fail(ExitCode::kUsage, "invalid_argument",
                       "nothing was changed: name the buckets, or pass --all; 'eddyctl status' "
                       "shows which are lost");
  }
  const auto lost = AskLostBuckets(global);
  if (!lost) return output.Fail(lost.error());
  const std::vector<std::string> buckets = options.all ? lost->Names() : options.buckets;
  if (Status named = CheckNamesAreLost(global, *lost, options.buckets); !named) {
    return output.Fail(named.error());
  }
  if (!buckets.empty()) {
    output.Note(
        fmt::format("This reopens {} without the lost keys. A later restore does not replace what "
                    "clients write from now on.",
                    insight::SayBuckets(buckets, buckets.size())));
    if (const auto ended =
            AskToContinue(output, options.yes, "Accept the loss?", "restore a backup instead"))
      return *ended;
    if (Status ok = ReopenBuckets(global, buckets); !ok) return output.Fail(ok.error());
  }
  if (output.json()) {
    output.Json({{"reopened", buckets}});
  } else {
    output.Line(buckets.empty() ? "No bucket is lost."
                                : "Reopened " + insight::SayBuckets(buckets, buckets.size()) + ".");
  }
  return ExitCode::kOk;
}

}  // namespace

void AddAcceptLoss(const Verb& parent) {
  const Verb accept =
      parent.Add("accept-loss", "Continue without the data that was lost with its replicas");
  const auto accepting = std::make_shared<LossOptions>();
  accept.Take("BUCKET", &accepting->buckets, "The lost buckets to reopen");
  accept.Flag("--all", &accepting->all, "Reopen all lost buckets");
  accept.Flag("--yes", &accepting->yes, "Do not ask for confirmation");
  accept.Does([accepting](const GlobalOptions& global) { return AcceptLoss(global, *accepting); });
}

}  // namespace eddy::tools
