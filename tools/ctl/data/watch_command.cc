// watch: what changes in a bucket, as it does.
#include <chrono>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/rows/row_key.h"
#include "base/text/text.h"
#include "client/follower.h"
#include "server/insight/keys/collection_json.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/export/shown_values.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "wire/context_token.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

struct WatchOptions {
  std::string bucket;
  std::optional<std::string> key;
  std::string prefix;
  std::string since;
  bool all = false;
  bool rows = false;
};

class Watch {
 public:
  Watch(const GlobalOptions& global, const WatchOptions& options)
      : output_(global.output), options_(options) {}

  void Show(const client::Change& change, const std::string& position) {
    switch (change.kind) {
      case client::Change::Kind::kListing:
        return Say("listing", "listing all keys; any key not listed does not exist");
      case client::Change::Kind::kKey:
        return ShowKey(change.key, change.read);
      case client::Change::Kind::kListed:
        return Say("listed", "end of the listing");
      case client::Change::Kind::kPosition:
        if (held_) (*held_)["since"] = position;
        return Flush();
    }
  }

 private:
  void Say(const char* event, std::string_view text) {
    if (output_.json()) {
      Flush();
      held_ = Json{{"event", event}};
    } else {
      output_.Note(text);
    }
  }

  void ShowKey(const std::string& key, const wire::ClientReply& reply) {
    if (!wire::HasSeenWrites(reply.context)) return;
    const auto values = ShownValues(reply, reply.ReadTimeOr(NodeClock().Now()));
    Json object;
    SetBytes("bucket", options_.bucket, &object);
    SetKeyName(key, &object);
    Json siblings = Json::array();
    std::string shown;
    for (const Entry::Value& value : values ? *values : std::vector<Entry::Value>()) {
      Json sibling;
      if (value.IsCollection()) {
        sibling["type"] = types::NameOf(value.collection.type);
        sibling["value"] = insight::ToJson(value.collection);
      } else {
        SetBytes("value", value.bytes, &sibling);
      }
      if (value.expires_at != lattice::Sibling::kNever) {
        sibling["expires_at_ms"] = value.expires_at.time_since_epoch().count();
      }
      shown += shown.empty() ? "" : " | ";
      shown += value.IsCollection() ? ToText(sibling["value"]) : Quoted(value.bytes);
      siblings.push_back(std::move(sibling));
    }
    object["siblings"] = std::move(siblings);
    Flush();
    if (output_.json()) {
      held_ = std::move(object);
    } else {
      output_.Line(fmt::format("{}  {}", DescribeKey(key), shown.empty() ? "deleted" : shown));
      std::fflush(stdout);
    }
  }

  // The last line of a page has its position, too.
  void Flush() {
    if (!held_) return;
    output_.Json(*std::exchange(held_, std::nullopt));
    std::fflush(stdout);
  }

  const Output& output_;
  const WatchOptions& options_;
  std::optional<Json> held_;
};

ExitCode WatchBucket(const GlobalOptions& global, const WatchOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  auto nodes = AddressesOf(global);
  if (!nodes) return output.Fail(nodes.error());
  client::ClientOptions access = ClientOptionsOf(global);
  access.nodes = *std::move(nodes);
  client::Follower follower(
      std::move(access),
      {.bucket = options.bucket,
       .key = options.key.value_or(""),
       .prefix = options.prefix,
       .since = options.all ? std::string(client::FollowerOptions::kAllKeysFirst) : options.since,
       .rows = options.rows,
       .interrupted = Interrupted});
  CatchInterrupt();

  constexpr milliseconds kWait{2000};
  constexpr milliseconds kAskAgain{100};
  Watch watch(global, options);
  const std::string& since = follower.position();
  for (bool failed = false; !Interrupted();) {
    const bool begins = since.empty();
    const auto change = follower.Next(kWait);
    if (change) {
      if (begins && !since.empty()) output.Note("watching");
      watch.Show(*change, since);
    } else if (client::Follower::IsFinal(change.error())) {
      return output.Fail(change.error());
    } else if (!Interrupted()) {
      if (!failed) output.Note(fmt::format("{}; retrying", change.error().text));
      std::this_thread::sleep_for(kAskAgain);
    }
    failed = !change;
  }
  if (!since.empty()) output.Note(fmt::format("--since {} resumes from here", since));
  return ExitCode::kInterrupted;
}

}  // namespace

void AddWatchCommand(Verb app) {
  const Verb verb = app.Add("watch", "Follow a bucket's change feed, until Ctrl-C");
  const auto options = std::make_shared<WatchOptions>();
  verb.Take("BUCKET", &options->bucket, "The bucket").Required();
  const Option key = verb.Take("KEY", &options->key, "Only this key");
  verb.Take("--prefix", &options->prefix, "Only keys with this prefix").Value("TEXT").Excludes(key);
  verb.Flag("--rows", &options->rows, "Also follow the rows of the keys");
  const Option all = verb.Flag("--all", &options->all, "List all existing keys first");
  verb.Take("--since", &options->since, "Resume from a position, as printed with --json")
      .Value("POSITION")
      .Excludes(all);
  verb.Does([options](const GlobalOptions& global) { return WatchBucket(global, *options); });
}

}  // namespace eddy::tools
