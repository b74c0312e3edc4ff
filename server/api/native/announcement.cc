#include "server/api/native/announcement.h"

#include <netinet/in.h>
#include <uv.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <iterator>
#include <span>
#include <sstream>

#include "server/net/socket_address.h"

namespace eddy::server {

namespace {

std::span<const uint8_t> HostBytes(const sockaddr_storage& address) {
  if (address.ss_family == AF_INET6) {
    return reinterpret_cast<const sockaddr_in6&>(address).sin6_addr.s6_addr;
  }
  const in_addr& v4 = reinterpret_cast<const sockaddr_in&>(address).sin_addr;
  return {reinterpret_cast<const uint8_t*>(&v4), sizeof(v4)};
}

bool IsOnSubnet(const sockaddr_storage& address, const LocalNetwork::Interface& interface) {
  if (address.ss_family != interface.address.ss_family) return false;
  const auto theirs = HostBytes(address);
  const auto ours = HostBytes(interface.address);
  const auto mask = HostBytes(interface.netmask);
  for (size_t i = 0; i < mask.size(); ++i) {
    if (((theirs[i] ^ ours[i]) & mask[i]) != 0) return false;
  }
  return true;
}

// This machine's address on the subnet of `address`; empty if it has none.
std::string LocalHostBeside(const sockaddr_storage& address, const LocalNetwork& network) {
  for (const LocalNetwork::Interface& interface : network.interfaces) {
    if (!IsOnSubnet(address, interface)) continue;
    char text[INET6_ADDRSTRLEN] = "";
    uv_ip_name(reinterpret_cast<const sockaddr*>(&interface.address), text, sizeof(text));
    return text;
  }
  return "";
}

std::optional<sockaddr_storage> ParseClientHost(std::string_view address) {
  std::string_view host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  // A socket that listens on :: sees IPv4 clients in this form.
  constexpr std::string_view kMapped = "::ffff:";
  if (host.starts_with(kMapped) && host.contains('.')) host.remove_prefix(kMapped.size());
  sockaddr_storage parsed{};
  if (!NumericAddress(std::string(host), 0, &parsed)) return std::nullopt;
  return parsed;
}

// The columns of each line of a routing table in /proc.
std::vector<std::vector<std::string>> ReadRoutes(const char* path) {
  std::vector<std::vector<std::string>> routes;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    std::istringstream columns(line);
    routes.emplace_back(std::istream_iterator<std::string>(columns),
                        std::istream_iterator<std::string>());
  }
  return routes;
}

std::vector<sockaddr_storage> ReadDefaultGateways() {
  std::vector<sockaddr_storage> gateways;
  // Interface, destination, gateway, ...; an address is a hexadecimal number in memory order.
  for (const auto& route : ReadRoutes("/proc/net/route")) {
    if (route.size() < 3 || route[1] != "00000000") continue;
    auto& gateway = reinterpret_cast<sockaddr_in&>(gateways.emplace_back());
    gateway.sin_family = AF_INET;
    std::from_chars(route[2].data(), route[2].data() + route[2].size(), gateway.sin_addr.s_addr,
                    16);
  }
  // Destination, its prefix length, source, its prefix length, gateway, ...
  for (const auto& route : ReadRoutes("/proc/net/ipv6_route")) {
    if (route.size() < 5 || route[1] != "00" || route[4].size() != 2 * sizeof(in6_addr)) continue;
    auto& gateway = reinterpret_cast<sockaddr_in6&>(gateways.emplace_back());
    gateway.sin6_family = AF_INET6;
    for (size_t i = 0; i < sizeof(in6_addr); ++i) {
      const char* const digits = route[4].data() + 2 * i;
      std::from_chars(digits, digits + 2, gateway.sin6_addr.s6_addr[i], 16);
    }
  }
  return gateways;
}

bool IsLoopbackHost(const std::string& host) {
  sockaddr_storage address{};
  return host == "localhost" || (NumericAddress(host, 0, &address) && IsLoopback(address));
}

}  // namespace

std::optional<ring::Doors> AnnouncedPorts(const Config& config, const ring::Doors& own) {
  ring::Doors announced = own;
  if (!config.announce.host.empty()) announced.host = config.announce.host;
  announced.native = config.announce.native.value_or(own.native);
  announced.resp = config.announce.resp.value_or(own.resp);
  announced.http = config.announce.http.value_or(own.http);
  announced.standalone = config.announce.standalone.value_or(own.standalone);
  // Where the Redis port is mapped, the shard port is hardly reachable under its own number.
  announced.shard =
      config.announce.shard.value_or(announced.resp == own.resp ? own.shard : uint16_t{0});
  if (announced == own) return std::nullopt;
  return announced;
}

LocalNetwork ReadLocalNetwork() {
  LocalNetwork network{.interfaces = {}, .gateways = ReadDefaultGateways()};
  uv_interface_address_t* found = nullptr;
  int count = 0;
  if (uv_interface_addresses(&found, &count) != 0) return network;
  for (const uv_interface_address_t& each : std::span(found, static_cast<size_t>(count))) {
    LocalNetwork::Interface& interface = network.interfaces.emplace_back();
    std::memcpy(&interface.address, &each.address, sizeof(each.address));
    std::memcpy(&interface.netmask, &each.netmask, sizeof(each.netmask));
    interface.netmask.ss_family = interface.address.ss_family;
  }
  uv_free_interface_addresses(found, count);
  return network;
}

ClientOrigin OriginOfClient(std::string_view client_address, const LocalNetwork& network) {
  using Kind = ClientOrigin::Kind;
  const auto client = ParseClientHost(client_address);
  if (!client || IsLoopback(*client)) return {};
  const std::string beside_client = LocalHostBeside(*client, network);
  const auto is_client = [&](const sockaddr_storage& other) { return SameAddress(other, *client); };
  if (std::ranges::any_of(network.gateways, is_client)) return {Kind::kGateway, beside_client};
  if (!beside_client.empty()) return {Kind::kSubnet, beside_client};
  for (const sockaddr_storage& gateway : network.gateways) {
    if (gateway.ss_family != client->ss_family) continue;
    if (std::string host = LocalHostBeside(gateway, network); !host.empty()) {
      return {Kind::kRouted, host};
    }
  }
  return {Kind::kRouted, ""};
}

void AnnounceMembers(const Config& config,
                     const std::function<const ring::Doors*(NodeId)>& announced_by,
                     const std::function<ClientOrigin()>& origin, wire::NodeStatus* status) {
  using Kind = ClientOrigin::Kind;
  std::optional<ClientOrigin> known;
  const auto client_is = [&](Kind kind) {
    if (!known) known = origin();
    return known->kind == kind;
  };
  for (wire::MemberStatus& member : status->members) {
    const ring::Doors* announced = announced_by(member.id);
    if (announced != nullptr && (config.announce.to == AnnounceTo::kAll ||
                                 client_is(Kind::kGateway) || client_is(Kind::kRouted))) {
      member.doors = *announced;
      if (member.id == status->node && !config.announce.host.empty()) continue;
    }
    // A single node that listens everywhere may have no address but 127.0.0.1. That suits clients
    // on its own machine, and on the host of its container; others need the one that they reached.
    if (member.id != status->node || !IsWildcardHost(config.listen)) continue;
    if (IsWildcardHost(member.doors.host)) member.doors.host = "127.0.0.1";
    if (IsLoopbackHost(member.doors.host) &&
        (client_is(Kind::kSubnet) || client_is(Kind::kRouted)) && !known->local_host.empty()) {
      member.doors.host = known->local_host;
    }
  }
}

}  // namespace eddy::server
