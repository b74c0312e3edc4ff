#include "client/connection.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "base/text/base64.h"
#include "client/cluster_pin.h"
#include "client/name_lookup.h"

namespace eddy::client {

namespace {

// No operation has it.
constexpr RequestId kLogInId{.client = ~uint64_t{0}, .sequence = ~uint64_t{0}};

constexpr size_t kBufferBytes = 64 * 1024;
// A buffer that grew beyond this for one large message is given back when it is empty.
constexpr size_t kBufferBytesKept = 1024 * 1024;
// In one call, so that one busy connection does not keep the others waiting.
constexpr size_t kFillBytesMax = 1024 * 1024;

bool IsNumericHost(const std::string& host) {
  in6_addr parsed{};
  return ::inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

wire::Hello HelloTo(const Address& address, const ConnectionOptions& options) {
  return {.cluster = options.cluster,
          .software = options.software,
          .node = options.relayed ? address.node : NodeId()};
}

}  // namespace

int PollMilliseconds(TimePoint until) {
  using std::chrono::milliseconds;
  const auto left = std::chrono::ceil<milliseconds>(until - std::chrono::steady_clock::now());
  return static_cast<int>(std::clamp(left, milliseconds(0), milliseconds(60'000)).count());
}

Connection::Connection(Address address, ConnectionOptions options)
    : address_(std::move(address)), options_(std::move(options)) {
  encoder_.AppendHello(HelloTo(address_, options_), &out_);
}

Connection::~Connection() { CloseSocket(); }

// ---- Connecting

Result<std::unique_ptr<Connection>> Connection::Open(const Address& address,
                                                     ConnectionOptions options) {
  std::unique_ptr<Connection> connection(new Connection(address, std::move(options)));
  if (!IsNumericHost(address.host)) {
    NameLookups* const lookups = connection->options_.lookups.get();
    connection->lookup_ = lookups ? lookups->StartOrJoin(address) : NameLookup::Start(address);
    connection->tried_at_ = std::chrono::steady_clock::now();
    connection->FinishLookup();
  } else if (Status resolved = connection->dialer_.Resolve(address); !resolved) {
    return std::unexpected(resolved.error());
  } else {
    connection->StartConnecting();
  }
  if (connection->broken_) return std::unexpected(*connection->broken_);
  return connection;
}

Result<std::unique_ptr<Connection>> Connection::Connect(const Address& address,
                                                        ConnectionOptions options,
                                                        TimePoint deadline) {
  auto connection = Open(address, std::move(options));
  if (!connection) return connection;
  Connection& opened = **connection;
  while (!opened.ready_) {
    pollfd poll_fd{.fd = opened.fd(), .events = opened.events(), .revents = 0};
    ::poll(&poll_fd, 1, PollMilliseconds(opened.WakeAt(deadline)));
    opened.Advance();
    if (opened.broken_) return std::unexpected(*opened.broken_);
    if (!opened.ready_ && std::chrono::steady_clock::now() >= deadline) {
      return std::unexpected(opened.WhySilent());
    }
  }
  return connection;
}

Error Connection::WhySilent() const {
  return {Code::kUnavailable,
          lookup_ != nullptr
              ? fmt::format("cannot find the host '{}': the name server is silent", address_.host)
              : fmt::format("{} does not answer (is a node running there?)", ToString(address_))};
}

int Connection::fd() const { return lookup_ != nullptr ? lookup_->fd() : fd_; }

void Connection::FinishLookup() {
  const bool done = lookup_->done();
  if (!done && !IsOutOfPatience()) return;
  Result<Dialer> found = done ? lookup_->result() : *lookup_->last_good();
  lookup_.reset();
  if (!found) {
    broken_ = std::move(found.error());
    if (!address_.node.IsNone()) broken_->code = Code::kUnavailable;
    return;
  }
  dialer_ = *std::move(found);
  StartConnecting();
}

void Connection::StartConnecting() {
  CloseSocket();
  fd_ = dialer_.Start();
  tried_at_ = std::chrono::steady_clock::now();
  if (fd_ >= 0) return;
  Break(Code::kUnavailable, fmt::format("cannot connect: {} (is a node running there?)",
                                        std::strerror(dialer_.error())));
}

void Connection::FinishConnecting() {
  if (lookup_ != nullptr) return FinishLookup();
  pollfd poll_fd{.fd = fd_, .events = POLLOUT, .revents = 0};
  if (::poll(&poll_fd, 1, 0) != 1) return;
  if (!dialer_.Succeeded(fd_)) return StartConnecting();
  connected_ = true;
  if (options_.tls != nullptr) {
    tls_ = std::make_unique<tls::Session>(*options_.tls, tls::Session::Side::kDials,
                                          address_.certified_host());
  }
}

TimePoint Connection::WakeAt(TimePoint until) const {
  // The kernel of a hung node still accepts connections.
  const bool is_silent = received_at_ == TimePoint();
  const bool tries_others = lookup_ != nullptr
                                ? lookup_->last_good().has_value()
                                : is_silent && !broken_ && dialer_.addresses_left() > 1;
  return tries_others ? std::min(until, tried_at_ + patience_) : until;
}

bool Connection::IsOutOfPatience() const {
  return WakeAt(TimePoint::max()) <= std::chrono::steady_clock::now();
}

void Connection::CloseSocket() {
  if (fd_ >= 0) ::close(fd_);
  fd_ = -1;
}

void Connection::Abandon() {
  if (fd_ < 0) return;
  // Close then resets the connection, instead of having the kernel deliver what is unsent for as
  // long as it takes.
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(fd_, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
}

// ---- Bytes

short Connection::events() const {
  if (lookup_ != nullptr) return POLLIN;
  if (!connected_) return POLLOUT;
  // Until both sides know each other, there is nothing to send but what is sealed.
  const bool sends = tls_ == nullptr || tls_->ready() ? unsent() > 0 : sealed_.size() > out_sent_;
  return sends ? POLLIN | POLLOUT : POLLIN;
}

void Connection::Flush() {
  if (tls_ != nullptr) {
    if (tls_->ready()) {
      tls_->Seal(out_);
      out_.clear();
    }
    tls_->TakeOutput(&sealed_);
  }
  std::string& out = Outgoing();
  while (!broken_ && connected_ && out_sent_ < out.size()) {
    const ssize_t sent = ::send(fd_, out.data() + out_sent_, out.size() - out_sent_, MSG_NOSIGNAL);
    if (sent >= 0) {
      out_sent_ += static_cast<size_t>(sent);
    } else if (errno == EAGAIN) {
      return;
    } else if (errno != EINTR) {
      // The node may have said why before it closed.
      const int error = errno;
      Fill();
      Break(Code::kUnavailable, fmt::format("the connection is lost: {}", std::strerror(error)));
    }
  }
  if (out_sent_ < out.size()) return;
  out_sent_ = 0;
  out.clear();
  if (out.capacity() > kBufferBytesKept) out = std::string();
}

void Connection::Advance() {
  if (!broken_ && !connected_) FinishConnecting();
  if (!broken_ && connected_) {
    Flush();
    Fill();
    // What came may have been about the connection itself, and waits for an answer.
    if (tls_ != nullptr && !broken_) Flush();
    if (!ready_) TakeHello();
  }
  if (ready_ || lookup_ != nullptr || !IsOutOfPatience()) return;
  // Only the hello has been sent, so the next address can begin anew.
  connected_ = false;
  tls_.reset();
  sealed_.clear();
  out_.clear();
  out_sent_ = 0;
  encoder_.AppendHello(HelloTo(address_, options_), &out_);
  patience_ *= 2;
  dialer_.Postpone();
  StartConnecting();
}

void Connection::Fill() {
  size_t filled = 0;
  // Where so much has arrived there is a whole frame: it has to be taken first.
  constexpr size_t kWaitingBytesMax = wire::kPayloadBytesMax + kBufferBytes;
  while (!broken_ && filled < kFillBytesMax && in_end_ - in_begin_ < kWaitingBytesMax) {
    MakeRoom();
    std::array<char, kBufferBytes / 4> arrived;
    const size_t room = tls_ == nullptr ? in_capacity_ - in_end_ : arrived.size();
    const ssize_t received =
        ::recv(fd_, tls_ == nullptr ? in_.get() + in_end_ : arrived.data(), room, 0);
    if (received > 0) {
      if (tls_ == nullptr) {
        in_end_ += static_cast<size_t>(received);
      } else {
        const Status heard = tls_->Receive({arrived.data(), static_cast<size_t>(received)},
                                           [this](std::string_view said) { TakeArrived(said); });
        if (!heard) Break(heard.error().code, heard.error().text);
      }
      filled += static_cast<size_t>(received);
      received_at_ = std::chrono::steady_clock::now();
      if (static_cast<size_t>(received) < room) return;
    } else if (received == 0) {
      Break(Code::kUnavailable, "the node closed the connection");
    } else if (errno == EAGAIN) {
      return;
    } else if (errno != EINTR) {
      Break(Code::kUnavailable, fmt::format("the connection is lost: {}", std::strerror(errno)));
    }
  }
}

void Connection::TakeArrived(std::string_view bytes) {
  while (!bytes.empty()) {
    MakeRoom();
    const size_t size = std::min(bytes.size(), in_capacity_ - in_end_);
    std::memcpy(in_.get() + in_end_, bytes.data(), size);
    in_end_ += size;
    bytes.remove_prefix(size);
  }
}

// Grows by doubling, so memory follows what really arrived and not what a header claims.
void Connection::MakeRoom() {
  const size_t waiting = in_end_ - in_begin_;
  if (waiting == 0 && in_capacity_ > kBufferBytesKept) {
    in_.reset();
    in_capacity_ = in_begin_ = in_end_ = 0;
  }
  if (in_capacity_ - in_end_ >= kBufferBytes / 4) return;
  if (waiting <= in_capacity_ / 2 && in_capacity_ > 0) {
    std::memmove(in_.get(), in_.get() + in_begin_, waiting);
  } else {
    const size_t capacity = std::max(kBufferBytes, 2 * in_capacity_);
    auto grown = std::make_unique_for_overwrite<char[]>(capacity);
    if (waiting > 0) std::memcpy(grown.get(), in_.get() + in_begin_, waiting);
    in_ = std::move(grown);
    in_capacity_ = capacity;
  }
  in_begin_ = 0;
  in_end_ = waiting;
}

void Connection::Consume(size_t bytes) {
  in_begin_ += bytes;
  if (in_begin_ == in_end_) in_begin_ = in_end_ = 0;
}

// ---- Frames

std::optional<wire::Frame> Connection::FrontFrame() {
  const auto frame =
      wire::ParseFrame({in_.get() + in_begin_, in_end_ - in_begin_},
                       ready_ ? wire::kPayloadBytesMax : wire::kHelloPayloadBytesMax);
  if (!frame) {
    const std::string_view arrived(in_.get() + in_begin_, in_end_ - in_begin_);
    const bool is_http = arrived.starts_with("HTTP");
    if (!ready_ && (is_http || arrived.starts_with("-ERR") || arrived.starts_with("-NOA"))) {
      BreakStream({frame.error().code,
                   fmt::format("this port speaks {}: use the node's native port, {} by default",
                               is_http ? "HTTP" : "the Redis protocol", kNativePortDefault)});
      return std::nullopt;
    }
    BreakStream(frame.error());
    return std::nullopt;
  }
  return *frame;
}

void Connection::TakeHello() {
  const auto frame = FrontFrame();
  if (!frame) return;
  if (frame->kind == wire::FrameKind::kRefusal) {
    const auto refusal = wire::DecodeRefusal(frame->payload);
    return BreakStream(refusal ? *refusal : refusal.error());
  }
  if (frame->kind != wire::FrameKind::kHello) {
    return BreakStream({Code::kCorruption, "the first frame is not a hello"});
  }
  auto hello = wire::DecodeHello(frame->payload);
  if (!hello) return BreakStream(hello.error());
  hello_ = *std::move(hello);
  Consume(frame->size);
  CheckHello();
}

void Connection::CheckHello() {
  if (!options_.cluster.empty() && hello_.cluster != options_.cluster) {
    return BreakStream(
        {Code::kWrongCluster, fmt::format("the node belongs to cluster '{}', not '{}'",
                                          hello_.cluster, options_.cluster)});
  }
  if (hello_.version < wire::kProtocolVersionOldest ||
      hello_.version_oldest > wire::kProtocolVersion) {
    return BreakStream(
        {Code::kUnsupported,
         fmt::format("the node speaks versions {} to {} of the protocol, this client {} to {}",
                     hello_.version_oldest, hello_.version, wire::kProtocolVersionOldest,
                     wire::kProtocolVersion)});
  }
  if (!address_.node.IsNone() && hello_.node != address_.node) {
    return BreakStream({Code::kUnavailable,
                        fmt::format("another node, {} of cluster '{}', answers at this address",
                                    hello_.node_name, hello_.cluster)});
  }
  if (options_.pin != nullptr) {
    if (Status ours = options_.pin->Check(address_, hello_); !ours)
      return BreakStream(ours.error());
  }
  ready_ = true;
  if (!options_.user.empty()) LogIn();
  out_.append(held_);
  held_ = std::string();
  Flush();
}

// Ahead of everything else; its answer is taken by Next.
void Connection::LogIn() {
  encoder_.AppendAdminRequest(
      {.id = kLogInId,
       .call = "login",
       .arguments = fmt::format(R"({{"user_base64":"{}","password_base64":"{}"}})",
                                EncodeBase64(options_.user, Base64::kStandard),
                                EncodeBase64(options_.password, Base64::kStandard))},
      &out_);
  ++in_flight_;
}

Status Connection::Admit() const {
  if (broken_) return std::unexpected(*broken_);
  if (in_flight_ >= options_.in_flight_max || unsent() + held_.size() > options_.unsent_bytes_max) {
    return Fail(Code::kBusy, "too many requests without a reply on one connection");
  }
  return {};
}

Status Connection::Send(const wire::ClientRequest& request) {
  if (Status admitted = Admit(); !admitted) return admitted;
  if (Status appended = encoder_.AppendClientRequest(request, Queue()); !appended) return appended;
  ++in_flight_;
  return {};
}

Status Connection::SendStatusRequest(RequestId id) {
  if (Status admitted = Admit(); !admitted) return admitted;
  encoder_.AppendStatusRequest(id, Queue());
  ++in_flight_;
  return {};
}

Status Connection::SendKeyListRequest(const wire::KeyListRequest& request) {
  if (Status admitted = Admit(); !admitted) return admitted;
  encoder_.AppendKeyListRequest(request, Queue());
  ++in_flight_;
  return {};
}

Status Connection::SendAdminRequest(const wire::AdminRequest& request) {
  if (Status admitted = Admit(); !admitted) return admitted;
  encoder_.AppendAdminRequest(request, Queue());
  ++in_flight_;
  return {};
}

Result<std::optional<Reply>> Connection::Next() {
  std::optional<wire::Frame> frame;
  if (ready_) frame = FrontFrame();
  if (!frame) {
    if (broken_) return std::unexpected(*broken_);
    return std::nullopt;
  }
  const auto malformed = [&](const Error& error) {
    BreakStream(error);
    return std::unexpected(*broken_);
  };
  std::optional<Reply> reply;
  switch (frame->kind) {
    case wire::FrameKind::kClientReply: {
      auto decoded = wire::DecodeClientReply(frame->payload);
      if (!decoded) return malformed(decoded.error());
      reply = *std::move(decoded);
      break;
    }
    case wire::FrameKind::kStatusReply: {
      auto decoded = wire::DecodeStatusReply(frame->payload);
      if (!decoded) return malformed(decoded.error());
      reply = StatusAnswer{decoded->first, std::move(decoded->second)};
      break;
    }
    case wire::FrameKind::kKeyListReply: {
      auto decoded = wire::DecodeKeyListReply(frame->payload);
      if (!decoded) return malformed(decoded.error());
      reply = *std::move(decoded);
      break;
    }
    case wire::FrameKind::kAdminReply: {
      auto decoded = wire::DecodeAdminReply(frame->payload);
      if (!decoded) return malformed(decoded.error());
      if (!options_.user.empty() && decoded->id == kLogInId) {
        // A node that knows no users lets everybody do everything.
        if (decoded->error && decoded->error->code != Code::kUnsupported) {
          return malformed(*decoded->error);
        }
        --in_flight_;
        Consume(frame->size);
        return Next();
      }
      reply = *std::move(decoded);
      break;
    }
    case wire::FrameKind::kRefusal: {
      const auto refusal = wire::DecodeRefusal(frame->payload);
      return malformed(refusal ? *refusal : refusal.error());
    }
    default:
      return malformed({Code::kCorruption, "an unexpected kind of frame"});
  }
  if (in_flight_ > 0) --in_flight_;
  Consume(frame->size);
  return reply;
}

Result<Reply> Connection::Receive(TimePoint deadline) {
  while (true) {
    auto reply = Next();
    if (!reply) return std::unexpected(reply.error());
    if (*reply) return *std::move(*reply);
    if (std::chrono::steady_clock::now() >= deadline) {
      return Fail(Code::kTimeout, fmt::format("{}: no reply by the deadline", ToString(address_)));
    }
    pollfd poll_fd{.fd = fd(), .events = events(), .revents = 0};
    ::poll(&poll_fd, 1, PollMilliseconds(WakeAt(deadline)));
    Advance();
  }
}

void Connection::Break(Code code, std::string_view text) {
  if (broken_) return;
  // Anything may answer at an announced address, so its refusal says nothing about the member.
  if (!ready_ && !address_.node.IsNone()) code = Code::kUnavailable;
  broken_ = Error{code, fmt::format("{}: {}", ToString(address_), text)};
  CloseSocket();
}

void Connection::BreakStream(const Error& error) {
  in_begin_ = in_end_ = 0;
  // Bytes that arrived before the connection was lost may say more than its loss does.
  broken_.reset();
  Break(error.code, error.text);
}

}  // namespace eddy::client
