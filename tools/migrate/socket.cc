#include "tools/migrate/socket.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "client/dialer.h"
#include "wire/port_switch.h"

namespace eddy::tools {

namespace {

constexpr Duration kConnectMax = std::chrono::seconds(5);

}  // namespace

Result<std::unique_ptr<Socket>> Socket::Connect(const client::Address& address, Wait wait) {
  const std::string name = client::ToString(address);
  client::Dialer dialer;
  if (const Status found = dialer.Resolve(address); !found) {
    return Fail(Code::kUnavailable, found.error().text);
  }
  for (Descriptor fd(dialer.Start()); fd.get() >= 0; fd = Descriptor(dialer.Start())) {
    if (const Status ready = wait(fd.get(), POLLOUT, kConnectMax); !ready) {
      return Fail(ready.error().code, fmt::format("{}: {}", name, ready.error().text));
    }
    if (!dialer.Succeeded(fd.get())) continue;
    const int on = 1;
    setsockopt(fd.get(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    return std::unique_ptr<Socket>(new Socket(std::move(fd), name, std::move(wait)));
  }
  return Fail(Code::kUnavailable,
              fmt::format("cannot connect to {}: {}", name, std::strerror(dialer.error())));
}

std::unexpected<Error> Socket::Lost(std::string_view why) const {
  return Fail(Code::kUnavailable, fmt::format("{}: {}", name_, why));
}

bool Socket::IsUsable() const {
  pollfd readable{.fd = fd_.get(), .events = POLLIN, .revents = 0};
  return poll(&readable, 1, 0) == 0;
}

Status Socket::SwitchPort(std::string_view preamble) {
  if (const Status sent = Send(preamble); !sent) return sent;
  const Result<std::string> answer = Take(1);
  if (!answer) return std::unexpected(answer.error());
  return wire::CheckPortSwitched(answer->front(), name_);
}

Status Socket::StartTls(const tls::Context& tls, const std::string& host) {
  // A server without TLS may wait for the end of what it takes for a command.
  const Duration patience = std::exchange(patience_, 2 * kConnectMax);
  tls_ = std::make_unique<tls::Session>(tls, tls::Session::Side::kDials, host);
  while (!tls_->ready()) {
    std::string out;
    tls_->TakeOutput(&out);
    if (const Status sent = Flush(out); !sent) return sent;
    if (tls_->ready()) break;
    const Result<bool> filled = Fill();
    if (!filled) return std::unexpected(filled.error());
    if (!*filled) return Lost("the connection was closed at once: does the server speak TLS?");
  }
  patience_ = patience;
  return {};
}

Status Socket::Flush(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      bytes.remove_prefix(static_cast<size_t>(sent));
    } else if (errno == EAGAIN) {
      if (const Status ready = wait_(fd_.get(), POLLOUT, patience_); !ready)
        return Lost(ready.error().text);
    } else if (errno != EINTR) {
      const bool is_closed = errno == EPIPE || errno == ECONNRESET;
      return Lost(is_closed ? "closed the connection" : std::strerror(errno));
    }
  }
  return {};
}

Status Socket::Send(std::string_view bytes) {
  if (tls_ == nullptr) return Flush(bytes);
  tls_->Seal(bytes);
  std::string sealed;
  tls_->TakeOutput(&sealed);
  return Flush(sealed);
}

Result<bool> Socket::Fill() {
  constexpr size_t kSocketReadBytes = 256 * 1024;
  in_.erase(0, std::exchange(at_, 0));
  const size_t size = in_.size();
  while (in_.size() == size) {
    std::string read(kSocketReadBytes, '\0');
    const ssize_t count = recv(fd_.get(), read.data(), read.size(), 0);
    if (count == 0) return false;
    if (count < 0) {
      if (errno == ECONNRESET) return false;
      if (errno != EAGAIN && errno != EINTR) return Lost(std::strerror(errno));
      if (const Status ready = wait_(fd_.get(), POLLIN, patience_); !ready)
        return Lost(ready.error().text);
      continue;
    }
    read.resize(static_cast<size_t>(count));
    if (tls_ == nullptr) {
      in_ += read;
      break;
    }
    const bool greeted = tls_->ready();
    const Status taken = tls_->Receive(read, [&](std::string_view said) { in_ += said; });
    std::string out;
    tls_->TakeOutput(&out);
    if (const Status sent = Flush(out); !sent) return std::unexpected(sent.error());
    if (!taken) return Fail(taken.error().code, fmt::format("{}: {}", name_, taken.error().text));
    if (!greeted) break;  // whoever greets looks how far that is
  }
  return true;
}

Result<std::string> Socket::Line() {
  for (size_t searched = at_;;) {
    const size_t end = in_.find("\r\n", searched);
    if (end != std::string::npos) {
      std::string line = in_.substr(at_, end - at_);
      at_ = end + 2;
      return line;
    }
    const size_t waiting = in_.size() - at_;
    if (waiting > kLineBytesMax) return Lost("answers in another protocol");
    const Result<bool> filled = Fill();
    if (!filled) return std::unexpected(filled.error());
    if (!*filled) return Lost("closed the connection");
    // The CR may have been there already.
    searched = waiting > 0 ? waiting - 1 : 0;
  }
}

Result<std::string> Socket::Take(size_t bytes) {
  std::string taken;
  while (taken.size() < bytes) {
    if (at_ == in_.size()) {
      const Result<bool> filled = Fill();
      if (!filled) return std::unexpected(filled.error());
      if (!*filled) return Lost("closed the connection in the middle of an answer");
    }
    const size_t some = std::min(bytes - taken.size(), in_.size() - at_);
    taken.append(in_, at_, some);
    at_ += some;
  }
  return taken;
}

Status Socket::Skip(uint64_t bytes) {
  constexpr uint64_t kAtOnce = 1024 * 1024;
  while (bytes > 0) {
    const auto some = static_cast<size_t>(std::min(bytes, kAtOnce));
    if (const auto taken = Take(some); !taken) return std::unexpected(taken.error());
    bytes -= some;
  }
  return {};
}

}  // namespace eddy::tools
