#include "server/net/socket_batch.h"

#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstring>

#include <linux/io_uring.h>

#include "base/check.h"

namespace eddy::server {

// The two queues of io_uring(7). Both are empty between calls.
class SocketBatch::Ring {
 public:
  Ring() {
    // Kernels before 5.18 refuse this flag. All later ones have the rest that is used here.
    layout_.flags = IORING_SETUP_SUBMIT_ALL;
    descriptor_ = static_cast<int>(syscall(SYS_io_uring_setup, kSocketsMax, &layout_));
    if (descriptor_ < 0) return;
    queues_ = Map(IORING_OFF_SQ_RING,
                  std::max(layout_.sq_off.array + layout_.sq_entries * sizeof(uint32_t),
                           layout_.cq_off.cqes + layout_.cq_entries * sizeof(io_uring_cqe)));
    requests_ = Map(IORING_OFF_SQES, layout_.sq_entries * sizeof(io_uring_sqe));
  }
  ~Ring() {
    if (!queues_.empty()) munmap(queues_.data(), queues_.size());
    if (!requests_.empty()) munmap(requests_.data(), requests_.size());
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  Ring(const Ring&) = delete;
  Ring& operator=(const Ring&) = delete;

  bool is_open() const { return !queues_.empty() && !requests_.empty(); }

  // Returns how many transfers, from the first on, have run. A kernel short of memory takes fewer.
  size_t Run(Direction direction, int flags, std::span<Transfer> transfers) {
    const uint32_t first = Counter(layout_.sq_off.head).load();
    const auto count = static_cast<uint32_t>(transfers.size());
    for (uint32_t i = 0; i < count; ++i) {
      io_uring_sqe* const request = reinterpret_cast<io_uring_sqe*>(requests_.data()) + i;
      std::memset(request, 0, sizeof(*request));
      request->opcode =
          static_cast<uint8_t>(direction == Direction::kSend ? IORING_OP_SEND : IORING_OP_RECV);
      request->fd = transfers[i].socket;
      request->addr = reinterpret_cast<uintptr_t>(transfers[i].bytes.data());
      request->len = static_cast<uint32_t>(std::min<size_t>(transfers[i].bytes.size(), INT32_MAX));
      request->msg_flags = static_cast<uint32_t>(flags);
      request->user_data = i;
      At<uint32_t>(layout_.sq_off.array)[(first + i) & (layout_.sq_entries - 1)] = i;
    }
    Counter(layout_.sq_off.tail).store(first + count);
    syscall(SYS_io_uring_enter, descriptor_, count, 0U, 0U, nullptr, size_t{0});
    const uint32_t taken = Counter(layout_.sq_off.head).load() - first;
    if (taken < count) Counter(layout_.sq_off.tail).store(first + taken);
    CollectResults(transfers.first(taken));
    return taken;
  }

 private:
  // Empty if it fails.
  std::span<char> Map(uint64_t part, size_t bytes) const {
    void* const begin = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor_,
                             static_cast<off_t>(part));
    if (begin == MAP_FAILED) return {};
    return {static_cast<char*>(begin), bytes};
  }
  template <class Field>
  Field* At(uint32_t offset) const {
    return reinterpret_cast<Field*>(queues_.data() + offset);
  }
  std::atomic_ref<uint32_t> Counter(uint32_t offset) const {
    return std::atomic_ref<uint32_t>(*At<uint32_t>(offset));
  }

  void CollectResults(std::span<Transfer> transfers) {
    const uint32_t first = Counter(layout_.cq_off.head).load();
    const auto count = static_cast<uint32_t>(transfers.size());
    // Linux completes such requests while it takes them, but does not promise that.
    while (Counter(layout_.cq_off.tail).load() - first < count) {
      const auto waited = syscall(SYS_io_uring_enter, descriptor_, 0U, count,
                                  IORING_ENTER_GETEVENTS, nullptr, size_t{0});
      CHECK(waited >= 0 || errno == EINTR);
    }
    for (uint32_t i = 0; i < count; ++i) {
      const io_uring_cqe* const done =
          At<io_uring_cqe>(layout_.cq_off.cqes) + ((first + i) & (layout_.cq_entries - 1));
      transfers[done->user_data].result = done->res;
    }
    Counter(layout_.cq_off.head).store(first + count);
  }

  io_uring_params layout_{};
  int descriptor_ = -1;
  std::span<char> queues_;
  std::span<char> requests_;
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
  }
  for (Transfer& each : transfers) {
    each.result = sends ? ::send(each.socket, each.bytes.data(), each.bytes.size(), flags)
                        : ::recv(each.socket, each.bytes.data(), each.bytes.size(), flags);
    if (each.result < 0) each.result = -errno;
  }
}

}  // namespace eddy::server
