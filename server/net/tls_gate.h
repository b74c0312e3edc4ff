// What a door does about TLS. Its port stays the same: who begins with a TLS handshake gets one.
#pragma once

#include <string>

#include "wire/tls/context.h"

namespace eddy::server {

struct TlsGate {
  const tls::Context* context = nullptr;  // null: there is no TLS here
  bool required = false;                  // who speaks plainly is refused
  std::string refusal = {};               // and told this, in the door's protocol
};

}  // namespace eddy::server
