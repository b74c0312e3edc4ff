// import: keys from a file of JSON Lines (tools/backup/export/json_lines.h), or from where other
// stores keep theirs (tools/migrate/).
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/backup/import_delete.h"
#include "tools/ctl/backup/import_functions.h"
#include "tools/ctl/backup/import_run.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/command_again.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/migrate/columns/column_source.h"
#include "tools/migrate/rdb_source.h"
#include "tools/migrate/redis_source.h"
#include "tools/migrate/riak_source.h"
#include "tools/migrate/source_file.h"
#include "tools/migrate/url.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct ImportRun {
  std::string file;
  std::string errors_file;
  std::optional<std::string> bucket;  // of lines that name none
  ImportPace pace;
  bool deletes = false;
  bool yes = false;
  bool skips_functions = false;
  bool direct = false;
  bool standalone = false;
  tls::Files source_tls;
  ColumnOptions columns;
  ImportOptions options;
  Verb verb;
};

// Where to go on: what was not taken, and without an errors file also what failed.
std::optional<uint64_t> ContinueFrom(const ImportRun& run, const ImportEnd& end) {
  std::optional<uint64_t> from;
  if (!end.complete) from = end.next_line;
  if (run.errors_file.empty() && end.failed)
    from = std::min(from.value_or(*end.failed), *end.failed);
  return from;
}

// Where the values that there are were looked at, those that stay are no news.
uint64_t NewlyStored(const ImportRun& run, const ImportCounts& counts) {
  const bool compares = run.options.compares || run.options.dry_run;
  return compares ? counts.stored - counts.there : counts.stored;
}

std::string ImportSummary(const ImportRun& run, const ImportEnd& end, uint64_t ms) {
  const bool dry = run.options.dry_run;
  const uint64_t stored = NewlyStored(run, end.counts);
  std::string text = fmt::format("{} {}", FormatCount(stored), dry ? "would be stored" : "stored");
  const auto add = [&text](uint64_t count, std::string_view what) {
    if (count > 0) text += fmt::format(", {} {}", FormatCount(count), what);
  };
  add(end.counts.stored - stored, "already present");
  add(end.deleted, dry ? "would be deleted" : "deleted");
  add(end.libraries, fmt::format("function {} {}", end.libraries == 1 ? "library" : "libraries",
                                 dry ? "would be loaded" : "loaded"));
  text += fmt::format(", {} failed", FormatCount(end.counts.failed));
  add(end.counts.unknown, "with an unknown outcome");
  add(end.counts.expired, "skipped because they had expired");
  const uint64_t rate = end.counts.stored * 1000 / std::max<uint64_t>(ms, 1);
  text += fmt::format(" in {}.{:03} s ({}/s)", ms / 1000, ms % 1000, FormatCount(rate));
  if (stored == end.counts.stored) add(end.counts.there, "of those stored already present");
  return text;
}

Json ImportFigures(const ImportRun& run, const ImportEnd& end, uint64_t ms, ExitCode exit_code) {
  const uint64_t stored = NewlyStored(run, end.counts);
  Json object = {{"stored", stored},
                 {"failed", end.counts.failed},
                 {"unknown", end.counts.unknown},
                 {"expired", end.counts.expired},
                 {"complete", end.complete},
                 {"elapsed_ms", ms},
                 {"exit_code", static_cast<int>(exit_code)}};
  if (run.options.compares || run.options.dry_run) object["there"] = end.counts.stored - stored;
  if (run.deletes) object["deleted"] = end.deleted;
  if (end.libraries > 0) object["libraries"] = end.libraries;
  if (!end.unsupported.empty()) object["unsupported_types"] = end.unsupported;
  if (!end.left_out.empty()) object["left_out"] = end.left_out;
  if (!end.warnings.empty()) object["warnings"] = end.warnings;
  return object;
}

// To standard error, also with --json.
void ShowImportOmissions(const Output& output, const ImportEnd& end) {
  for (const auto& [type, count] : end.unsupported) {
    output.Aside(fmt::format("Not imported: {} {} of type {}", FormatCount(count),
                             count == 1 ? "key" : "keys", type));
  }
  for (const std::string& what : end.left_out) output.Aside("Not imported: " + what);
  for (const std::string& warning : end.warnings) output.Aside("Warning: " + warning);
}

