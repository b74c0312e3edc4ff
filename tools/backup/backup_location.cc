#include "tools/backup/backup_location.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <optional>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/backup/catalog/bucket_sources.h"
#include "tools/backup/folder_place.h"
#include "tools/backup/repository.h"
#include "tools/backup/repository_place.h"
#include "tools/backup/store/directory_store.h"
#include "tools/backup/store/s3_store.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/interrupt.h"
#include "tools/migrate/url.h"

namespace eddy::tools {

namespace {

constexpr size_t kKeyFileBytesMax = 4096;

std::string VariableOrEmpty(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// Includes mistyped URLs such as s3:/bucket, which must not become a local directory either.
bool LooksLikeUrl(std::string_view path) {
  const std::string_view first = path.substr(0, path.find('/'));
  return first.ends_with(':') || LowerCase(first).starts_with("s3:");
}

Result<BackupKey> ReadBackupKey(const std::string& path) {
  const auto text = ReadWholeFile(path, kKeyFileBytesMax);
  if (!text && text.error().code != Code::kCorruption) {
    return Fail(text.error().code, "cannot read the key: " + text.error().text);
  }
  auto key = BackupKey::Parse(text.value_or(""));
  if (key) return key;
  return Fail(Code::kInvalidArgument,
              fmt::format("{} is not a key file, because {}: create one with eddyctl backup keygen",
                          path, key.error().text));
}

// Removes "/manifests/ID" from the end of a path, and returns ID; or nothing, if it is not there.
std::string TakeBackupId(std::string* path) {
  std::string id = std::filesystem::path(*path).filename();
  const std::string suffix = fmt::format("/{}{}", kManifestsFolder, id);
  std::error_code ignored;
  if (!IsBackupId(id) || !path->ends_with(suffix) ||
      std::filesystem::is_directory(*path, ignored)) {
    return {};
  }
  path->resize(path->size() - suffix.size());
  return id;
}

Result<std::unique_ptr<BackupPlace>> OpenS3Place(const BackupLocation& location,
                                                 const std::string& url,
                                                 RepositoryOptions options) {
  if (!WordIs(SchemeOf(url), "s3")) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is neither a directory nor an S3 URL: write a path such as "
                            "/backups, or s3://BUCKET/PREFIX with --s3-endpoint for a server other "
                            "than Amazon's",
                            Quoted(WithoutPassword(url))));
  }
  auto config = MakeS3Config(url, location.s3_endpoint, VariableOrEmpty, location.s3_profile);
  if (!config) return std::unexpected(config.error());
  if (location.memory->ShouldWarn()) config->PrintWarnings();
  config->stall_timeout = location.s3_timeout;
  config->reads_deleted = location.s3_deleted || location.s3_as_of;
  if (location.s3_as_of) config->as_of = WallTime(std::chrono::seconds(*location.s3_as_of));
  std::string sse = location.s3_sse;
  if (const std::string& key = location.s3_sse_kms_key_id; !key.empty()) {
    if (sse == "AES256" || std::ranges::any_of(key, [](char c) { return c <= ' '; })) {
      return Fail(
          Code::kInvalidArgument,
          "--s3-sse-kms-key-id takes the id, alias or ARN of a key, and needs --s3-sse aws:kms");
    }
    if (sse.empty()) sse = "aws:kms";
    config->upload_headers["x-amz-server-side-encryption-aws-kms-key-id"] = key;
  }
  if (!sse.empty()) config->upload_headers["x-amz-server-side-encryption"] = sse;
  return OpenRepositoryPlace(OpenS3Store(std::move(*config), Interrupted), std::move(options));
}

Result<std::unique_ptr<BackupPlace>> OpenLocalPlace(const std::string& directory,
                                                    RepositoryOptions options) {
  const auto manifests = Repository(OpenDirectoryStore(directory), std::nullopt).ListManifests();
  const bool is_repository = manifests && !manifests->empty();
  if (!is_repository && !options.key) return OpenFolderPlace(directory, options.memory);
  const auto plain = ListBackups(directory);
  if (!is_repository && plain && !(plain->backups.empty() && plain->partials.empty())) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the backups in {} are not encrypted: omit --key-file, or keep "
                            "encrypted backups in another directory",
                            directory));
  }
  return OpenRepositoryPlace(OpenDirectoryStore(directory), std::move(options));
}

}  // namespace

std::string BackupLocation::Words() const {
  std::string words = ShellQuoted(path);
  if (!s3_endpoint.empty()) words += " --s3-endpoint " + ShellQuoted(s3_endpoint);
  if (!key_file.empty()) words += " --key-file " + ShellQuoted(key_file);
  if (!s3_profile.empty()) words += " --s3-profile " + ShellQuoted(s3_profile);
  if (s3_as_of) words += " --s3-as-of " + FormatUnixSecond(*s3_as_of);
  if (s3_deleted) words += " --s3-deleted";
  return words;
}

std::string BackupLocation::WorkDirectory() const {
  const std::string chosen = work_directory.empty() ? VariableOrEmpty("TMPDIR") : work_directory;
  return chosen.empty() ? "/var/tmp" : chosen;
}

