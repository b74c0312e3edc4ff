#include "tools/backup/store/aws_profile.h"

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>
#include <string_view>

#include <fmt/format.h>

#include "base/text/text.h"
#include "tools/backup/export/text_decoder.h"

namespace eddy::tools {

namespace {

std::string TrimIniText(std::string_view text, const char* blanks = " \t") {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(blanks)));
  return std::string(text.substr(0, text.find_last_not_of(blanks) + 1));
}

std::string AwsFilePath(const EnvironmentLookup& environment, const char* variable,
                        const char* usual) {
  std::string path = environment(variable);
  if (path.empty()) path = usual;
  if (!path.starts_with("~/")) return path;
  const std::string home = environment("HOME");
  return home.empty() ? "" : home + path.substr(1);
}

std::string AwsSectionName(const std::string& title, bool is_config) {
  if (!is_config || title == "default") return "profile " + title;
  const size_t blank = std::min(title.size(), title.find_first_of(" \t"));
  return title.substr(0, blank) + " " + TrimIniText(title.substr(blank), " \t\"'");
}

// As UTF-8 with line feeds, however an editor has saved it. Empty if it cannot be opened.
Result<std::string> ReadAwsFile(const std::string& path) {
  std::ostringstream bytes;
  bytes << std::ifstream(path).rdbuf();
  std::string text;
  if (const Status decoded = TextDecoder().Add(bytes.view(), /*last=*/true, &text); !decoded) {
    return Fail(Code::kInvalidArgument, fmt::format("{}: {}", path, decoded.error().text));
  }
  std::ranges::replace(text, '\r', '\n');
  constexpr std::string_view kNoBreakSpace = "\xc2\xa0";  // in text that was copied from a web page
  for (size_t at = text.find(kNoBreakSpace); at != std::string::npos;
       at = text.find(kNoBreakSpace, at)) {
    text.replace(at, kNoBreakSpace.size(), " ");
  }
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

}  // namespace

Status AwsCredentials::Check() const {
  if (access_key.empty() || secret_key.empty()) {
    return Fail(Code::kInvalidArgument,
                "there are no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
                "AWS_PROFILE, or AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE");
  }
  if (std::ranges::all_of(access_key + session_token, [](char c) { return c > ' ' && c <= '~'; }))
    return {};
  return Fail(Code::kInvalidArgument,
              "AWS_ACCESS_KEY_ID or AWS_SESSION_TOKEN contains a space, a line break or a "
              "character that is not ASCII: remove it");
}

