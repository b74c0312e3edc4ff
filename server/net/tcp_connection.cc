#include "server/net/tcp_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "server/net/connection_batch.h"
#include "server/net/socket_address.h"
#include "server/runtime/clock.h"

namespace eddy::server {

namespace {

TcpConnection* ConnectionOf(void* data) { return static_cast<TcpConnection*>(data); }

// -1, on which every call fails, if there is none.
int DescriptorOfSocket(uv_tcp_t* socket) {
  uv_os_fd_t fd = -1;
  return uv_fileno(reinterpret_cast<uv_handle_t*>(socket), &fd) == 0 ? fd : -1;
}

// How long the kernel keeps a connection whose output is not acknowledged; zero: its default.
void SetUserTimeout(uv_tcp_t* socket, std::chrono::seconds after) {
  const int ms = static_cast<int>(after.count()) * 1000;
  setsockopt(DescriptorOfSocket(socket), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
}

void DetectVanishedPeer(uv_tcp_t* socket, std::chrono::seconds after) {
  const auto set = [fd = DescriptorOfSocket(socket)](int level, int option, int value) {
    setsockopt(fd, level, option, &value, sizeof(value));
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  const int seconds = static_cast<int>(after.count());
  set(IPPROTO_TCP, TCP_KEEPIDLE, std::max(seconds / 2, 1));
  set(IPPROTO_TCP, TCP_KEEPINTVL, std::max(seconds / 8, 1));
  set(IPPROTO_TCP, TCP_KEEPCNT, 4);
  SetUserTimeout(socket, after);
}

size_t KernelUnsentBytes(uv_tcp_t* socket) {
  int bytes = 0;
  return ioctl(DescriptorOfSocket(socket), TIOCOUTQ, &bytes) == 0 ? static_cast<size_t>(bytes) : 0;
}

size_t KernelUnreadBytes(uv_tcp_t* socket) {
  int bytes = 0;
  return ioctl(DescriptorOfSocket(socket), FIONREAD, &bytes) == 0 ? static_cast<size_t>(bytes) : 0;
}

// Of a socket that has just been accepted. It has sent nothing, so the kernel counts from the
// handshake.
Duration TimeInListenQueue(int descriptor) {
  tcp_info info{};
  socklen_t size = sizeof(info);
  if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
  return std::chrono::milliseconds(info.tcpi_last_data_sent);
}

}  // namespace

void ConnectionQueue::Remove(TcpConnection* connection) {
  std::erase(connections_, connection);
  std::ranges::replace(draining_, connection, nullptr);
}

bool TcpShared::HasRoomForReply() const {
  size_t bytes = 0;
  for (const TcpConnection* consumer : consumers) {
    if (consumer->pace() == ClientMemory::Pace::kPrompt) bytes += consumer->client_bytes();
  }
  return client_memory == nullptr || bytes < client_memory->bytes_max() / 2;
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
  unsent.Drain([this](TcpConnection* connection) {
    connection->in_unsent_ = false;
    connection->Flush(batch);
  });
  if (batch != nullptr) batch->FinishWrites();
  if (client_memory == nullptr) return;
  if (client_memory->over_limit() && evicting == 0) EvictLargest();
  client_memory->EndTurn();
}

void TcpShared::EvictLargest() {
  const std::vector<TcpConnection*> candidates(consumers.begin(), consumers.end());
  std::vector<ClientMemory::Consumer> usage;
  usage.reserve(candidates.size());
  for (const TcpConnection* candidate : candidates) {
    usage.push_back({.bytes = candidate->client_bytes(), .pace = candidate->pace()});
  }
  for (const size_t index : client_memory->ChooseToClose(usage)) {
    candidates[index]->Evict("is the largest consumer of client buffers, which are full");
  }
}

TcpConnection::TcpConnection(TcpShared* shared, Duration hello_max, OnClosed on_closed)
    : shared_(shared),
      hello_max_(hello_max),
      on_closed_(std::move(on_closed)),
      age_(shared->input_age,
           [this] {
             return InputAge::Backlog{.unread_bytes = KernelUnreadBytes(&socket_),
                                      .held_bytes = input_.size()};
           }),
      input_share_(shared->memory == nullptr ? nullptr : &shared->memory->taken),
      session_share_(shared->memory == nullptr ? nullptr : &shared->memory->taken),
      client_share_(shared->client_memory == nullptr ? nullptr : shared->client_memory->account()) {
  CHECK(uv_tcp_init(shared->loop, &socket_) == 0);
  socket_.data = this;
  connect_.data = this;
  write_.data = this;
  shutdown_.data = this;
}

TcpConnection::~TcpConnection() {
  if (in_readable_) shared_->batch->Forget(this);
  if (in_woken_) shared_->woken.Remove(this);
  if (in_unsent_) shared_->unsent.Remove(this);
  if (in_held_back_) std::erase(shared_->held_back, this);
  if (evicted_) --shared_->evicting;
  LeaveLarge();
}

bool TcpConnection::Accept(int descriptor) {
  const int failed = uv_tcp_open(&socket_, descriptor);
  if (failed == 0) {
    age_.Accepted(Moment(), TimeInListenQueue(descriptor));
    return true;
  }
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
        if (!self->WritePreamble()) return self->Close("it closed the connection");
        self->Start(std::move(self->session_), self->opened_at_);
      });
  if (failed != 0) Close(uv_strerror(failed));
}

void TcpConnection::SendPreamble(std::string bytes) {
  preamble_ = std::make_unique<Preamble>(Preamble{.bytes = std::move(bytes)});
}

void TcpConnection::ExpectPreamble(std::string sample, OnPreamble on_preamble) {
  preamble_ = std::make_unique<Preamble>(
      Preamble{.bytes = std::move(sample), .on_arrival = std::move(on_preamble)});
}

bool TcpConnection::WritePreamble() {
  const auto preamble = std::exchange(preamble_, nullptr);
  if (preamble == nullptr) return true;
  // A new socket has room for all of it.
  std::string& bytes = preamble->bytes;
  const uv_buf_t buffer = uv_buf_init(bytes.data(), static_cast<unsigned>(bytes.size()));
  return std::cmp_equal(uv_try_write(stream(), &buffer, 1), bytes.size());
}

size_t TcpConnection::TakePreamble(char* bytes, size_t size) {
  auto preamble = std::exchange(preamble_, nullptr);
  if (preamble->arrived == 0 && bytes[0] != preamble->bytes[0]) return size;
  const size_t taken = std::min(size, preamble->bytes.size() - preamble->arrived);
  preamble->bytes.replace(preamble->arrived, taken, bytes, taken);
  preamble->arrived += taken;
  std::memmove(bytes, bytes + taken, size - taken);  // sessions need aligned input
  if (preamble->arrived < preamble->bytes.size()) {
    preamble_ = std::move(preamble);
  } else {
    preamble->on_arrival(preamble->bytes);
  }
  return size - taken;
}

void TcpConnection::Start(std::unique_ptr<Session> session, MonotonicTime now) {
  session_ = std::move(session);
  stage_ = Stage::kOpen;
  opened_at_ = input_moved_at_ = output_moved_at_ = now;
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
  address = Unmapped(reinterpret_cast<const sockaddr*>(&address));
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
  const bool read = !input_ended_ && (stage_ == Stage::kLingering || (WantsInput() && !held_back));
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
        // libuv reports an empty buffer as an error, and keeps watching the socket.
        if (size == UV_ENOBUFS && buffer->base == nullptr) return;
        ConnectionOf(handle->data)->OnRead(size, buffer->base);
      });
  if (failed != 0) Close(uv_strerror(failed));
}

