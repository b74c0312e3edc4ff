#include "server/net/tcp_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"

namespace eddy::server {

namespace {

TcpConnection* ConnectionOf(void* data) { return static_cast<TcpConnection*>(data); }

void DetectVanishedPeer(uv_tcp_t* socket, std::chrono::seconds after) {
  uv_os_fd_t fd = -1;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(socket), &fd) != 0) return;
  const auto set = [fd](int level, int option, int value) {
    setsockopt(fd, level, option, &value, sizeof(value));
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  const int seconds = static_cast<int>(after.count());
  set(IPPROTO_TCP, TCP_KEEPIDLE, std::max(seconds / 2, 1));
  set(IPPROTO_TCP, TCP_KEEPINTVL, std::max(seconds / 8, 1));
  set(IPPROTO_TCP, TCP_KEEPCNT, 4);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, seconds * 1000);
}

}  // namespace

void ConnectionQueue::Remove(TcpConnection* connection) {
  std::erase(connections_, connection);
  std::ranges::replace(draining_, connection, nullptr);
}

void TcpShared::RunWoken() {
  woken.Drain([](TcpConnection* connection) {
    connection->in_woken_ = false;
    connection->ConsumeHeld();
  });
  if (!held_back.empty()) ReviewHeldBack();
}

void TcpShared::ReviewHeldBack() {
  for (TcpConnection* connection : std::exchange(held_back, {})) {
    connection->in_held_back_ = false;
    connection->SetReading();
  }
}

void TcpShared::Flush() {
  unsent.Drain([](TcpConnection* connection) {
    connection->in_unsent_ = false;
    connection->Flush();
  });
}

TcpConnection::TcpConnection(TcpShared* shared, Duration hello_max, OnClosed on_closed)
    : shared_(shared),
      hello_max_(hello_max),
      on_closed_(std::move(on_closed)),
      input_share_(shared->memory == nullptr ? nullptr : &shared->memory->taken),
      output_share_(shared->memory == nullptr ? nullptr : &shared->memory->under_way),
      session_share_(shared->memory == nullptr ? nullptr : &shared->memory->taken) {
  CHECK(uv_tcp_init(shared->loop, &socket_) == 0);
  socket_.data = this;
  connect_.data = this;
  write_.data = this;
  shutdown_.data = this;
}

TcpConnection::~TcpConnection() {
  if (in_woken_) shared_->woken.Remove(this);
  if (in_unsent_) shared_->unsent.Remove(this);
  if (in_held_back_) std::erase(shared_->held_back, this);
  LeaveLarge();
}

bool TcpConnection::Accept(int descriptor) {
  const int failed = uv_tcp_open(&socket_, descriptor);
  if (failed == 0) return true;
  ::close(descriptor);
  Close(uv_strerror(failed));
  return false;
}

void TcpConnection::Connect(const sockaddr* address, std::unique_ptr<Session> session,
                            MonotonicTime now) {
  session_ = std::move(session);
  opened_at_ = input_moved_at_ = output_moved_at_ = now;
  const int failed =
      uv_tcp_connect(&connect_, &socket_, address, [](uv_connect_t* req, int status) {
        TcpConnection* self = ConnectionOf(req->data);
        if (self->closed()) return;
        if (status != 0) return self->Close(uv_strerror(status));
        self->Start(std::move(self->session_), self->opened_at_);
      });
  if (failed != 0) Close(uv_strerror(failed));
}

void TcpConnection::Start(std::unique_ptr<Session> session, MonotonicTime now) {
  session_ = std::move(session);
  stage_ = Stage::kOpen;
  opened_at_ = input_moved_at_ = output_moved_at_ = drained_at_ = now;
  uv_tcp_nodelay(&socket_, 1);
  DetectVanishedPeer(&socket_, shared_->limits.vanished_max);
  SetReading();
  if (has_output()) QueueFlush();
}

std::string TcpConnection::AddressOf(NameOf name_of) const {
  sockaddr_storage address{};
  int size = sizeof(address);
  char host[INET6_ADDRSTRLEN] = "";
  if (name_of(&socket_, reinterpret_cast<sockaddr*>(&address), &size) != 0) return "";
  if (address.ss_family == AF_INET6) {
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(&address);
    uv_ip6_name(v6, host, sizeof(host));
    return fmt::format("[{}]:{}", host, ntohs(v6->sin6_port));
  }
  const auto* v4 = reinterpret_cast<const sockaddr_in*>(&address);
  uv_ip4_name(v4, host, sizeof(host));
  return fmt::format("{}:{}", host, ntohs(v4->sin_port));
}

