#include "server/http/http_browser.h"

#include <string>
#include <string_view>

#include <fmt/core.h>

#include "base/text.h"
#include "server/http/http_json.h"

namespace eddy::server {

namespace {

// "https://n1.example:7480" is of "n1.example:7480".
std::string_view HostOfOrigin(std::string_view origin) {
  const size_t scheme = origin.find("://");
  return scheme == std::string_view::npos ? origin : origin.substr(scheme + 3);
}

// By the browser's own judgement, where it gives one: it does so for pages that came by TLS or from
// its own machine.
bool IsOfOtherPage(const HttpRequest& request, std::string_view origin) {
  if (const std::string* site = request.Header("sec-fetch-site")) {
    return *site != "same-origin" && *site != "none";
  }
  return LowerCase(HostOfOrigin(origin)) != LowerCase(request.host);
}

}  // namespace

std::optional<HttpReply> RefuseForeignPage(const HttpRequest& request, const HttpHosts* own,
                                           bool logged_in) {
  const std::string* const origin = request.Header("origin");
  if (request.method != HTTP_POST || origin == nullptr) return std::nullopt;
  if (IsOfOtherPage(request, *origin)) {
    return RefuseInJson(
        403,
        fmt::format("a browser sent this admin request for the page {}, which is another origin: a "
                    "proxy in front of the node must pass on the Host header",
                    Quoted(*origin)),
        Code::kDenied);
  }
  if (logged_in || own == nullptr || own->Knows(request.host)) return std::nullopt;
  return RefuseInJson(
      421,
      fmt::format("without a login, a browser's admin requests must use a host name that the node "
                  "knows: log in, use its address, or add {} to http_names in [listeners]",
                  Quoted(request.host)),
      Code::kDenied);
}

bool IsFromPage(const HttpRequest& request) { return request.Header("x-eddy-page") != nullptr; }

}  // namespace eddy::server
