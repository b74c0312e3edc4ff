// eddyctl: the command line of Eddy. Here stand the options that every verb has and what is said to
// a command line that is wrong; the verbs are in the files named *_commands.cc.
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/nearest.h"
#include "base/text/text.h"
#include "base/text/text_decoder.h"
#include "base/version.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/command.h"
#include "tools/ctl/command_again.h"
#include "tools/migrate/url.h"
#include "tools/tables/table_commands.h"
#include "wire/hello.h"

namespace eddy::tools {
namespace {

constexpr const char* kVerbFooter = R"(
Every command also takes --node, --cluster, --timeout, --json and --quiet: see eddyctl help)";

constexpr const char* kFooter = R"(
Exit codes:
  0 success                     5 unknown: the write may or may not be stored
  1 local failure, such as I/O  6 the key has siblings; use --all
  2 invalid command line        7 partial result: import, export, restore
  3 key not found               8 a node is down or not ready
  4 unavailable, try again      9 refused: login, rights, wrong cluster, conflict
                               10 chaos: a guarantee was violated
                               11 chaos: too overloaded to judge availability
                              130 interrupted with Ctrl-C

For the options of one command: eddyctl help COMMAND)";

Status ReadPassword(const std::string& file, std::string* password) {
  std::ifstream lines(file);
  const bool is_empty = lines.peek() == std::ifstream::traits_type::eof();
  auto line = ReadFirstLine(&lines);
  if (!line) return Fail(line.error().code, fmt::format("{}: {}", Quoted(file), line.error().text));
  if (is_empty) {
    return Fail(Code::kInvalidArgument,
                fmt::format("cannot read {}, or it is empty", Quoted(file)));
  }
  *password = *std::move(line);
  return {};
}

// The entries of lists such as "n1, n2". CLI11's own lists take the next word if they are empty.
std::vector<std::string> SplitNodes(const std::vector<std::string>& lists) {
  constexpr std::string_view kBlanks = " \t\r\n";
  std::vector<std::string> nodes;
  for (const std::string& list : lists) {
    for (const auto entry : std::views::split(list, ',')) {
      std::string node(entry.begin(), entry.end());
      node.erase(node.find_last_not_of(kBlanks) + 1);
      if (!node.empty()) nodes.push_back(node.substr(node.find_first_not_of(kBlanks)));
    }
  }
  return nodes;
}

std::string WhyNoNodes(const std::string& list) {
  if (list.contains('@')) {
    return "expected HOST[:PORT] without a login; pass that with --user and --password-file";
  }
  return SplitNodes({list}).empty() ? "no node is named; expected HOST[:PORT]" : "";
}

void AddGlobalOptions(Verb program, GlobalOptions* options, bool* json, bool* quiet) {
  options->nodes = {"127.0.0.1"};
  program
      .Take("--node", &options->nodes,
            "Node to connect to; several (repeated, or separated by commas) are tried in turn")
      .Check(WhyNoNodes)
      .FromEnvironment("EDDY_NODE")
      .Value("HOST[:PORT] [127.0.0.1:7400] (env EDDY_NODE)");
  program
      .Take("--cluster", &options->cluster,
            "Expected cluster name; nodes of any other cluster are refused")
      .Value("NAME");
  program.Take("--user", &options->user, "User to log in as")
      .FromEnvironment("EDDY_USER")
      .Value("NAME (env EDDY_USER)");
  const auto files = std::make_shared<tls::Files>();
  const auto reload = [files](GlobalOptions* into) -> Status {
    auto context = tls::Context::Load(*files, tls::Trust::kServer);
    if (!context) return std::unexpected(context.error());
    into->tls = *std::move(context);
    return {};
  };
  const auto load = [options, reload] {
    if (!options->tls) options->credential_reloads.emplace_back(reload);
    return reload(options);
  };
  program
      .Read(
          "--ca",
          [options, files, load](const std::string& file) {
            options->credential_words.insert(options->credential_words.end(), {"--ca", file});
            files->authority = file == "system" ? std::string() : file;
            return load();
          },
          "Connect with TLS and trust this CA certificate; system: use the system's trust store")
      .FromEnvironment("EDDY_CA")
      .Value("FILE (env EDDY_CA)");
  program
      .Read(
          "--cert",
          [options, files, load](const std::string& file) {
            options->credential_words.insert(options->credential_words.end(), {"--cert", file});
            files->certificate = file;
            files->key = std::filesystem::path(file).replace_extension(".key");
            return load();
          },
          "Client certificate, with its key beside it: NAME.crt and NAME.key log in as NAME")
      .FromEnvironment("EDDY_CERT")
      .Value("FILE (env EDDY_CERT)");
  program
      .Read(
          "--tls-name",
          [options](const std::string& name) {
            options->credential_words.insert(options->credential_words.end(), {"--tls-name", name});
            options->tls_name = name;
            return Status();
          },
          "Name that the certificate of --node must have, if that is a tunnel or a port forward")
      .Value("HOST");
  program
      .Read(
          "--password-file",
          [options](const std::string& file) {
            options->credential_words.insert(options->credential_words.end(),
                                             {"--password-file", file});
            options->credential_reloads.emplace_back(
                [file](GlobalOptions* into) { return ReadPassword(file, &into->password); });
            return ReadPassword(file, &options->password);
          },
          "Read the password from the first line of this file instead of EDDY_PASSWORD")
      .Value("FILE");
  if (const char* const password = std::getenv("EDDY_PASSWORD")) options->password = password;
  AddDurationOption(program, "--timeout",
                    "Timeout of each request [5s; 750ms per node when several are asked]",
                    [options](std::chrono::milliseconds timeout) {
                      options->timeout = options->member_timeout = timeout;
                    });
  program.Flag("--json", json, "Print JSON, including errors");
  const auto read_form = [json](const std::string& form) -> Status {
    if (form != "table" && form != "json") {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} is neither table nor json", Quoted(form)));
    }
    *json = form == "json";
    return {};
  };
  program
      .Read("-o,--output", read_form,
            "Output format: table (the default) or json (the same as --json)")
      .Value("table|json");
  program.Flag("-q,--quiet", quiet, "Print only results and errors");
}

