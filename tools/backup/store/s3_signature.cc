#include "tools/backup/store/s3_signature.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <initializer_list>
#include <map>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/check.h"
#include "tools/backup/store/encryption.h"

namespace eddy::tools {

namespace {

std::string S3Hmac(std::string_view key, std::string_view text) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest = {};
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(),
             nullptr) != nullptr);
  return {digest.begin(), digest.end()};
}

}  // namespace

std::vector<std::string> SignS3Request(const S3Config& config, std::string_view method,
                                       std::string_view url, std::string_view body,
                                       std::chrono::system_clock::time_point now) {
  url.remove_prefix(url.find("://") + 3);
  const size_t slash = url.find('/');
  const size_t mark = std::min(url.find('?'), url.size());
  const std::string_view path = url.substr(slash, mark - slash);
  const std::string_view query = url.substr(std::min(mark + 1, url.size()));
  const std::string time =
      fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(std::chrono::system_clock::to_time_t(now)));
  const std::string day = time.substr(0, time.find('T'));
  const std::string body_hash = Sha256Hex(body);

  std::map<std::string_view, std::string_view> headers = {
      {"host", url.substr(0, slash)}, {"x-amz-content-sha256", body_hash}, {"x-amz-date", time}};
  if (!config.session_token.empty()) headers["x-amz-security-token"] = config.session_token;
  std::vector<std::string> lines;
  std::string names;
  std::string signed_lines;
  for (const auto& [name, value] : headers) {
    lines.push_back(fmt::format("{}: {}", name, value));
    names += fmt::format("{}{}", names.empty() ? "" : ";", name);
    signed_lines += fmt::format("{}:{}\n", name, value);
  }

  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", method, path, query, signed_lines, names, body_hash);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, config.region);
  const std::string text =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, Sha256Hex(canonical));
  // The signing key is derived from the parts of the scope, and the last step signs with it.
  std::string digest = "AWS4" + config.secret_key;
  for (const std::string_view part :
       std::initializer_list<std::string_view>{day, config.region, "s3", "aws4_request", text}) {
    digest = S3Hmac(digest, part);
  }
  std::string signature;
  for (const char byte : digest)
    signature += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  lines.push_back(fmt::format(
      "authorization: AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
      config.access_key, scope, names, signature));
  return lines;
}

}  // namespace eddy::tools
