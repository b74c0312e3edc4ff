// Tells the other members that this process runs while its event loop is busy for long, so that
// they do not take it for hung (node/features/leaders/hang_detector.h). A thread of its own sends
// the datagrams; a process that is stopped sends none. Gossip does not read them, so it still finds
// a loop that never returns.
//
// A script ends at its time limit, so it is worth waiting for. While one runs, a second datagram
// excuses the node's silence to gossip and to the transport too, and extends deadlines.
//
//   datagram = ("EdBz" | "EdSc") node(two u64), sealed like gossip where TLS is required
//
// A script's limit counts CPU time, so that a busy machine stops no script that would otherwise
// finish. It is longer than a request's deadline and than failure detection, so the interpreter
// reports its progress every 50 ms. Announcing the script beforehand would not do: nobody knows how
// long it will take, and a node that died during it would be replaced late.
#pragma once

#include <sys/socket.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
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

enum class BusyWith : uint8_t { kAnything, kScript };

std::string BusyDatagram(BusyWith cause, NodeId sender);
// nullopt: it is another datagram.
std::optional<NodeId> SenderOfBusyDatagram(BusyWith cause, std::string_view bytes);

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

  struct Datagrams {
    std::string busy;
    std::string script;
  };
  void Aim(Datagrams datagrams, std::vector<sockaddr_storage> members);
  // A script is making progress. That counts until the loop's iteration ends, or for 5 s.
  void NoteScript(MonotonicTime now) { script_seen_at_ = now; }

 private:
  void Run();

  const int socket_;
  const LastRound last_round_;
  std::atomic<MonotonicTime> script_seen_at_{};

  std::mutex mutex_;  // guards the next three
  Datagrams datagrams_;
  std::vector<sockaddr_storage> members_;
  bool stopping_ = false;
  std::condition_variable wake_;
  std::thread thread_;  // last, so that it starts when all else is there
};

}  // namespace eddy::server
