// keys: which there are, by bucket and prefix.
#include <memory>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

struct KeysOptions {
  std::string bucket = "default";
  bool all_buckets = false;
  std::string prefix;
  uint64_t count = 0;  // 0: all
};

void ShowKey(const Output& output, const KeysOptions& options, const ListedKey& key,
             const wire::ClientReply& found) {
  if (output.json()) {
    nlohmann::ordered_json object = nlohmann::ordered_json::object();
    SetBytes("bucket", key.bucket, &object);
    SetBytes("key", key.key, &object);
    object["siblings"] = found.siblings.size();
    object["bytes"] = insight::ValueBytesOf(found);
    return output.Json(object);
  }
  output.Line(options.all_buckets ? fmt::format("{}\t{}", key.bucket, key.key) : key.key);
}

ExitCode ListKeys(const GlobalOptions& global, const KeysOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  auto client = OpenClient(global, Routing::kReplicas, 256);
  if (!client) return output.Fail(client.error());
  CatchInterrupt();
  const std::string only_bucket = options.all_buckets ? std::string() : options.bucket;
  if (const auto checked = CheckForLostKeys(global, *status, only_bucket); !checked) {
    return output.Fail(checked.error());
  }
  KeysOfCluster keys(global, CurrentMembers(*status), only_bucket, KeysOfCluster::With::kNothing);
  uint64_t shown = 0;
  const auto enough = [&] { return options.count > 0 && shown >= options.count; };
  const LivePass pass = keys.ReadLive(client->get(), {.prefix = options.prefix, .enough = enough},
                                      [&](const ListedKey& key, const wire::ClientReply& found) {
                                        if (enough()) return;
                                        ShowKey(output, options, key, found);
                                        ++shown;
                                      });
  if (Interrupted()) return ExitCode::kInterrupted;
  if (pass.error && pass.error->code == Code::kDenied && shown == 0)
    return output.Fail(*pass.error);
  if (pass.error && !enough()) return output.Fail(*pass.error, ExitCode::kPartial);
  if (shown == 0 && output.err_is_terminal()) output.Note("no such key");
  return ExitCode::kOk;
}

}  // namespace

void AddKeysCommand(Verb app) {
  const Verb verb = app.Add("keys", "List keys; scans the whole bucket");
  const auto options = std::make_shared<KeysOptions>();
  verb.Take("--bucket", &options->bucket, "The bucket [default]").Value("NAME");
  verb.Flag("--all-buckets", &options->all_buckets, "List every bucket, as BUCKET, a tab and KEY");
  verb.Take("--prefix", &options->prefix, "Only keys with this prefix").Value("TEXT");
  verb.Take("-n,--count", &options->count, "Stop after this many keys")
      .Within(1, 1'000'000'000)
      .Value("COUNT");
  verb.Does([options](const GlobalOptions& global) { return ListKeys(global, *options); });
}

}  // namespace eddy::tools
