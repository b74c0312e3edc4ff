#include "server/auth/acl/hashed/signature_v4.h"

#include <algorithm>
#include <array>

#include <fmt/core.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/check.h"

namespace eddy::access {

namespace {

using SignatureDigest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

SignatureDigest HmacOf(std::string_view key, std::string_view text) {
  SignatureDigest digest = {};
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(),
             nullptr) != nullptr);
  return digest;
}

std::string HexOfDigest(const SignatureDigest& digest) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string hex(2 * digest.size(), '0');
  for (size_t i = 0; i < digest.size(); ++i) {
    hex[2 * i] = kDigits[digest[i] >> 4];
    hex[2 * i + 1] = kDigits[digest[i] & 15];
  }
  return hex;
}

}  // namespace

std::string SignedRequest::HeaderNames() const {
  std::string names;
  for (const auto& [name, value] : headers) names.append(names.empty() ? "" : ";").append(name);
  return names;
}

std::string SigningKey(std::string_view secret, std::string_view scope) {
  std::string key = fmt::format("AWS4{}", secret);
  while (!scope.empty()) {
    const std::string_view part = scope.substr(0, scope.find('/'));
    scope.remove_prefix(std::min(part.size() + 1, scope.size()));
    const SignatureDigest digest = HmacOf(key, part);
    key.assign(digest.begin(), digest.end());
  }
  return key;
}

std::string Sign(const SignedRequest& request, std::string_view signing_key) {
  std::string lines;
  for (const auto& [name, value] : request.headers) {
    lines.append(name).append(":").append(value).append("\n");
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path, request.query, lines,
                  request.HeaderNames(), request.body_hash);
  return HexOfDigest(
      HmacOf(signing_key, fmt::format("{}\n{}\n{}\n{}", kSignatureAlgorithm, request.time,
                                      request.scope, HashOfBody(canonical))));
}

bool SignaturesAreEqual(std::string_view left, std::string_view right) {
  return left.size() == right.size() && CRYPTO_memcmp(left.data(), right.data(), left.size()) == 0;
}

std::string HashOfBody(std::string_view body) {
  SignatureDigest digest = {};
  CHECK(EVP_Digest(body.data(), body.size(), digest.data(), nullptr, EVP_sha256(), nullptr) == 1);
  return HexOfDigest(digest);
}

}  // namespace eddy::access