using Words = std::vector<std::string>;

std::string Joined(const Words& words) { return fmt::format("{}", fmt::join(words, " ")); }

// nullptr: there is no such verb.
const CommandTree* FindVerb(const CommandTree& program, const Words& verb) {
  const CommandTree* found = &program;
  for (const std::string& part : verb) {
    if (found != nullptr) found = found->Find(part);
  }
  return found;
}

Words NamesOf(const std::vector<CommandTree>& verbs) {
  Words names;
  for (const CommandTree& verb : verbs) names.push_back(verb.name);
  return names;
}

// Those that may stand behind the verb.
Words OptionsFor(const CommandTree& program, const Words& verb) {
  Words names;
  for (const CommandTree* level : {&program, FindVerb(program, verb)}) {
    for (const CommandOption& option : level->options) {
      for (const std::string& name : option.names) {
        if (name.starts_with("--")) names.push_back(name);
      }
    }
  }
  return names;
}

bool NeedsNoNode(std::string_view verb) {
  static constexpr std::string_view kVerbs[] = {
      "help",          "version",     "man",          "completion",   "inspect",
      "cert ca",       "cert node",   "cert client",  "config check", "config describe",
      "backup keygen", "backup list", "backup prune", "backup verify"};
  return std::ranges::count(kVerbs, verb) > 0;
}

Words VerbsThatAsk(const CommandTree& program) {
  Words verbs = NamesOf(program.parts);
  std::erase_if(verbs, NeedsNoNode);
  return verbs;
}

bool IsTyped(Verb program, std::string_view name) {
  return std::ranges::any_of(program.Given(), [&](const GivenOption& option) {
    return option.typed && option.name == name;
  });
}

std::string DidYouMean(const std::string& word, const std::vector<std::string>& known) {
  const std::optional<std::string> nearest = Nearest(word, known);
  return nearest ? fmt::format("; did you mean {}?", *nearest) : std::string();
}

// For a word that is no subcommand of `verb`: a synonym, the same name elsewhere, or a typo.
std::string SuggestCommand(const CommandTree& program, const Words& verb, const std::string& word) {
  static constexpr std::pair<std::string_view, std::string_view> kSynonyms[] = {
      {"set", "put"},    {"rm", "del"},      {"remove", "del"},  {"ls", "keys"},
      {"list", "keys"},  {"scan", "keys"},   {"info", "status"}, {"ping", "health"},
      {"rm", "drop"},    {"remove", "drop"}, {"delete", "drop"}, {"del", "drop"},
      {"ls", "list"},    {"show", "list"},   {"add", "create"},  {"add", "set"},
      {"create", "set"}, {"add", "join"},    {"remove", "leave"}};
  const CommandTree& group = *FindVerb(program, verb);
  const std::string path = verb.empty() ? "" : Joined(verb) + " ";
  for (const auto& [typed, meant] : kSynonyms) {
    if (word == typed && group.Find(std::string(meant)) != nullptr) {
      return fmt::format("; did you mean {}{}?", path, meant);
    }
  }
  if (program.Find(word) != nullptr) return fmt::format("; did you mean eddyctl {}?", word);
  if (const auto nearest = Nearest(word, NamesOf(group.parts))) {
    return fmt::format("; did you mean {}{}?", path, *nearest);
  }
  for (const CommandTree& other : program.parts) {
    if (verb.empty() && other.Find(word) != nullptr) {
      return fmt::format("; did you mean {} {}?", other.name, word);
    }
  }
  return {};
}

