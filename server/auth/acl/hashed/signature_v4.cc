#include "server/auth/acl/hashed/signature_v4.h"

#include <algorithm>
#include <array>

#include <fmt/core.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include "base/check.h"
#include "base/text/encodings.h"

namespace eddy::access {

namespace {

using SignatureDigest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

SignatureDigest Sha256Of(std::string_view bytes) {
  // OpenSSL would look up the algorithm for each call, which takes longer than the hash.
  static const EVP_MD* const kSha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  SignatureDigest digest = {};
  CHECK(EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, kSha256, nullptr) == 1);
  return digest;
}

// RFC 2104. OpenSSL's HMAC() makes three such look-ups.
SignatureDigest HmacOf(std::string_view key, std::string_view text) {
  std::string block(key);
  if (key.size() > SHA256_CBLOCK) {
    const SignatureDigest hashed = Sha256Of(key);
    block.assign(hashed.begin(), hashed.end());
  }
  block.resize(SHA256_CBLOCK);
  const auto padded = [&](char pad) {
    std::string bytes = block;
    for (char& byte : bytes) byte = static_cast<char>(byte ^ pad);
    return bytes;
  };
  const SignatureDigest inner = Sha256Of(padded(0x36).append(text));
  return Sha256Of(padded(0x5c).append(inner.begin(), inner.end()));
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
  return EncodeHex(
      HmacOf(signing_key, fmt::format("{}\n{}\n{}\n{}", kSignatureAlgorithm, request.time,
                                      request.scope, HashOfBody(canonical))));
}

bool SignaturesAreEqual(std::string_view left, std::string_view right) {
  return left.size() == right.size() && CRYPTO_memcmp(left.data(), right.data(), left.size()) == 0;
}

std::string HashOfBody(std::string_view body) { return EncodeHex(Sha256Of(body)); }

}  // namespace eddy::access