// Once more input waits than output, running the requests is likely to free memory.
bool TcpConnection::behind() const {
  const size_t unsent = unsent_bytes();
  return unsent > shared_->limits.unsent_bytes_pause && unsent > input_.size() + session_bytes_;
}

bool TcpConnection::MayConsume() const { return stage_ == Stage::kOpen && !stopped_ && !behind(); }

bool TcpConnection::WantsInput() const {
  if (stage_ != Stage::kOpen || stopped_) return false;
  if (!behind()) {
    // Its requests are running, so the session makes room without the client's help.
    if (session_->paused()) return false;
    if (!lagging_ || !backlog_) return true;
  }
  // A stalled client may be blocked in its write, and would then never begin to read.
  return shared_->client_memory != nullptr && (stalled_ || shared_->client_memory->plentiful());
}

bool TcpConnection::MayStart(size_t running) {
  if (!behind()) return window_.MayStart(running);
  deferred_ = true;
  return false;
}

bool TcpConnection::HeldBack() const {
  if (!shared_->crowded() || lagging_) return false;
  const RequestMemory& memory = *shared_->memory;
  const bool others_wait = memory.parked > 0 || (memory.parked_apart > 0 && in_large_);
  if (in_large_) return others_wait || shared_->large.front() != this;
  return others_wait && memory.overrun();
}

