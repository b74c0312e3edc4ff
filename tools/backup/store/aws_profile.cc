#include "tools/backup/store/aws_profile.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <set>
#include <sstream>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "base/text/text_decoder.h"
#include "tools/ctl/shell.h"

namespace eddy::tools {

namespace {

constexpr const char* kAwsNameCharacters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";

// Those that eddyctl obeys, and those that only shape the output of AWS's CLI.
constexpr auto kKnownAwsSettings =
    std::to_array<std::string_view>({"aws_access_key_id",
                                     "aws_account_id",
                                     "aws_secret_access_key",
                                     "aws_security_token",
                                     "aws_session_token",
                                     "ca_bundle",
                                     "credential_process",
                                     "credential_source",
                                     "duration_seconds",
                                     "endpoint_url",
                                     "external_id",
                                     "ignore_configured_endpoint_urls",
                                     "max_attempts",
                                     "output",
                                     "region",
                                     "role_arn",
                                     "role_session_name",
                                     "s3.addressing_style",
                                     "s3.use_dualstack_endpoint",
                                     "services",
                                     "source_profile",
                                     "use_dualstack_endpoint",
                                     "use_fips_endpoint",
                                     "web_identity_token_file"});

// Those that change how AWS's tools log in, or send requests to S3.
constexpr auto kIgnoredAwsVariables = std::to_array<const char*>(
    {"AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
     "AWS_CREDENTIAL_FILE", "AWS_DEFAULTS_MODE", "AWS_EC2_METADATA_SERVICE_ENDPOINT",
     "AWS_REQUEST_CHECKSUM_CALCULATION", "AWS_RESPONSE_CHECKSUM_VALIDATION", "AWS_RETRY_MODE",
     "AWS_S3_USE_ARN_REGION", "AWS_S3_US_EAST_1_REGIONAL_ENDPOINT", "AWS_STS_REGIONAL_ENDPOINTS",
     "BOTO_CONFIG"});

// Kubernetes on Amazon sets this for every pod with a role, and it is what eddyctl does.
bool AsksForOurBehaviour(std::string_view value) { return value == "regional"; }

std::string NoVariable(const char* /*name*/) { return {}; }

std::string TrimIniText(std::string_view text, const char* blanks = " \t") {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(blanks)));
  return std::string(text.substr(0, text.find_last_not_of(blanks) + 1));
}

std::string AwsFilePath(const EnvironmentLookup& environment, const char* variable,
                        const char* usual) {
  std::string path = environment(variable);
  if (path.empty()) path = usual;
  for (size_t at = path.find('$'); at != std::string::npos; at = path.find('$', at + 1)) {
    const size_t braces = path.compare(at, 2, "${") == 0 ? 1 : 0;
    const size_t begin = at + 1 + braces;
    const size_t end = std::min(path.size(), path.find_first_not_of(kAwsNameCharacters, begin));
    const std::string value = environment(path.substr(begin, end - begin).c_str());
    if (value.empty()) continue;
    path.replace(at, end + braces - at, value);
    at += value.size() - 1;
  }
  if (!path.starts_with("~/")) return path;
  const std::string home = environment("HOME");
  return home.empty() ? "" : home + path.substr(1);
}

std::string AwsSectionName(const std::string& title, bool is_config) {
  if (title == "DEFAULT") return title;
  if (!is_config || title == "default") return "profile " + title;
  const size_t blank = std::min(title.size(), title.find_first_of(" \t"));
  return title.substr(0, blank) + " " + TrimIniText(title.substr(blank), " \t\"'");
}

// As UTF-8 with line feeds, however an editor has saved it.
Result<std::string> AwsFileText(const std::string& path, const std::ifstream& file) {
  std::ostringstream bytes;
  bytes << file.rdbuf();
  std::string text;
  if (const Status decoded = TextDecoder().Add(bytes.view(), /*last=*/true, &text); !decoded) {
    return Fail(Code::kInvalidArgument, fmt::format("{}: {}", path, decoded.error().text));
  }
  std::ranges::replace(text, '\r', '\n');
  return text;
}

// Without a comment behind it, and without quotes. A command keeps both for its own parsing.
std::string AwsSettingValue(const std::string& setting, std::string value) {
  if (setting == "credential_process") return TrimIniText(value);
  for (const char* const comment : {" #", " ;", "\t#", "\t;"}) {
    value.resize(std::min(value.size(), value.find(comment)));
  }
  return TrimIniText(value, " \t\"'");
}

using AwsSections = std::map<std::string, std::map<std::string, std::string>>;

