// Tells the other members that this process runs while its event loop is busy for long, so that
// they do not take it for hung (node/hang_detector.h). A thread of its own sends the datagrams; a
// process that is stopped sends none. Gossip does not read them, so it still finds a loop that
// never returns.
//
//   datagram = "EdBz" node(two u64), sealed like gossip where TLS is required
#pragma once

#include <sys/socket.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace eddy::server {

std::string BusyDatagram(NodeId sender);
// nullopt: it is another datagram.
std::optional<NodeId> SenderOfBusyDatagram(std::string_view bytes);

class BusyBeacon {
 public:
  static constexpr Duration kPeriod = std::chrono::milliseconds(300);

  // When the loop last completed an iteration. Called on the beacon's thread. nullopt silences the
  // beacon, as while the loop writes a file, because a frozen disk must not keep a leader.
  using LastRound = std::function<std::optional<MonotonicTime>()>;

  // Sends from a duplicate of the UDP socket.
  BusyBeacon(int socket, LastRound last_round);
  ~BusyBeacon();
  BusyBeacon(const BusyBeacon&) = delete;
  BusyBeacon& operator=(const BusyBeacon&) = delete;

  void Aim(std::string datagram, std::vector<sockaddr_storage> members);

 private:
  void Run();

  const int socket_;
  const LastRound last_round_;

  std::mutex mutex_;  // guards the next three
  std::string datagram_;
  std::vector<sockaddr_storage> members_;
  bool stopping_ = false;
  std::condition_variable wake_;
  std::thread thread_;  // last, so that it starts when all else is there
};

}  // namespace eddy::server