void TcpConnection::SetReading() {
  const bool held_back = HeldBack();
  if (held_back && !in_held_back_) {
    in_held_back_ = true;
    shared_->held_back.push_back(this);
  }
  const bool read = !input_ended_ &&
                    (stage_ == Stage::kLingering ||
                     (stage_ == Stage::kOpen && MayConsume() && !session_->paused() && !held_back));
  if (read == reading_) return;
  reading_ = read;
  if (!read) {
    uv_read_stop(stream());
    return;
  }
  const int failed = uv_read_start(
      stream(),
      [](uv_handle_t* handle, size_t, uv_buf_t* buffer) {
        ConnectionOf(handle->data)->AllocateInput(buffer);
      },
      [](uv_stream_t* handle, ssize_t size, const uv_buf_t* buffer) {
        ConnectionOf(handle->data)->OnRead(size, buffer);
      });
  if (failed != 0) Close(uv_strerror(failed));
}

bool TcpConnection::MayConsume() const {
  const size_t pause = shared_->crowded() ? 0 : shared_->limits.unsent_bytes_pause;
  return stage_ == Stage::kOpen && !stopped_ && unsent_bytes() <= pause;
}

bool TcpConnection::HeldBack() const {
  if (!shared_->crowded()) return false;
  const bool others_wait = shared_->memory->parked > 0;
  if (in_large_) return others_wait || shared_->large.front() != this;
  return others_wait && shared_->memory->overrun();
}

void TcpConnection::LeaveLarge() {
  if (std::exchange(in_large_, false)) std::erase(shared_->large, this);
}

void TcpConnection::Account() {
  input_share_.Set(closed() ? 0 : input_.memory_bytes());
  output_share_.Set(closed() ? 0 : unsent_bytes());
  const bool large = !closed() && input_.memory_bytes() > TcpShared::kLargeInputBytes;
  if (large && !in_large_) shared_->large.push_back(this);
  if (!large) LeaveLarge();
  in_large_ = large;
}

// For all of it at once, or it would be copied each time that it has outgrown its buffer. Whoever
// has sent little gets no room for much, whatever is claimed to come.
size_t TcpConnection::RoomFor(std::string_view held) const {
  constexpr size_t kTrust = 32;
  const size_t claimed = stage_ == Stage::kOpen ? session_->MessageBytes(held) : 0;
  const size_t message = std::min(claimed, kTrust * held.size());
  return message > held.size() ? message - held.size() : TcpShared::kScratchBytes / 4;
}

void TcpConnection::AllocateInput(uv_buf_t* buffer) {
  if (input_.empty() || sealed() || stage_ == Stage::kLingering) {
    *buffer = uv_buf_init(reinterpret_cast<char*>(shared_->scratch.get()),
                          static_cast<unsigned>(TcpShared::kScratchBytes));
    return;
  }
  size_t room = 0;
  char* to = input_.Room(RoomFor(input_.view()), &room);
  *buffer = uv_buf_init(to, static_cast<unsigned>(std::min<size_t>(room, 1u << 30)));
}

void TcpConnection::OnRead(ssize_t size, const uv_buf_t* buffer) {
  if (size == 0 || closed()) return;
  if (size == UV_EOF) return OnEnd();
  if (size < 0) return Close(size == UV_ECONNRESET ? "" : uv_strerror(static_cast<int>(size)));
  shared_->bytes_read += static_cast<uint64_t>(size);
  if (stage_ != Stage::kOpen) return;
  const std::string_view bytes(buffer->base, static_cast<size_t>(size));
  if (const TlsGate* const gate = std::exchange(gate_, nullptr)) {
    if (tls::BeginsWithTls(bytes)) {
      tls_ = std::make_unique<tls::Session>(*gate->context, tls::Session::Side::kAccepts);
    } else if (gate->required) {
      out()->append(gate->refusal);
      return CloseAfterFlush();
    }
  }
  if (sealed()) return OnSealed(bytes);
  OnInput(buffer->base, static_cast<size_t>(size));
  const bool emptied = static_cast<size_t>(size) < buffer->len;
  if (emptied && input_.empty() && shared_->input_age != nullptr) {
    drained_at_ = shared_->input_age->turn_at();
  }
}

void TcpConnection::OnEnd() {
  input_ended_ = true;
  SetReading();
  if (stage_ != Stage::kOpen || (!session_->awaiting() && unsent_bytes() == 0)) Close("");
}

void TcpConnection::OnSealed(std::string_view bytes) {
  const Status heard = tls_->Receive(bytes, [this](std::string_view said) { OnSaid(said); });
  if (closed()) return;
  if (tls_->has_output() || !unsealed_.empty()) QueueFlush();
  if (heard) return ReviewInput();
  if (heard.error().code == Code::kUnavailable) return OnEnd();
  // With the alert that says why.
  Flush();
  Close(heard.error().text);
}

