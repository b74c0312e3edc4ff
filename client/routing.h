// The ring that a client routes by.
#pragma once

#include "client/address.h"
#include "wire/status_layout.h"

namespace eddy::client {

using wire::LayoutOf;  // NOLINT(misc-unused-using-decls)

// The member's native port. A connection to this address accepts no other node.
inline Address AddressOf(const wire::MemberStatus& member) {
  return {.host = member.doors.host, .port = member.doors.native, .node = member.id};
}

}  // namespace eddy::client