// Whether a repeat could store any of the keys that failed.
bool HasRepeatableFailures(const ImportEnd& end) {
  uint64_t unsupported = 0;
  for (const auto& [type, count] : end.unsupported) unsupported += count;
  return end.counts.failed + end.counts.unknown > unsupported;
}

void ShowImportEnd(const Output& output, const ImportRun& run, const ImportEnd& end,
                   ExitCode exit_code) {
  const auto ms = static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(end.elapsed).count());
  // The keys of a server come in another order the next time.
  const bool is_server = !SchemeOf(run.file).empty();
  const std::optional<uint64_t> from = is_server ? std::nullopt : ContinueFrom(run, end);
  ShowImportOmissions(output, end);
  if (output.json()) {
    Json object = ImportFigures(run, end, ms, exit_code);
    KeyAccount account = end.account;
    if (HasRepeatableFailures(end)) {
      CommandAgain again(run.verb);
      if (!is_server && end.failed) again.With("--continue-from", std::to_string(*end.failed));
      if (is_server) again.With("FILE", WithoutPassword(run.file));
      account.SetCommand(KeyOutcome::kFailed, again.Text());
    }
    object["outcomes"] = account.ToJson();
    if (from) object["continue_from"] = *from;
    if (end.read_error) object["error"] = end.read_error->text;
    output.Json(object);
    return;
  }
  if (end.read_error) output.Aside("eddyctl: " + end.read_error->text);
  if (!output.quiet() || exit_code != ExitCode::kOk) output.Line(ImportSummary(run, end, ms));
  if (end.complete && !HasRepeatableFailures(end)) return;
  if (end.failed && !run.errors_file.empty()) {
    output.Aside(fmt::format("The lines that failed are in {}. Fix them and run: {}",
                             run.errors_file,
                             CommandAgain(run.verb)
                                 .With("FILE", run.errors_file)
                                 .Without("--errors")
                                 .Without("--delete")
                                 .Without("--continue-from")
                                 .Text()));
  }
  if (from) {
    output.Aside(fmt::format(
        "To continue{}: {}", end.complete ? " from the first line that failed" : "",
        CommandAgain(run.verb).With("--continue-from", fmt::format("{}", *from)).Text()));
  } else if (!end.complete || run.errors_file.empty()) {
    output.Aside("Run it again: keys that are already present are skipped.");
  }
}

// Errors that are written over the lines that are still to be read would lose both.
Status CheckErrorsFile(const ImportRun& run, int reads) {
  struct stat source{};
  struct stat errors{};
  if (run.errors_file.empty() || fstat(reads, &source) != 0 || !S_ISREG(source.st_mode) ||
      stat(run.errors_file.c_str(), &errors) != 0 || source.st_dev != errors.st_dev ||
      source.st_ino != errors.st_ino) {
    return {};
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("{} is the input file: use another file for --errors", run.errors_file));
}

// Who says --bucket for a file whose every line names another one means to store them there, and
// would write over what they came from.
Status CheckBucket(const ImportRun& run) {
  if (!run.bucket || !run.options.into.empty() || run.file == "-") return {};
  auto reader = JsonReader::Open(run.file, kJsonLineBytesMax, run.pace.continue_from);
  if (!reader) return std::unexpected(reader.error());
  JsonReader::Line line;
  bool elsewhere = false;
  for (;;) {
    const auto state = reader->Next(&line);
    if (!state || *state != JsonReader::State::kMore) break;
    if (!NamesBucket(line.text)) return {};
    const auto listed = ParseKeyLine(line.text, *run.bucket);
    if (listed && listed->bucket == *run.bucket) return {};
    elsewhere = true;
  }
  if (!elsewhere) return {};
  return Fail(
      Code::kInvalidArgument,
      fmt::format("nothing was stored: every line of {} names its own bucket, and --bucket applies "
                  "only to lines that name none. To store all keys in {}: {}",
                  run.file, Quoted(*run.bucket),
                  CommandAgain(run.verb).Without("--bucket").With("--into", *run.bucket).Text()));
}

