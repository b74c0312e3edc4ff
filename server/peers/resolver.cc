#include "server/peers/resolver.h"

#include <netdb.h>
#include <netinet/in.h>

#include <algorithm>

#include "server/net/socket_address.h"
#include "server/runtime/detached_call.h"

namespace eddy::server {

Result<Resolver::Addresses> Resolver::AskSystem(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int failed = getaddrinfo(host.c_str(), nullptr, &hints, &found); failed != 0) {
    return Fail(Code::kUnavailable, gai_strerror(failed));
  }
  Addresses addresses = AddressesOf(found);
  freeaddrinfo(found);
  if (addresses.empty()) return Fail(Code::kUnavailable, "the name has no address");
  return addresses;
}

Result<Resolver::Addresses> Resolver::Find(const std::string& host, uint16_t port,
                                           MonotonicTime now, Duration age_max) {
  if (sockaddr_storage numeric{}; NumericAddress(host, port, &numeric)) return Addresses{numeric};
  Name& name = Remember(host);
  if (HasReturned(name.lookup)) {
    Result<Addresses> found = name.lookup.get();
    if (!found) ++failures_;
    if (found || !name.is_found()) name.known = std::move(found);
  }
  const bool is_due =
      !name.asked_at || now - *name.asked_at >= (name.is_found() ? age_max : kRetryAfter);
  if (is_due && !name.lookup.valid() && CountLookups() < kLookupsMax) {
    name.asked_at = now;
    name.lookup = CallDetached(std::bind_front(look_up_, host));
  }
  if (!name.known) return name.known;
  Addresses addresses = *name.known;
  for (sockaddr_storage& address : addresses) {
    if (address.ss_family == AF_INET6) {
      reinterpret_cast<sockaddr_in6&>(address).sin6_port = htons(port);
    } else {
      reinterpret_cast<sockaddr_in&>(address).sin_port = htons(port);
    }
  }
  return addresses;
}

Resolver::Name& Resolver::Remember(const std::string& host) {
  if (names_.size() >= kNamesMax && !names_.contains(host)) {
    names_.erase(std::ranges::min_element(names_, {},
                                          [](const auto& entry) { return entry.second.asked_at; }));
  }
  return names_[host];
}

size_t Resolver::CountLookups() const {
  return static_cast<size_t>(std::ranges::count_if(names_, [](const auto& entry) {
    return entry.second.lookup.valid() && !HasReturned(entry.second.lookup);
  }));
}

}  // namespace eddy::server
