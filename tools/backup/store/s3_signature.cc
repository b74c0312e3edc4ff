#include "tools/backup/store/s3_signature.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "server/auth/acl/hashed/signature_v4.h"

namespace eddy::tools {

std::vector<std::string> SignS3Request(const S3Config& config, std::string_view method,
                                       std::string_view url, std::string_view body,
                                       std::chrono::system_clock::time_point now) {
  url.remove_prefix(url.find("://") + 3);
  const size_t slash = url.find('/');
  const size_t mark = std::min(url.find('?'), url.size());
  const std::string time =
      fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(std::chrono::system_clock::to_time_t(now)));
  const std::string scope =
      fmt::format("{}/{}/s3/aws4_request", time.substr(0, time.find('T')), config.region);
  const std::string body_hash = access::HashOfBody(body);

  std::vector<std::pair<std::string_view, std::string>> headers = {
      {"host", std::string(url.substr(0, slash))},
      {"x-amz-content-sha256", body_hash},
      {"x-amz-date", time}};
  if (!config.session_token.empty())
    headers.emplace_back("x-amz-security-token", config.session_token);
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
  lines.push_back(fmt::format("authorization: {} Credential={}/{}, SignedHeaders={}, Signature={}",
                              access::kSignatureAlgorithm, config.access_key, scope,
                              request.HeaderNames(),
                              access::Sign(request, access::SigningKey(config.secret_key, scope))));
  return lines;
}

}  // namespace eddy::tools
