// Amazon's Signature Version 4, for the requests that eddyctl sends to S3 and for those that
// DynamoDB's clients send to a node. Pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace eddy::access {

inline constexpr std::string_view kSignatureAlgorithm = "AWS4-HMAC-SHA256";

// What a signature covers, in its canonical form.
struct SignedRequest {
  std::string_view method;
  std::string_view path;
  std::string_view query;
  std::span<const std::pair<std::string_view, std::string>> headers;  // ascending by name
  std::string_view body_hash;                                         // SHA-256, in hexadecimal
  std::string_view time;                                              // 20260131T235959Z
  std::string_view scope;  // DAY/REGION/SERVICE/aws4_request

  // "host;x-amz-date".
  std::string HeaderNames() const;
};

// It is good for all requests of that scope.
std::string SigningKey(std::string_view secret, std::string_view scope);
// In hexadecimal.
std::string Sign(const SignedRequest& request, std::string_view signing_key);
// In a time that does not tell how much of them is equal.
bool SignaturesAreEqual(std::string_view left, std::string_view right);
std::string HashOfBody(std::string_view body);

}  // namespace eddy::access
