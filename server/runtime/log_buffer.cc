#include "server/runtime/log_buffer.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <string_view>

#include "server/runtime/detached_call.h"

namespace eddy::server {

// One write where possible, so that lines of several processes on one pipe do not mix.
void WriteLogLine(int fd, const std::string& line) {
  for (std::string_view rest = line; !rest.empty();) {
    const ssize_t written = ::write(fd, rest.data(), rest.size());
    if (written > 0) {
      rest.remove_prefix(static_cast<size_t>(written));
    } else if (written < 0 && errno == EAGAIN) {
      pollfd writable{.fd = fd, .events = POLLOUT, .revents = 0};
      ::poll(&writable, 1, -1);
    } else if (written == 0 || errno != EINTR) {
      return;  // a log that cannot be written is no reason to stop serving
    }
  }
}

void LogBuffer::Add(std::string line) {
  const std::scoped_lock lock(mutex_);
  if (bytes_ >= bytes_max_) {
    ++gap_;
    ++dropped_;
  } else {
    CloseGap();
    Queue(std::move(line));
  }
  StartDraining();
}

// Without a thread, the lines wait for the next attempt.
void LogBuffer::StartDraining() {
  if (draining_ || lines_.empty()) return;
  draining_ = CallDetached([self = shared_from_this()] { self->Drain(); }).valid();
}

void LogBuffer::Queue(std::string line) {
  bytes_ += line.size();
  lines_.push_back(std::move(line));
}

void LogBuffer::CloseGap() {
  if (gap_ > 0) Queue(describe_gap_(std::exchange(gap_, 0)));
}

void LogBuffer::Drain() {
  std::unique_lock lock(mutex_);
  while (!lines_.empty()) {
    const std::string line = std::move(lines_.front());
    lines_.pop_front();
    lock.unlock();
    WriteLogLine(fd_, line);
    lock.lock();
    bytes_ -= line.size();
    if (lines_.empty()) CloseGap();
  }
  draining_ = false;
  drained_.notify_all();
}

void LogBuffer::Flush(Duration wait_max) {
  std::unique_lock lock(mutex_);
  StartDraining();
  drained_.wait_for(lock, wait_max, [this] { return !draining_; });
}

uint64_t LogBuffer::dropped() const {
  const std::scoped_lock lock(mutex_);
  return dropped_;
}

}  // namespace eddy::server
