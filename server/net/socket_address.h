// Hosts as people write them, and the addresses that they stand for. A name may have several, of
// both families, and not each leads to who is meant: whoever uses one goes through them in turn.
#pragma once

#include <uv.h>

#include <cstdint>
#include <string>
#include <vector>

namespace eddy::server {

// A numeric IPv4 or IPv6 address and a port, or nothing where `host` is a name.
bool NumericAddress(const std::string& host, uint16_t port, sockaddr_storage* address);

// Those that getaddrinfo has found, in its order; none where it has found none.
std::vector<sockaddr_storage> AddressesOf(const addrinfo* found);

// The addresses to listen on for `host`, which may be a name of this machine. Blocks during the
// lookup. For "::" the second address is 0.0.0.0, for a kernel without IPv6.
std::vector<sockaddr_storage> AddressesToListenAt(const std::string& host, uint16_t port);

// An IPv6 socket shows an IPv4 peer as ::ffff:a.b.c.d. This returns a.b.c.d for it, and any other
// address unchanged.
sockaddr_storage Unmapped(const sockaddr* address);
// Lets an IPv6 socket serve IPv4 too, whatever the system's default is. Call it before bind.
void AllowBothFamilies(int descriptor);

// Whether nothing but this machine reaches the address.
bool IsLoopback(const sockaddr_storage& given);

socklen_t SizeOf(const sockaddr_storage& address);
bool SameAddress(const sockaddr_storage& a, const sockaddr_storage& b);

}  // namespace eddy::server