bool BeginsAwsSetting(const std::string& line) {
  const size_t equals = line.find('=');
  return equals != std::string::npos &&
         TrimIniText(line.substr(0, equals)).find_first_not_of(kAwsNameCharacters) ==
             std::string::npos;
}

AwsSections ParseAwsSections(const std::string& text, bool is_config) {
  AwsSections sections;
  std::map<std::string, std::string> titles;  // by section
  std::istringstream file(text);
  std::string section;
  std::string outer;  // the last setting, to which the lines with more indentation belong
  size_t outer_indent = 0;
  for (std::string raw; std::getline(file, raw);) {
    const std::string line = TrimIniText(raw);
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    if (line.starts_with('[')) {
      const std::string title = TrimIniText(line.substr(1, line.find(']') - 1));
      section = AwsSectionName(title, is_config);
      // Of [default] and [profile default], only the later one counts.
      if (std::exchange(titles[section], title) != title) sections[section].clear();
      outer.clear();
      continue;
    }
    auto& settings = sections[section];
    const size_t indent = raw.find_first_not_of(" \t");
    const bool is_inner = !outer.empty() && indent > outer_indent;
    if (is_inner && outer == "credential_process" && !BeginsAwsSetting(line)) {
      settings[outer] += " " + line;
      continue;
    }
    const size_t equals = line.find_first_of("=:");
    if (equals == std::string::npos) continue;
    const std::string setting = LowerCase(TrimIniText(line.substr(0, equals)));
    const std::string value = AwsSettingValue(setting, line.substr(equals + 1));
    if (is_inner && settings[outer].empty()) {
      settings[fmt::format("{}.{}", outer, setting)] = value;
      continue;
    }
    settings[setting] = value;
    outer = setting;
    outer_indent = indent;
  }
  const auto shared = sections["DEFAULT"];
  for (auto& [name, settings] : sections) settings.insert(shared.begin(), shared.end());
  return sections;
}

Result<AwsLogin> LoginByProcess(const std::string& profile, const std::string& command) {
  auto words = SplitWords(command);
  if (!words || words->empty()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the credential_process of the AWS profile {} is not a command: check "
                            "its quotes and backslashes",
                            Quoted(profile)));
  }
  return AwsLogin{.process = *std::move(words)};
}

// `source` says where they are, for an error.
Result<AwsLogin> LoginByKeys(AwsCredentials keys, const std::string& source) {
  if (keys.secret_key.empty()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} has an access key without a secret: set AWS_SECRET_ACCESS_KEY or "
                            "aws_secret_access_key beside it",
                            source));
  }
  if (const Status ok = keys.Check(); !ok) return std::unexpected(ok.error());
  return AwsLogin{.keys = std::move(keys)};
}

std::string FirstNotEmpty(std::string first, std::string second) {
  return first.empty() ? std::move(second) : std::move(first);
}

Result<AwsLogin> LoginByVariables(const EnvironmentLookup& environment) {
  return LoginByKeys(
      {environment("AWS_ACCESS_KEY_ID"), environment("AWS_SECRET_ACCESS_KEY"),
       FirstNotEmpty(environment("AWS_SECURITY_TOKEN"), environment("AWS_SESSION_TOKEN"))},
      "the environment");
}

std::unexpected<Error> UnsupportedInProfile(const std::string& setting,
                                            const std::string& profile) {
  return Fail(
      Code::kInvalidArgument,
      fmt::format("eddyctl does not support {0} in the AWS profile {1}: use another profile "
                  "with 'credential_process = aws configure export-credentials --profile {1}'",
                  setting, profile));
}

// AWS's tools pass over a duration that is not a number.
std::string DurationOrNothing(const std::string& text) {
  return text.find_first_not_of("0123456789") == std::string::npos ? text : "";
}

}  // namespace

Status AwsCredentials::Check() const {
  if (access_key.empty() || secret_key.empty())
    return Fail(Code::kInvalidArgument, "the access key or its secret is missing");
  if (std::ranges::all_of(access_key + session_token, [](char c) { return c > ' ' && c <= '~'; }))
    return {};
  return Fail(Code::kInvalidArgument,
              "AWS_ACCESS_KEY_ID or AWS_SESSION_TOKEN contains a space, a line break or a "
              "character that is not ASCII: remove it");
}

