// A connection to the Redis port of a simulated process. The client owns it, and hangs up before
// it destroys it.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace eddy::sim {

struct SimSocket {
  std::string to_server;
  // The client's end. It must not call the node. `closed`: no more bytes follow.
  std::function<void(std::string_view bytes, bool closed)> to_client;
  bool is_standalone = false;  // to that port, instead of the Redis port
};

}  // namespace eddy::sim
