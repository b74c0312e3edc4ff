// One connection's protocol, without its socket: bytes in, bytes out. The TCP side owns the socket
// and the buffers, applies the limits on them, and calls the session; tests feed a session by hand,
// at every byte boundary. Loop thread only.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/memory/request_memory.h"

namespace eddy::server {

class InputAge;

// A message that many connections send. It is in memory once, and is charged once.
struct SharedOutput {
  std::string bytes;                  // constant once a connection has it
  std::optional<MemoryShare> charge;  // set by the first connection
};

// Where a session's output goes. Outlives the session.
class Outlet {
 public:
  virtual ~Outlet() = default;
  // Appended bytes leave with the others of this turn, in one write.
  virtual std::string* out() = 0;
  // Appends the message, without copying it where the outlet can.
  virtual void AppendShared(const std::shared_ptr<SharedOutput>& message) {
    out()->append(message->bytes);
  }
  // Sends what was appended, then closes. The session gets no further calls but its destructor.
  virtual void CloseAfterFlush() = 0;
  // Closes a client that is too far behind, and drops its output. `reason` is for the log.
  virtual void Evict(std::string_view /*reason*/) { CloseAfterFlush(); }
  // Call when a reply was appended outside Consume, or when Consume could go on now with bytes it
  // left behind.
  virtual void Wake() = 0;
  // Whether the connection has ended, or the client has closed its half. Such a client may still
  // read, but mostly it has gone. Costs a system call.
  virtual bool HasHungUp() { return false; }
  // That were appended and have not left this process.
  virtual size_t unsent_bytes() const { return 0; }
  // That have arrived, perhaps only in the kernel, and that the session has not taken. With TLS it
  // is an upper bound. Not valid during Consume.
  virtual size_t UnreadBytes() { return 0; }
  // The client has much to read: the session takes no more input. Consume is called again later.
  virtual bool behind() const { return false; }
  // Whether a request can start beside `running` reads; pass 0 for a write. If not, ask again after
  // the next reply, and in Session::Resume.
  virtual bool MayStart(size_t /*running*/) { return true; }
  // The size of the reply to a read.
  virtual void NoteReply(size_t /*bytes*/) {}
  // Memory is short: a session that has something in flight takes no more until that is done.
  virtual bool crowded() const { return false; }
  // Whom the client's certificate names; empty: it has shown none. Known once input comes.
  virtual std::string certified_name() const { return {}; }
  // So many bytes the session holds by now, besides what is in the buffers of this side.
  virtual void Hold(size_t /*bytes*/) {}
  // For a session that submits requests after Consume has returned; null if nobody measures it.
  virtual InputAge* input_age() { return nullptr; }
};

class Session {
 public:
  virtual ~Session() = default;
  // Takes as much of `input` as it can use now and returns how many bytes that was. What is left
  // comes again, with more behind it; a session that has enough in flight takes nothing until it
  // wakes. `input` is 8-byte aligned at its start as long as the session takes multiples of 8.
  virtual size_t Consume(std::string_view input) = 0;
  // How long the message is whose beginning Consume has left: all of `left`, and more to come. Zero
  // where that is not known yet, or nothing is missing.
  virtual size_t MessageBytes(std::string_view /*left*/) const { return 0; }
  // Whether it takes nothing until it wakes: then the socket is not read either, and the client
  // feels it.
  virtual bool paused() const { return false; }
  // Whether replies are still to come: a client that has sent all it had to say (and closed its
  // half) still gets them.
  virtual bool awaiting() const { return false; }
  // Whether it waits for something that may never come, and takes nothing until then. The end of
  // the connection ends it.
  virtual bool waits() const { return false; }
  // Whether the requests that have arrived still run after the client has reset the connection.
  virtual bool outlasts_client() const { return false; }
  // The output that was appended is about to leave. Never called during Consume.
  virtual void BeforeSend() {}
  // The client has caught up since Outlet::MayStart said no.
  virtual void Resume() {}
  // Nothing has come for a while, and nothing is awaited: memory kept for the next request can go.
  virtual void Rest() {}
  // The connection is over, and this session about to be destroyed. `reason` is why our side ended
  // it; empty when the other side did.
  virtual void OnClosed(std::string_view /*reason*/) {}
};

}  // namespace eddy::server
