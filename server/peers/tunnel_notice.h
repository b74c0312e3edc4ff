// What members tell each other to set up a tunnel between A and B through the relay R. Pure.
//
//   A ─kSearch─▶ R ─kCall─▶ B ─kAnswer─▶ R ─kReached─▶ A
//   A ─kOpen─▶ R ─kJoin─▶ A and B, which each dial R and send their ticket as a preamble
//
// A notice travels as an admin call, because a version without tunnels refuses an unknown call
// quietly, whereas an unknown frame would end its connection. Its refusal also answers a ping.
//
//   arguments = kind(u8) tls(u8) peer(two u64) ticket(two u64)
//   preamble  = 0xED "tunnel1" ticket(two u64)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "wire/admin.h"

namespace eddy::server {

// A secret that admits one connection to a relay. A preamble with no ticket begins a probe.
using TunnelTicket = Id128<struct TunnelTicketTag>;

struct TunnelNotice {
  // The numbers are part of the protocol. Unknown kinds are ignored.
  enum class Kind : uint8_t { kPing, kSearch, kCall, kAnswer, kReached, kOpen, kJoin };
  // In the id of every notice and its reply, and of no other call between nodes. A ping has the
  // sender's time in microseconds as its sequence, which the reply repeats. Other notices have 0.
  static constexpr uint64_t kClient = UINT64_MAX - 1;

  Kind kind = Kind::kPing;
  bool tls = false;  // both ends have certificates, as far as the sender knows
  NodeId peer = {};  // the end that neither sends nor receives this notice
  TunnelTicket ticket = {};
  uint64_t sequence = 0;
};

wire::AdminRequest EncodeTunnelNotice(const TunnelNotice& notice);
std::optional<TunnelNotice> DecodeTunnelNotice(const wire::AdminRequest& request);

std::string EncodePreamble(TunnelTicket ticket);
std::optional<TunnelTicket> DecodePreamble(std::string_view bytes);

}  // namespace eddy::server