void TcpConnection::LeaveLarge() {
  if (std::exchange(in_large_, false)) std::erase(shared_->large, this);
}

void TcpConnection::Hold(size_t bytes) {
  session_bytes_ = bytes;
  if (lagging_) return Account();
  session_share_.Set(bytes);
}

void TcpConnection::AccountClientMemory() {
  if (writing_ && behind()) lagging_ = true;
  if (!writing_ && input_.empty()) lagging_ = false;
  // Output counts once the socket has refused some of it.
  const bool consumes = !closed() && (writing_ || lagging_);
  if (!consumes && !in_consumers_) return;
  const size_t output =
      unsent_bytes() - shared_bytes_ + (pieces_.size() + sending_.size()) * sizeof(Piece);
  const size_t input = lagging_ ? input_.memory_bytes() + session_bytes_ : 0;
  client_share_.Set(consumes ? output + input : 0);
  if (consumes == std::exchange(in_consumers_, consumes)) return;
  if (consumes) {
    shared_->consumers.insert(this);
  } else {
    shared_->consumers.erase(this);
  }
}

ClientMemory::Pace TcpConnection::pace() const {
  if (stalled_) return ClientMemory::Pace::kStalled;
  return slow_ ? ClientMemory::Pace::kSlow : ClientMemory::Pace::kPrompt;
}

void TcpConnection::Account() {
  if (shared_->client_memory != nullptr) AccountClientMemory();
  const bool charged = !closed() && !lagging_;
  input_share_.Set(charged ? input_.memory_bytes() : 0);
  session_share_.Set(charged ? session_bytes_ : 0);
  const bool large = charged && input_.memory_bytes() > TcpShared::kLargeInputBytes;
  if (large && !in_large_) shared_->large.push_back(this);
  if (!large) LeaveLarge();
  in_large_ = large;
}

// For all of it at once, or it would be copied each time that it has outgrown its buffer. Whoever
// has sent little gets no room for much, whatever is claimed to come.
size_t TcpConnection::RoomFor(std::string_view held) const {
  constexpr size_t kTrust = 32;
  const size_t claimed = stage_ == Stage::kOpen ? session_->MessageBytes(held) : 0;
  const size_t trusted = kTrust * held.size();
  // Only what earns the trust is read first, because all that is held by then is copied.
  const size_t message = claimed <= trusted ? claimed : std::min(claimed / kTrust + 1, trusted);
  return message > held.size() ? message - held.size() : TcpShared::kScratchBytes / 4;
}

int TcpConnection::Descriptor() { return DescriptorOfSocket(&socket_); }

void TcpConnection::AllocateInput(uv_buf_t* buffer) {
  // With 1,024 ready sockets libuv polls again, up to 48 times, until it has read them itself.
  if (shared_->batch != nullptr && !in_readable_ && input_.empty() && stage_ == Stage::kOpen) {
    *buffer = uv_buf_init(nullptr, 0);
    return shared_->batch->ReadLater(this);
  }
  if (input_.empty() || sealed() || stage_ == Stage::kLingering) {
    *buffer = uv_buf_init(reinterpret_cast<char*>(shared_->scratch.get()),
                          static_cast<unsigned>(TcpShared::kScratchBytes));
    return;
  }
  size_t room = 0;
  char* to = input_.Room(RoomFor(input_.view()), &room);
  *buffer = uv_buf_init(to, static_cast<unsigned>(std::min<size_t>(room, 1u << 30)));
}

