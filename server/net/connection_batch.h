// Collects the reads, and then the writes, that connections make in one iteration of the event
// loop, so that they share system calls (server/net/socket_batch.h). Loop thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>

#include "server/net/socket_batch.h"
#include "server/net/tcp_connection.h"

namespace eddy::server {

class ConnectionBatch {
 public:
  explicit ConnectionBatch(bool try_io_uring = true) : sockets_(try_io_uring) {}

  bool uses_io_uring() const { return sockets_.uses_io_uring(); }

  // The connection's socket has input.
  void ReadLater(TcpConnection* connection);
  // Before the connection is destroyed.
  void Forget(TcpConnection* connection);
  // Gives these connections their input, in order. Call it after each wait for sockets.
  // `after_each` is called between connections, and must not flush them.
  void Read(const std::function<void()>& after_each);

  // The connection's output must not change before FinishWrites, which must precede the next Read.
  void Write(TcpConnection* connection);
  void FinishWrites();

 private:
  static constexpr size_t kBufferWords = TcpShared::kScratchBytes / sizeof(uint64_t);

  void Add(TcpConnection* connection, std::span<char> bytes);
  void FinishReads(const std::function<void()>& after_each);

  SocketBatch sockets_;
  ConnectionQueue readable_;
  // Of the next system call.
  size_t size_ = 0;
  std::array<TcpConnection*, SocketBatch::kSocketsMax> connections_{};
  std::array<SocketBatch::Transfer, SocketBatch::kSocketsMax> transfers_{};
  // One aligned buffer for each read. Small requests touch only its first page.
  std::unique_ptr<uint64_t[]> buffers_ =
      std::make_unique_for_overwrite<uint64_t[]>(SocketBatch::kSocketsMax * kBufferWords);
};

}  // namespace eddy::server