Result<AwsProfile::File> AwsProfile::ReadFile(const EnvironmentLookup& environment,
                                              bool is_config) {
  const char* const variable = is_config ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE";
  const char* const usual = is_config ? "~/.aws/config" : "~/.aws/credentials";
  File file{.path = AwsFilePath(environment, variable, usual)};
  if (file.path.empty()) return File{.path = usual, .problem = "HOME is not set"};
  const std::ifstream stream(file.path);
  if (!stream) {
    const int error = errno;
    file.problem = std::strerror(error);
    file.is_missed = !environment(variable).empty();
    return file;
  }
  const auto text = AwsFileText(file.path, stream);
  if (!text) return std::unexpected(text.error());
  file.sections = ParseAwsSections(*text, is_config);
  return file;
}

Result<AwsProfile> AwsProfile::Load(const std::string& name, const EnvironmentLookup& environment) {
  AwsProfile profile;
  profile.is_explicit_ = !name.empty();
  profile.name_ = FirstNotEmpty(FirstNotEmpty(name, environment("AWS_DEFAULT_PROFILE")),
                                FirstNotEmpty(environment("AWS_PROFILE"), "default"));
  for (const bool is_config : {true, false}) {
    auto file = ReadFile(environment, is_config);
    if (!file) return std::unexpected(file.error());
    (is_config ? profile.config_ : profile.credentials_) = *std::move(file);
  }
  const bool is_needed = profile.is_explicit_ ||
                         (profile.name_ != "default" && environment("AWS_ACCESS_KEY_ID").empty());
  if (!is_needed || profile.Has(profile.name_)) return profile;
  return Fail(Code::kInvalidArgument,
              fmt::format("there is no AWS profile {} in {}: check the name, and that this user "
                          "can read the files",
                          Quoted(profile.name_), profile.SayFiles()));
}

std::string AwsProfile::File::In(const std::string& section, const std::string& setting) const {
  const auto found = sections.find(section);
  return found != sections.end() && found->second.contains(setting) ? found->second.at(setting)
                                                                    : "";
}

std::string AwsProfile::In(const std::string& section, const std::string& setting) const {
  return FirstNotEmpty(credentials_.In(section, setting), config_.In(section, setting));
}

bool AwsProfile::Has(const std::string& profile) const {
  return config_.sections.contains("profile " + profile) ||
         credentials_.sections.contains("profile " + profile);
}

std::string AwsProfile::SayFiles() const {
  const auto say = [](const File& file) {
    return fmt::format("'{}'{}", file.path, file.problem.empty() ? "" : " (" + file.problem + ")");
  };
  return say(config_) + " or " + say(credentials_);
}

std::string AwsProfile::EndpointOf(const std::string& service) const {
  const std::string own = In("services " + Get("services"), service + ".endpoint_url");
  return own.empty() ? Get("endpoint_url") : own;
}

Result<AwsLogin> AwsProfile::Login(const EnvironmentLookup& environment) const {
  if (!is_explicit_ && !environment("AWS_ACCESS_KEY_ID").empty())
    return LoginByVariables(environment);
  if (TakesRoleFromSource(name_)) return RoleLogin(name_, environment, {});
  return is_explicit_ ? OwnLogin(name_, NoVariable) : OwnLogin(name_, environment);
}

bool AwsProfile::TakesRoleFromSource(const std::string& profile) const {
  return !In("profile " + profile, "role_arn").empty() &&
         In("profile " + profile, "web_identity_token_file").empty();
}

Result<AwsLogin> AwsProfile::OwnLogin(const std::string& profile,
                                      const EnvironmentLookup& environment) const {
  const std::string section = "profile " + profile;
  const auto get = [&](const char* variable, const char* setting) {
    return FirstNotEmpty(environment(variable), In(section, setting));
  };
  const AwsLogin::Role role{
      .arn = get("AWS_ROLE_ARN", "role_arn"),
      .session_name = get("AWS_ROLE_SESSION_NAME", "role_session_name"),
      .token_file = get("AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file"),
      .duration_seconds = DurationOrNothing(In(section, "duration_seconds"))};
  if (!role.token_file.empty()) {
    if (!role.arn.empty()) return AwsLogin{.roles = {role}};
    return Fail(Code::kInvalidArgument,
                "a web identity token needs a role: set AWS_ROLE_ARN, or role_arn in the profile");
  }
  // The keys and their token come from one file, and a process ranks between the two files.
  const std::string process = In(section, "credential_process");
  for (const File* const file : {&credentials_, &config_}) {
    if (file == &config_ && !process.empty()) return LoginByProcess(profile, process);
    const auto own = [&](const char* setting) { return file->In(section, setting); };
    if (own("aws_access_key_id").empty()) continue;
    return LoginByKeys({own("aws_access_key_id"), own("aws_secret_access_key"),
                        FirstNotEmpty(own("aws_security_token"), own("aws_session_token"))},
                       fmt::format("the AWS profile {} in '{}'", Quoted(profile), file->path));
  }
  for (const char* const setting : {"sso_session", "sso_start_url", "login_session"}) {
    if (!In(section, setting).empty()) return UnsupportedInProfile(setting, profile);
  }
  const bool is_in_container = !environment("AWS_CONTAINER_CREDENTIALS_FULL_URI").empty() ||
                               !environment("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").empty();
  return Fail(
      Code::kInvalidArgument,
      fmt::format("there are no S3 credentials for the AWS profile {} in {}: set AWS_ACCESS_KEY_ID "
                  "and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or AWS_ROLE_ARN and "
                  "AWS_WEB_IDENTITY_TOKEN_FILE{}",
                  Quoted(profile), SayFiles(),
                  is_in_container ? ". eddyctl ignores AWS_CONTAINER_CREDENTIALS_FULL_URI and "
                                    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"
                                  : ""));
}

