// One TCP connection: its socket, its buffers and the limits on them. A Session speaks its
// protocol. Output is collected over a turn of the loop and leaves in one write; what the socket
// does not take waits. Loop thread only.
//
// A client with much output waiting is behind: its requests do not run until it catches up, and its
// buffers are charged to ClientMemory. Its socket is still read while memory allows, because many
// clients write a whole pipeline before they read the first reply.
//
//   open ──CloseAfterFlush──▶ flushing ──all written──▶ lingering ──peer closed, or too long──▶
//   closed
//     └──────────────── error, limit, peer closed with nothing awaited ───────────────────────▶
//
// Lingering reads and drops what still comes, since closing a socket with unread bytes would make
// the kernel throw away the last reply.
#pragma once

#include <uv.h>

#include <deque>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "base/time.h"
#include "server/memory/request_memory.h"
#include "server/net/buffer_pool.h"
#include "server/net/client_memory.h"
#include "server/net/input_age.h"
#include "server/net/input_buffer.h"
#include "server/net/reply_window.h"
#include "server/net/session.h"
#include "server/net/tls_gate.h"
#include "wire/tls/session.h"

namespace eddy::server {

struct TcpLimits {
  // Of a message that has arrived in part. More is a protocol error of ours or theirs.
  size_t input_bytes_max = 96 * 1024 * 1024;
  // Output waiting beyond the first stops the requests, beyond the second ends the connection.
  size_t unsent_bytes_pause = 1024 * 1024;
  size_t unsent_bytes_max = 256 * 1024 * 1024;
  // Until a message that has begun to arrive is whole.
  Duration message_max = std::chrono::seconds(60);
  // Without the other side taking anything of what waits for it, or a client sending any.
  Duration stall_max = std::chrono::seconds(30);
  Duration linger_max = std::chrono::seconds(1);
  // Until a client counts as slow, if a write or an incoming message has not ended.
  Duration prompt_max = std::chrono::seconds(1);
  // Without the other side's kernel saying anything, when asked: the machine is gone.
  std::chrono::seconds vanished_max{30};
};

class ConnectionBatch;
class TcpConnection;

// Connections with something to do at the end of a turn, each once.
class ConnectionQueue {
 public:
  void Add(TcpConnection* connection) { connections_.push_back(connection); }
  void Remove(TcpConnection* connection);
  bool empty() const { return connections_.empty(); }
  // Calls `visit` for those that are queued now; what they queue meanwhile waits for the next time.
  template <class Visit>
  void Drain(Visit visit);

 private:
  std::vector<TcpConnection*> connections_;
  std::vector<TcpConnection*> draining_;
};

// What the connections of one kind share; outlives them.
struct TcpShared {
  static constexpr size_t kScratchBytes = 64 * 1024;
  // An input buffer beyond this holds a message that is too large for one read.
  static constexpr size_t kLargeInputBytes = kScratchBytes;
  // Output beyond this is worth a buffer of its own in a write.
  static constexpr size_t kPieceBytes = 256 * 1024;

  uv_loop_t* loop = nullptr;
  TcpLimits limits;
  RequestMemory* memory = nullptr;        // null: nobody counts, and it is never short
  InputAge* input_age = nullptr;          // null: nobody asks how old input is
  ClientMemory* client_memory = nullptr;  // null: these connections are not clients
  ConnectionBatch* batch = nullptr;       // null: each connection makes its own system calls
  // Called when a client is closed for being behind, with the bytes that it holds.
  std::function<void(const TcpConnection&, size_t bytes, std::string_view reason)> on_evicted;
  ConnectionQueue woken;
  ConnectionQueue unsent;
  // Sockets are read into this one buffer; a connection needs memory of its own only while a
  // message has arrived in part.
  std::unique_ptr<uint64_t[]> scratch =
      std::make_unique_for_overwrite<uint64_t[]>(kScratchBytes / sizeof(uint64_t));
  BufferPool buffers;
  // Of those whose messages are too large for one read, in the order in which they began: while
  // memory is short only the first is read, so that one after the other comes to its end.
  std::deque<TcpConnection*> large;
  std::vector<TcpConnection*> held_back;
  // The connections that are charged to client_memory.
  std::unordered_set<TcpConnection*> consumers;
  // Evicted connections that libuv has not released yet, and whose memory is about to be freed.
  size_t evicting = 0;
  // Of all who listen for this kind, and how many there may be.
  size_t connections = 0;
  size_t connections_max = std::numeric_limits<size_t>::max() / 2;
  // Totals.
  uint64_t bytes_read = 0;
  uint64_t bytes_written = 0;
  uint64_t evicted = 0;

  bool crowded() const { return memory != nullptr && memory->crowded(); }
  // False while clients that read promptly have much output left. Slow clients do not count, so
  // that nobody waits for them.
  bool HasRoomForReply() const;
  // Lets sessions that woke go on, and those be read that were held back.
  void RunWoken();
  // Writes what this turn has appended: one write a connection. Then evicts clients if what is
  // left is over the limit.
  void Flush();