void TcpConnection::OnSaid(std::string_view bytes) {
  if (stage_ != Stage::kOpen) return;
  if (input_.empty()) {
    bytes.remove_prefix(Consume(bytes));
    if (!bytes.empty()) input_.Append(bytes, RoomFor(bytes));
  } else {
    input_.Append(bytes, TcpShared::kScratchBytes / 4);
    input_.Take(Consume(input_.view()));
  }
}

void TcpConnection::SealOutput() {
  if (tls_->ready()) {
    for (const std::string& piece : std::exchange(unsealed_, {})) tls_->Seal(piece);
    unsealed_bytes_ = 0;
    for (const std::string& piece : pieces_) tls_->Seal(piece);
    tls_->Seal(out_);
    if (stage_ == Stage::kFlushing) tls_->SayGoodbye();
  } else {
    unsealed_bytes_ += pieces_bytes_ + out_.size();
    std::ranges::move(pieces_, std::back_inserter(unsealed_));
    if (!out_.empty()) unsealed_.push_back(out_);
  }
  pieces_.clear();
  pieces_bytes_ = 0;
  out_.clear();
  if (tls_->has_output()) tls_->TakeOutput(out());
}

void TcpConnection::OnInput(const char* bytes, size_t size) {
  if (input_.empty()) {
    std::string_view input(bytes, size);
    input.remove_prefix(Consume(input));
    if (!input.empty()) input_.Append(input, RoomFor(input));
  } else {
    input_.Filled(size);
    input_.Take(Consume(input_.view()));
  }
  ReviewInput();
}

void TcpConnection::ReviewInput() {
  if (stage_ == Stage::kOpen && input_.size() > shared_->limits.input_bytes_max) {
    Close("sent a message over the size limit of this port");
  }
  Account();
  SetReading();
}

void TcpConnection::ConsumeHeld() {
  if (!input_.empty() && MayConsume()) input_.Take(Consume(input_.view()));
  Account();
  if (stage_ == Stage::kOpen) SetReading();
  if (has_output()) return QueueFlush();
  if (!writing_) OnFlushed();
}

size_t TcpConnection::Consume(std::string_view input) {
  if (!MayConsume()) return 0;
  if (shared_->input_age != nullptr) shared_->input_age->Use(drained_at_);
  const size_t used = session_->Consume(input);
  if (used > 0) consumed_any_ = consumed_since_check_ = true;
  if (has_output()) QueueFlush();
  return used;
}

void TcpConnection::Wake() {
  // What was appended leaves at the end of this turn, and where nothing is held back that is all: a
  // turn more, only to find that out, would cost as much as a small request does.
  if (has_output()) QueueFlush();
  if (closed() || in_woken_ || (reading_ && input_.empty())) return;
  in_woken_ = true;
  shared_->woken.Add(this);
}

void TcpConnection::EndMessage() {
  if (out_.size() < TcpShared::kPieceBytes) return;
  pieces_bytes_ += out_.size();
  pieces_.push_back(std::exchange(out_, {}));
}

void TcpConnection::QueueFlush() {
  if (closed() || in_unsent_) return;
  in_unsent_ = true;
  shared_->unsent.Add(this);
}

void TcpConnection::Flush() {
  if (closed() || stage_ == Stage::kConnecting) return;
  if (unsent_bytes() > shared_->limits.unsent_bytes_max) return Close("does not read its replies");
  if (writing_) return Account();
  if (sealed()) SealOutput();
  if (!pieces_.empty()) return WriteRest(0);
  if (out_.empty()) {
    shared_->buffers.TakeBack(&out_);
    return OnFlushed();
  }
  uv_buf_t buffer = uv_buf_init(out_.data(), static_cast<unsigned>(out_.size()));
  const int tried = uv_try_write(stream(), &buffer, 1);
  if (tried < 0 && tried != UV_EAGAIN) return Close(tried == UV_EPIPE ? "" : uv_strerror(tried));
  const auto sent = static_cast<size_t>(std::max(tried, 0));
  shared_->bytes_written += sent;
  if (sent == out_.size()) {
    shared_->buffers.TakeBack(&out_);
    Account();
    return OnFlushed();
  }
  WriteRest(sent);
}

