#include "server/net/tcp_listener.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "server/net/socket_address.h"

namespace eddy::server {

namespace {

constexpr int kBacklog = 1024;
// In one turn of the loop, which has others to serve.
constexpr int kAcceptedMax = 256;
// Clients too many that are told so at the same time; more are dropped without a word.
constexpr size_t kToldMax = 64;
constexpr Duration kSpareRequestMax = std::chrono::seconds(5);

// Of a connection over the limit: hears nothing.
class RefusedSession final : public Session {
 public:
  size_t Consume(std::string_view input) override { return input.size(); }
};

std::string Explain(const ListenerOptions& options, int failed) {
  const bool v6 = options.host.find(':') != std::string::npos;
  const std::string at = v6 ? fmt::format("[{}]:{}", options.host, options.port)
                            : fmt::format("{}:{}", options.host, options.port);
  std::string advice = uv_strerror(failed);
  if (failed == UV_EADDRINUSE) {
    advice =
        fmt::format("the port is in use: stop the program that has it, or choose another with {}",
                    options.flag);
  } else if (failed == UV_EADDRNOTAVAIL) {
    advice = "the address is not one of this machine's: choose another with --host or --listen";
  } else if (failed == UV_EACCES) {
    advice = fmt::format("this user may not open that port: choose one above 1023 with {}",
                         options.flag);
  }
  return fmt::format("the {} listener cannot be opened on {}: {}", options.door, at, advice);
}

}  // namespace

struct TcpListener::Socket {
  uv_poll_t readable;
  int descriptor;
};

TcpListener::TcpListener(TcpShared* shared, ListenerOptions options, MakeSession make_session,
                         Clock clock)
    : shared_(shared),
      options_(std::move(options)),
      make_session_(std::move(make_session)),
      clock_(std::move(clock)) {}

TcpListener::~TcpListener() { CHECK(empty()); }

Status TcpListener::Listen() {
  const std::vector<sockaddr_storage> addresses = AddressesToListenAt(options_.host, options_.port);
  if (addresses.empty()) {
    return Fail(Code::kIo, fmt::format("the {} listener cannot be opened: the host '{}' has no "
                                       "address; choose another with --host or --listen",
                                       options_.door, options_.host));
  }
  int failed = 0;
  for (const sockaddr_storage& address : addresses) {
    failed = OpenAt(address);
    // Not each address of a name has to be this machine's.
    if (failed != UV_EADDRNOTAVAIL && failed != UV_EAFNOSUPPORT) break;
  }
  if (failed != 0) return Fail(Code::kIo, Explain(options_, failed));
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  getsockname(socket_->descriptor, reinterpret_cast<sockaddr*>(&address), &size);
  // The port stands at the same place in both families.
  port_ = ntohs(reinterpret_cast<const sockaddr_in*>(&address)->sin_port);
  return {};
}

int TcpListener::OpenAt(const sockaddr_storage& address) {
  const int descriptor = ::socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return uv_translate_sys_error(errno);
  const int on = 1;
  setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (address.ss_family == AF_INET6) AllowBothFamilies(descriptor);
  int failed = 0;
  if (::bind(descriptor, reinterpret_cast<const sockaddr*>(&address), SizeOf(address)) != 0 ||
      ::listen(descriptor, kBacklog) != 0) {
    failed = uv_translate_sys_error(errno);
  }
  auto socket = std::make_unique<Socket>(Socket{.readable = {}, .descriptor = descriptor});
  if (failed == 0) failed = uv_poll_init(shared_->loop, &socket->readable, descriptor);
  if (failed != 0) {
    ::close(descriptor);
    return failed;
  }
  socket_ = socket.release();
  socket_->readable.data = this;
  Watch();
  return 0;
}

void TcpListener::Watch() {
  out_of_descriptors_ = false;
  CHECK(uv_poll_start(&socket_->readable, UV_READABLE, [](uv_poll_t* handle, int, int) {
          static_cast<TcpListener*>(handle->data)->AcceptAll();
        }) == 0);
}

void TcpListener::AcceptAll() {
  for (int i = 0; i < kAcceptedMax && socket_ != nullptr; ++i) {
    const int descriptor =
        ::accept4(socket_->descriptor, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (descriptor >= 0) {
      Admit(descriptor);
      continue;
    }
    if (errno == EAGAIN) return;
    // The client has left again, or what the network had to say of it is told here.
    if (errno != EMFILE && errno != ENFILE && errno != ENOBUFS && errno != ENOMEM) continue;
    ++failed_;
    out_of_descriptors_ = true;
    uv_poll_stop(&socket_->readable);
    return;
  }
}

void TcpListener::Admit(int descriptor) {
  const auto exceeds_limit_by = [&](size_t more) {
    return connections_.size() >= options_.connections_max + more ||
           shared_->connections >= shared_->connections_max + more;
  };
  const bool full = exceeds_limit_by(0);
  const bool is_spare = full && options_.make_spare_session != nullptr;
  if (full) ++refused_;
  if (!is_spare && exceeds_limit_by(kToldMax)) {
    ::close(descriptor);
    return;
  }
  // The oldest gives way, or a client that connects and says nothing could take them all.
  if (is_spare && spares_.size() == kToldMax) {
    spares_.front()->Close("");
    spares_.pop_front();
  }
  auto made = std::make_unique<TcpConnection>(
      shared_, is_spare ? kSpareRequestMax : options_.hello_max, [this](TcpConnection* closed) {
        --shared_->connections;
        std::erase(spares_, closed);
        connections_.erase(closed);
      });
  TcpConnection* connection = made.get();
  ++shared_->connections;
  connections_.emplace(connection, std::move(made));
  if (!connection->Accept(descriptor)) {
    ++failed_;
  } else if (full && !is_spare) {
    connection->out()->append(options_.full_reply);
    connection->Start(std::make_unique<RefusedSession>(), clock_());
    connection->CloseAfterFlush();
  } else {
    if (is_spare) {
      spares_.push_back(connection);
    } else {
      ++accepted_;
    }
    if (options_.tls != nullptr && options_.tls->context != nullptr) {
      connection->ExpectTls(options_.tls);
    }
    connection->Start((is_spare ? options_.make_spare_session : make_session_)(connection),
                      clock_());
  }
}

void TcpListener::CheckTimes(MonotonicTime now) {
  for (const auto& [connection, owned] : connections_) connection->CheckTimes(now);
  if (out_of_descriptors_ && socket_ != nullptr) Watch();
}

void TcpListener::StopAccepting() {
  if (socket_ == nullptr) return;
  Socket* const socket = std::exchange(socket_, nullptr);
  out_of_descriptors_ = false;
  uv_poll_stop(&socket->readable);
  ::close(socket->descriptor);
  socket->readable.data = socket;
  uv_close(reinterpret_cast<uv_handle_t*>(&socket->readable),
           [](uv_handle_t* handle) { delete static_cast<Socket*>(handle->data); });
}

size_t TcpListener::unsent_bytes() const {
  size_t bytes = 0;
  for (const auto& [connection, owned] : connections_) bytes += connection->unsent_bytes();
  return bytes;
}

void TcpListener::StopConsuming() {
  StopAccepting();
  for (const auto& [connection, owned] : connections_) connection->StopConsuming();
}

void TcpListener::CloseGently() {
  StopAccepting();
  for (const auto& [connection, owned] : connections_) connection->CloseAfterFlush();
}

void TcpListener::Close() {
  StopAccepting();
  for (const auto& [connection, owned] : connections_) connection->Close("");
}

}  // namespace eddy::server
