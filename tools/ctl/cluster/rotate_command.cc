// cert rotate: the certificates of a folder made anew, by the same authority or, in three steps, by
// another one. Nodes and clients may read the folder meanwhile.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "tools/ctl/command.h"
#include "wire/tls/issue.h"

namespace eddy::tools {

namespace {

namespace fs = std::filesystem;

constexpr int kNextAuthorityDays = 3650;
constexpr const char* kAuthorityFile = "ca.crt";
constexpr const char* kAuthorityKeyFile = "ca.key";
// Of the authority that is trusted, and does not sign yet.
constexpr const char* kNextKeyFile = "ca-next.key";

std::string TextOfFile(const fs::path& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

// Files that are replaced together: all are written beside first, then those that they replace are
// kept in a folder of their own, and only then does each take its place. Whoever is interrupted
// does it again.
class ReplacedFiles {
 public:
  explicit ReplacedFiles(fs::path folder) : folder_(std::move(folder)) {}

  // With the owner and rights of the one before; `mode`: where there is none.
  void Put(const std::string& name, std::string text, mode_t mode) {
    files_.push_back({name, std::move(text), mode});
  }
  void Remove(const std::string& name) { removed_.push_back(name); }

  // The folder of what was there before.
  Result<std::string> Replace() {
    for (const File& file : files_) {
      if (Status ok = WriteBeside(file); !ok) {
        for (const File& each : files_) ::unlink(Beside(each.name).c_str());
        return std::unexpected(ok.error());
      }
    }
    auto kept = KeepOld();
    if (!kept) return kept;
    for (const File& file : files_) {
      if (::rename(Beside(file.name).c_str(), (folder_ / file.name).c_str()) != 0) {
        return Wrong(folder_ / file.name);
      }
    }
    for (const std::string& name : removed_) ::unlink((folder_ / name).c_str());
    return kept;
  }

 private:
  struct File {
    std::string name;
    std::string text;
    mode_t mode;
  };

  fs::path Beside(const std::string& name) const { return folder_ / (name + ".new"); }

  static std::unexpected<Error> Wrong(const fs::path& path) {
    return Fail(Code::kIo,
                fmt::format("{} cannot be written: {}", path.string(), std::strerror(errno)));
  }

  Status WriteBeside(const File& file) const {
    const fs::path path = Beside(file.name);
    ::unlink(path.c_str());
    struct stat before{};
    const bool there = ::stat((folder_ / file.name).c_str(), &before) == 0;
    const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return Wrong(path);
    const bool is_others = there && (before.st_uid != ::geteuid() || before.st_gid != ::getegid());
    const bool done =
        ::write(fd, file.text.data(), file.text.size()) == static_cast<ssize_t>(file.text.size()) &&
        (!is_others || ::fchown(fd, before.st_uid, before.st_gid) == 0) &&
        ::fchmod(fd, there ? before.st_mode & 07777 : file.mode) == 0 && ::fsync(fd) == 0;
    const int error = errno;
    ::close(fd);
    errno = error;
    return done ? Status() : Wrong(path);
  }

  Result<std::string> KeepOld() const {
    const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
    const std::string name = fmt::format("before-{:%Y%m%dT%H%M%SZ}", fmt::gmtime(now));
    fs::path kept = folder_ / name;
    for (int i = 2; ::mkdir(kept.c_str(), 0700) != 0; ++i) {
      if (errno != EEXIST) return Wrong(kept);
      kept = folder_ / fmt::format("{}-{}", name, i);
    }
    std::vector<std::string> names = removed_;
    for (const File& file : files_) names.push_back(file.name);
    for (const std::string& each : names) {
      if (::link((folder_ / each).c_str(), (kept / each).c_str()) != 0 && errno != ENOENT) {
        return Wrong(kept / each);
      }
    }
    return kept.string();
  }

  const fs::path folder_;
  std::vector<File> files_;
  std::vector<std::string> removed_;
};

struct RotateOptions {
  std::string folder = ".";
  std::string authority;  // the step towards another one; empty: none
  uint32_t days = 365;
};

struct Renewed {
  std::vector<std::string> names;
  std::vector<std::string> left_alone;  // and why
};

// Makes every certificate of the folder anew that one of these authorities has signed.
Result<Renewed> RenewAll(const RotateOptions& options, const tls::Issued& signer,
                         const std::vector<std::string>& authorities, ReplacedFiles* files) {
  Renewed renewed;
  std::vector<fs::path> paths;
  std::error_code failed;
  for (const fs::directory_entry& entry : fs::directory_iterator(options.folder, failed)) {
    const fs::path& path = entry.path();
    if (path.extension() == ".crt" && path.filename() != kAuthorityFile) paths.push_back(path);
  }
  std::ranges::sort(paths);
  for (const fs::path& path : paths) {
    const std::string name = path.stem().string();
    const auto subject = tls::SubjectOf(TextOfFile(path), authorities);
    if (!subject) {
      renewed.left_alone.push_back(fmt::format("{}.crt: {}", name, subject.error().text));
      continue;
    }
    const auto issued = tls::Issue(signer, *subject, static_cast<int>(options.days));
    if (!issued) return std::unexpected(issued.error());
    // The key first: whoever reads both in between finds that they do not belong together, and
    // reads them again.
    files->Put(name + ".key", issued->key, 0600);
    files->Put(name + ".crt", issued->certificate, 0644);
    renewed.names.push_back(name);
  }
  return renewed;
}

struct Step {
  Renewed renewed;
  std::string advice;
};

std::unexpected<Error> NotYet(std::string text) { return Fail(Code::kConflict, std::move(text)); }

Result<Step> TakeStep(const RotateOptions& options, ReplacedFiles* files) {
  const fs::path folder = options.folder;
  const std::vector<std::string> authorities =
      tls::SplitCertificates(TextOfFile(folder / kAuthorityFile));
  const std::string key = TextOfFile(folder / kAuthorityKeyFile);
  const std::string next_key = TextOfFile(folder / kNextKeyFile);
  if (authorities.empty() || key.empty()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("there is no CA in {}; pass the directory of ca.crt and ca.key with "
                            "--dir, or create a CA: eddyctl cert ca --dir {}",
                            options.folder, ShellQuoted(options.folder)));
  }
  const std::string again = fmt::format("--dir {}", ShellQuoted(options.folder));
  const std::string& current = authorities.front();
  if (options.authority.empty()) {
    auto renewed = RenewAll(options, {.certificate = current, .key = key}, authorities, files);
    if (!renewed) return std::unexpected(renewed.error());
    if (renewed->names.empty()) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("there is no certificate in {} that this CA signed; to issue one: "
                              "eddyctl cert node NAME {}",
                              options.folder, again));
    }
    return Step{*std::move(renewed),
                "Copy them over the old files; nodes reload them within five seconds."};
  }
  if (options.authority == "add") {
    if (authorities.size() > 1) {
      return NotYet(fmt::format(
          "a second CA was already added; continue with: eddyctl cert rotate --authority {} {}",
          next_key.empty() ? "drop" : "use", again));
    }
    const auto next = tls::NextAuthority(current, kNextAuthorityDays);
    if (!next) return std::unexpected(next.error());
    files->Put(kNextKeyFile, next->key, 0600);
    files->Put(kAuthorityFile, current + next->certificate, 0644);
    return Step{{},
                fmt::format("ca.crt now holds two CAs. Copy it to every node and client, then run: "
                            "eddyctl cert rotate --authority use {}",
                            again)};
  }
  if (authorities.size() != 2) {
    return NotYet(fmt::format(
        "there is no second CA in ca.crt; to add one: eddyctl cert rotate --authority add {}",
        again));
  }
  const std::string& second = authorities.back();
  if (options.authority == "use") {
    if (next_key.empty()) {
      return NotYet(
          fmt::format("the new CA already signs; when every node and client has its new files, "
                      "run: eddyctl cert rotate --authority drop {}",
                      again));
    }
    auto renewed = RenewAll(options, {.certificate = second, .key = next_key}, authorities, files);
    if (!renewed) return std::unexpected(renewed.error());
    files->Put(kAuthorityKeyFile, next_key, 0600);
    files->Put(kAuthorityFile, second + current, 0644);
    files->Remove(kNextKeyFile);
    return Step{*std::move(renewed),
                fmt::format("The new CA signed these certificates. Copy them to the nodes and "
                            "clients, then run: eddyctl cert rotate --authority drop {}",
                            again)};
  }
  if (!next_key.empty()) {
    return NotYet(
        fmt::format("nodes and clients still use certificates of the old CA; first run: eddyctl "
                    "cert rotate --authority use {}",
                    again));
  }
  files->Put(kAuthorityFile, current, 0644);
  return Step{{},
              "ca.crt now holds only the new CA. Copy it to every node and client; they then "
              "reject certificates of the old CA."};
}

