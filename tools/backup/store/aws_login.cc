#include "tools/backup/store/aws_login.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <pugixml.hpp>

#include "base/text/encodings.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/store/s3_client.h"
#include "tools/backup/typed_time.h"
#include "tools/json_input.h"
#include "tools/run_program.h"

namespace eddy::tools {

namespace {

constexpr size_t kAwsLoginBytesMax = size_t{1} << 20;

// A process and STS use the same names.
Result<AwsCredentials> AwsCredentialsIn(std::string_view source,
                                        const std::function<std::string(const char*)>& field) {
  constexpr uint64_t kLatestSecond = uint64_t{1} << 32;
  AwsCredentials credentials{field("AccessKeyId"), field("SecretAccessKey"), field("SessionToken")};
  const std::string expiration = field("Expiration");
  const auto second = ParseTypedTime(expiration, WallTimeNow());
  if (second && *second < kLatestSecond)
    credentials.expires_at = std::chrono::system_clock::time_point(std::chrono::seconds(*second));
  if (credentials.Check()) return credentials;
  return Fail(
      Code::kIo,
      fmt::format("{} gave no valid AccessKeyId and SecretAccessKey: check its output", source));
}

Result<AwsCredentials> RunCredentialProcess(const std::vector<std::string>& command) {
  const auto ended =
      RunToEnd(command, {.environment = {}, .max = std::chrono::minutes(1), .keeps_stderr = true});
  // Neither its arguments nor its output may reach a log.
  if (!ended || ended->exit_code != 0) {
    return Fail(
        Code::kUnavailable,
        fmt::format("the credential_process of the AWS profile {}: run it by hand to see why",
                    ended ? fmt::format("exited with code {}", ended->exit_code)
                          : "did not start, or did not end within a minute"));
  }
  const auto json = ParseJsonInput(ended->out, DocumentJsonLimits(kAwsLoginBytesMax));
  if (!json || !json->contains("Version") || json->at("Version") != 1) {
    return Fail(Code::kIo,
                R"(the credential_process of the AWS profile must print JSON with "Version": 1)");
  }
  return AwsCredentialsIn("the credential_process", [&](const char* name) {
    return json->contains(name) && json->at(name).is_string() ? json->at(name).get<std::string>()
                                                              : std::string();
  });
}

Result<AwsCredentials> AssumeAwsRole(S3Config config, const AwsLogin::Role& role,
                                     AwsCredentials source,
                                     const std::function<bool()>& cancelled) {
  const std::string action = role.token_file.empty() ? "AssumeRole" : "AssumeRoleWithWebIdentity";
  std::string form = fmt::format(
      "Action={}&Version=2011-06-15&RoleArn={}&RoleSessionName={}", action, EncodePercent(role.arn),
      role.session_name.empty() ? "eddyctl-backup" : EncodePercent(role.session_name));
  if (!role.duration_seconds.empty())
    form += "&DurationSeconds=" + EncodePercent(role.duration_seconds);
  if (!role.external_id.empty()) form += "&ExternalId=" + EncodePercent(role.external_id);
  if (!role.token_file.empty()) {
    const auto token = ReadWholeFile(role.token_file, kAwsLoginBytesMax);
    if (!token) return Fail(Code::kIo, "cannot read the web identity token: " + token.error().text);
    form += "&WebIdentityToken=" +
            EncodePercent(token->substr(0, token->find_last_not_of(" \r\n") + 1));
    source = AwsCredentials();
  }
  if (config.sts_url.empty()) {
    return Fail(Code::kInvalidArgument,
                "the S3 endpoint is not Amazon's, so name the server that grants the role: set "
                "AWS_ENDPOINT_URL_STS");
  }
  config.service = "sts";
  config.bucket_url = config.sts_url;
  S3Client sts(std::move(config), cancelled, [&]() -> Result<AwsCredentials> { return source; });
  const auto response = sts.Send(
      {.method = "POST", .body = form, .response_bytes_max = kAwsLoginBytesMax, .optional = true});
  if (!response)
    return Fail(response.error().code,
                fmt::format("cannot assume the role {}: {}", role.arn, response.error().text));
  pugi::xml_document document;
  document.load_buffer(response->body.data(), response->body.size());
  const pugi::xml_node granted = document.first_element_by_path(
      fmt::format("{0}Response/{0}Result/Credentials", action).c_str());
  return AwsCredentialsIn(sts.config().sts_url,
                          [&](const char* name) { return std::string(granted.child_value(name)); });
}

}  // namespace

Result<AwsCredentials> LogInToAws(const S3Config& config, const std::function<bool()>& cancelled) {
  const auto profile = AwsProfile::Load(config.profile, config.environment);
  if (!profile) return std::unexpected(profile.error());
  const auto login = profile->Login(config.environment);
  if (!login) return std::unexpected(login.error());
  Result<AwsCredentials> credentials =
      login->process.empty() ? login->keys : RunCredentialProcess(login->process);
  for (const AwsLogin::Role& role : login->roles) {
    if (credentials) credentials = AssumeAwsRole(config, role, *credentials, cancelled);
  }
  return credentials;
}

}  // namespace eddy::tools