// What can be said of the options before anything is asked.
Status CheckKeysOptions(const ImportRun& run) {
  const std::string_view scheme = SchemeOf(run.file);
  if (run.bucket) {
    return Fail(Code::kInvalidArgument,
                fmt::format("every key of this source has its own bucket, and --bucket applies "
                            "only to lines that name none. To store all keys in {}: --into {}",
                            Quoted(*run.bucket), ShellQuoted(*run.bucket)));
  }
  if (!scheme.empty() && run.pace.continue_from > 1) {
    return Fail(Code::kInvalidArgument,
                "a server returns its keys in no fixed order, so --continue-from cannot be used: "
                "leave it out, and keys that are already present are skipped");
  }
  return {};
}

Result<std::unique_ptr<RedisSource>> OpenRedis(const ImportRun& run, SourceOptions options) {
  // As redis-cli does: a password in a command line can be read by others.
  const char* password = std::getenv("REDISCLI_AUTH");
  if (password == nullptr) password = std::getenv("VALKEYCLI_AUTH");
  const auto url = ParseRedisUrl(run.file, password == nullptr ? "" : password);
  if (!url) return std::unexpected(url.error());
  if (run.deletes && !run.options.into.empty() && !url->database) {
    return Fail(Code::kInvalidArgument,
                "--delete with --into needs one database: add its number to the URL");
  }
  tls::Files files = run.source_tls;
  if (!files.certificate.empty() && files.key.empty()) {
    // As for --cert; otherwise one PEM file holds both.
    const auto beside = std::filesystem::path(files.certificate).replace_extension(".key");
    files.key = access(beside.c_str(), F_OK) == 0 ? beside.string() : files.certificate;
  }
  return RedisSource::Open(*url, files, std::move(options));
}

class ImportCommand {
 public:
  ImportCommand(const GlobalOptions& global, ImportRun run)
      : global_(global), output_(global.output), run_(std::move(run)) {}

  ExitCode Run() {
    if (const Status opened = OpenLines(); !opened) return output_.Fail(opened.error());
    if (const Status reached = ReachCluster(); !reached) return output_.Fail(reached.error());
    CatchInterrupt();
    if (const Status opened = OpenKeys(); !opened) {
      return Interrupted() ? ExitCode::kInterrupted : output_.FailOutsideCluster(opened.error());
    }
    if (const Status named = NameDatabaseZero(); !named) return output_.Fail(named.error());
    const bool of_lines = from_.lines.has_value();
    Progress progress(of_lines ? "lines" : "keys", shows_progress());
    FailureReport report(output_, &progress, of_lines);
    const bool goes_on = run_.pace.continue_from > 1;
    if (const Status opened = report.OpenFile(run_.errors_file, goes_on); !opened) {
      return output_.Fail(opened.error());
    }
    ImportEnd end = RunImport(run_.options, run_.pace, client_.get(), &from_, &report, &progress);
    progress.Hide();
    report.Close();
    // A file that cannot be read from its beginning on is a matter of one message.
    if (end.read_error && end.next_line == 1) return output_.FailOutsideCluster(*end.read_error);
    TakeExtras(&end);
    if (end.counts.collisions > 0) {
      end.warnings.push_back(
          fmt::format("--into stores {} of the keys, such as {}, over the same key of another "
                      "bucket or database. To keep both values, import without --into",
                      FormatCount(end.counts.collisions), Quoted(end.counts.first_collision)));
    }
    if (end.counts.without_metadata > 0) {
      end.warnings.push_back(fmt::format(
          "the content type and metadata of {} of the keys were dropped. To keep them, import "
          "again after 'eddyctl bucket set {} metadata=true'",
          FormatCount(end.counts.without_metadata),
          ShellQuoted(end.counts.bucket_without_metadata)));
    }
    for (const auto& [name, count] : end.counts.without_index) {
      end.left_out.push_back(
          fmt::format("{} terms of the index {}, which bucket {} lacks. Add it to the property "
                      "indexes with 'eddyctl bucket set', and import again",
                      FormatCount(count), Quoted(name.second), Quoted(name.first)));
    }
    DeleteOthers(&end);

    ExitCode exit_code = ExitCode::kOk;
    if (Interrupted()) {
      exit_code = ExitCode::kInterrupted;
    } else if (!end.complete || end.read_error || end.counts.failed > 0 || end.counts.unknown > 0 ||
               !end.left_out.empty()) {
      exit_code = ExitCode::kPartial;
    }
    ShowImportEnd(output_, run_, end, exit_code);
    return exit_code;
  }

