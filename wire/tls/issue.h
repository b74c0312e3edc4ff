// Makes the certificates of a cluster: an authority of its own, and what that signs for nodes and
// clients. A node is known by the URI eddy://CLUSTER/NODE, which its hello must match.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <openssl/types.h>

#include "base/status.h"

namespace eddy::tls {

// PEM.
struct Issued {
  std::string certificate;
  std::string key;
};

struct Subject {
  std::string name;
  std::string uri;                 // empty: none
  std::vector<std::string> hosts;  // names and addresses by which it is dialled
  bool serves = false;             // and not only dials

  friend bool operator==(const Subject&, const Subject&) = default;
};

std::string NodeUri(std::string_view cluster, std::string_view node);

Result<Issued> NewAuthority(const std::string& cluster, int days);
// Another one of the same name, to take the place of this one.
Result<Issued> NextAuthority(const std::string& certificate, int days);
// kInvalidArgument: the authority's certificate and key make no sense.
Result<Issued> Issue(const Issued& authority, const Subject& subject, int days);

// The certificates that stand one behind the other, each by itself.
std::vector<std::string> SplitCertificates(std::string_view certificates);
// For whom a certificate is, as Issue was told. kInvalidArgument: it cannot be read. kDenied: none
// of these authorities has signed it.
Result<Subject> SubjectOf(const std::string& certificate,
                          const std::vector<std::string>& authorities);
// The names in a certificate, without verifying it. `uri` is the first URI, which peers compare.
Subject NamesIn(const X509* certificate);
// 0 on its last day and afterwards, and for what cannot be read.
int DaysLeftOf(const std::string& certificate);

}  // namespace eddy::tls
