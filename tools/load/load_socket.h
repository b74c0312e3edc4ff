// A connection of a load to one door, from connecting to the end of the hello, without ever
// blocking: the loop asks it to go on when the socket is ready. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "tools/descriptor.h"
#include "tools/load/load_protocol.h"

namespace eddy::tools {

struct LoadTarget {
  std::string host;
  uint16_t port = 0;
};

class LoadSocket {
 public:
  enum class State { kConnecting, kGreeting, kUp };

  // Begins to connect. kUnavailable: it is refused already; kInvalidArgument: no such host; kIo.
  [[nodiscard]] static Result<LoadSocket> Connect(const LoadTarget& target, Door door,
                                                  std::string_view cluster);

  // To be called when the socket is ready, until the state is kUp. An error ends the connection:
  // kUnavailable where nobody listens or it is closed at once, else what the node refused with.
  [[nodiscard]] Status GoOn();

  State state() const { return state_; }
  int fd() const { return fd_.get(); }

 private:
  LoadSocket(Descriptor fd, Door door, std::string_view cluster, std::string name)
      : fd_(std::move(fd)), door_(door), cluster_(cluster), name_(std::move(name)) {}

  [[nodiscard]] Status SendHello();
  [[nodiscard]] Status TakeHello();

  Descriptor fd_;
  Door door_;
  std::string cluster_;
  std::string name_;  // of the target
  State state_ = State::kConnecting;
  std::string in_;
};

}  // namespace eddy::tools
