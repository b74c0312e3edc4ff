#include "tools/ctl/data/bucket_drop.h"

#include <chrono>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_losses.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/data/database_changes.h"
#include "tools/ctl/data/occupied_buckets.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

std::string SayDrop(const GlobalOptions& global, const Json& settings, const std::string& bucket) {
  const auto status = AskStatus(global);
  if (!status) return SayUncounted(status.error());
  const BucketSettings buckets(BucketsAfter(settings));
  auto usage = EstimateUsageOf(global, *status, buckets, {bucket});
  const std::string held = usage ? SayKeys((*usage)[bucket].keys, (*usage)[bucket].bytes)
                                 : fmt::format("not counted ({})", usage.error().text);
  return fmt::format("This permanently deletes every key of bucket {} on all nodes: {}.",
                     Quoted(bucket), held);
}

// An ordinary bucket of an earlier release may have the name that now stands for tables.
bool StandsForTables(const GlobalOptions& global, const Json& settings, const std::string& bucket) {
  if (bucket != kBuiltInParent) return false;
  const SettingSeen seen = FindSetting(settings, SettingOf(bucket));
  if (seen.there) return seen.value.contains(kHoldsTables);
  return IsUnused(global, bucket).value_or(true);
}

Status CheckHasNoTables(const GlobalOptions& global, const Json& settings,
                        const std::string& bucket) {
  const auto status = AskStatus(global);
  const auto defined = status ? AskTables(global, *status) : std::unexpected(status.error());
  if (!defined) return std::unexpected(defined.error());
  const bool is_built_in = StandsForTables(global, settings, bucket);
  std::vector<std::string> names;
  for (const auto& [name, table] : *defined) {
    if (table.parent == bucket || (is_built_in && table.parent.empty())) names.push_back(name);
  }
  if (names.empty()) return {};
  return Fail(
      Code::kConflict,
      fmt::format(
          "nothing was deleted: bucket {} has tables. Delete {} first, with DynamoDB's DeleteTable",
          Quoted(bucket), Listed(names)));
}

// Waits until the member's background rate allows another page of keys. A member
// that has failed is reported by the listing.
void WaitForDropPage(const GlobalOptions& global, const wire::MemberStatus& member,
                     const std::string& bucket) {
  const Json arguments = {{"bucket_base64", EncodeBase64(bucket, Base64::kStandard)}};
  while (member.reachable && !Interrupted()) {
    const auto answer = AskJson(global, AddressOf(member), "buckets.pace", arguments);
    const Json pause_ms = answer ? answer->value("pause_ms", Json()) : Json();
    if (!pause_ms.is_number_unsigned() || pause_ms == 0) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(pause_ms.get<int64_t>()));
  }
}

}  // namespace

ExitCode DropBucket(const GlobalOptions& global, const std::string& bucket, bool yes) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  if (Status none = CheckHasNoTables(global, *settings, bucket); !none)
    return output.Fail(none.error());
  if (!yes) {
    const std::string loss = SayDrop(global, *settings, bucket);
    if (const auto ended = ConfirmLosses(output, false, {loss}, "keep the bucket")) return *ended;
  }
  SettingSeen seen = FindSetting(*settings, SettingOf(bucket));
  // First nobody may write to it any more.
  Json closed = seen.value;
  closed["closed"] = true;
  const auto version = ChangeSetting(global, SettingOf(bucket), seen, closed);
  if (!version) return output.Fail(version.error());
  const auto unfinished = [&](const Error& error, std::optional<ExitCode> code = {}) {
    return output.Fail(error, code.value_or(ExitCodeOf(error.code)),
                       {fmt::format("The bucket accepts no writes. Run the same command again to "
                                    "finish, or reopen it: eddyctl bucket set {} closed=",
                                    BucketArgument(bucket))});
  };
  if (Status all = WaitForSettings(global, *version); !all) return unfinished(all.error());

  auto client = OpenClient(global, Routing::kReplicas, 512);
  if (!client) return unfinished(client.error());
  CatchInterrupt();
  Progress progress("keys", output.err_is_terminal() && !output.quiet() && !output.json());
  uint64_t keys = 0;
  // Until a pass finds none: a write may have been under way when the bucket was closed.
  std::optional<Error> failed;
  for (LivePass pass{.live = 1}; pass.live > 0;) {
    const auto status = AskStatus(global);
    if (!status) return unfinished(status.error());
    const std::vector<wire::MemberStatus> members = CurrentMembers(*status);
    KeysOfCluster listed(global, members, bucket, KeysOfCluster::With::kRowsAndEntries);
    const LiveChoice paced{
        .before_page = [&](size_t member) { WaitForDropPage(global, members[member], bucket); }};
    pass =
        listed.ReadLive(client->get(), paced, [&](const ListedKey& key, wire::ClientReply found) {
          (*client)->Submit({.bucket = key.bucket,
                             .key = key.key,
                             .deadline = global.timeout,
                             .action = wire::DeleteAction{.context = std::move(found.context)}},
                            [&, is_entry = IsIndexEntry(key.key)](wire::ClientReply done) {
                              if (done.error) {
                                failed = std::move(done.error);
                              } else if (!is_entry) {
                                progress.Update(0, std::nullopt, ++keys);
                              }
                            });
        });
    if (failed) pass.error = failed;
    if (Interrupted()) {
      output.Note(
          fmt::format("{} keys were deleted, and the bucket accepts no writes. Run the same "
                      "command again to finish",
                      FormatCount(keys)));
      return ExitCode::kInterrupted;
    }
    if (pass.error) return unfinished(*pass.error, ExitCode::kPartial);
    if (pass.live > 0 && !MayStoreValues(global, bucket)) break;
  }
  progress.Hide();
  if (Status rest = DeleteStoredValues(global, bucket); !rest) {
    return unfinished(rest.error(), ExitCode::kPartial);
  }
  // Without properties of its own, an eventual bucket may be a linearizable one.
  std::vector<std::string> unused = {bucket};
  if (seen.value.value("consistency", "") == "eventual") {
    const std::string parent = bucket.starts_with("redis:") ? SettingOf("redis") : kBucketDefaults;
    if (FindSetting(*settings, parent).value.value("consistency", "") == "linearizable") {
      auto vacant = VacantBuckets(global, *settings, bucket);
      if (!vacant) return unfinished(vacant.error(), ExitCode::kPartial);
      unused = *std::move(vacant);
    }
  }
  // Keys have as many replicas as before, also when they are written again.
  seen = {.value = closed, .version = *version, .there = true};
  const auto dropped = ChangeSetting(global, SettingOf(bucket), seen, Json(), unused);
  if (!dropped) return unfinished(dropped.error());
  if (bucket == "redis" &&
      FindSetting(AskSettings(global).value_or(Json()), SettingOf(bucket)).there) {
    output.Note("The properties of redis stay, because other databases inherit them.");
  }
  if (output.json()) {
    output.Json({{"bucket", bucket}, {"version", *dropped}, {"keys_deleted", keys}});
  } else {
    output.Line(fmt::format("{} is gone; {} keys were deleted", bucket, FormatCount(keys)));
  }
  return ExitCode::kOk;
}

}  // namespace eddy::tools