 private:
  bool is_server() const { return !SchemeOf(run_.file).empty(); }
  bool has_columns() const { return !run_.columns.key.empty(); }
  bool shows_progress() const {
    return output_.err_is_terminal() && !output_.quiet() && !output_.json();
  }

  // Before anything is asked of the cluster: what is wrong with the file, or with the options.
  Status OpenLines() {
    run_.options.deadline = global_.timeout;
    if (run_.bucket) run_.options.bucket_default = *run_.bucket;
    if (run_.deletes && !IsRedisScheme(SchemeOf(run_.file))) {
      return Fail(Code::kInvalidArgument, "--delete works only with redis://");
    }
    if (run_.source_tls != tls::Files() && !IsRedisTlsScheme(SchemeOf(run_.file))) {
      return Fail(Code::kInvalidArgument,
                  "--source-ca and --source-cert work only with rediss://, which uses TLS");
    }
    if (is_server() && has_columns()) {
      return Fail(Code::kInvalidArgument, "--key-columns works only with a file");
    }
    if (is_server()) return CheckKeysOptions(run_);
    if (has_columns()) return OpenColumns();
    if (LowerCase(run_.file).ends_with(".csv")) {
      return Fail(Code::kInvalidArgument,
                  "a CSV file needs --key-columns, and --sort-columns if a key has several rows");
    }
    // Of standard input nothing is read yet: it may take a while until something comes.
    if (run_.file != "-") {
      auto file = OpenSourceFile(run_.file, nullptr);
      if (!file) return std::unexpected(file.error());
      if (file->is_rdb) {
        file_ = *std::move(file);
        if (const Status apart = CheckErrorsFile(run_, file_->fd.get()); !apart) return apart;
        return CheckKeysOptions(run_);
      }
      // A file is read again from its beginning; what a pipe has given is gone there.
      const bool is_pipe = lseek(file->fd.get(), 0, SEEK_CUR) < 0;
      auto reader = JsonReader::Open(run_.file, kJsonLineBytesMax, run_.pace.continue_from,
                                     is_pipe ? std::move(file->begun) : std::string());
      if (!reader) return std::unexpected(reader.error());
      from_.lines.emplace(*std::move(reader));
    }
    const int reads = from_.lines ? from_.lines->fd() : STDIN_FILENO;
    if (const Status apart = CheckErrorsFile(run_, reads); !apart) return apart;
    return CheckBucket(run_);
  }

  Status OpenColumns() {
    if (!run_.errors_file.empty()) {
      return Fail(
          Code::kInvalidArgument,
          "--errors cannot be used with --key-columns: each error names its line, so correct "
          "the file and import it again");
    }
    run_.columns.bucket = run_.options.bucket_default;
    run_.columns.is_csv |= LowerCase(run_.file).ends_with(".csv");
    auto source = ColumnSource::Open(run_.file, run_.columns,
                                     [this](int fd, short events, Duration patience) {
                                       return WaitBeside(client_.get())(fd, events, patience);
                                     });
    if (!source) return std::unexpected(source.error());
    const int reads = (*source)->fd();
    from_.keys = *std::move(source);
    return CheckErrorsFile(run_, reads);
  }

  Status ReachCluster() {
    auto client = OpenClient(global_, run_.direct ? Routing::kGivenNodes : Routing::kReplicas,
                             run_.options.window + 1);
    if (!client) return std::unexpected(client.error());
    client_ = *std::move(client);
    // Before the file is read: where nobody answers, one clear error and not one a line.
    const auto status = AskStatus(global_);
    if (!status) return std::unexpected(status.error());
    has_standalone_port_ = std::ranges::any_of(
        status->members,
        [](const wire::MemberStatus& member) { return member.doors.standalone != 0; });
    const auto clock = AskClock(global_);
    if (!clock) return std::unexpected(clock.error());
    run_.options.now = [clock = *clock] { return clock.Now(); };
    // Who may not see the settings does without: they matter to collections without an expiry
    // alone.
    if (auto terms = AskTerms(global_)) run_.options.buckets = std::move(terms->buckets);
    return {};
  }