Result<AwsLogin> AwsProfile::RoleLogin(const std::string& profile,
                                       const EnvironmentLookup& environment,
                                       std::vector<std::string> visited) const {
  const auto get = [&](const char* setting) { return In("profile " + profile, setting); };
  const auto wrong = [&](const std::string& what) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the role of the AWS profile {} {}", Quoted(profile), what));
  };
  const auto log_in_at_source = [&]() -> Result<AwsLogin> {
    const std::string source = get("source_profile");
    const std::string kind = get("credential_source");
    if (source.empty() == kind.empty())
      return wrong("needs one of source_profile, credential_source and web_identity_token_file");
    if (!kind.empty()) {
      if (LowerCase(kind) != "environment")
        return UnsupportedInProfile("credential_source = " + Quoted(kind), profile);
      if (!environment("AWS_ACCESS_KEY_ID").empty()) return LoginByVariables(environment);
      return wrong("has credential_source = Environment: set AWS_ACCESS_KEY_ID");
    }
    if (!Has(source)) {
      return wrong(fmt::format("has the source_profile {}, which is not in {}: check the name",
                               Quoted(source), SayFiles()));
    }
    // A profile with keys may be its own source.
    const bool has_keys = !In("profile " + source, "aws_access_key_id").empty();
    const bool is_loop =
        std::ranges::count(visited, source) > 0 || (source == profile && !has_keys);
    if (is_loop)
      return wrong("has a source_profile that leads back to it: name one with credentials");
    if (has_keys || !TakesRoleFromSource(source)) return OwnLogin(source, NoVariable);
    visited.push_back(profile);
    return RoleLogin(source, environment, visited);
  };
  if (!get("mfa_serial").empty()) return UnsupportedInProfile("mfa_serial", profile);
  auto login = log_in_at_source();
  if (!login) return login;
  login->roles.push_back({.arn = get("role_arn"),
                          .session_name = get("role_session_name"),
                          .external_id = get("external_id"),
                          .duration_seconds = DurationOrNothing(get("duration_seconds"))});
  return login;
}

std::vector<std::string> AwsProfile::Warnings(const EnvironmentLookup& environment) const {
  std::vector<std::string> warnings;
  std::set<std::string> ignored;
  for (const File* const file : {&config_, &credentials_}) {
    if (file->is_missed)
      warnings.push_back(fmt::format("cannot read {}: {}", Quoted(file->path), file->problem));
    const auto section = file->sections.find("profile " + name_);
    if (section == file->sections.end()) continue;
    for (const auto& [setting, value] : section->second) {
      // A line that is not a setting could be a part of a secret.
      const bool is_name =
          setting.find_first_not_of(std::string(kAwsNameCharacters) + ".") == std::string::npos;
      if (is_name && !value.empty() && !AsksForOurBehaviour(value) &&
          !setting.starts_with("cli_") && std::ranges::count(kKnownAwsSettings, setting) == 0)
        ignored.insert(setting);
    }
  }
  for (const char* const variable : kIgnoredAwsVariables) {
    const std::string value = environment(variable);
    if (!value.empty() && !AsksForOurBehaviour(value)) ignored.insert(variable);
  }
  if (!ignored.empty()) {
    warnings.push_back("eddyctl ignores these AWS settings: " +
                       Listed(std::vector<std::string>(ignored.begin(), ignored.end())));
  }
  if (name_ != "default" && !Has(name_))
    warnings.push_back(
        fmt::format("eddyctl ignores the AWS profile {}, which does not exist", Quoted(name_)));
  return warnings;
}

}  // namespace eddy::tools
