// The door for datagrams: what gossip sends and hears, on the peer door's address and port, by UDP.
// It promises nothing: what cannot leave at once, because a name has no address yet or the socket
// is full, is dropped and counted. Names are looked up beside the loop and remembered for a while,
// since a container may come back with another address; of several addresses each is used in turn,
// until something comes from one of them. Loop thread only; destroy it only after
// Close and a turn of the loop (`empty`).
#pragma once

#include <uv.h>

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "gossip/member.h"
#include "gossip/packet.h"
#include "server/peers/resolver.h"
#include "server/runtime/fault_table.h"
#include "wire/tls/datagram.h"

namespace eddy::server {

class GossipDoor {
 public:
  struct Counters {
    uint64_t sent = 0;
    uint64_t received = 0;
    uint64_t dropped = 0;
  };
  // Of the longest, sealed or not.
  static constexpr size_t kDatagramBytesMax = gossip::kPacketBytesMax + tls::kDatagramSealBytes;
  // `from` is numeric.
  using Receive = std::function<void(const gossip::Address& from, std::string_view bytes)>;
  using Clock = std::function<MonotonicTime()>;

  // With port 0 it does not listen. Borrows `resolver` and `faults`; the latter may be null.
  GossipDoor(uv_loop_t* loop, gossip::Address at, Receive receive, Clock clock, Resolver* resolver,
             FaultTable* faults = nullptr);
  ~GossipDoor();
  GossipDoor(const GossipDoor&) = delete;
  GossipDoor& operator=(const GossipDoor&) = delete;

  // kIo, saying what to do, when the port is in use or the address is not this machine's. Blocks
  // for the lookup of a name.
  [[nodiscard]] Status Open();
  void Send(const gossip::Address& to, std::string_view bytes);
  // Where Send would send to now. nullopt: the name has no address yet, or faults cut that peer
  // off.
  std::optional<sockaddr_storage> AddressOf(const gossip::Address& to) const;
  // Negative if the gossip port is not open.
  int descriptor() const;
  // Moves on what faults have kept.
  void Tick(MonotonicTime now);

  void Close();
  bool empty() const { return socket_ == nullptr; }
  const Counters& counters() const { return counters_; }

 private:
  // How long an address is taken for a name's; and how many are known at a time.
  static constexpr Duration kKnownFor = std::chrono::seconds(5);
  // How long an address from which something came is the one that is sent to.
  static constexpr Duration kHeardFor = std::chrono::seconds(5);
  static constexpr size_t kNamesMax = 4096;

  // Beyond so many that faults keep, datagrams are dropped.
  static constexpr size_t kKeptMax = 10'000;

  struct Kept {
    MonotonicTime due;
    FaultTable::Direction direction;
    gossip::Address peer;
    std::string bytes;
  };
  struct Name {
    std::vector<sockaddr_storage> addresses;  // empty: none was found yet
    size_t used = 0;                          // of them; the next one that is sent to
    std::optional<MonotonicTime> heard_at;    // when something came from that one last

    void Take(std::vector<sockaddr_storage> found);
  };

  void CloseSocket();

  void SendNow(const gossip::Address& to, std::string_view bytes);
  // As the fault rules call the peer: they have host names, whereas datagrams have addresses.
  const gossip::Address& NameOf(const gossip::Address& peer) const;
  // Whether the datagram passes now.
  bool Passes(FaultTable::Direction direction, const gossip::Address& peer, std::string_view bytes);
  bool SendTo(const sockaddr_storage& address, std::string_view bytes);
  bool SendToName(const gossip::Address& to, std::string_view bytes);
  void Heard(const sockaddr* from);
  void OnDatagram(std::string_view bytes, const sockaddr* from);

  uv_loop_t* const loop_;
  const gossip::Address at_;
  const Receive receive_;
  const Clock clock_;
  Resolver* const resolver_;
  FaultTable* const faults_;

  // Heap-allocated, since libuv uses it until its close callback, which frees it.
  uv_udp_t* socket_ = nullptr;
  bool closing_ = false;
  std::map<gossip::Address, Name> names_;
  std::deque<Kept> kept_;
  // One byte more, so that a longer datagram is seen to be one.
  std::array<char, kDatagramBytesMax + 1> buffer_{};
  Counters counters_;
};

}  // namespace eddy::server