Result<AwsProfile> AwsProfile::Load(const std::string& name, const EnvironmentLookup& environment) {
  AwsProfile profile;
  profile.is_explicit_ = !name.empty();
  profile.name_ = name.empty() ? environment("AWS_PROFILE") : name;
  if (profile.name_.empty()) profile.name_ = environment("AWS_DEFAULT_PROFILE");
  if (profile.name_.empty()) profile.name_ = "default";
  const std::string config = AwsFilePath(environment, "AWS_CONFIG_FILE", "~/.aws/config");
  const std::string credentials =
      AwsFilePath(environment, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
  for (const bool is_config : {true, false}) {
    const auto text = ReadAwsFile(is_config ? config : credentials);
    if (!text) return std::unexpected(text.error());
    profile.ReadSections(*text, is_config);
  }
  const bool is_needed = profile.is_explicit_ ||
                         (profile.name_ != "default" && environment("AWS_ACCESS_KEY_ID").empty());
  if (!is_needed || profile.sections_.contains("profile " + profile.name_)) return profile;
  return Fail(Code::kInvalidArgument,
              fmt::format("there is no AWS profile {} in '{}' or '{}': check the name, and that "
                          "this user can read the files",
                          Quoted(profile.name_), config, credentials));
}

void AwsProfile::ReadSections(const std::string& text, bool is_config) {
  std::istringstream file(text);
  std::string section;
  std::string parent;  // a setting without a value, to which the lines with more indentation belong
  size_t parent_indent = 0;
  for (std::string raw; std::getline(file, raw);) {
    const std::string line = TrimIniText(raw);
    if (line.starts_with('[')) {
      section = AwsSectionName(TrimIniText(line.substr(1, line.find(']') - 1)), is_config);
      sections_.try_emplace(section);
      parent.clear();
      continue;
    }
    const size_t equals = line.find_first_of("=:");
    if (equals == std::string::npos || line.starts_with('#') || line.starts_with(';')) continue;
    const std::string setting = LowerCase(TrimIniText(line.substr(0, equals)));
    const std::string value = AwsSettingValue(setting, line.substr(equals + 1));
    const size_t indent = raw.find_first_not_of(" \t");
    if (indent <= parent_indent) parent.clear();
    sections_[section][parent + setting] = value;
    if (!value.empty() || !parent.empty()) continue;
    parent = setting + ".";
    parent_indent = indent;
  }
}

std::string AwsProfile::In(const std::string& section, const std::string& setting) const {
  const auto found = sections_.find(section);
  return found != sections_.end() && found->second.contains(setting) ? found->second.at(setting)
                                                                     : "";
}

std::string AwsProfile::EndpointOf(const std::string& service) const {
  const std::string own = In("services " + Get("services"), service + ".endpoint_url");
  return own.empty() ? Get("endpoint_url") : own;
}

Result<AwsLogin> AwsProfile::Login(const EnvironmentLookup& environment) const {
  if (is_explicit_) return LoginOfProfile();
  AwsLogin login{.keys = {environment("AWS_ACCESS_KEY_ID"), environment("AWS_SECRET_ACCESS_KEY"),
                          environment("AWS_SESSION_TOKEN")}};
  if (!login.keys.access_key.empty()) {
    if (const Status ok = login.keys.Check(); !ok) return std::unexpected(ok.error());
    return login;
  }
  const AwsLogin::Role role{.arn = environment("AWS_ROLE_ARN"),
                            .session_name = environment("AWS_ROLE_SESSION_NAME"),
                            .token_file = environment("AWS_WEB_IDENTITY_TOKEN_FILE")};
  if (role.token_file.empty() || !Get("role_arn").empty()) return LoginOfProfile();
  if (role.arn.empty())
    return Fail(Code::kInvalidArgument,
                "AWS_WEB_IDENTITY_TOKEN_FILE needs a role: set AWS_ROLE_ARN");
  login.roles.push_back(role);
  return login;
}

Result<AwsLogin> AwsProfile::LoginOfProfile() const {
  AwsLogin login;
  std::set<std::string> visited;
  for (std::string name = name_;;) {
    const auto get = [&](const char* setting) { return In("profile " + name, setting); };
    login.keys = {get("aws_access_key_id"), get("aws_secret_access_key"), get("aws_session_token")};
    const bool has_keys = !login.keys.access_key.empty();
    // A profile with keys may be its own source.
    const bool assumes = !get("role_arn").empty() && (visited.empty() || !has_keys);
    for (const char* const setting :
         {"sso_session", "sso_start_url", "credential_source", "mfa_serial"}) {
      if (get(setting).empty() || (!assumes && (has_keys || !get("credential_process").empty())))
        continue;
      return Fail(
          Code::kInvalidArgument,
          fmt::format("eddyctl does not support {0} in the AWS profile {1}: use another profile "
                      "with 'credential_process = aws configure export-credentials --profile {1}'",
                      setting, name));
    }
    if (!assumes) {
      if (!has_keys) login.process = get("credential_process");
      if (const Status ok = login.keys.Check(); !ok && login.process.empty())
        return std::unexpected(ok.error());
      return login;
    }
    login.roles.insert(
        login.roles.begin(),
        AwsLogin::Role{get("role_arn"), get("role_session_name"), get("web_identity_token_file"),
                       get("external_id"), get("duration_seconds")});
    if (!login.roles.front().token_file.empty()) return login;
    if (!visited.insert(name).second || get("source_profile").empty()) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("the role of the AWS profile {} needs a web_identity_token_file, or "
                              "a source_profile that leads to credentials",
                              name));
    }
    name = get("source_profile");
  }
}

}  // namespace eddy::tools
