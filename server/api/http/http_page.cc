#include "server/api/http/http_page.h"

#include <charconv>

#include <fmt/core.h>

#include "base/text/base64.h"

namespace eddy::server {

namespace {

// As a policy has it.
std::string HashOf(std::string_view digits) {
  std::string bytes;
  for (size_t i = 0; i + 1 < digits.size(); i += 2) {
    uint8_t byte = 0;
    std::from_chars(digits.data() + i, digits.data() + i + 2, byte, 16);
    bytes.push_back(static_cast<char>(byte));
  }
  return EncodeBase64(bytes, Base64::kStandard);
}

}  // namespace

HttpReply PageReply(const HttpRequest& request, std::span<const std::string> other_addresses) {
  if (request.method != HTTP_GET && request.method != HTTP_HEAD) {
    return {.status = 405,
            .type = "text/plain; charset=utf-8",
            .body = "only GET and HEAD; DynamoDB's API needs a POST with the header X-Amz-Target\n",
            .headers = {{"Allow", "GET, HEAD"}}};
  }
  const DoorPage& page = PageOfDoor();
  std::string reachable = "'self'";
  for (const std::string& address : other_addresses) reachable += " " + address;
  std::string policy = fmt::format(
      "default-src 'none'; script-src 'sha256-{}'; style-src 'sha256-{}'; connect-src {}; "
      "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
      "require-trusted-types-for 'script'; trusted-types 'none'",
      HashOf(page.script_sha256), HashOf(page.style_sha256), reachable);
  return {.type = "text/html; charset=utf-8",
          .body = std::string(page.html),
          .headers = {{"Content-Security-Policy", std::move(policy)},
                      {"X-Content-Type-Options", "nosniff"},
                      {"Referrer-Policy", "no-referrer"},
                      {"Cache-Control", "no-cache"}}};
}

}  // namespace eddy::server
