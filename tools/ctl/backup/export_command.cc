// export: keys to JSON Lines (tools/backup/export/json_lines.h).
#include <chrono>
#include <cstdio>
#include <memory>
#include <optional>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/rows/row_key.h"
#include "base/text/figures.h"
#include "server/insight/verdict/health.h"
#include "tools/backup/export/export.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/export/json_reader.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

struct ExportRun {
  std::string bucket = "default";
  std::string prefix;
  std::string keys_file;
  bool all_buckets = false;
  bool direct = false;
  ExportOptions options;
};

struct ExportEnd {
  ExportCounts counts;
  bool has_listed_key = false;  // with any prefix
  std::optional<Error> source_error;
};

// Members list only their own records, and a read with a sloppy quorum can miss a write. Returns
// why that may leave out acknowledged writes, or nothing. Hints get `patience` to be delivered.
std::string FindHiddenWrites(const GlobalOptions& global, const wire::NodeStatus& entry,
                             Duration patience) {
  const auto end = std::chrono::steady_clock::now() + patience;
  std::vector<client::Address> waiting = AddressesOfMembers(entry);
  for (;; std::this_thread::sleep_for(kLookEvery)) {
    const auto statuses = AskStatusOfAll(global, waiting);
    std::vector<client::Address> with_hints;
    std::string holder;
    for (size_t i = 0; i < statuses.size(); ++i) {
      // A member that does not answer is reported when its keys are listed.
      if (!statuses[i]) continue;
      for (const wire::MemberStatus& member : CurrentMembers(*statuses[i])) {
        if (!member.reachable)
          return fmt::format("{} cannot reach {}", statuses[i]->name, member.name);
      }
      if (insight::CounterOf({.member = {}, .status = statuses[i]}, "now_hinted_keys") > 0U) {
        with_hints.push_back(waiting[i]);
        holder = statuses[i]->name;
      }
    }
    if (with_hints.empty()) return "";
    if (std::chrono::steady_clock::now() >= end) return holder + " has undelivered hints";
    waiting = std::move(with_hints);
  }
}

// Any other bucket exists only by its keys.
bool IsDeclared(const BucketSettings& buckets, const std::string& bucket) {
  return bucket == "default" || bucket == "redis" || BucketSettings::ParentOf(bucket) == "redis" ||
         buckets.OwnProperties().contains(bucket);
}

ExportEnd RunExport(const ExportRun& run, const Output& output, client::Client* client,
                    KeySource* source, Progress* progress) {
  Export keys(
      run.options,
      [client](wire::ClientRequest request, Export::Done done) {
        client->Submit(std::move(request), std::move(done));
      },
      [&](const Entry& entry) { output.Line(FormatJsonLine(entry)); },
      [&](const ListedKey& key, const Error& error) {
        progress->Hide();
        output.Aside(fmt::format("{} in bucket {}: {}: {}", DescribeKey(key.key),
                                 Quoted(key.bucket), CodeName(error.code), error.text));
      });
  ExportEnd end;
  bool more = true;
  while (more || !keys.idle()) {
    bool starved = false;  // no key now, though there is room
    while (more && !starved && keys.Ready()) {
      ListedKey key;
      const auto state = source->Next(&key);
      if (!state) end.source_error = state.error();
      more =
          state && *state != KeySource::State::kEnd && !Interrupted() && std::ferror(stdout) == 0;
      starved = more && *state == KeySource::State::kWaiting;
      if (!more || starved) continue;
      end.has_listed_key = true;
      if (OwnerOfKey(key.key).starts_with(run.prefix)) keys.Take(std::move(key));
    }
    if (keys.HasLargeKey()) {
      keys.ReadLargeKey([client](wire::ClientRequest request) {
        wire::ClientReply answer;
        answer.error = Error{Code::kUnavailable, "interrupted"};
        if (Interrupted()) return answer;
        client->Submit(std::move(request),
                       [&](wire::ClientReply reply) { answer = std::move(reply); });
        client->Drain();
        return answer;
      });
    } else if (client->in_flight() > 0) {
      client->Poll(std::chrono::milliseconds(10));
    } else if (starved) {
      source->Wait();
    }
    progress->Update(0, std::nullopt, keys.counts().exported);
  }
  end.counts = keys.counts();
  return end;
}