void TcpConnection::OnRead(ssize_t size, char* buffer) {
  if (size == 0 || closed()) return;
  if (size == UV_EOF) return OnEnd();
  if (size < 0) {
    input_ended_ |= was_reset_ || size == UV_ECONNRESET || size == UV_EPIPE;
    return CloseForError(static_cast<int>(size));
  }
  shared_->bytes_read += static_cast<uint64_t>(size);
  if (stage_ != Stage::kOpen) return;
  read_since_check_ = true;
  std::string_view bytes(buffer, static_cast<size_t>(size));
  if (preamble_ != nullptr) {
    bytes = bytes.substr(0, TakePreamble(buffer, bytes.size()));
    if (bytes.empty() || !open()) return;
  }
  if (const TlsGate* const gate = std::exchange(gate_, nullptr)) {
    if (tls::BeginsWithTls(bytes)) {
      tls_ = std::make_unique<tls::Session>(*gate->context, tls::Session::Side::kAccepts);
    } else if (gate->required) {
      out()->append(gate->refusal);
      return CloseAfterFlush();
    }
  }
  age_.BeginRead(Moment(), bytes.size());
  sealed() ? OnSealed(bytes) : OnInput(bytes.data(), bytes.size());
  age_.EndRead(input_.size());
}

void TcpConnection::CloseForError(int error) {
  was_reset_ = error == UV_ECONNRESET || error == UV_EPIPE;
  if (!was_reset_) return Close(uv_strerror(error));
  if (stage_ != Stage::kOpen || !session_->outlasts_client()) return Close("");
  SetReading();
  Flush();
}

void TcpConnection::DropOutput() {
  pieces_.clear();
  pieces_bytes_ = shared_bytes_ = 0;
  shared_->buffers.TakeBack(&out_);
  Account();
}

size_t TcpConnection::UnreadBytes() { return input_.size() + KernelUnreadBytes(&socket_); }

bool TcpConnection::HasHungUp() {
  // Only the kernel knows while nothing is read, as when the node stops.
  pollfd asked{.fd = DescriptorOfSocket(&socket_), .events = POLLRDHUP, .revents = 0};
  return closed() || input_ended_ || poll(&asked, 1, 0) > 0;
}

void TcpConnection::OnEnd() {
  input_ended_ = true;
  SetReading();
  if (stage_ != Stage::kOpen) return Close("");
  if (unsent_bytes() == 0) OnFlushed();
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
    input_.Append(bytes, std::max(RoomFor(input_.view()), bytes.size()) - bytes.size());
    input_.Take(Consume(input_.view()));
  }
}

void TcpConnection::SealOutput() {
  if (tls_->ready()) {
    for (const std::string& piece : std::exchange(unsealed_, {})) tls_->Seal(piece);
    unsealed_bytes_ = 0;
    for (Piece& piece : pieces_) tls_->Seal(piece.bytes());
    tls_->Seal(out_);
    if (stage_ == Stage::kFlushing) tls_->SayGoodbye();
  } else {
    unsealed_bytes_ += pieces_bytes_ + out_.size();
    for (Piece& piece : pieces_) unsealed_.push_back(piece.bytes());
    if (!out_.empty()) unsealed_.push_back(out_);
  }
  pieces_.clear();
  pieces_bytes_ = shared_bytes_ = 0;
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
  if (stage_ == Stage::kOpen && !backlog_ && input_.size() > shared_->limits.input_bytes_max) {
    Close("sent a message over the size limit of this port");
  }
  if (deferred_ && !behind()) QueueWoken();
  Account();
  SetReading();
}

void TcpConnection::ConsumeHeld() {
  if (deferred_ && stage_ == Stage::kOpen && !behind()) {
    deferred_ = false;
    session_->Resume();
  }
  const size_t held_bytes = input_.size();
  if (held_bytes > 0) input_.Take(Consume(input_.view()));
  Account();
  if (stage_ == Stage::kOpen) SetReading();
  if (has_output()) return QueueFlush();
  // Asking a session that has taken nothing again at once would keep the loop from ever waiting.
  if (!writing_) OnFlushed(/*offers_input=*/input_.size() < held_bytes);
}