bool StandsBehindDashes(std::span<char* const> words, std::string_view word) {
  bool behind = false;
  for (const char* each : words) {
    if (behind && word == each) return true;
    behind = behind || std::string_view(each) == "--";
  }
  return false;
}

// What is wrong with the first word that no option and no verb took.
std::string ExplainExtra(const CommandTree& program, const CommandLine::Reading& read,
                         std::span<char* const> words) {
  const std::string& word = read.extras.front();
  if (word.size() > 1 && word.starts_with('-')) {
    // Other clients take a password as -aPASSWORD or -pPASSWORD.
    const bool may_hold_password = word.starts_with("-a") || word.starts_with("-p");
    const std::string name = word.substr(0, may_hold_password ? 2 : word.find('='));
    if (StandsBehindDashes(words, word)) {
      return fmt::format("{} comes after --, so it is not read as an option: put it before the --",
                         Quoted(name));
    }
    return fmt::format("unknown option {}{}{}", Quoted(name),
                       DidYouMean(name, OptionsFor(program, read.verb)),
                       name.starts_with("--") ? "" : " (a value that begins with - goes after --)");
  }
  if (!FindVerb(program, read.verb)->parts.empty()) {
    Words typed = read.verb;
    typed.push_back(WithoutPassword(word));
    return fmt::format("unknown command {}{}", Quoted(Joined(typed)),
                       SuggestCommand(program, read.verb, word));
  }
  return fmt::format("unexpected argument {} for {}: put quotes around a value with spaces",
                     Quoted(WithoutPassword(word)), Joined(read.verb));
}

// The option parser repeats words of the command line in its messages.
std::string HidePasswords(std::string message, std::span<char* const> words) {
  for (const std::string_view word : words) {
    const std::string_view value = word.starts_with("--") ? word.substr(word.find('=') + 1) : word;
    const size_t at = message.find(value);
    if (at != std::string::npos) message.replace(at, value.size(), WithoutPassword(value));
  }
  return message;
}

ExitCode UsageError(const Output& output, const Words& verb, const std::string& text) {
  return output.Fail(ExitCode::kUsage, CodeName(Code::kInvalidArgument), text,
                     {fmt::format("See: eddyctl help{}{}", verb.empty() ? "" : " ", Joined(verb))});
}

ExitCode ShowHelp(const CommandLine& line, const Words& verb, const Output& output) {
  const CommandTree program = line.program().Tree();
  if (FindVerb(program, verb) == nullptr) {
    const std::string name = Joined(verb);
    return UsageError(output, {},
                      fmt::format("unknown command {}{}", Quoted(name),
                                  DidYouMean(name, NamesOf(program.parts))));
  }
  output.Page(line.Help(verb));
  return ExitCode::kOk;
}

ExitCode ShowVersion(const Output& output) {
  if (output.json()) {
    output.Json({{"version", Version()},
                 {"commit", Commit()},
                 {"protocol", wire::kProtocolVersion},
                 {"protocol_oldest", wire::kProtocolVersionOldest}});
  } else {
    output.Line(
        fmt::format("eddyctl {} (native protocol {})", FullVersion(), wire::kProtocolVersion));
  }
  return ExitCode::kOk;
}

bool AsksForJson(std::span<char* const> words) {
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    const bool form = i > 0 && (std::string_view(words[i - 1]) == "-o" ||
                                std::string_view(words[i - 1]) == "--output");
    if (word == "--json" || word == "-ojson" || word == "--output=json" ||
        (form && word == "json")) {
      return true;
    }
  }
  return false;
}

void AddVerbs(CommandLine* line) {
  const Verb program = line->program();
  AddKeyCommands(program);
  AddTransactionCommand(program);
  AddKeysCommand(program);
  AddRangeCommands(program);
  AddIndexCommands(program);
  AddWatchCommand(program);
  AddClusterCommands(program);
  AddRingCommand(program);
  AddMemberCommands(program);
  AddChangeCommands(program);
  AddRegionCommands(program);
  AddTransfersCommand(program);
  AddDoctorCommand(program);
  AddTopCommand(program);
  AddSlowCommand(program);
  AddTraceCommand(program);
  AddBucketCommands(program);
  AddTableCommands(program);
  AddLeaderCommands(program);
  AddUpgradeCommands(program);
  AddSettingsCommands(program);
  AddHistoryCommand(program);
  AddUserCommands(program);
  AddCertCommands(program);
  AddConfigCommands(program);
  AddRepairCommands(program);
  AddCompactCommands(program);
  AddHintCommands(program);
  AddWaitCommand(program);
  AddTaskCommands(program);
  AddExplainCommand(program);
  AddSiblingsCommand(program);
  AddImportCommand(program);
  AddExportCommand(program);
  AddBackupCommands(program);
  AddInspectCommand(program);
  AddBenchCommand(program);
  AddChaosCommand(program);
  AddFaultCommands(program);
  AddDebugCommands(program);
  AddDemoCommand(program);
  AddShellCommands(program, kFooter);
  program.Add("version", "Print the version").Does([](const GlobalOptions& global) {
    return ShowVersion(global.output);
  });
  const Verb help = program.Add("help", "Show help for a command");
  const auto verb = std::make_shared<Words>();
  help.Take("COMMAND", verb.get(), "Command to show help for; without one, list all commands");
  help.Does(
      [line, verb](const GlobalOptions& global) { return ShowHelp(*line, *verb, global.output); });
}

