#include "client/dialer.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

#include <fmt/core.h>

namespace eddy::client {

Status Dialer::Resolve(const Address& address) {
  // A node that has started on a new address lists no host for the members that it has not met.
  if (address.host.empty()) return Fail(Code::kUnavailable, "its address is not known");
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const int failed =
      getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found);
  if (failed != 0) {
    return Fail(failed == EAI_NONAME ? Code::kInvalidArgument : Code::kUnavailable,
                fmt::format("cannot find the host '{}': {}", address.host, gai_strerror(failed)));
  }
  for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
    addresses_.push_back({.bytes = {}, .size = entry->ai_addrlen});
    std::memcpy(&addresses_.back().bytes, entry->ai_addr, entry->ai_addrlen);
  }
  freeaddrinfo(found);
  return {};
}

int Dialer::Start() {
  for (; !addresses_.empty(); addresses_.pop_front()) {
    const auto& [bytes, size] = addresses_.front();
    const int fd = ::socket(bytes.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const int on = 1;
    if (fd >= 0 && ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0 &&
        (::connect(fd, reinterpret_cast<const sockaddr*>(&bytes), size) == 0 ||
         errno == EINPROGRESS || errno == EINTR)) {
      return fd;
    }
    error_ = errno;
    if (fd >= 0) ::close(fd);
  }
  return -1;
}

bool Dialer::Succeeded(int fd) {
  socklen_t size = sizeof(error_);
  if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error_, &size) != 0) error_ = errno;
  if (error_ != 0) addresses_.pop_front();
  return error_ == 0;
}

void Dialer::Postpone() {
  addresses_.push_back(addresses_.front());
  addresses_.pop_front();
}

}  // namespace eddy::client
