#include "tools/migrate/source_file.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <map>
#include <sstream>
#include <string_view>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "model/rdb/file.h"
#include "tools/migrate/url.h"

namespace eddy::tools {

namespace {

constexpr std::string_view kAofManifestExtension = ".manifest";
// Enough to recognise "*2\r\n", which begins a command, or "#TS:", which begins a timestamp.
constexpr size_t kAofMarkBytes = 4;

bool BeginsAofCommands(std::string_view begun) {
  return begun == "#TS:" ||
         (begun.size() == kAofMarkBytes && begun.starts_with('*') && begun.ends_with("\r\n"));
}

// No line of JSON is kept waiting for more bytes.
bool NeedsMoreToRecognise(std::string_view begun) {
  if (begun.starts_with('*') || begun.starts_with('#')) return begun.size() < kAofMarkBytes;
  return begun.size() < rdb::kMagicBytes && rdb::MayBeginFile(begun);
}

Result<SourceFile> OpenAndRecognise(const std::string& path, const Wait& wait) {
  const bool is_input = path == "-";
  SourceFile file{
      .fd = Descriptor(is_input ? dup(STDIN_FILENO) : open(path.c_str(), O_RDONLY | O_CLOEXEC))};
  if (file.fd.get() < 0) {
    return Fail(Code::kIo,
                fmt::format("cannot open {}: {}", WithoutPassword(path), std::strerror(errno)));
  }
  file.name = is_input ? "standard input" : path;
  while (NeedsMoreToRecognise(file.begun)) {
    if (wait != nullptr) {
      if (const Status ready = wait(file.fd.get(), POLLIN, {}); !ready) {
        return std::unexpected(ready.error());
      }
    }
    char byte = 0;
    const ssize_t count = read(file.fd.get(), &byte, 1);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) {
      return Fail(Code::kIo, fmt::format("cannot read {}: {}", path, std::strerror(errno)));
    }
    if (count == 0) break;
    file.begun += byte;
  }
  file.is_rdb = rdb::BeginsFile(file.begun);
  return file;
}

// `server_options` make a Redis server load the log.
std::unexpected<Error> RefuseAofCommands(const std::string& name, std::string_view server_options) {
  return Fail(Code::kUnsupported,
              fmt::format("nothing was stored: {} is an append-only log with commands that only "
                          "Redis can replay. Get an RDB file from the server with 'redis-cli --rdb "
                          "dump.rdb', and import that. If the server is stopped, start it first: "
                          "redis-server --bind 127.0.0.1 --save '' --appendonly yes {}",
                          name, server_options));
}

Result<std::filesystem::path> FindAofManifest(const std::string& directory) {
  std::vector<std::filesystem::path> found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().extension() == kAofManifestExtension) found.push_back(at->path());
  }
  if (error) return Fail(Code::kIo, fmt::format("cannot read {}: {}", directory, error.message()));
  if (found.size() == 1) return found.front();
  return Fail(Code::kIo,
              fmt::format("cannot read {}: it is a directory. Name a file in it, such as "
                          "dump.rdb, or an append-only directory or its manifest",
                          directory));
}

// Each line of a manifest is like "file appendonly.aof.1.base.rdb seq 1 type b". The type is b for
// the base, i for later commands, and h for a file that a rewrite has replaced.
Result<SourceFile> OpenAofBase(const std::string& name, const std::filesystem::path& manifest) {
  std::error_code error;
  const std::filesystem::path directory = std::filesystem::canonical(manifest, error).parent_path();
  std::ifstream lines(manifest);
  if (error || !lines) {
    return Fail(Code::kIo,
                fmt::format("cannot read {}: {}", manifest.string(), std::strerror(errno)));
  }
  std::string base;
  bool has_commands = false;
  bool lists_commands_file = false;
  for (std::string line; std::getline(lines, line);) {
    std::map<std::string, std::string> fields;
    std::istringstream words(line);
    for (std::string field, value; words >> field >> std::quoted(value);) fields[field] = value;
    const std::filesystem::path file = directory / fields["file"];
    if (fields["type"] == "b") base = file;
    if (fields["type"] != "i") continue;
    lists_commands_file = true;
    has_commands = std::filesystem::file_size(file, error) > 0 || has_commands;
    if (error) {
      return Fail(Code::kIo, fmt::format("cannot read {}, which the append-only manifest lists: {}",
                                         file.string(), error.message()));
    }
  }
  if (!base.empty() && lists_commands_file && !has_commands) {
    auto file = OpenAndRecognise(base, nullptr);
    if (file) file->is_whole_log = true;
    if (!file || file->is_rdb) return file;
  }
  return RefuseAofCommands(name, fmt::format("--dir {} --appenddirname {} --appendfilename {}",
                                             ShellQuoted(directory.parent_path().string()),
                                             ShellQuoted(directory.filename().string()),
                                             ShellQuoted(manifest.stem().string())));
}

}  // namespace

Result<SourceFile> OpenSourceFile(const std::string& path, const Wait& wait) {
  std::error_code ignored;  // opening reports it
  if (path != "-" && std::filesystem::is_directory(path, ignored)) {
    const auto manifest = FindAofManifest(path);
    if (!manifest) return std::unexpected(manifest.error());
    return OpenAofBase(path, *manifest);
  }
  auto file = OpenAndRecognise(path, wait);
  if (!file) return file;
  if (path.ends_with(kAofManifestExtension) && file->begun == "f") return OpenAofBase(path, path);
  if (BeginsAofCommands(file->begun)) {
    return RefuseAofCommands(file->name, "--dir ITS_DATA_DIRECTORY");
  }
  return file;
}

}  // namespace eddy::tools
