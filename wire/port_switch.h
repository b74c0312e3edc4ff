// Turns a new connection to the native port into one to the HTTP or Redis port, for a client that
// reaches only that one port. The node switches only if it belongs to the cluster that the client
// means. The exchange precedes TLS. Pure.
//
//   preamble = 0xED "switch1" protocol(u8) cluster(two u64, as Hello::layout)
//   answer   = one byte, after which the connection is as new, or is closed
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/status.h"

namespace eddy::wire {

struct PortSwitch {
  // The values are part of the protocol.
  enum class Protocol : uint8_t { kHttp, kRedis };
  static constexpr char kSwitched = '+';
  static constexpr char kOtherCluster = '!';
  static constexpr char kPortIsOff = '-';
  // Neither TLS nor a hello, whose length is even, begins with this byte.
  static constexpr std::string_view kMagic = "\xEDswitch1";

  Protocol protocol = Protocol::kHttp;
  Digest cluster = {};
};

inline std::string EncodePortSwitch(const PortSwitch& wanted) {
  std::string bytes(PortSwitch::kMagic);
  AppendU8(&bytes, static_cast<uint8_t>(wanted.protocol));
  AppendU64(&bytes, wanted.cluster.high);
  AppendU64(&bytes, wanted.cluster.low);
  return bytes;
}

inline std::optional<PortSwitch> DecodePortSwitch(std::string_view bytes) {
  ByteReader reader(bytes);
  if (reader.Raw(PortSwitch::kMagic.size()) != PortSwitch::kMagic) return std::nullopt;
  PortSwitch wanted{.protocol = static_cast<PortSwitch::Protocol>(reader.U8())};
  wanted.cluster.high = reader.U64();
  wanted.cluster.low = reader.U64();
  if (!reader.AtEnd() || wanted.protocol > PortSwitch::Protocol::kRedis) return std::nullopt;
  return wanted;
}

// kUnavailable unless the node has switched. `node` names it in the error.
inline Status CheckPortSwitched(char answer, std::string_view node) {
  if (answer == PortSwitch::kSwitched) return {};
  std::string_view why = "refused the connection: it may have too many clients";
  if (answer == PortSwitch::kOtherCluster) why = "belongs to another cluster: check the address";
  if (answer == PortSwitch::kPortIsOff) why = "has turned that API off: name another node";
  return Fail(Code::kUnavailable, fmt::format("{} {}", node, why));
}

}  // namespace eddy::wire