size_t TcpConnection::Consume(std::string_view input) {
  if (!MayConsume()) {
    backlog_ = behind();
    return 0;
  }
  const InputAge::Scope scope = age_.Use();
  const size_t used = session_->Consume(input);
  age_.Consumed(used);
  if (used > 0) consumed_any_ = consumed_since_check_ = true;
  backlog_ = used < input.size() && (used > 0 || unsent_bytes() > 0 || session_->awaiting());
  if (has_output()) QueueFlush();
  return used;
}

void TcpConnection::Wake() {
  // What was appended leaves at the end of this turn, and where nothing is held back that is all: a
  // turn more, only to find that out, would cost as much as a small request does.
  if (has_output()) QueueFlush();
  if (!reading_ || !input_.empty()) QueueWoken();
}

void TcpConnection::QueueWoken() {
  if (closed() || in_woken_) return;
  in_woken_ = true;
  shared_->woken.Add(this);
}

void TcpConnection::EndMessage() {
  if (out_.size() < TcpShared::kPieceBytes) return;
  pieces_bytes_ += out_.size();
  pieces_.push_back({.own = std::exchange(out_, {})});
}

void TcpConnection::AppendShared(const std::shared_ptr<SharedOutput>& message) {
  if (closed()) return;
  if (!message->charge && shared_->client_memory != nullptr) {
    message->charge.emplace(shared_->client_memory->account());
    message->charge->Set(sizeof(SharedOutput) + message->bytes.capacity());
  }
  EndMessage();
  pieces_bytes_ += out_.size() + message->bytes.size();
  // A copy, because the buffer may be far larger than what it holds.
  if (!out_.empty()) pieces_.push_back({.own = out_});
  out_.clear();
  pieces_.push_back({.shared = message});
  shared_bytes_ += message->bytes.size();
}

void TcpConnection::QueueFlush() {
  if (closed() || in_unsent_) return;
  in_unsent_ = true;
  shared_->unsent.Add(this);
}

void TcpConnection::Flush(ConnectionBatch* batch) {
  if (closed() || stage_ == Stage::kConnecting) return;
  if (stage_ == Stage::kOpen) session_->BeforeSend();
  if (unsent_bytes() > shared_->limits.unsent_bytes_max) return Evict("does not read its replies");
  if (writing_) {
    EndMessage();
    return Account();
  }
  if (sealed()) SealOutput();
  if (was_reset_) DropOutput();
  if (!pieces_.empty()) return WriteRest(0);
  if (out_.empty()) {
    shared_->buffers.TakeBack(&out_);
    return OnFlushed();
  }
  if (batch != nullptr) return batch->Write(this);
  uv_buf_t buffer = uv_buf_init(out_.data(), static_cast<unsigned>(out_.size()));
  OnWriteTried(uv_try_write(stream(), &buffer, 1));
}

void TcpConnection::OnWriteTried(int tried) {
  if (tried < 0 && tried != UV_EAGAIN && tried != UV_ENOBUFS) return CloseForError(tried);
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
  if (!out_.empty()) sending_.push_back({.own = std::exchange(out_, {})});
  sending_bytes_ = 0;
  std::vector<uv_buf_t> buffers;
  for (Piece& piece : sending_) {
    std::string& bytes = piece.bytes();
    sending_bytes_ += bytes.size();
    buffers.push_back(uv_buf_init(bytes.data(), static_cast<unsigned>(bytes.size())));
  }
  buffers.front().base += sent;
  buffers.front().len -= sent;
  shared_->bytes_written += sending_bytes_ - sent;
  writing_ = true;
  Account();
  write_queue_at_check_ = 0;
  const int failed =
      uv_write(&write_, stream(), buffers.data(), static_cast<unsigned>(buffers.size()),
               [](uv_write_t* req, int status) { ConnectionOf(req->data)->OnWritten(status); });
  if (failed != 0) return Close(uv_strerror(failed));
  SetReading();
}

