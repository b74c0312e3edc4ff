#include "server/api/http/http_browser.h"

#include <string>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "base/text/text.h"
#include "server/api/http/http_json.h"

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

std::string ListedOrigin(const HttpRequest& request, std::span<const std::string> listed) {
  const std::string* const origin = request.Header("origin");
  if (origin == nullptr) return {};
  for (std::string_view each : listed) {
    if (each.ends_with('/')) each.remove_suffix(1);  // as copied from an address bar
    if (LowerCase(each) == *origin) return *origin;
  }
  return {};
}

std::optional<HttpReply> AnswerPreflight(const HttpRequest& request,
                                         std::span<const std::string> listed) {
  if (request.method != HTTP_OPTIONS || request.path() != "/" ||
      request.Header("origin") == nullptr)
    return std::nullopt;
  const std::string origin = ListedOrigin(request, listed);
  if (origin.empty()) {
    return RefuseInJson(403, "add the page's origin to cors_origins in [listeners]", Code::kDenied);
  }
  HttpReply reply{
      .status = 204,
      .type = {},
      .body = {},
      .headers = {{"Access-Control-Allow-Methods", "POST"}, {"Access-Control-Max-Age", "600"}}};
  if (const std::string* const names = request.Header("access-control-request-headers")) {
    reply.headers.emplace_back("Access-Control-Allow-Headers", *names);
  }
  return SharedWith(origin, std::move(reply));
}

HttpReply SharedWith(const std::string& origin, HttpReply reply) {
  reply.headers.emplace_back("Access-Control-Allow-Origin", origin);
  reply.headers.emplace_back("Access-Control-Expose-Headers",
                             "x-amzn-RequestId, x-amz-crc32, Date");
  reply.headers.emplace_back("Vary", "Origin");
  return reply;
}

bool IsFromPage(const HttpRequest& request) { return request.Header("x-eddy-page") != nullptr; }

}  // namespace eddy::server
