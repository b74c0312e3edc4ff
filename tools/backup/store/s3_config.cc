#include "tools/backup/store/s3_config.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <initializer_list>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "base/text/encodings.h"
#include "base/text/text.h"
#include "tools/migrate/url.h"

namespace eddy::tools {

namespace {

std::string FirstVariable(const EnvironmentLookup& environment,
                          std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (std::string value = environment(name); !value.empty()) return value;
  }
  return {};
}

bool IsUrlWord(std::string_view text) {
  return !text.empty() && text.front() != '.' && EncodePercent(text) == text;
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

// The kinds of Amazon's endpoints that the settings ask for.
struct AmazonEndpoints {
  std::string region;
  bool fips = false;
  bool dual_stack = false;

  bool is_in_china() const { return region.starts_with("cn-"); }

  std::string S3() const {
    return fmt::format("https://s3{}{}.{}.amazonaws.com{}", fips ? "-fips" : "",
                       dual_stack ? ".dualstack" : "", region, is_in_china() ? ".cn" : "");
  }

  std::string Sts() const {
    // GovCloud's ordinary endpoints are its FIPS endpoints.
    const bool says_fips = fips && (dual_stack || !region.starts_with("us-gov-"));
    const char* const in_china = dual_stack ? "api.amazonwebservices.com.cn" : "amazonaws.com.cn";
    const char* const elsewhere = dual_stack ? "api.aws" : "amazonaws.com";
    return fmt::format("https://sts{}.{}.{}", says_fips ? "-fips" : "", region,
                       is_in_china() ? in_china : elsewhere);
  }
};

Status TakeS3Endpoints(std::string endpoint, const AwsProfile& profile, S3Config* config) {
  const auto is_on = [&](const char* variable, const std::string& setting) {
    const std::string value = config->environment(variable);
    return LowerCase(value.empty() ? profile.Get(setting) : value) == "true";
  };
  const auto configured = [&](const char* variable, const std::string& service) {
    if (is_on("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls"))
      return std::string();
    const std::string url = FirstVariable(config->environment, {variable, "AWS_ENDPOINT_URL"});
    return url.empty() ? profile.EndpointOf(service) : url;
  };
  AmazonEndpoints amazon{
      .region = config->region,
      .fips = is_on("AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint"),
      .dual_stack = is_on("AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint")};
  if (endpoint.empty()) endpoint = configured("AWS_ENDPOINT_URL_S3", "s3");
  config->sts_url = configured("AWS_ENDPOINT_URL_STS", "sts");
  Status valid = CheckAwsEndpoint(&endpoint);
  if (valid) valid = CheckAwsEndpoint(&config->sts_url);
  if (!valid) return valid;
  // A token that is meant for another server must not go to Amazon.
  if (config->sts_url.empty() && (endpoint.empty() || endpoint.contains(".amazonaws.com")))
    config->sts_url = amazon.Sts();
  if (const std::string own = profile.Get("s3.use_dualstack_endpoint"); !own.empty())
    amazon.dual_stack = LowerCase(own) == "true";
  config->has_own_endpoint = !endpoint.empty();
  if (config->has_own_endpoint && (amazon.fips || amazon.dual_stack)) {
    config->warnings.emplace_back(
        "eddyctl ignores use_fips_endpoint (AWS_USE_FIPS_ENDPOINT) and use_dualstack_endpoint "
        "(AWS_USE_DUALSTACK_ENDPOINT), because an endpoint is set");
  }
  const std::string& bucket = config->bucket;
  const std::string style = profile.Get("s3.addressing_style");
  // Amazon's wildcard certificate covers one DNS label.
  const bool is_label =
      bucket.find_first_of("._~") == std::string::npos && LowerCase(bucket) == bucket;
  const bool is_in_host = style == "virtual" || (style != "path" && endpoint.empty() && is_label);
  if (endpoint.empty()) endpoint = amazon.S3();
  config->bucket_url = is_in_host ? endpoint.insert(endpoint.find("://") + 3, bucket + ".")
                                  : endpoint + "/" + bucket;
  return {};
}

Status TakeS3Attempts(const AwsProfile& profile, S3Config* config) {
  const std::string variable = config->environment("AWS_MAX_ATTEMPTS");
  const std::string text = variable.empty() ? profile.Get("max_attempts") : variable;
  if (text.empty()) return {};
  const char* const end = text.data() + text.size();
  int& attempts = config->attempts_max.emplace();
  const auto [stop, error] = std::from_chars(text.data(), end, attempts);
  if (error == std::errc() && stop == end && attempts >= 1) return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("{} must be a number from 1 up, not {}",
                          variable.empty() ? "max_attempts in the AWS profile" : "AWS_MAX_ATTEMPTS",
                          Quoted(text)));
}

}  // namespace

bool S3Config::MoveToRegion(const std::string& name) {
  // It comes from a response, and becomes a part of a host name.
  constexpr size_t kLabelBytesMax = 63;
  if (!IsUrlWord(name) || name.contains('.') || name.size() > kLabelBytesMax) return false;
  if (!has_own_endpoint) {
    const size_t host_end = bucket_url.find('/', std::string_view("https://").size());
    bucket_url.replace(bucket_url.rfind("." + region + ".amazonaws.com", host_end) + 1,
                       region.size(), name);
  }
  region = name;
  return true;
}

void S3Config::PrintWarnings() const {
  for (const std::string& warning : warnings)
    (void)std::fputs(fmt::format("WARNING: {}.\n", warning).c_str(), stderr);
}

Result<S3Config> MakeS3Config(std::string_view url, std::string endpoint,
                              const EnvironmentLookup& environment,
                              const std::string& profile_name) {
  S3Config config;
  config.profile = profile_name;
  config.environment = environment;
  Status taken = TakeS3Url(url, &config);
  if (!taken) return std::unexpected(taken.error());
  const auto profile = AwsProfile::Load(profile_name, environment);
  if (!profile) return std::unexpected(profile.error());
  const auto login = profile->Login(environment);
  if (!login) return std::unexpected(login.error());
  config.warnings = profile->Warnings(environment);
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
  taken = TakeS3Attempts(*profile, &config);
  if (taken) taken = TakeS3Endpoints(std::move(endpoint), *profile, &config);
  if (!taken) return std::unexpected(taken.error());
  return config;
}

}  // namespace eddy::tools