ExitCode RunExportCommand(const GlobalOptions& global, ExportRun run) {
  const Output& output = global.output;
  run.options.deadline = global.timeout;
  std::optional<KeysOfFile> file;
  if (!run.keys_file.empty()) {
    auto reader = JsonReader::Open(run.keys_file, kJsonLineBytesMax);
    if (!reader) return output.Fail(reader.error());
    file.emplace(std::move(*reader), run.bucket);
  }
  auto client = OpenClient(global, run.direct ? Routing::kGivenNodes : Routing::kReplicas,
                           run.options.window + 1);
  if (!client) return output.Fail(client.error());
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  auto terms = AskTerms(global);
  if (!terms) return output.Fail(terms.error());
  run.options.buckets = std::move(terms->buckets);
  run.options.now = [clock = terms->clock] { return clock.Now(); };
  const std::string only_bucket = run.all_buckets ? std::string() : run.bucket;
  const auto has_lost_keys = CheckForLostKeys(global, *status, only_bucket);
  if (!has_lost_keys) return output.Fail(has_lost_keys.error());
  std::string hidden = FindHiddenWrites(global, *status, global.timeout);
  KeysOfCluster cluster(global, CurrentMembers(*status), only_bucket);

  CatchInterrupt();
  // A bar among the lines on the same terminal would be a mess.
  Progress progress("keys",
                    output.err_is_terminal() && !output.out_is_terminal() && !output.quiet());
  KeySource* source = file ? static_cast<KeySource*>(&*file) : &cluster;
  const ExportEnd end = RunExport(run, output, client->get(), source, &progress);
  progress.Hide();

  if (hidden.empty() && !Interrupted()) hidden = FindHiddenWrites(global, *status, global.timeout);
  if (!hidden.empty()) {
    output.Aside(fmt::format(
        "eddyctl: this export may lack writes, because {}. Repeat it when 'eddyctl status' shows a "
        "healthy cluster",
        hidden));
  }
  for (const std::string& node : cluster.left_out()) {
    output.Aside(fmt::format("eddyctl: skipped {}; keys that only it holds are missing", node));
  }
  if (run.all_buckets && !file) {
    for (const auto& [name, table] : AskTables(global, *status).value_or(TablesByName())) {
      output.Aside(fmt::format(
          "eddyctl: table {} is not in this export; 'eddyctl table export' writes its items",
          name));
    }
  }
  ExitCode exit_code = ExitCode::kOk;
  if (end.source_error) {
    exit_code = output.Fail(*end.source_error);
  } else if (Interrupted()) {
    exit_code = ExitCode::kInterrupted;
  } else if (end.counts.failed > 0 || !cluster.left_out().empty() || !hidden.empty() ||
             *has_lost_keys) {
    exit_code = ExitCode::kPartial;
  } else if (!file && !run.all_buckets && !end.has_listed_key &&
             !IsDeclared(run.options.buckets, run.bucket)) {
    return output.Fail({Code::kInvalidArgument,
                        fmt::format("there is no bucket {}: it has neither keys nor properties. "
                                    "'eddyctl bucket list --usage' shows the buckets",
                                    Quoted(run.bucket))});
  }
  if (exit_code != ExitCode::kOk || output.err_is_terminal()) {
    output.Note(fmt::format("{} exported, {} absent, {} failed", FormatCount(end.counts.exported),
                            FormatCount(end.counts.absent), FormatCount(end.counts.failed)));
  }
  return exit_code;
}

}  // namespace

void AddExportCommand(Verb app) {
  const Verb verb = app.Add("export", "Print keys and their values as JSON Lines");
  const auto run = std::make_shared<ExportRun>();
  verb.Take("--bucket", &run->bucket, "The bucket [default]").Value("NAME");
  verb.Flag("--all-buckets", &run->all_buckets, "Export every bucket, but no tables");
  verb.Take("--prefix", &run->prefix, "Export only the keys that begin with this").Value("TEXT");
  verb.Take("--keys", &run->keys_file,
            "Export only the keys listed in this JSON Lines file, such as one that was imported; - "
            "for standard input")
      .Value("FILE");
  AddQuorumOption(verb, "-n", "Replication factor [the bucket's n]", &run->options.quorum.n);
  AddQuorumOption(verb, "-r", "Replicas that must answer a read [the bucket's r]",
                  &run->options.quorum.r);
  AddDirectFlag(verb, &run->direct);
  verb.Take("--window", &run->options.window, "Keys in flight at a time [128]")
      .Within(1, size_t{10'000})
      .Value("COUNT");
  verb.Does([run](const GlobalOptions& global) { return RunExportCommand(global, *run); });
}

}  // namespace eddy::tools
