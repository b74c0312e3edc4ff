#include "tools/backup/store/s3_config.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "base/text.h"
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

Result<std::string> BucketUrlAt(std::string endpoint, const std::string& bucket) {
  endpoint.erase(endpoint.find_last_not_of('/') + 1);
  const std::string_view scheme = SchemeOf(endpoint);
  if ((scheme != "http" && scheme != "https") || !IsVisibleAscii(endpoint) ||
      endpoint.find_first_of("@?#") != std::string::npos) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the S3 endpoint {} is invalid: write https://HOST[:PORT] or "
                            "http://HOST[:PORT]",
                            Quoted(WithoutPassword(endpoint))));
  }
  return endpoint + "/" + bucket;
}

std::string AmazonBucketUrl(const std::string& region, const std::string& bucket) {
  const std::string host =
      fmt::format("s3.{}.amazonaws.com{}", region, region.starts_with("cn-") ? ".cn" : "");
  // Amazon's wildcard certificate covers one DNS label.
  const bool is_label =
      bucket.find_first_of("._~") == std::string::npos && LowerCase(bucket) == bucket;
  return is_label ? fmt::format("https://{}.{}", bucket, host)
                  : fmt::format("https://{}/{}", host, bucket);
}

Status TakeS3Credentials(const EnvironmentLookup& environment, S3Config* config) {
  config->access_key = environment("AWS_ACCESS_KEY_ID");
  config->secret_key = environment("AWS_SECRET_ACCESS_KEY");
  config->session_token = environment("AWS_SESSION_TOKEN");
  if (config->access_key.empty() || config->secret_key.empty()) {
    return Fail(Code::kInvalidArgument,
                "there are no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  // Both are sent in headers.
  if (!IsVisibleAscii(config->access_key) || !IsVisibleAscii(config->session_token)) {
    return Fail(Code::kInvalidArgument,
                "AWS_ACCESS_KEY_ID or AWS_SESSION_TOKEN contains a space, a line break or a "
                "character that is not ASCII: remove it");
  }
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
                              const EnvironmentLookup& environment) {
  S3Config config;
  Status taken = TakeS3Url(url, &config);
  if (taken) taken = TakeS3Credentials(environment, &config);
  if (taken) taken = TakeS3Attempts(environment("AWS_MAX_ATTEMPTS"), &config);
  if (!taken) return std::unexpected(taken.error());
  config.ca_bundle = environment("AWS_CA_BUNDLE");
  config.region = FirstVariable(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (config.region.empty()) config.region = "us-east-1";
  if (!IsUrlWord(config.region)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is not a region: set AWS_REGION to a name such as eu-west-1",
                            Quoted(config.region)));
  }
  if (endpoint.empty()) {
    endpoint = FirstVariable(environment, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  }
  auto bucket_url = endpoint.empty() ? AmazonBucketUrl(config.region, config.bucket)
                                     : BucketUrlAt(std::move(endpoint), config.bucket);
  if (!bucket_url) return std::unexpected(bucket_url.error());
  config.bucket_url = std::move(*bucket_url);
  return config;
}

}  // namespace eddy::tools