void TcpConnection::WriteRest(size_t sent) {
  sending_ = std::exchange(pieces_, {});
  pieces_bytes_ = 0;
  if (!out_.empty()) sending_.push_back(std::exchange(out_, {}));
  sending_bytes_ = 0;
  std::vector<uv_buf_t> buffers;
  for (std::string& piece : sending_) {
    sending_bytes_ += piece.size();
    buffers.push_back(uv_buf_init(piece.data(), static_cast<unsigned>(piece.size())));
  }
  buffers.front().base += sent;
  buffers.front().len -= sent;
  Account();
  shared_->bytes_written += sending_bytes_ - sent;
  writing_ = true;
  write_queue_at_check_ = 0;
  const int failed =
      uv_write(&write_, stream(), buffers.data(), static_cast<unsigned>(buffers.size()),
               [](uv_write_t* req, int status) { ConnectionOf(req->data)->OnWritten(status); });
  if (failed != 0) return Close(uv_strerror(failed));
  SetReading();
}

void TcpConnection::OnWritten(int status) {
  writing_ = false;
  for (std::string& piece : std::exchange(sending_, {})) shared_->buffers.TakeBack(&piece);
  sending_bytes_ = 0;
  Account();
  if (closed()) return;
  if (status != 0) return Close(status == UV_EPIPE ? "" : uv_strerror(status));
  Flush();
}

void TcpConnection::OnFlushed() {
  if (stage_ == Stage::kOpen) {
    if (input_ended_ && !session_->awaiting()) return Close("");
    // The session may have waited for room.
    if (!input_.empty()) Wake();
    return SetReading();
  }
  if (stage_ != Stage::kFlushing || !unsealed_.empty()) return;
  stage_ = Stage::kLingering;
  input_.Take(input_.size());
  if (input_ended_ || uv_shutdown(&shutdown_, stream(), [](uv_shutdown_t*, int) {}) != 0) {
    return Close("");
  }
  SetReading();
}

void TcpConnection::CloseAfterFlush() {
  if (stage_ != Stage::kOpen) return stage_ == Stage::kConnecting ? Close("") : void();
  stage_ = Stage::kFlushing;
  SetReading();
  QueueFlush();
}

void TcpConnection::StopConsuming() {
  stopped_ = true;
  if (stage_ == Stage::kOpen) SetReading();
}

void TcpConnection::Close(std::string_view reason) {
  if (closed()) return;
  stage_ = Stage::kClosed;
  reading_ = false;
  Account();
  close_reason_ = reason;
  uv_close(reinterpret_cast<uv_handle_t*>(&socket_), [](uv_handle_t* handle) {
    TcpConnection* self = ConnectionOf(handle->data);
    if (self->session_ != nullptr) self->session_->OnClosed(self->close_reason_);
    self->session_.reset();
    const OnClosed on_closed = std::move(self->on_closed_);
    on_closed(self);  // destroys *self
  });
}

void TcpConnection::Abandon(std::string_view reason) {
  uv_os_fd_t socket = -1;
  if (!closed() && uv_fileno(reinterpret_cast<uv_handle_t*>(&socket_), &socket) == 0) {
    const linger at_once{.l_onoff = 1, .l_linger = 0};
    setsockopt(socket, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
  }
  Close(reason);
}

void TcpConnection::CheckTimes(MonotonicTime now) {
  const TcpLimits& limits = shared_->limits;
  if (closed()) return;
  if (stage_ == Stage::kLingering) {
    if (lingering_since_ == MonotonicTime{}) lingering_since_ = now;
    if (now - lingering_since_ > limits.linger_max) Close("");
    return;
  }

  const size_t write_queue = writing_ ? uv_stream_get_write_queue_size(stream()) : 0;
  if (write_queue == 0 || write_queue != write_queue_at_check_) output_moved_at_ = now;
  write_queue_at_check_ = write_queue;
  const bool crowded = shared_->crowded();
  const Duration stall_max =
      crowded ? std::min(limits.crowded_max, limits.stall_max) : limits.stall_max;
  if (now - output_moved_at_ > stall_max) return Close("does not read its replies");
  if (stage_ == Stage::kFlushing) return;

  if (!consumed_any_ && hello_max_ != Duration::zero() && now - opened_at_ > hello_max_) {
    return Close("has not said hello");
  }
  // A session that takes nothing for a while because it has enough to do is not the client's fault.
  const bool busy = stage_ == Stage::kOpen && session_->waits();
  if (input_.empty() || !reading_ || consumed_since_check_ || busy) input_moved_at_ = now;
  if (!consumed_since_check_ && stage_ == Stage::kOpen && !session_->awaiting()) session_->Rest();
  consumed_since_check_ = false;
  const Duration message_max =
      crowded && in_large_ ? std::min(limits.crowded_max, limits.message_max) : limits.message_max;
  if (now - input_moved_at_ > message_max) Close("has begun a message and not ended it");
}

}  // namespace eddy::server