std::vector<CommandGroup> HelpGroups() {
  return {{"Common commands",
           {"status", "get", "put", "del", "keys", "explain", "ring", "top", "doctor", "demo"}},
          {"Data commands",
           {"bucket", "rows", "find", "command", "siblings", "watch", "txn", "table", "import",
            "export", "backup"}},
          {"Cluster commands",
           {"members", "cluster", "transfers", "region", "leader", "upgrade", "wait"}},
          {"Repair and maintenance commands", {"hints", "repair", "index", "compact", "tasks"}},
          {"Diagnostic commands",
           {"health", "trace", "slow", "history", "log-level", "inspect", "debug"}},
          {"Configuration and security commands", {"config", "settings", "user", "cert"}},
          {"Test commands", {"bench", "faults", "chaos"}}};
}

ExitCode Main(int argc, char** argv) {
  CommandLine line(
      "eddyctl", "Reads and writes keys in an Eddy cluster, and administers the cluster.", kFooter);
  GlobalOptions options;
  // What looks at all members answers within a second.
  options.member_timeout = std::chrono::milliseconds(750);
  bool json = false;
  bool quiet = false;
  bool version = false;
  AddGlobalOptions(line.program(), &options, &json, &quiet);
  line.program().Flag("--version", &version, "Print the version and exit");
  AddVerbs(&line);
  line.SetGroups(HelpGroups());

  const CommandLine::Reading read = line.Read(argc, argv, kVerbFooter);
  const Output& output = options.output;
  if (read.asks_for_help) return ShowHelp(line, read.verb, output);
  // Where reading ended early the flag was not seen, and yet the error is to be in the form that
  // was asked for.
  const std::span words(argv, static_cast<size_t>(argc));
  options.output.SetJson(json || AsksForJson(words));
  options.output.SetQuiet(quiet);
  const CommandTree program = line.program().Tree();
  options.output.SetAdvice(ClusterOptionsOf(line.program()), VerbsThatAsk(program));
  if (!read.extras.empty()) {
    return UsageError(output, read.verb, ExplainExtra(program, read, words));
  }
  if (!read.wrong.empty()) return UsageError(output, read.verb, HidePasswords(read.wrong, words));
  if (version && !read.verb.empty() && read.verb.front() != "version") {
    return UsageError(output, read.verb,
                      "nothing was done: --version prints the version, and takes no command");
  }
  if (version) return ShowVersion(output);
  if (read.verb.empty()) {
    return UsageError(output, {}, "no command given: try eddyctl status");
  }
  options.nodes = SplitNodes(options.nodes);
  const bool needs_node = !NeedsNoNode(Joined(read.verb));
  if (!read.variable_error.empty()) {
    if (needs_node) return UsageError(output, read.verb, read.variable_error);
    output.Note("Warning: no node will be contacted, because of " + read.variable_error);
    options.nodes.clear();
  }
  if (needs_node && !options.user.empty() && IsTyped(line.program(), "--cert") &&
      !IsTyped(line.program(), "--user")) {
    output.Note(
        fmt::format("Logging in as {} (EDDY_USER). To use the certificate's user, add --user ''.",
                    Quoted(options.user)));
  }
  try {
    return output.Finish(line.Run(options));
  } catch (const nlohmann::json::exception&) {
    // A node's reply lacks a member, or has one of another type.
    return output.Finish(output.Fail(kUnreadable));
  }
}

}  // namespace
}  // namespace eddy::tools

int main(int argc, char** argv) {
  // A reader that leaves shows as an error of writing, which says more than a signal.
  std::signal(SIGPIPE, SIG_IGN);
  // Backups, exports and rejected records hold values, and other files hold secrets.
  umask(S_IRWXG | S_IRWXO);
  return static_cast<int>(eddy::tools::Main(argc, argv));
}
