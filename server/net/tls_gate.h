// What a door does about TLS. Its port stays the same: who begins with a TLS handshake gets one.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "wire/tls/context.h"
#include "wire/tls/node_identity.h"

namespace eddy::server {

struct TlsGate {
  const tls::Context* context = nullptr;  // null: there is no TLS here
  bool required = false;                  // who speaks plainly is refused
  std::string refusal = {};               // and told this, in the door's protocol
  // Of the peer port: what the certificate of a member of a cluster has to prove.
  std::function<tls::NodeIdentity(std::string_view cluster, std::string_view member)> identity_of =
      {};
};

}  // namespace eddy::server
