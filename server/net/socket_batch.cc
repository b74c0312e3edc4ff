#include "server/net/socket_batch.h"

#include <liburing.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>

#include "base/check.h"

namespace eddy::server {

// Its queues are empty between calls.
class SocketBatch::Ring {
 public:
  // Kernels before 5.18 refuse this flag. All later ones have the rest that is used here.
  Ring() : is_open_(io_uring_queue_init(kSocketsMax, &ring_, IORING_SETUP_SUBMIT_ALL) == 0) {}
  ~Ring() {
    if (is_open_) io_uring_queue_exit(&ring_);
  }
  Ring(const Ring&) = delete;
  Ring& operator=(const Ring&) = delete;

  bool is_open() const { return is_open_; }

  // Returns how many transfers, from the first on, have run. A kernel short of memory takes fewer.
  // The others then stay queued, so the ring must not be used again.
  size_t Run(Direction direction, int flags, std::span<Transfer> transfers) {
    for (Transfer& each : transfers) {
      io_uring_sqe* const request = io_uring_get_sqe(&ring_);
      CHECK(request != nullptr);
      const size_t size = std::min<size_t>(each.bytes.size(), INT32_MAX);
      if (direction == Direction::kSend) {
        io_uring_prep_send(request, each.socket, each.bytes.data(), size, flags);
      } else {
        io_uring_prep_recv(request, each.socket, each.bytes.data(), size, flags);
      }
      io_uring_sqe_set_data(request, &each);
    }
    const auto taken = static_cast<size_t>(std::max(io_uring_submit(&ring_), 0));
    for (size_t i = 0; i < taken; ++i) CollectResult();
    return taken;
  }

 private:
  // Linux completes such requests while it takes them, but does not promise that.
  void CollectResult() {
    io_uring_cqe* done = nullptr;
    while (const int error = io_uring_wait_cqe(&ring_, &done)) CHECK(error == -EINTR);
    static_cast<Transfer*>(io_uring_cqe_get_data(done))->result = done->res;
    io_uring_cqe_seen(&ring_, done);
  }

  io_uring ring_{};
  bool is_open_;
};

SocketBatch::SocketBatch(bool try_io_uring) {
  if (!try_io_uring) return;
  ring_ = std::make_unique<Ring>();
  if (!ring_->is_open()) ring_.reset();
}

SocketBatch::~SocketBatch() = default;

void SocketBatch::Run(Direction direction, std::span<Transfer> transfers) {
  CHECK(transfers.size() <= kSocketsMax);
  const bool sends = direction == Direction::kSend;
  int flags = MSG_DONTWAIT;
  if (sends) flags |= MSG_NOSIGNAL;
  if (ring_ != nullptr && transfers.size() > 1) {
    transfers = transfers.subspan(ring_->Run(direction, flags, transfers));
    if (!transfers.empty()) ring_.reset();
  }
  for (Transfer& each : transfers) {
    each.result = sends ? ::send(each.socket, each.bytes.data(), each.bytes.size(), flags)
                        : ::recv(each.socket, each.bytes.data(), each.bytes.size(), flags);
    if (each.result < 0) each.result = -errno;
  }
}

}  // namespace eddy::server
