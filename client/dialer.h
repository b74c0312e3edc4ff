// Opens a TCP connection to one of the addresses of a host, without blocking except to resolve its
// name. The caller owns the sockets and waits for them. One thread.
#pragma once

#include <sys/socket.h>

#include <cstddef>
#include <deque>

#include "base/status.h"
#include "client/address.h"

namespace eddy::client {

class Dialer {
 public:
  // kInvalidArgument if there is no such host; kUnavailable if the resolver fails.
  [[nodiscard]] Status Resolve(const Address& address);

  // A non-blocking socket that is connecting to the first address left, or -1 if all have failed.
  [[nodiscard]] int Start();
  // Requires that the last socket is writable. If it failed, its address is dropped.
  [[nodiscard]] bool Succeeded(int fd);
  // Moves the first address to the end, because it is silent.
  void Postpone();

  size_t addresses_left() const { return addresses_.size(); }
  int error() const { return error_; }  // errno of the last failure

 private:
  struct SocketAddress {
    sockaddr_storage bytes;
    socklen_t size;
  };

  std::deque<SocketAddress> addresses_;
  int error_ = 0;
};

}  // namespace eddy::client
