// Decides whether a node may present a certificate. OpenSSL loads any certificate that it can
// parse, even one that every client and peer will reject.
#pragma once

#include <ctime>
#include <string>
#include <vector>

#include <openssl/ssl.h>

#include "base/status.h"
#include "wire/tls/context.h"
#include "wire/tls/node_identity.h"

namespace eddy::tls {

// Checks the dates, chain, usage and name of the certificate in `next`, which was loaded from
// `files`. Whatever `current` offers this node's clients (a known root, the node's name, its host),
// `next` must offer too; `current` is null at startup. The error names the file, the defect and
// the remedy. Its code is kUnavailable if a certificate is not valid yet, else kInvalidArgument.
Status CheckCertificate(SSL_CTX* next, SSL_CTX* current, const Files& files,
                        const NodeIdentity& node, std::time_t now);

// The host names and addresses that the certificate of `current` covers and that of `next` does
// not.
std::vector<std::string> HostsDropped(SSL_CTX* next, SSL_CTX* current);

}  // namespace eddy::tls
