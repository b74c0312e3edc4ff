// Decides whether a certificate is that of a node. A signature of the CA is not enough, because a
// company's CA also signs for machines and people that must not become members. Pure functions.
#pragma once

#include <string>
#include <vector>

#include <openssl/types.h>

#include "base/status.h"

namespace eddy::tls {

// What a node's certificate has to prove. One with an eddy:// URI needs one of `uris`. Any other
// needs `seed_host`, or a name that matches `peer_names`, among its subject alternative names.
struct NodeIdentity {
  std::vector<std::string> uris;        // not empty
  std::string seed_host;                // empty if the node is not a seed
  std::vector<std::string> peer_names;  // patterns, in which * does not match a dot
  std::string host;                     // the address that the node advertises
  bool for_peers = false;               // whether the certificate also serves between nodes
};

// The error says whose certificate it is and what it lacks. `certificate` is not verified here.
Status CheckIsOfNode(X509* certificate, const NodeIdentity& node);

}  // namespace eddy::tls
