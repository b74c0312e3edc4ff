#include "server/api/http/http_test_cluster.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/core.h>

#include "base/text/text.h"

namespace eddy::server {

std::vector<std::string> ConsoleAddresses(const ring::Layout& layout) {
  constexpr std::string_view kHostCharacters = "abcdefghijklmnopqrstuvwxyz0123456789.-";
  std::vector<std::string> addresses;
  for (const ring::Member& member : layout.members()) {
    const std::string host = LowerCase(member.doors.host);
    const bool is_plain = !host.empty() && host.find_first_not_of(kHostCharacters) == host.npos;
    if (!is_plain || member.doors.http == 0) continue;
    addresses.push_back(fmt::format("{}:{}", host, member.doors.http));
    if (host == "127.0.0.1") addresses.push_back(fmt::format("localhost:{}", member.doors.http));
  }
  return addresses;
}

std::string MemberOrigin(const HttpRequest& request, const ring::Layout& layout) {
  const std::string* const origin = request.Header("origin");
  if (origin == nullptr) return {};
  const auto is_origin = [&](const std::string& address) {
    return *origin == "http://" + address || *origin == "https://" + address;
  };
  return std::ranges::any_of(ConsoleAddresses(layout), is_origin) ? *origin : std::string();
}

HttpReply ConsolePreflight() {
  return {.status = 204,
          .type = {},
          .body = {},
          .headers = {{"Access-Control-Allow-Methods", "GET, POST, PUT, DELETE"},
                      {"Access-Control-Allow-Headers",
                       "Authorization, Content-Type, X-Eddy-Context, X-Eddy-Page"},
                      {"Access-Control-Max-Age", "600"}}};
}

}  // namespace eddy::server