ExitCode Rotate(const GlobalOptions& global, const RotateOptions& options) {
  const Output& output = global.output;
  ReplacedFiles files(options.folder);
  const auto step = TakeStep(options, &files);
  if (!step) return output.Fail(step.error());
  const auto kept = files.Replace();
  if (!kept) return output.Fail(kept.error());
  if (output.json()) {
    output.Json({{"renewed", step->renewed.names},
                 {"left_alone", step->renewed.left_alone},
                 {"before", *kept}});
    return ExitCode::kOk;
  }
  for (const std::string& name : step->renewed.names) {
    output.Line(
        fmt::format("{0}.crt and {0}.key: renewed, valid for {1} days", name, options.days));
  }
  for (const std::string& each : step->renewed.left_alone) {
    output.Note(fmt::format("skipped {}", each));
  }
  output.Note(fmt::format("The previous files are in {}.", *kept));
  output.Note(step->advice);
  return ExitCode::kOk;
}

}  // namespace

void AddRotateCommand(Verb cert) {
  const Verb verb = cert.Add("rotate", "Renew all certificates in a directory, or rotate the CA");
  const auto options = std::make_shared<RotateOptions>();
  verb.Take("--authority", &options->authority,
            "Step of a CA rotation: add (trust a new CA too), use (sign with it), drop (stop "
            "trusting the old CA)")
      .OneOf({"add", "use", "drop"})
      .Value("STEP");
  verb.Take("--days", &options->days, "Validity in days [365]").Within(1, 3650).Value("DAYS");
  verb.Take("--dir", &options->folder, "Directory of ca.crt, ca.key and the certificates [.]")
      .Value("DIR");
  verb.Does([options](const GlobalOptions& global) { return Rotate(global, *options); });
}

}  // namespace eddy::tools
