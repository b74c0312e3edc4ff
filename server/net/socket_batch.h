// Reads or writes several sockets in one system call, through io_uring. Entering the kernel can
// cost more than reading a small request. Nothing is asynchronous: a socket that is not ready fails
// with EAGAIN, and the kernel keeps no buffer after the call. Where io_uring is missing or
// forbidden, as in most containers, each socket gets a call of its own. One thread at a time.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <span>

namespace eddy::server {

class SocketBatch {
 public:
  static constexpr size_t kSocketsMax = 16;

  struct Transfer {
    int socket = -1;
    std::span<char> bytes = {};
    ssize_t result = 0;  // the number of bytes moved, or the negated errno
  };

  explicit SocketBatch(bool try_io_uring = true);
  ~SocketBatch();
  SocketBatch(const SocketBatch&) = delete;
  SocketBatch& operator=(const SocketBatch&) = delete;

  // Both take up to kSocketsMax transfers, and set the result of each.
  void Receive(std::span<Transfer> transfers) { Run(Direction::kReceive, transfers); }
  void Send(std::span<Transfer> transfers) { Run(Direction::kSend, transfers); }
  bool uses_io_uring() const { return ring_ != nullptr; }

 private:
  enum class Direction { kReceive, kSend };
  class Ring;

  void Run(Direction direction, std::span<Transfer> transfers);

  std::unique_ptr<Ring> ring_;  // null without io_uring
};

}  // namespace eddy::server
