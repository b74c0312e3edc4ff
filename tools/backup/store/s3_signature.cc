#include "tools/backup/store/s3_signature.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "server/auth/acl/hashed/signature_v4.h"

namespace eddy::tools {

std::vector<std::string> SignS3Request(const S3Config& config, const AwsCredentials& credentials,
                                       std::string_view method, std::string_view url,
                                       std::string_view body,
                                       const std::map<std::string, std::string>& more_headers,
                                       std::chrono::system_clock::time_point now) {
  url.remove_prefix(url.find("://") + 3);
  const size_t slash = url.find('/');
  const size_t mark = std::min(url.find('?'), url.size());
  const std::string time =
      fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(std::chrono::system_clock::to_time_t(now)));
  const std::string scope = fmt::format("{}/{}/{}/aws4_request", time.substr(0, time.find('T')),
                                        config.region, config.service);
  const std::string body_hash = access::HashOfBody(body);

  std::vector<std::pair<std::string_view, std::string>> headers = {
      {"host", std::string(url.substr(0, slash))},
      {"x-amz-content-sha256", body_hash},
      {"x-amz-date", time}};
  if (!credentials.session_token.empty())
    headers.emplace_back("x-amz-security-token", credentials.session_token);
  headers.insert(headers.end(), more_headers.begin(), more_headers.end());
  std::ranges::sort(headers);
  const access::SignedRequest request{.method = method,
                                      .path = url.substr(slash, mark - slash),
                                      .query = url.substr(std::min(mark + 1, url.size())),
                                      .headers = headers,
                                      .body_hash = body_hash,
                                      .time = time,
                                      .scope = scope};

  std::vector<std::string> lines;
  lines.reserve(headers.size() + 1);
  for (const auto& [name, value] : headers) lines.push_back(fmt::format("{}: {}", name, value));
  lines.push_back(
      fmt::format("authorization: {} Credential={}/{}, SignedHeaders={}, Signature={}",
                  access::kSignatureAlgorithm, credentials.access_key, scope, request.HeaderNames(),
                  access::Sign(request, access::SigningKey(credentials.secret_key, scope))));
  return lines;
}

}  // namespace eddy::tools