 private:
  void ReviewHeldBack();
  void EvictLargest();
};

class TcpConnection final : public Outlet {
 public:
  // Once, when the socket is closed and the session destroyed: the owner destroys the connection.
  using OnClosed = std::function<void(TcpConnection*)>;

  // `hello_max`: until the session has first used something; zero: for ever.
  TcpConnection(TcpShared* shared, Duration hello_max, OnClosed on_closed);
  ~TcpConnection() override;
  TcpConnection(const TcpConnection&) = delete;
  TcpConnection& operator=(const TcpConnection&) = delete;

  // Either Accept and Start, or Connect, is called first. If it fails the connection closes. What
  // the session has appended already leaves first. Accept takes the descriptor.
  bool Accept(int descriptor);
  void Start(std::unique_ptr<Session> session, MonotonicTime now);
  void Connect(const sockaddr* address, std::unique_ptr<Session> session, MonotonicTime now);

  // Before Start: whether it is a TLS connection, its first bytes say. `gate` outlives it.
  void ExpectTls(const TlsGate* gate) { gate_ = gate; }
  // Before Connect: it is one.
  void UseTls(std::unique_ptr<tls::Session> tls) { tls_ = std::move(tls); }
  // Before Connect: these few bytes leave first, outside TLS.
  void SendPreamble(std::string bytes);
  // Before Start: input that begins with the first byte of `sample` has a preamble of that size.
  // `on_preamble` gets it, and may close the connection or Start another session for the rest.
  using OnPreamble = std::function<void(std::string_view)>;
  void ExpectPreamble(std::string sample, OnPreamble on_preamble);
  bool sealed() const { return tls_ != nullptr; }
  // Null if the other side has shown none.
  X509* peer_certificate() const { return sealed() ? tls_->peer_certificate() : nullptr; }
  std::string certified_name() const override {
    return sealed() ? tls_->ClientName() : std::string();
  }

  // At once, whatever waits to be written; `reason` is empty where the other side did it. Nothing
  // is called after this but the session's OnClosed and then on_closed, both later.
  void Close(std::string_view reason);
  // The same, and what the other side's kernel has not taken yet will not be delivered either, as
  // it would be for minutes otherwise: for one that is given up on, whose work others do now.
  void Abandon(std::string_view reason);
  // For bytes appended where nothing else can have changed: a Wake that does not ask the session.
  void QueueFlush();
  // Reads from the socket or does not, as the session and the output that waits allow.
  void SetReading();
  // Takes no more input, for good: for a daemon that drains.
  void StopConsuming();
  // Closes if a limit of time is over. Call it every second or so.
  void CheckTimes(MonotonicTime now);

  // Outlet. Appending needs a Wake outside Consume.
  std::string* out() override {
    shared_->buffers.Lend(&out_);
    return &out_;
  }
  // What was appended has come to the end of a message. Where it is much, what comes next begins a
  // piece of its own: appended to the same one, it would have all of it move again and again.
  void EndMessage();
  void AppendShared(const std::shared_ptr<SharedOutput>& message) override;
  void CloseAfterFlush() override;
  void Evict(std::string_view reason) override;
  void Wake() override;
  bool HasHungUp() override;
  bool crowded() const override { return shared_->crowded(); }
  size_t UnreadBytes() override;
  bool behind() const override;
  bool MayStart(size_t running) override;
  void NoteReply(size_t bytes) override { window_.NoteReply(bytes); }
  void Hold(size_t bytes) override;
  InputAge* input_age() override { return shared_->input_age; }

  // Of the two ends, as "host:port"; empty before the connection is made.
  std::string local_address() const { return AddressOf(&uv_tcp_getsockname); }
  std::string peer_address() const { return AddressOf(&uv_tcp_getpeername); }
  bool open() const { return stage_ == Stage::kOpen; }
  bool closed() const { return stage_ == Stage::kClosed; }
  bool closed_by_peer() const { return input_ended_ || was_reset_; }
  size_t unsent_bytes() const override {
    return unsealed_bytes_ + pieces_bytes_ + out_.size() + sending_bytes_;
  }

 private:
  friend struct TcpShared;
  friend class ConnectionBatch;
  friend class ConnectionQueue;
  enum class Stage : uint8_t { kConnecting, kOpen, kFlushing, kLingering, kClosed };

  // Output that is complete: the connection's own, or a shared message.
  struct Piece {
    std::string own = {};
    std::shared_ptr<SharedOutput> shared = nullptr;

    std::string& bytes() { return shared == nullptr ? own : shared->bytes; }
  };

  struct Preamble {
    std::string bytes;
    OnPreamble on_arrival = {};
    size_t arrived = 0;
  };

