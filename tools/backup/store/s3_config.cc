#include "tools/backup/store/s3_config.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "base/text/text.h"
#include "tools/migrate/url.h"

namespace eddy::tools {

namespace {

constexpr int kS3AttemptsLimit = 100;

std::string FirstVariable(const EnvironmentLookup& environment,
                          std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (std::string value = environment(name); !value.empty()) return value;
  }
  return {};
}

bool IsUrlWord(std::string_view text) {
  return !text.empty() && text.front() != '.' && Escaped(text) == text;
}

bool IsVisibleAscii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

Status TakeS3Url(std::string_view url, S3Config* config) {
  std::string_view rest = url.substr(SchemeOf(url).size() + std::string_view("://").size());
  const auto take_part = [&rest] {
    const std::string_view part = rest.substr(0, rest.find('/'));
    rest.remove_prefix(std::min(rest.size(), part.size() + 1));
    return part;
  };
  config->bucket = take_part();
  if (!IsUrlWord(config->bucket)) {
    return Fail(Code::kInvalidArgument,
                "the URL has no valid bucket name: write s3://BUCKET/PREFIX, and name a server "
                "other than Amazon's with --s3-endpoint");
  }
  while (!rest.empty()) {
    const std::string_view part = take_part();
    // Servers disagree on whether they resolve these.
    if (part == "." || part == ".." || !IsUtf8(part)) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("the prefix of an S3 URL cannot contain {}", Quoted(part)));
    }
    if (!part.empty()) config->prefix.append(part).append("/");
  }
  return {};
}

// Removes slashes from its end.
Status CheckAwsEndpoint(std::string* url) {
  std::string& endpoint = *url;
  if (endpoint.empty()) return {};
  endpoint.erase(endpoint.find_last_not_of('/') + 1);
  const std::string_view scheme = SchemeOf(endpoint);
  if ((scheme != "http" && scheme != "https") || !IsVisibleAscii(endpoint) ||
      endpoint.find_first_of("@?#") != std::string::npos) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the S3 endpoint {} is invalid: write https://HOST[:PORT] or "
                            "http://HOST[:PORT]",
                            Quoted(WithoutPassword(endpoint))));
  }
  return {};
}

std::string AmazonHost(std::string_view service, const std::string& region) {
  return fmt::format("{}.{}.amazonaws.com{}", service, region,
                     region.starts_with("cn-") ? ".cn" : "");
}

Status TakeS3Endpoints(std::string endpoint, const AwsProfile& profile, S3Config* config) {
  const auto configured = [&](const char* variable, const std::string& service) {
    const std::string url = FirstVariable(config->environment, {variable, "AWS_ENDPOINT_URL"});
    return url.empty() ? profile.EndpointOf(service) : url;
  };
  if (endpoint.empty()) endpoint = configured("AWS_ENDPOINT_URL_S3", "s3");
  config->sts_url = configured("AWS_ENDPOINT_URL_STS", "sts");
  Status valid = CheckAwsEndpoint(&endpoint);
  if (valid) valid = CheckAwsEndpoint(&config->sts_url);
  if (!valid) return valid;
  // A token that is meant for another server must not go to Amazon.
  if (config->sts_url.empty() && (endpoint.empty() || endpoint.contains(".amazonaws.com")))
    config->sts_url = "https://" + AmazonHost("sts", config->region);
  const std::string& bucket = config->bucket;
  const std::string style = profile.Get("s3.addressing_style");
  // Amazon's wildcard certificate covers one DNS label.
  const bool is_label =
      bucket.find_first_of("._~") == std::string::npos && LowerCase(bucket) == bucket;
  const bool is_in_host = style == "virtual" || (style != "path" && endpoint.empty() && is_label);
  if (endpoint.empty()) endpoint = "https://" + AmazonHost("s3", config->region);
  config->bucket_url = is_in_host ? endpoint.insert(endpoint.find("://") + 3, bucket + ".")
                                  : endpoint + "/" + bucket;
  return {};
}

Status TakeS3Attempts(const std::string& text, S3Config* config) {
  if (text.empty()) return {};
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, config->attempts_max);
  if (error != std::errc() || stop != end || config->attempts_max < 1 ||
      config->attempts_max > kS3AttemptsLimit) {
    return Fail(Code::kInvalidArgument,
                fmt::format("AWS_MAX_ATTEMPTS must be a number from 1 to {}, not {}",
                            kS3AttemptsLimit, Quoted(text)));
  }
  return {};
}

}  // namespace

Result<S3Config> MakeS3Config(std::string_view url, std::string endpoint,
                              const EnvironmentLookup& environment,
                              const std::string& profile_name) {
  S3Config config;
  config.profile = profile_name;
  config.environment = environment;
  Status taken = TakeS3Url(url, &config);
  if (taken) taken = TakeS3Attempts(environment("AWS_MAX_ATTEMPTS"), &config);
  if (!taken) return std::unexpected(taken.error());
  const auto profile = AwsProfile::Load(profile_name, environment);
  if (!profile) return std::unexpected(profile.error());
  if (const auto login = profile->Login(environment); !login) return std::unexpected(login.error());
  config.ca_bundle = environment("AWS_CA_BUNDLE");
  if (config.ca_bundle.empty()) config.ca_bundle = profile->Get("ca_bundle");
  config.region = FirstVariable(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (config.region.empty()) config.region = profile->Get("region");
  if (config.region.empty()) config.region = "us-east-1";
  if (!IsUrlWord(config.region)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is not a region: set AWS_REGION to a name such as eu-west-1",
                            Quoted(config.region)));
  }
  if (taken = TakeS3Endpoints(std::move(endpoint), *profile, &config); !taken)
    return std::unexpected(taken.error());
  return config;
}

}  // namespace eddy::tools
