// index repair: adds the index entries that values lack, and removes those that belong to no value.

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/rows/row_key.h"
#include "base/text/figures.h"
#include "server/insight/verdict/regions.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/rows/index_marks.h"
#include "tools/ctl/session.h"
#include "wire/rows/row_page.h"

namespace eddy::tools {

namespace {

// An entry precedes its value, which may be on its way for a while.
constexpr std::chrono::hours kStrayEntryAge{1};

struct IndexRepairCounts {
  uint64_t checked = 0;
  uint64_t added = 0;
  uint64_t removed = 0;
};

// An entry may be removed only if its value cannot be waiting anywhere.
std::optional<std::string> WhyValuesMayWait(const GlobalOptions& global,
                                            const wire::NodeStatus& status) {
  for (const insight::NodeView& view : AskMemberViews(global, status)) {
    if (!view.status) return view.member.name + " does not answer";
    if (insight::CounterOf(view, "now_hinted_keys") > 0U)
      return view.member.name + " has undelivered hints";
    if (const auto why = insight::WhyBehind(*view.status, std::chrono::minutes(kStrayEntryAge) / 2))
      return view.member.name + ": " + *why;
  }
  return std::nullopt;
}

Status RepairAllOf(const GlobalOptions& global, const wire::NodeStatus& status,
                   const std::string& bucket, IndexRepairCounts* counts) {
  const auto clock = AskClock(global);
  auto client =
      clock ? OpenClient(global, Routing::kReplicas, 256) : std::unexpected(clock.error());
  if (!client) return std::unexpected(client.error());
  const wire::RangeAction repair{.kind = wire::RangeAction::Kind::kRepair,
                                 .repair_before = clock->Now() - kStrayEntryAge};
  Progress progress(
      "keys", global.output.err_is_terminal() && !global.output.quiet() && !global.output.json());
  std::optional<Error> failure;
  const LivePass pass =
      KeysOfCluster(global, CurrentMembers(status), bucket, KeysOfCluster::With::kRowsAndEntries)
          .ReadLive(
              client->get(), {.enough = [&] { return failure.has_value(); }},
              [&](const ListedKey& key, const wire::ClientReply&) {
                const bool is_entry = IsIndexEntry(key.key);
                progress.Update(0, std::nullopt, counts->checked += is_entry ? 0 : 1);
                (*client)->Submit(
                    {.bucket = bucket,
                     .key = key.key,
                     .deadline = global.timeout,
                     .action = repair},
                    [&, is_entry](const wire::ClientReply& reply) {
                      if (reply.error) failure = reply.error;
                      (is_entry ? counts->removed : counts->added) +=
                          wire::RowPage::Decode(reply.result).value_or(wire::RowPage()).changed;
                    });
              });
  if (!failure) failure = pass.error;
  return failure ? std::unexpected(*failure) : Status();
}

ExitCode RepairBucketIndexes(const GlobalOptions& global, const std::string& bucket) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  const auto settings = status ? AskSettings(global) : std::unexpected(status.error());
  if (!settings) return output.Fail(settings.error());
  const SettingSeen marks = FindSetting(*settings, kIndexRepairsSetting);
  if (!IndexesByBucket(*settings).contains(bucket) && !marks.value.contains(bucket)) {
    return output.Fail(
        {Code::kInvalidArgument,
         fmt::format("bucket {} has no indexes; 'eddyctl bucket list' shows the buckets",
                     Quoted(bucket))});
  }
  if (const auto why = WhyValuesMayWait(global, *status)) {
    return output.Fail(
        {Code::kUnavailable, fmt::format("nothing was repaired, because {}. Repeat this when "
                                         "'eddyctl status' shows a healthy cluster",
                                         *why)});
  }
  CatchInterrupt();
  IndexRepairCounts counts;
  const Status repaired = RepairAllOf(global, *status, bucket, &counts);
  if (Interrupted()) return ExitCode::kInterrupted;
  if (!repaired)
    return output.Fail(repaired.error(), ExitCode::kPartial, {"Run the same command again."});
  // A mark that was made meanwhile makes this fail, because the repair may have come too early.
  if (nlohmann::ordered_json rest = marks.value; rest.erase(bucket) > 0) {
    const auto version =
        ChangeSetting(global, kIndexRepairsSetting, marks, rest.empty() ? nullptr : rest);
    if (!version)
      return output.Fail(version.error(), ExitCode::kPartial, {"Run the same command again."});
  }
  if (output.json()) {
    output.Json({{"bucket", bucket},
                 {"checked", counts.checked},
                 {"added", counts.added},
                 {"removed", counts.removed}});
  } else {
    output.Line(fmt::format("keys checked: {}, entries added: {}, removed: {}",
                            FormatCount(counts.checked), FormatCount(counts.added),
                            FormatCount(counts.removed)));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddIndexCommands(Verb app) {
  const Verb index = app.Add("index", "Maintain the indexes of a bucket");
  index.RequirePart();
  const Verb repair =
      index.Add("repair", "Add missing index entries, and remove those that belong to no value");
  const auto bucket = std::make_shared<std::string>("default");
  repair.Take("--bucket", bucket.get(), "The bucket [default]").Value("NAME");
  repair.Does(
      [bucket](const GlobalOptions& global) { return RepairBucketIndexes(global, *bucket); });
}

}  // namespace eddy::tools