void AddLocationOptions(Verb verb, const std::string& about, BackupLocation* location) {
  // An unset shell variable must not turn encryption off or send a backup to Amazon.
  const auto not_empty = [](const std::string& value) {
    return std::string(value.empty() ? "the value is empty" : "");
  };
  verb.Take("DIR", &location->path, about).Required().Check(not_empty);
  verb.Take("--key-file", &location->key_file,
            "Key that the backups are encrypted with; see backup keygen")
      .Value("FILE")
      .Check(not_empty);
  verb.Take("--s3-endpoint", &location->s3_endpoint,
            "S3 server [$AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL, the profile's, or Amazon's]")
      .Value("URL")
      .Check(not_empty);
  verb.Take("--s3-profile", &location->s3_profile,
            "Profile in ~/.aws [the credentials in the AWS_* variables, $AWS_PROFILE, or default]")
      .Value("NAME")
      .Check(not_empty);
  verb.Read(
          "--s3-timeout",
          [location](const std::string& text) -> Status {
            const auto duration = ParseDuration(text);
            if (!duration) return std::unexpected(duration.error());
            location->s3_timeout =
                std::clamp<std::chrono::seconds>(std::chrono::ceil<std::chrono::seconds>(*duration),
                                                 std::chrono::seconds(1), std::chrono::hours(24));
            return {};
          },
          "Abandon an S3 request that stalls for this long [30s]")
      .Value("TIME");
}

void AddUploadOptions(Verb verb, BackupLocation* location) {
  verb.Take("--s3-sse", &location->s3_sse,
            "Ask S3 for server-side encryption of new objects: AES256, aws:kms or aws:kms:dsse")
      .OneOf({"AES256", "aws:kms", "aws:kms:dsse"})
      .Value("KIND");
  verb.Take("--s3-sse-kms-key-id", &location->s3_sse_kms_key_id,
            "KMS key for that; implies aws:kms")
      .Value("KEY");
}

void AddDeletedObjectsOption(Verb verb, BackupLocation* location) {
  const auto read_time = [location](const std::string& text) -> Status {
    const auto second = ParseTypedTime(text, WallTimeNow());
    if (!second) return std::unexpected(second.error());
    location->s3_as_of = *second;
    return {};
  };
  verb.Read("--s3-as-of", read_time,
            "Use the versions that S3's objects had at this time, before they were overwritten")
      .Value("TIME");
  verb.Flag("--s3-deleted", &location->s3_deleted,
            "Also use deleted objects that S3's Object Lock or versioning has kept");
}

void AddWorkDirectoryOption(Verb verb, BackupLocation* location) {
  verb.Take("--work-dir", &location->work_directory,
            "Directory for temporary files, such as the copy of an S3 or encrypted backup [$TMPDIR "
            "or /var/tmp]")
      .Value("DIR");
}

Result<std::unique_ptr<BackupPlace>> OpenBackupPlace(const BackupLocation& location) {
  RepositoryOptions options{.key = std::nullopt,
                            .work_directory = location.WorkDirectory(),
                            .now = WallTimeNow,
                            .lease_holder = location.lease_holder,
                            .memory = location.memory,
                            .download = location.download};
  if (!location.key_file.empty()) {
    auto key = ReadBackupKey(location.key_file);
    if (!key) return std::unexpected(key.error());
    options.key = std::move(*key);
  }
  std::string path = location.path;
  options.only_id = TakeBackupId(&path);
  if (LooksLikeUrl(path)) return OpenS3Place(location, path, std::move(options));
  if (!location.s3_endpoint.empty() || !location.s3_sse.empty() ||
      !location.s3_sse_kms_key_id.empty()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("--s3-endpoint and --s3-sse need a URL, but {} is a local path: write "
                            "s3://BUCKET/PREFIX",
                            Quoted(path)));
  }
  return OpenLocalPlace(path, std::move(options));
}

Result<FoundBackup> ChooseBackup(const BackupLocation& location, const BackupList& list,
                                 const std::string& id) {
  const auto none = [&](const std::string& what) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("there is no {} in {}{}: eddyctl backup list {} shows what there is", what,
                    location.path, list.partials.empty() ? "" : " except an interrupted one",
                    location.Words()));
  };
  if (!list.hint.empty()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("there is no backup in {}: {}", location.path, list.hint));
  }
  if (list.backups.empty()) return none("backup");
  auto found = std::prev(list.backups.end());
  if (!id.empty()) {
    found = std::ranges::find_if(list.backups, [&](const FoundBackup& backup) {
      return std::filesystem::path(backup.path).filename() == id ||
             (backup.manifest && backup.manifest->id == id);
    });
    if (found == list.backups.end()) return none(fmt::format("backup {}", id));
  }
  if (found->manifest) return *found;
  Error error = found->manifest.error();
  const auto before = BackupsBefore(list.backups, *found);
  const auto readable =
      std::find_if(list.backups.rbegin(), list.backups.rend(),
                   [](const FoundBackup& each) { return each.manifest.has_value(); });
  if (id.empty() && readable != list.backups.rend()) {
    error.text = fmt::format(
        "the newest backup cannot be read: {}. To use the last readable one, pass --backup {}",
        error.text, (before.empty() ? *readable : *before.front()).manifest->id);
  }
  return std::unexpected(error);
}

}  // namespace eddy::tools
