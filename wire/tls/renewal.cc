#include "wire/tls/renewal.h"

#include <algorithm>
#include <string_view>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/x509v3.h>

#include "base/text/text.h"
#include "wire/tls/chain.h"
#include "wire/tls/issue.h"

namespace eddy::tls {

namespace {

std::unexpected<Error> Refuse(const std::string& file, std::string_view why) {
  return Fail(Code::kInvalidArgument, fmt::format("{}: {}", file, why));
}

std::string DateText(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", parts);
}

bool Covers(X509* certificate, const std::string& host) {
  return X509_check_ip_asc(certificate, host.c_str(), 0) == 1 ||
         X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
}

Status CheckDefects(const Chain& chain, const Files& files) {
  if (chain.defects().empty()) return {};
  // A defect that waiting does not cure is the one to report.
  const Chain::Defect defect = std::ranges::min(chain.defects(), {}, [](const Chain::Defect& each) {
    return each.error == X509_V_ERR_CERT_NOT_YET_VALID;
  });
  const X509* const certificate = chain.certificates().at(defect.depth);
  const std::string which = defect.depth == 0 ? "the certificate"
                                              : fmt::format("the CA certificate {} in its chain",
                                                            Quoted(NamesIn(certificate).name));
  switch (defect.error) {
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return Fail(
          Code::kUnavailable,
          fmt::format(
              "{}: {} is not valid before {}; wait until then, or correct this machine's clock",
              files.certificate, which, DateText(X509_get0_notBefore(certificate))));
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return Refuse(files.certificate, fmt::format("{} expired on {}; install a current one", which,
                                                   DateText(X509_get0_notAfter(certificate))));
    case X509_V_ERR_INVALID_PURPOSE:
      return Refuse(files.certificate, fmt::format("{} does not allow use by a TLS server; issue "
                                                   "one with the extended key usage serverAuth",
                                                   which));
    default:
      return Refuse(files.certificate,
                    fmt::format("{} fails verification ({}); issue a new one", which,
                                X509_verify_cert_error_string(defect.error)));
  }
}

// The CA file may hold only the CAs of client certificates, so an unknown root is wrong only
// between nodes, or if the root of the current certificate is known.
Status CheckRoot(const Chain& next, SSL_CTX* current, const Files& files, bool for_peers,
                 std::time_t now) {
  if (next.root() == Chain::Root::kAuthorityFile) return {};
  const auto untrusted = [&] {
    return Refuse(
        files.certificate,
        fmt::format(
            "the certificate is not signed by a CA in {}; append any intermediate certificates to "
            "it, and to change the CA follow 'eddyctl cert rotate --authority add'",
            files.authority.empty() ? "the system's trust store" : files.authority));
  };
  if (for_peers) return untrusted();
  if (current == nullptr) return {};
  const Chain before(current, now);
  if (before.root() != Chain::Root::kUnknown) {
    return next.root() == before.root() ? Status() : untrusted();
  }
  const bool same_issuer = X509_issuer_name_cmp(next.leaf(), before.leaf()) == 0;
  if (same_issuer && next.certificates().size() == 1 && before.certificates().size() > 1 &&
      X509_self_signed(before.certificates()[1], 0) != 1) {
    return Refuse(
        files.certificate,
        "the intermediate certificate is missing; append it after the node's certificate");
  }
  return {};
}

Status CheckPeerUsage(const Chain& chain, const Files& files) {
  for (X509* const certificate : chain.certificates()) {
    if (X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, certificate != chain.leaf()) > 0)
      continue;
    return Refuse(files.certificate,
                  "the certificate does not allow connecting to other nodes; issue one with the "
                  "extended key usages serverAuth and clientAuth");
  }
  return {};
}

Status CheckNames(SSL_CTX* next, SSL_CTX* current, const Files& files, const NodeIdentity& node) {
  X509* const certificate = SSL_CTX_get0_certificate(next);
  X509* const before = current == nullptr ? nullptr : SSL_CTX_get0_certificate(current);
  const std::string uri = NamesIn(certificate).uri;
  // Clients ignore the URI, so without peers a certificate may lack one but not have another
  // node's.
  const bool must_match = node.for_peers || (uri.starts_with("eddy://") && before != nullptr &&
                                             CheckIsOfNode(before, node));
  if (const Status named = CheckIsOfNode(certificate, node); must_match && !named) {
    return Refuse(
        files.certificate,
        fmt::format("{}; install this node's certificate ('eddyctl cert node' issues one)",
                    named.error().text));
  }
  if (before == nullptr) return {};
  // Clients that follow the ring connect to the advertised host. If the certificate never covered
  // it, they use one of its other names, and the node cannot know which.
  const std::vector<std::string> needed =
      Covers(before, node.host) ? std::vector{node.host} : NamesIn(before).hosts;
  const std::vector<std::string> offered = NamesIn(certificate).hosts;
  const auto is_covered = [&](const std::string& host) { return Covers(certificate, host); };
  const auto was_covered = [&](const std::string& host) { return Covers(before, host); };
  if (needed.empty() || std::ranges::any_of(needed, is_covered) ||
      (!was_covered(node.host) && std::ranges::any_of(offered, was_covered))) {
    return {};
  }
  return Refuse(
      files.certificate,
      fmt::format("the certificate does not cover {}, which the current one does; issue it with "
                  "that host name (--host), or restart the node if the change is intended",
                  fmt::join(needed, " or ")));
}

Status CheckAuthorities(SSL_CTX* context, const Files& files, std::time_t now) {
  if (files.authority.empty()) return {};
  const STACK_OF(X509_OBJECT)* const objects =
      X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  bool valid_later = false;
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    X509* const authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
    if (authority == nullptr || ExpiryOf(authority) <= now) continue;
    if (X509_check_ca(authority) == 0 && X509_self_signed(authority, 0) != 1) continue;
    if (X509_cmp_time(X509_get0_notBefore(authority), &now) < 0) return {};
    valid_later = true;
  }
  return Fail(valid_later ? Code::kUnavailable : Code::kInvalidArgument,
              fmt::format("{}: the file has no CA certificate that is valid now; install the "
                          "current CA certificate",
                          files.authority));
}

}  // namespace

Status CheckCertificate(SSL_CTX* next, SSL_CTX* current, const Files& files,
                        const NodeIdentity& node, std::time_t now) {
  const Chain chain(next, now);
  Status checked = CheckAuthorities(next, files, now);
  if (checked) checked = CheckRoot(chain, current, files, node.for_peers, now);
  if (checked) checked = CheckNames(next, current, files, node);
  if (checked) checked = CheckDefects(chain, files);
  if (checked && node.for_peers) checked = CheckPeerUsage(chain, files);
  return checked;
}

std::vector<std::string> HostsDropped(SSL_CTX* next, SSL_CTX* current) {
  std::vector<std::string> hosts = NamesIn(SSL_CTX_get0_certificate(current)).hosts;
  std::erase_if(
      hosts, [&](const std::string& host) { return Covers(SSL_CTX_get0_certificate(next), host); });
  return hosts;
}

}  // namespace eddy::tls
