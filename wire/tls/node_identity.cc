#include "wire/tls/node_identity.h"

#include <fnmatch.h>

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/x509v3.h>

#include "base/text/text.h"
#include "wire/tls/issue.h"

namespace eddy::tls {

namespace {

bool MatchesPeerName(std::string name, std::string pattern) {
  if (name.contains('\0') || name.contains('/')) return false;
  // As in a path, * then stays within one label.
  std::ranges::replace(name, '.', '/');
  std::ranges::replace(pattern, '.', '/');
  return fnmatch(pattern.c_str(), name.c_str(), FNM_PATHNAME | FNM_CASEFOLD) == 0;
}

// A wildcard certificate is shared by many machines, and a client may choose its common name.
bool NamesHostExactly(X509* certificate, const std::string& host) {
  constexpr unsigned kFlags = X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
  return X509_check_ip_asc(certificate, host.c_str(), 0) == 1 ||
         X509_check_host(certificate, host.data(), host.size(), kFlags, nullptr) == 1;
}

}  // namespace

Status CheckIsOfNode(X509* certificate, const NodeIdentity& node) {
  const Subject names = NamesIn(certificate);
  if (names.uri.starts_with("eddy://")) {
    if (std::ranges::find(node.uris, names.uri) != node.uris.end()) return {};
    return Fail(Code::kDenied, fmt::format("the certificate is for {}, not for {}",
                                           Quoted(names.uri), Quoted(node.uris.front())));
  }
  if (!node.seed_host.empty() && NamesHostExactly(certificate, node.seed_host)) return {};
  std::vector<std::string> quoted;
  for (const std::string& name : names.hosts) {
    const auto matches = [&](const std::string& pattern) { return MatchesPeerName(name, pattern); };
    if (std::ranges::any_of(node.peer_names, matches)) return {};
    quoted.push_back(Quoted(name));
  }
  if (quoted.empty()) quoted.emplace_back("no host");
  return Fail(
      Code::kDenied,
      fmt::format("the certificate is for {}, but between nodes it needs {}a name that matches "
                  "peer_names in [tls] on every node, or the URI {}",
                  fmt::join(quoted, ", "),
                  node.seed_host.empty() ? "" : fmt::format("the seed's host {}, ", node.seed_host),
                  Quoted(node.uris.front())));
}

}  // namespace eddy::tls
