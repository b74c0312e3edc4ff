#include "server/net/socket_address.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>

namespace eddy::server {

namespace {

const sockaddr_in& V4(const sockaddr_storage& address) {
  return reinterpret_cast<const sockaddr_in&>(address);
}
const sockaddr_in6& V6(const sockaddr_storage& address) {
  return reinterpret_cast<const sockaddr_in6&>(address);
}

}  // namespace

bool NumericAddress(const std::string& host, uint16_t port, sockaddr_storage* address) {
  return uv_ip4_addr(host.c_str(), port, reinterpret_cast<sockaddr_in*>(address)) == 0 ||
         uv_ip6_addr(host.c_str(), port, reinterpret_cast<sockaddr_in6*>(address)) == 0;
}

std::vector<sockaddr_storage> AddressesOf(const addrinfo* found) {
  std::vector<sockaddr_storage> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    if (each->ai_family != AF_INET && each->ai_family != AF_INET6) continue;
    sockaddr_storage address{};
    std::memcpy(&address, each->ai_addr, std::min<size_t>(each->ai_addrlen, sizeof(address)));
    addresses.push_back(address);
  }
  return addresses;
}

std::vector<sockaddr_storage> AddressesToListenAt(const std::string& host, uint16_t port) {
  sockaddr_storage numeric{};
  if (NumericAddress(host, port, &numeric)) {
    sockaddr_storage ipv4{};
    if (host == "::" && NumericAddress("0.0.0.0", port, &ipv4)) return {numeric, ipv4};
    return {numeric};
  }
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) return {};
  std::vector<sockaddr_storage> addresses = AddressesOf(found);
  freeaddrinfo(found);
  return addresses;
}

sockaddr_storage Unmapped(const sockaddr* address) {
  sockaddr_storage result{};
  const bool is_ipv6 = address->sa_family == AF_INET6;
  std::memcpy(&result, address, is_ipv6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in));
  if (!is_ipv6) return result;
  sockaddr_in6 ipv6{};
  std::memcpy(&ipv6, address, sizeof(ipv6));
  if (!IN6_IS_ADDR_V4MAPPED(&ipv6.sin6_addr)) return result;
  sockaddr_in ipv4{};
  ipv4.sin_family = AF_INET;
  ipv4.sin_port = ipv6.sin6_port;
  std::memcpy(&ipv4.sin_addr, &ipv6.sin6_addr.s6_addr[12], sizeof(ipv4.sin_addr));
  result = {};
  std::memcpy(&result, &ipv4, sizeof(ipv4));
  return result;
}

void AllowBothFamilies(int descriptor) {
  const int off = 0;
  setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
}

bool IsLoopback(const sockaddr_storage& given) {
  const sockaddr_storage address = Unmapped(reinterpret_cast<const sockaddr*>(&given));
  if (address.ss_family == AF_INET) return ntohl(V4(address).sin_addr.s_addr) >> 24 == 127;
  return address.ss_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&V6(address).sin6_addr);
}

socklen_t SizeOf(const sockaddr_storage& address) {
  return address.ss_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
}

bool SameAddress(const sockaddr_storage& a, const sockaddr_storage& b) {
  if (a.ss_family != b.ss_family) return false;
  if (a.ss_family == AF_INET) {
    return V4(a).sin_port == V4(b).sin_port && V4(a).sin_addr.s_addr == V4(b).sin_addr.s_addr;
  }
  return V6(a).sin6_port == V6(b).sin6_port &&
         std::memcmp(&V6(a).sin6_addr, &V6(b).sin6_addr, sizeof(in6_addr)) == 0;
}

}  // namespace eddy::server
