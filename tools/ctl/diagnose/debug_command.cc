// debug bundle: what somebody who helps needs to see, in one file.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/version.h"
#include "tools/backup/backup_place.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/command.h"
#include "tools/ctl/diagnose/bundle.h"
#include "tools/ctl/session.h"
#include "tools/run_program.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// Of the end of each log.
constexpr std::streamoff kLogBytesMax = 4 * 1024 * 1024;
constexpr size_t kLogsMax = 64;

constexpr const char* kAbout =
    "A snapshot of an Eddy cluster, written by eddyctl debug bundle.\n"
    "\n"
    "status.json, doctor.json   output of eddyctl status and eddyctl doctor\n"
    "nodes/NAME/*.json          each member's answers to admin calls; errors are in errors.json\n"
    "logs/                      the ends of the logs given with --log\n"
    "\n"
    "The bundle holds no stored values. Passwords, secrets, tokens and private keys are replaced\n"
    "with (removed). Host names, addresses and paths are included, and doctor.json may name a hot\n"
    "key: review the files before you share them.\n";

struct BundleOptions {
  std::string file;
  std::vector<std::string> logs;
};

// "2026-01-31T12-00-00Z"
std::string NameOfNow() {
  std::string text = FormatWallTime(WallTimeNow());
  text = text.substr(0, 19) + "Z";
  for (char& c : text) {
    if (c == ':') c = '-';
  }
  return "eddy-bundle-" + text + ".tar";
}

BundleFile JsonFile(std::string name, Json json) {
  RemoveSecrets(&json);
  return {std::move(name), json.dump(2, ' ', false, Json::error_handler_t::replace) + "\n"};
}

// What this eddyctl prints for a verb; the error where it has none.
Json AskSelf(const GlobalOptions& global, const char* verb) {
  std::vector<std::string> words = {"/proc/self/exe"};
  for (std::string& word : GlobalWords(global)) words.push_back(std::move(word));
  words.insert(words.end(), {verb, "--json", "--quiet"});
  const auto ended = RunToEnd(words, {.environment = {{"EDDY_PASSWORD", global.password}}});
  if (!ended) return {{"error", ended.error().text}};
  Json json = Json::parse(ended->out.substr(0, ended->out.find('\n')), nullptr, false);
  return json.is_discarded() ? Json{{"error", ended->out}} : json;
}

Result<BundleFile> EndOfLog(const std::string& path, size_t number) {
  std::ifstream file(path, std::ios::binary);
  file.seekg(0, std::ios::end);
  const std::streamoff size = file.tellg();
  if (!file || size < 0) {
    return Fail(Code::kIo,
                fmt::format("cannot read the log {}: check the path and its permissions", path));
  }
  file.seekg(std::max<std::streamoff>(0, size - kLogBytesMax));
  std::string bytes(static_cast<size_t>(std::min(size, kLogBytesMax)), '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  bytes.resize(static_cast<size_t>(file.gcount()));
  std::string name = path.substr(path.find_last_of('/') + 1);
  if (name.size() > 60) name.resize(60);
  return BundleFile{fmt::format("logs/{}-{}", number, name), WithoutSecrets(bytes)};
}

Status WriteNew(const std::string& path, const std::string& bytes) {
  // Nobody else's business, and nobody's file is overwritten.
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0) {
    return Fail(Code::kIo,
                fmt::format("cannot create {}: {}", path,
                            errno == EEXIST ? "the file already exists" : strerror(errno)));
  }
  size_t written = 0;
  while (written < bytes.size()) {
    const ssize_t count = write(file, bytes.data() + written, bytes.size() - written);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) break;
    written += static_cast<size_t>(count);
  }
  const bool good = close(file) == 0 && written == bytes.size();
  if (good) return {};
  unlink(path.c_str());
  return Fail(Code::kIo, fmt::format("cannot write {}: check the free disk space", path));
}

ExitCode Bundle(const GlobalOptions& global, const BundleOptions& options) {
  const Output& output = global.output;
  if (options.logs.size() > kLogsMax) {
    return output.Fail(
        {Code::kTooLarge, fmt::format("more than {} logs: make two bundles", kLogsMax)});
  }
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  std::vector<BundleFile> files = {{"README.txt", kAbout}};
  files.push_back(JsonFile("eddyctl.json", {{"version", FullVersion()},
                                            {"made_at", FormatWallTime(WallTimeNow())},
                                            {"asked", status->name}}));
  files.push_back(JsonFile("status.json", AskSelf(global, "status")));
  files.push_back(JsonFile("doctor.json", AskSelf(global, "doctor")));
  const std::vector<wire::MemberStatus> members = MembersByName(*status);
  std::vector<client::Address> addresses;
  for (const wire::MemberStatus& member : members) addresses.push_back(AddressOf(member));
  std::vector<Json> errors(members.size(), Json::object());
  for (const char* call : {"process.show", "config.show", "cluster.show", "cluster.ring",
                           "repair.status", "hints.show", "tasks.show", "fault.show"}) {
    auto answers = AskEachJson(global, addresses, call, Json::object());
    if (const auto refusal = RefusalAmong(answers)) return output.Fail(*refusal);
    for (size_t i = 0; i < members.size(); ++i) {
      if (answers[i]) {
        files.push_back(JsonFile(fmt::format("nodes/{}/{}.json", members[i].name, call),
                                 *std::move(answers[i])));
      } else {
        errors[i][call] = answers[i].error().text;
      }
    }
  }
  for (size_t i = 0; i < members.size(); ++i) {
    if (errors[i].contains("process.show")) {
      output.Aside(fmt::format("Warning: {0} did not answer; nodes/{0}/errors.json has the reason",
                               members[i].name));
    }
    files.push_back(
        JsonFile(fmt::format("nodes/{}/errors.json", members[i].name), std::move(errors[i])));
  }
  for (const std::string& log : options.logs) {
    auto end = EndOfLog(log, files.size());
    if (!end) return output.Fail(end.error());
    files.push_back(*std::move(end));
  }
  const std::string path = options.file.empty() ? NameOfNow() : options.file;
  const std::string tar = TarOf(files, WallTimeNow());
  if (const Status ok = WriteNew(path, tar); !ok) return output.Fail(ok.error());
  if (output.json()) {
    output.Json({{"file", path}, {"bytes", tar.size()}, {"files", files.size()}});
  } else {
    output.Line(fmt::format("{}: {} files, {}; its README.txt says what is in it", path,
                            files.size(), FormatBytes(tar.size())));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddDebugCommands(Verb app) {
  const Verb debug = app.Add("debug", "Collect diagnostics for a bug report");
  debug.Does([](const GlobalOptions& global) {
    return global.output.Fail({Code::kInvalidArgument, "missing subcommand: eddyctl debug bundle"});
  });
  const Verb bundle = debug.Add(
      "bundle", "Write every member's state and configuration to a tar file, without secrets");
  const auto options = std::make_shared<BundleOptions>();
  bundle.Take("--file", &options->file, "Output file [eddy-bundle-TIME.tar]").Value("FILE");
  bundle.Take("--log", &options->logs, "Also include the end of this log file; may be repeated")
      .Value("FILE");
  bundle.Does([options](const GlobalOptions& global) { return Bundle(global, *options); });
}

}  // namespace eddy::tools