  Status OpenKeys() {
    if (from_.lines || from_.keys) return {};
    const Wait wait = WaitBeside(client_.get());
    Progress checking(is_server() ? "keys listed" : "MB checked", shows_progress());
    SourceOptions options{.wait = wait,
                          .now = run_.options.now,
                          .into_one = !run_.options.into.empty(),
                          .standalone = run_.standalone};
    if (is_server()) {
      if (const Status opened = OpenServer(std::move(options)); !opened) return opened;
    } else {
      if (!file_) {
        auto file = OpenSourceFile(run_.file, wait);
        if (!file) return std::unexpected(file.error());
        if (!file->is_rdb) return OpenInput(std::move(file->begun));
        if (const Status right = CheckKeysOptions(run_); !right) return right;
        file_ = *std::move(file);
      }
      from_.keys = std::make_unique<RdbSource>(*std::move(file_), std::move(options));
    }
    run_.options.compares = !run_.options.blind;
    return from_.keys->Check([&](uint64_t done) {
      checking.Update(done, from_.keys->total(), is_server() ? done : done / 1'000'000);
    });
  }

  // The two Redis ports each have a database 0, and keys in the wrong one would seem to be lost.
  Status NameDatabaseZero() const {
    const bool has_databases =
        from_.keys && !has_columns() && SchemeOf(run_.file) != "riak" && run_.options.into.empty();
    if (!has_databases && run_.standalone) {
      return Fail(Code::kInvalidArgument,
                  "--standalone works only with an RDB file or redis://, and without --into; to "
                  "store other keys in that database, use --into redis:0");
    }
    if (run_.standalone) {
      output_.Note("Database 0 goes into bucket redis:0, which the standalone port serves.");
    } else if (has_databases && has_standalone_port_) {
      output_.Note(
          "Database 0 goes into bucket redis, which the standalone port does not serve. For that "
          "port, add --standalone.");
    }
    return {};
  }

  Status OpenInput(std::string begun) {
    auto reader =
        JsonReader::Open("-", kJsonLineBytesMax, run_.pace.continue_from, std::move(begun));
    if (!reader) return std::unexpected(reader.error());
    from_.lines.emplace(*std::move(reader));
    return {};
  }

  Status OpenServer(SourceOptions options) {
    const std::string_view scheme = SchemeOf(run_.file);
    if (IsRedisScheme(scheme)) {
      auto source = OpenRedis(run_, std::move(options));
      if (!source) return std::unexpected(source.error());
      redis_ = source->get();
      from_.keys = *std::move(source);
      // What is left of a key's life is told by the millisecond, and arrives some later.
      run_.options.expiry_slack = std::chrono::seconds(1);
      return {};
    }
    if (scheme == "riak") {
      auto source = RiakSource::Open(run_.file, std::move(options));
      if (!source) return std::unexpected(source.error());
      from_.keys = *std::move(source);
      return {};
    }
    return Fail(Code::kInvalidArgument,
                fmt::format("{}:// is not supported: use redis://, rediss:// or riak://",
                            WithoutPassword(scheme)));
  }

  void TakeExtras(ImportEnd* end) const {
    if (!from_.keys) return;
    SourceExtras extras = from_.keys->extras();
    end->left_out = std::move(extras.left_out);
    end->warnings = std::move(extras.warnings);
    if (run_.skips_functions || !end->complete || Interrupted()) return;
    end->libraries = ImportFunctions(global_, extras.libraries, run_.options.dry_run,
                                     WaitBeside(client_.get()), &end->left_out);
    for (std::string& unread : extras.unread_libraries) end->left_out.push_back(std::move(unread));
  }

  void DeleteOthers(ImportEnd* end) {
    // Nobody knows what the source has before all of it was seen.
    if (!run_.deletes || !end->complete || Interrupted()) return;
    const auto began = std::chrono::steady_clock::now();
    const auto deleted = DeleteMissing(global_,
                                       {.into = run_.options.into,
                                        .standalone = run_.standalone,
                                        .dry_run = run_.options.dry_run,
                                        .yes = run_.yes,
                                        .shows_progress = shows_progress()},
                                       client_.get(), redis_);
    end->elapsed += std::chrono::steady_clock::now() - began;
    if (deleted) {
      end->deleted = *deleted;
    } else {
      end->read_error = deleted.error();
    }
  }

