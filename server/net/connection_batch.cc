#include "server/net/connection_batch.h"

#include <uv.h>

#include <utility>

namespace eddy::server {

void ConnectionBatch::ReadLater(TcpConnection* connection) {
  if (!std::exchange(connection->in_readable_, true)) readable_.Add(connection);
}

void ConnectionBatch::Forget(TcpConnection* connection) { readable_.Remove(connection); }

void ConnectionBatch::Add(TcpConnection* connection, std::span<char> bytes) {
  connections_[size_] = connection;
  transfers_[size_] = {.socket = connection->Descriptor(), .bytes = bytes};
  ++size_;
}

void ConnectionBatch::Read(const std::function<void()>& after_each) {
  if (readable_.empty()) return;
  readable_.Drain([&](TcpConnection* connection) {
    connection->in_readable_ = false;
    // libuv may have read the beginning of a message meanwhile, and then reads the rest too.
    if (!connection->reading_ || !connection->input_.empty()) return;
    char* const buffer = reinterpret_cast<char*>(buffers_.get() + size_ * kBufferWords);
    Add(connection, std::span<char>(buffer, TcpShared::kScratchBytes));
    if (size_ == SocketBatch::kSocketsMax) FinishReads(after_each);
  });
  FinishReads(after_each);
}

void ConnectionBatch::FinishReads(const std::function<void()>& after_each) {
  const size_t count = std::exchange(size_, 0);
  sockets_.Receive(std::span(transfers_).first(count));
  for (size_t i = 0; i < count; ++i) {
    const ssize_t result = transfers_[i].result;
    if (result > 0) connections_[i]->age_.ReadAhead(static_cast<size_t>(result));
  }
  for (size_t i = 0; i < count; ++i) {
    const ssize_t result = transfers_[i].result;
    if (result == UV_EAGAIN) continue;
    connections_[i]->OnRead(result == 0 ? ssize_t{UV_EOF} : result, transfers_[i].bytes.data());
    after_each();
  }
}

void ConnectionBatch::Write(TcpConnection* connection) {
  Add(connection, std::span<char>(connection->out_.data(), connection->out_.size()));
  if (size_ == SocketBatch::kSocketsMax) FinishWrites();
}

void ConnectionBatch::FinishWrites() {
  if (size_ == 0) return;
  const size_t count = std::exchange(size_, 0);
  sockets_.Send(std::span(transfers_).first(count));
  for (size_t i = 0; i < count; ++i) {
    connections_[i]->OnWriteTried(static_cast<int>(transfers_[i].result));
  }
}

}  // namespace eddy::server