void TcpConnection::OnWritten(int status) {
  writing_ = false;
  slow_ = false;
  SetStalled(false);
  for (Piece& piece : std::exchange(sending_, {})) {
    if (piece.shared != nullptr) shared_bytes_ -= piece.shared->bytes.size();
    shared_->buffers.TakeBack(&piece.own);
  }
  sending_bytes_ = 0;
  Account();
  if (closed()) return;
  if (status != 0) return CloseForError(status);
  if (deferred_) QueueWoken();
  Flush();
}

void TcpConnection::OnFlushed(bool offers_input) {
  if (stage_ == Stage::kOpen) {
    if (input_ended_ && !backlog_ && !session_->awaiting()) return Close("");
    if (was_reset_ && (session_->waits() || !session_->outlasts_client())) return Close("");
    // The session may have waited for room.
    if ((offers_input && !input_.empty()) || deferred_) QueueWoken();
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

void TcpConnection::Evict(std::string_view reason) {
  if (closed() || shared_->client_memory == nullptr) return Close(reason);
  evicted_ = true;
  ++shared_->evicting;
  ++shared_->evicted;
  if (shared_->on_evicted) {
    shared_->on_evicted(*this, std::max(client_bytes(), unsent_bytes()), reason);
  }
  Abandon(reason);
}

void TcpConnection::SetStalled(bool stalled) {
  if (std::exchange(stalled_, stalled) == stalled || shared_->client_memory == nullptr) return;
  // The kernel would also end a client that reads nothing because it is still writing.
  SetUserTimeout(&socket_, stalled ? std::chrono::seconds(0) : shared_->limits.vanished_max);
}

void TcpConnection::CheckOutput(MonotonicTime now) {
  // With the kernel's part, because it takes more only after a third of its buffer has left.
  const size_t write_queue =
      writing_ ? uv_stream_get_write_queue_size(stream()) + KernelUnsentBytes(&socket_) : 0;
  if (write_queue == 0 || write_queue_at_check_ == 0) write_began_at_ = now;
  if (write_queue == 0 || write_queue != write_queue_at_check_) output_moved_at_ = now;
  write_queue_at_check_ = write_queue;
  slow_ = now - write_began_at_ >= shared_->limits.prompt_max;
  SetStalled(now - output_moved_at_ >= shared_->limits.prompt_max);
}

void TcpConnection::CheckTimes(MonotonicTime now) {
  const TcpLimits& limits = shared_->limits;
  if (closed()) return;
  if (stage_ == Stage::kLingering) {
    if (lingering_since_ == MonotonicTime{}) lingering_since_ = now;
    if (now - lingering_since_ > limits.linger_max) Close("");
    return;
  }

  CheckOutput(now);
  const bool is_client = shared_->client_memory != nullptr;
  if (std::exchange(read_since_check_, false) && is_client) read_at_ = now;
  if (now - std::max(output_moved_at_, read_at_) > limits.stall_max) {
    return Evict("does not read its replies");
  }
  if (stage_ == Stage::kFlushing) return;

  if (!consumed_any_ && hello_max_ != Duration::zero() && now - opened_at_ > hello_max_) {
    return Close("has not sent its hello");
  }
  // A session that takes nothing for a while because it has enough to do is not the client's fault.
  const bool busy = stage_ == Stage::kOpen && (session_->waits() || behind());
  if (input_.empty() || !reading_ || consumed_since_check_ || busy) input_moved_at_ = now;
  if (!consumed_since_check_ && stage_ == Stage::kOpen && !session_->awaiting()) session_->Rest();
  consumed_since_check_ = false;
  if (now - input_moved_at_ > limits.message_max) {
    return Close("has sent only part of a message");
  }
  if (!is_client) return;
  // Nothing wakes a session when memory is less short, for example.
  if (backlog_) QueueWoken();
  if (now - input_moved_at_ >= limits.prompt_max) slow_ = lagging_ = true;
  Account();
  SetReading();
}

}  // namespace eddy::server
