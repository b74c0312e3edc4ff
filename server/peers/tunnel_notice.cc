#include "server/peers/tunnel_notice.h"

#include "base/bytes.h"

namespace eddy::server {

namespace {

// Neither TLS nor a hello, whose length is even, begins with this byte.
constexpr std::string_view kPreambleMagic = "\xEDtunnel1";

}  // namespace

wire::AdminRequest EncodeTunnelNotice(const TunnelNotice& notice) {
  wire::AdminRequest request{
      .id = {TunnelNotice::kClient, notice.sequence}, .call = "peer.tunnel", .arguments = {}};
  AppendU8(&request.arguments, static_cast<uint8_t>(notice.kind));
  AppendU8(&request.arguments, notice.tls ? 1 : 0);
  for (const uint64_t word :
       {notice.peer.high, notice.peer.low, notice.ticket.high, notice.ticket.low}) {
    AppendU64(&request.arguments, word);
  }
  return request;
}

std::optional<TunnelNotice> DecodeTunnelNotice(const wire::AdminRequest& request) {
  ByteReader reader(request.arguments);
  const TunnelNotice notice{.kind = static_cast<TunnelNotice::Kind>(reader.U8()),
                            .tls = reader.U8() != 0,
                            .peer = {.high = reader.U64(), .low = reader.U64()},
                            .ticket = {.high = reader.U64(), .low = reader.U64()},
                            .sequence = request.id.sequence};
  return reader.ok() ? std::optional(notice) : std::nullopt;
}

std::string EncodePreamble(TunnelTicket ticket) {
  std::string bytes(kPreambleMagic);
  AppendU64(&bytes, ticket.high);
  AppendU64(&bytes, ticket.low);
  return bytes;
}

std::optional<TunnelTicket> DecodePreamble(std::string_view bytes) {
  ByteReader reader(bytes);
  if (reader.Raw(kPreambleMagic.size()) != kPreambleMagic) return std::nullopt;
  const TunnelTicket ticket{.high = reader.U64(), .low = reader.U64()};
  return reader.AtEnd() ? std::optional(ticket) : std::nullopt;
}

}  // namespace eddy::server