  using NameOf = int (*)(const uv_tcp_t*, sockaddr*, int*);
  std::string AddressOf(NameOf name_of) const;
  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&socket_); }
  int Descriptor();
  // Leaves the buffer empty if the batch is to read instead of libuv.
  void AllocateInput(uv_buf_t* buffer);
  // How much more room the message wants whose beginning is `held`.
  size_t RoomFor(std::string_view held) const;
  void OnRead(ssize_t size, char* buffer);
  bool WritePreamble();
  // Removes the preamble's part from what was read, and returns the size of the rest.
  size_t TakePreamble(char* bytes, size_t size);
  void OnInput(const char* bytes, size_t size);
  // On a TLS connection: what has arrived, and what it says.
  void OnSealed(std::string_view bytes);
  void OnSaid(std::string_view bytes);
  void CloseForError(int error);
  void DropOutput();
  void OnEnd();
  void SealOutput();
  // After input was used or kept.
  void ReviewInput();
  void QueueWoken();
  void ConsumeHeld();
  size_t Consume(std::string_view input);
  bool has_output() const {
    return !out_.empty() || !pieces_.empty() || (tls_ != nullptr && tls_->has_output());
  }
  void Flush(ConnectionBatch* batch = nullptr);
  // `tried`: how much of out_ the socket took at once, or an error of libuv.
  void OnWriteTried(int tried);
  // Hands all that waits to uv_write, of which the first `sent` bytes have left.
  void WriteRest(size_t sent);
  void OnWritten(int status);
  // What follows once nothing waits to be written.
  void OnFlushed(bool offers_input = true);
  bool MayConsume() const;
  bool WantsInput() const;
  // Whether this one is not read until memory is less short, or its turn has come.
  bool HeldBack() const;
  // Tells the others what this one holds now.
  void Account();
  void AccountClientMemory();
  // What closing it frees, if no other connection shares its messages.
  size_t client_bytes() const { return client_share_.bytes() + shared_bytes_; }
  ClientMemory::Pace pace() const;
  // Notes how the output has moved since the last check.
  void CheckOutput(MonotonicTime now);
  void SetStalled(bool stalled);
  void LeaveLarge();

  TcpShared* const shared_;
  const Duration hello_max_;
  OnClosed on_closed_;

  uv_tcp_t socket_;
  uv_connect_t connect_;
  uv_write_t write_;
  uv_shutdown_t shutdown_;
  std::unique_ptr<Session> session_;
  Stage stage_ = Stage::kConnecting;
  std::string close_reason_;

  InputBuffer input_;
  InputAge::Source age_;
  bool reading_ = false;
  bool stopped_ = false;  // StopConsuming
  bool input_ended_ = false;
  bool was_reset_ = false;  // if it is still open, its output is dropped
  bool backlog_ = false;    // input_ may hold whole requests
  bool deferred_ = false;   // MayStart has said no because the client is behind
  ReplyWindow window_;

  std::unique_ptr<Preamble> preamble_;  // until it has left or arrived
  const TlsGate* gate_ = nullptr;       // until the first bytes have come
  std::unique_ptr<tls::Session> tls_;
  std::vector<std::string> unsealed_;  // until both sides know each other
  size_t unsealed_bytes_ = 0;

  std::vector<Piece> pieces_;  // before out_
  size_t pieces_bytes_ = 0;
  std::string out_;
  std::vector<Piece> sending_;  // in the hands of uv_write until it calls back
  size_t sending_bytes_ = 0;
  size_t shared_bytes_ = 0;  // the part of pieces_ and sending_ that is shared
  bool writing_ = false;

  // For CheckTimes, which notes the moments: socket callbacks read no clock.
  bool consumed_any_ = false;
  bool consumed_since_check_ = false;
  bool read_since_check_ = false;
  size_t write_queue_at_check_ = 0;  // zero: this write has not been checked yet
  MonotonicTime opened_at_;
  MonotonicTime input_moved_at_;
  MonotonicTime output_moved_at_;
  MonotonicTime write_began_at_;
  MonotonicTime read_at_;
  MonotonicTime lingering_since_;
  bool slow_ = false;
  bool stalled_ = false;

  bool in_readable_ = false;
  bool in_woken_ = false;
  bool in_unsent_ = false;
  bool in_large_ = false;
  bool in_held_back_ = false;
  bool in_consumers_ = false;
  bool evicted_ = false;
  // The input and the session's bytes are charged to client_share_ while the client is lagging, and
  // otherwise to the two shares of the request memory.
  bool lagging_ = false;
  size_t session_bytes_ = 0;
  MemoryShare input_share_;
  MemoryShare session_share_;
  MemoryShare client_share_;
};

template <class Visit>
void ConnectionQueue::Drain(Visit visit) {
  draining_.swap(connections_);
  for (TcpConnection*& connection : draining_) {
    // Null where a visit before this one destroyed it.
    if (connection != nullptr) visit(connection);
  }
  draining_.clear();
}

}  // namespace eddy::server