  const GlobalOptions& global_;
  const Output& output_;
  ImportRun run_;
  std::unique_ptr<client::Client> client_;
  std::optional<SourceFile> file_;  // an RDB file
  ImportFrom from_;
  bool has_standalone_port_ = false;
  RedisSource* redis_ = nullptr;  // the source, if it is one
};

}  // namespace

void AddImportCommand(Verb app) {
  const Verb verb = app.Add("import", "Import keys from a file, a running Redis server or Riak");
  const auto run = std::make_shared<ImportRun>(ImportRun{.verb = verb});
  verb.Take("FILE", &run->file,
            "JSON Lines with one {\"bucket\",\"key\",\"value\"} per line, plus \"type\" for a "
            "hash, set, zset or list; CSV or JSON with --key-columns; a Redis RDB file; - for "
            "standard input; "
            "redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE] for a server or a whole Redis Cluster, "
            "rediss:// with TLS; or riak://HOST[:PORT][/BUCKET]")
      .Required();
  verb.Take("--bucket", &run->bucket, "Bucket for lines that name none [default]").Value("NAME");
  verb.Take("--into", &run->options.into,
            "Store all keys in this bucket, whichever bucket they name")
      .Value("NAME");
  const Option key_columns = verb.Take("--key-columns", &run->columns.key,
                                       "The file has a table's rows, as Cassandra dumps them, and "
                                       "these columns make the key")
                                 .List()
                                 .Value("NAMES");
  verb.Take("--sort-columns", &run->columns.sort,
            "These columns make the sort key; add :int, :time or :timeuuid to one that is no text")
      .List()
      .Value("NAMES")
      .Needs(key_columns);
  verb.Flag("--csv", &run->columns.is_csv,
            "The rows are CSV with a header, and not JSON objects [if FILE ends in .csv]")
      .Needs(key_columns);
  verb.Flag("--no-escapes", &run->columns.has_no_escapes,
            "A backslash in the CSV is an ordinary character, and no escape as cqlsh writes it")
      .Needs(key_columns);
  verb.Flag("--standalone", &run->standalone,
            "Store Redis database 0 for the standalone port (bucket redis:0), not for port 7379 "
            "(bucket redis)");
  AddQuorumOption(verb, "-n", "Replication factor [the bucket's n]", &run->options.quorum.n);
  AddQuorumOption(verb, "-w", "Replicas that must store a write [the bucket's w]",
                  &run->options.quorum.w);
  verb.Flag(
      "--blind", &run->options.blind,
      "Write without reading first: twice as fast, but creates siblings if keys already exist");
  verb.Flag("--dry-run", &run->options.dry_run,
            "Store nothing; count the keys that differ from the cluster");
  verb.Flag("--delete", &run->deletes,
            "With redis://, also delete keys that the source no longer has, in the databases that "
            "it uses or that the URL names");
  verb.Flag("--yes", &run->yes,
            "With --delete, do not ask for confirmation, and empty a named database even if the "
            "source has no keys in it");
  verb.Flag("--no-functions", &run->skips_functions, "Do not load the source's function libraries");
  verb.Take("--source-ca", &run->source_tls.authority,
            "With rediss://, the CA that signed the source's certificate [the system's CAs]")
      .Value("FILE");
  const Option certificate = verb.Take("--source-cert", &run->source_tls.certificate,
                                       "With rediss://, the client certificate for the source")
                                 .Value("FILE");
  verb.Take("--source-key", &run->source_tls.key,
            "The key of --source-cert [NAME.key beside it, or the same file]")
      .Value("FILE")
      .Needs(certificate);
  AddDirectFlag(verb, &run->direct);
  verb.Take("--window", &run->options.window, "Keys in flight at a time [128]")
      .Within(1, size_t{10'000})
      .Value("COUNT");
  verb.Take("--rate", &run->pace.rate, "Limit the import to this many keys a second")
      .Value("COUNT");
  verb.Take("--errors", &run->errors_file, "Write the lines that fail to this file").Value("FILE");
  verb.Take("--continue-from", &run->pace.continue_from, "Skip the lines before this one [1]")
      .Value("LINE");
  verb.Does([run](const GlobalOptions& global) { return ImportCommand(global, *run).Run(); });
}

}  // namespace eddy::tools
