// A connection of a load to one door, from connecting to the end of the login, without ever
// blocking: the loop asks it to go on when the socket is ready. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "client/dialer.h"
#include "tools/descriptor.h"
#include "tools/load/load_protocol.h"
#include "wire/tls/session.h"

namespace eddy::tools {

struct LoadTarget {
  std::string host;
  uint16_t port = 0;
  std::string tls_name = {};  // in the certificate; empty: the host
  std::string preamble = {};  // of wire/port_switch.h; empty: none
};

// For Eddy's own ports; the other servers of a comparison never get it.
struct LoadAccess {
  std::string cluster;  // native only
  std::string user;     // empty: no login
  std::string password;
  const tls::Context* tls = nullptr;  // borrowed; null: without TLS
};

class LoadSocket {
 public:
  enum class State { kConnecting, kSwitching, kSecuring, kGreeting, kLoggingIn, kUp };

  // Begins to connect. kUnavailable: it is refused already, or there is no such host; kIo.
  [[nodiscard]] static Result<LoadSocket> Connect(const LoadTarget& target, Door door,
                                                  const LoadAccess& access);

  // To be called when the socket is ready, until the state is kUp. An error ends the connection:
  // kUnavailable where nobody listens or it is closed at once, else what the node refused with.
  // If the state is still kConnecting, fd() is a new socket, for the next address of the host.
  [[nodiscard]] Status GoOn();

  // Sends as much as the socket takes, and removes it from `*out`. An error ends the connection.
  [[nodiscard]] Status Send(std::string* out);
  // Whether Send must be called again, even with nothing new, when the socket is writable.
  bool has_unsent() const { return !sealed_.empty(); }
  // Reads once, and puts what has arrived behind the first `*size` bytes of `*in`, which must have
  // some room and grows if that is too little. An error ends the connection.
  [[nodiscard]] Status Receive(std::vector<char>* in, size_t* size);

  State state() const { return state_; }
  int fd() const { return fd_.get(); }

 private:
  LoadSocket(Door door, LoadAccess access, std::string name)
      : door_(door), access_(std::move(access)), name_(std::move(name)) {}

  [[nodiscard]] Status Dial();
  [[nodiscard]] Status SendPreamble();
  [[nodiscard]] Status TakeSwitchAnswer();
  // Each appends the next request of the setup to `*out`, and advances the state.
  void Greet(std::string* out);
  void LogIn(std::string* out);
  [[nodiscard]] Status TakeFrame(std::string* out);
  [[nodiscard]] Status TakeAuthReply();

  client::Dialer dialer_;
  Descriptor fd_;
  Door door_;
  LoadAccess access_;
  std::string name_;  // of the target
  std::string preamble_;
  State state_ = State::kConnecting;
  std::unique_ptr<tls::Session> tls_;
  std::string sealed_;    // encrypted, and not sent yet
  std::vector<char> in_;  // during the setup
  size_t in_size_ = 0;
};

}  // namespace eddy::tools
