// A request to DynamoDB's API as it came over HTTP, and its reply. Plain values.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"

namespace eddy::dynamodb {

inline constexpr size_t kRequestBytesMax = 16 * 1024 * 1024;
inline constexpr std::string_view kTargetHeader = "x-amz-target";
inline constexpr std::string_view kContentType = "application/x-amz-json-1.0";
inline constexpr std::string_view kXmlContentType = "text/xml";

// Borrows its parts.
struct Request {
  // The first of that name; empty: there is none.
  std::string_view Header(std::string_view name) const {
    for (const auto& [each, value] : headers) {
      if (each == name) return value;
    }
    return {};
  }

  std::string_view path = "/";
  std::string_view query = {};
  std::span<const std::pair<std::string, std::string>> headers;  // names in lower case
  std::string_view body;
  std::string_view from = {};  // the client's address
  // Its user unless it is signed with an access key that the cluster knows: by a password, a token
  // or a certificate, or the anonymous one. Empty: nobody.
  Result<std::string> login = {};
};

struct Reply {
  int status = 200;
  std::string_view type = kContentType;
  std::string body;
  std::string request_id;
  uint32_t crc32 = 0;  // of the body
};

}  // namespace eddy::dynamodb
