// Messages between nodes: one TCP connection a pair. A hello each way settles who the other is, and
// that it is of the same cluster, before a message is parsed; whether it is a member is for the
// node to heed. A connection that breaks is dialled again, sooner at first and slower later; what
// was on its way is lost, and the node is told (PeerDown), which is all that it is promised. Loop
// thread only.
//
// Whom it dials: the members that it is told of, where it has the smaller id, so that two nodes do
// not dial past each other; and the seeds, by their addresses, which is how a node finds others
// before it knows of any. Whoever is not dialled by the one whose turn it is, because an address
// has changed, say, is dialled by the other after a while. Of a name with several addresses each is
// tried in turn, until the node that is meant answers.
//
// Replacing a connection fails the requests on it, so two members that dial each other agree on
// one connection before either uses it. If the smaller id's dial has connected, that node leaves
// the other's hello unanswered. Otherwise it cancels its dial. Where two connections of one pair
// meet nevertheless, that which the smaller id dialled stays.
//
// Two members of a region whose link is broken connect through a third one
// (server/peers/tunnel_router.h). The handler sees such a tunnel as an ordinary connection.
#pragma once

#include <uv.h>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/largest_waiting.h"
#include "base/random.h"
#include "base/status.h"
#include "base/time.h"
#include "ring/member.h"
#include "server/config/seed.h"
#include "server/net/tcp_connection.h"
#include "server/net/tcp_listener.h"
#include "server/peers/fault_gate.h"
#include "server/peers/resolver.h"
#include "server/peers/route_policy.h"
#include "server/peers/second_copy.h"
#include "server/peers/tunnel_notice.h"
#include "server/peers/tunnel_relay.h"
#include "server/peers/tunnel_router.h"
#include "server/runtime/fault_table.h"
#include "server/runtime/log_sink.h"
#include "storage/features/undo/history_clock.h"
#include "wire/admin.h"
#include "wire/codec.h"
#include "wire/hello.h"
#include "wire/peer_message.h"
#include "wire/releases.h"

namespace eddy::server {

// What happens at the other end of the transport.
class PeerHandler {
 public:
  virtual ~PeerHandler() = default;
  virtual void OnPeerUp(NodeId peer) = 0;
  // `closed`: by the peer's machine, as when its process has ended. Never true for a tunnel.
  virtual void OnPeerDown(NodeId peer, bool closed) = 0;
  virtual void OnPeerMessage(NodeId from, wire::PeerMessage&& message) = 0;
  // An admin call that a node asks for a client of its own, and the answer to one of ours.
  virtual void OnPeerAsks(NodeId /*from*/, wire::AdminRequest /*request*/) {}
  virtual void OnPeerAnswers(NodeId /*from*/, wire::AdminReply /*reply*/) {}
  // The messages that follow were sent in this tick (storage/features/undo/history_clock.h).
  virtual void OnPeerTick(uint64_t /*tick*/) {}
  // A message to or from the peer has been under way for a while, and more of it has arrived.
  virtual void OnPeerTransfers(NodeId /*peer*/) {}
  // A hint for prefetching: the reply to this operation probably comes soon.
  virtual void ExpectReply(uint64_t /*op*/) {}
  virtual MonotonicTime clock() = 0;
};

struct PeerOptions {
  wire::Hello hello;                                       // what this node says of itself
  uint32_t common_format = wire::kPreviousRelease.format;  // peers must read it
  std::string host;                                        // of the peer door
  uint16_t port = 0;
  Duration redial_min = std::chrono::milliseconds(50);
  Duration redial_max = std::chrono::milliseconds(500);
  Duration hello_max = std::chrono::seconds(3);
  // Addresses to look for other nodes at, this node's own left out. Those for whom this node waits
  // a while whether they dial it come last.
  std::vector<Seed> seeds;
  size_t seeds_dialled = 0;  // how many of them it does not wait for
  Duration dial_out_of_turn_after = std::chrono::seconds(1);
  // A peer that was asked something and has said nothing for so long is as good as gone (it may be
  // paused, and its kernel still accept bytes): the connection is closed and dialled again.
  Duration silence_max = std::chrono::seconds(3);
  // Bytes waiting for all peers, besides the largest message for each. Beyond, messages to those
  // are dropped, and counted, for whom more waits than for the others: who does not listen takes no
  // room from those who do.
  size_t queues_bytes_max = 64 * 1024 * 1024;
  InputAge* input_age = nullptr;  // as of TcpShared
  // Whoever is dialled or dials shows a certificate of eddy://CLUSTER/NODE. Where it is not
  // required a dial that finds no TLS is made again without.
  const TlsGate* tls = nullptr;
  std::string gossip_key;  // told to those who have shown one
  // What breaks the network on purpose; null: nothing does. Outlives the transport.
  FaultTable* faults = nullptr;
};

class PeerSession;

class PeerTransport final : private TunnelHost {
 public:
  struct Counters {
    uint64_t messages_sent = 0;
    uint64_t messages_received = 0;
    uint64_t messages_dropped = 0;  // no connection, its queue full, or too large
    uint64_t connections_made = 0;
    uint64_t connections_lost = 0;
    uint64_t refusals = 0;  // hellos refused, by us or by them
    uint64_t tunnels_opened = 0;
  };

  // `handler` outlives the transport. The port 0 opens no door.
  PeerTransport(uv_loop_t* loop, PeerOptions options, PeerHandler* handler, LogSink* log,
                Random random);
  ~PeerTransport() override;
  PeerTransport(const PeerTransport&) = delete;
  PeerTransport& operator=(const PeerTransport&) = delete;

  // Opens the peer door; errors as TcpListener::Listen.
  [[nodiscard]] Status Listen();
  // Who this node is: before the loop runs, where the options did not say it yet.
  void SetSelf(NodeId self) { options_.hello.node = self; }
  void SetStart(WallTime start) {
    options_.hello.started_ms = static_cast<uint64_t>(start.time_since_epoch().count());
  }
  // From now on, each peer learns the current tick before any message. `clock` outlives all sends.
  void SendTicksOf(const storage::HistoryClock* clock) { history_ = clock; }
  // The cluster that it belongs to from now on (ring/layout.h, origin), and its members, this node
  // included or not. A member without a host is not dialled until its address has been learnt.
  void SetCluster(Digest origin, const std::vector<ring::Member>& members);
  // Refuses peers that do not read this format, including those that are connected.
  void RequireFormat(uint32_t common_format);
  // Where a member is found now, if it is not connected: it may have moved.
  void Learn(NodeId node, const std::string& host, uint16_t port);
  // A script keeps that node busy, which may be this one. So its silence until now, or that of all
  // peers, does not mean that a connection is broken.
  void ExcuseSilence(NodeId busy);
  // Queues a message; it leaves with Flush, or is dropped where there is no way to the receiver.
  void Send(NodeId to, const wire::PeerMessage& message, std::span<const NodeId> also_to = {});
  size_t UnsentBytesTo(NodeId peer) const;
  // Queues an admin call for a node, or the answer to one of its own. Asking fails where there is
  // no connection with it, or it is of a version that takes none; the answer may never come.
  [[nodiscard]] Status Ask(NodeId to, const wire::AdminRequest& request);
  void Answer(NodeId to, const wire::AdminReply& reply);
  void Flush() {
    shared_.Flush();
    relay_.ResumeReading();
  }
  // Dials, redials, and ends connections that fell silent.
  void Tick(MonotonicTime now);

  void Close();
  bool empty() const { return listener_.empty() && dialled_.empty(); }

  // As its hello said, and before one was heard, as SetCluster did; null: of an unknown node.
  const ring::Doors* DoorsOf(NodeId node) const;
  // Where clients reach it, as its last hello said; null if it announces nothing or is unknown.
  const ring::Doors* AnnouncedBy(NodeId node) const;
  // Of its datagrams, as it said under TLS; empty: none is known.
  std::string_view GossipKeyOf(NodeId node) const;
  // Nodes of another cluster of the same name that have called lately: their names, and doors.
  std::map<std::string, ring::Doors> FoundedApart(MonotonicTime now) const;
  // A peer has refused this process as a second copy of its node. It keeps no connections then.
  bool is_second_copy() const { return options_.hello.started_ms == kStartOfSecondCopy; }
  // Second copies of other nodes that have called lately: their names, and hosts.
  std::map<std::string, std::string> SecondCopies(MonotonicTime now) const;
  // The names of the members that it reaches through tunnels, each with that of the relay.
  std::map<std::string, std::string> Tunnels() const;
  // How many of those it still cannot reach directly.
  size_t CountBrokenLinks() const { return router_.CountBrokenLinks(); }
  // Routes by what `judge` says about each connection within the region.
  void JudgeLinks(const std::function<node::LinkVerdict(const node::LinkUse&)>& judge);
  Resolver& resolver() { return resolver_; }
  const Resolver& resolver() const { return resolver_; }
  const TunnelRelay& relay() const { return relay_; }
  const Counters& counters() const { return counters_; }
  uint64_t bytes_read() const { return shared_.bytes_read; }
  uint64_t bytes_written() const { return shared_.bytes_written; }
  // That others have not taken yet.
  size_t unsent_bytes() const;

 private:
  friend class PeerSession;

  // Nodes that are no members may be so many.
  static constexpr size_t kStrangersMax = 256;
  static constexpr Duration kSeedRedialMax = std::chrono::seconds(5);
  // Whoever was founded apart and has not called for so long is so no more, or is gone.
  static constexpr Duration kApartSilenceMax = 6 * kSeedRedialMax;

  struct Link;
  // How a connection runs; by default directly, and for messages.
  struct Path {
    const Link* relay = nullptr;
    TunnelTicket ticket = {};
    bool is_probe = false;  // it ends after the hellos

    bool has_preamble() const { return relay != nullptr || is_probe; }
  };
  // An address to dial.
  struct Target {
    std::string name;  // for people
    std::string host;
    uint16_t port = 0;
    std::optional<NodeId> node;  // who answered there last; of a member, who is meant
    bool is_seed = false;
    bool is_member = false;
    bool plainly = false;  // the last dial with TLS came to nothing
    bool told = false;     // of a seed that is no member: somebody knows that it cannot be reached
    // Between the beginning of a dial and its hello or its failure.
    bool dialling = false;
    std::vector<sockaddr_storage> untried;  // of its addresses, in this dial; the last comes next
    TcpConnection* connection = nullptr;    // to the one that is being tried
    MonotonicTime dial_at;
    Duration backoff{};
    Path path = {};  // of the last dial

    bool JoinsTunnel() const { return dialling && path.relay != nullptr; }
    bool HasAddressOf(const Target& other) const {
      return host == other.host && port == other.port;
    }
  };
  // Another node, as the transport sees it. Never removed, so that it may be pointed to.
  struct Link {
    NodeId id;
    Target target;
    ring::Doors doors;
    std::optional<ring::Doors> listed;  // in the newest layout
    std::optional<ring::Doors> announced;
    std::string gossip_key;
    size_t payload_bytes_max = 0;  // of the largest message that it takes
    uint32_t format = 0;           // the newest that it reads
    // This node has dialled a tunnel that the peer may adopt, even if the dial fails at this end.
    bool offered_tunnel = false;
    RoutePolicy* policy = nullptr;  // the router's
    SecondCopyDetector processes;
    uint64_t bytes_moved = 0;      // both ways
    uint64_t bytes_when_idle = 0;  // when a ping last found the link good and its queue empty
    MonotonicTime busy_at;         // when a ping last found that many bytes had moved since
    // Set once hellos are exchanged.
    const Link* relay = nullptr;  // of the connection, if that is a tunnel
    TcpConnection* connection = nullptr;
    bool ours = false;       // we dialled it
    bool ignored = false;    // one of its hellos was left unanswered since the last connection
    uint64_t told_tick = 0;  // on this connection
    LargestWaiting largest;
    // Of the last write that was queued.
    std::optional<uint64_t> write_op;
    std::string write_key;
    MonotonicTime down_since;
    // Something that wants an answer was sent, and nothing heard since.
    bool asked = false;
    std::optional<MonotonicTime> silent_since;
    // Used where there is a fault table.
    FaultGate out;
    FaultGate in;

    const ring::Doors& next_hop() const { return relay != nullptr ? relay->doors : doors; }
  };
  struct Apart {
    ring::Doors doors;
    MonotonicTime called_at;
  };

  void SayHello(TcpConnection* connection);
  const Link* Find(NodeId node) const;
  Link& FindOrAdd(NodeId node);
  bool has_tls() const override {
    return options_.tls != nullptr && options_.tls->context != nullptr;
  }
  // By an injected fault.
  bool IsCut(const ring::Doors& doors) const {
    return options_.faults != nullptr && options_.faults->Cuts(doors.host, doors.peer);
  }
  bool IsCut(const Link& link) const { return IsCut(link.next_hop()); }
  bool TooMuchWaits(const Link& link) const;
  bool Smaller(NodeId other) const { return options_.hello.node < other; }
  // Null: the message that was meant for it is dropped, and counted.
  Link* LinkWithRoom(NodeId to, const wire::PeerMessage& message);
  // Queues one copy of a large record for all receivers. False: it is no such message.
  bool SendShared(NodeId to, const wire::PeerMessage& message, std::span<const NodeId> also_to);
  // `waiting`: the bytes that were queued before it.
  void NoteQueued(Link* link, const wire::PeerMessage& message, size_t waiting, size_t bytes);
  // `*frame`: the message as it lies encoded in the output of another connection; empty: in none.
  void SendTo(NodeId to, const wire::PeerMessage& message, std::string_view* frame);
  void TellTick(Link* link) {
    if (history_ != nullptr && link->told_tick != history_->tick()) QueueTick(link);
  }
  void QueueTick(Link* link);
  void QueueCall(const Link& link, const wire::AdminRequest& request);
  // The part of SendTo and OnMessage that no fault keeps from its work.
  void SendNow(Link* link, const wire::PeerMessage& message, std::string_view* frame);
  void ReceiveNow(Link* link, wire::PeerMessage&& message);
  // Whether the message passes now; if not, its gate has seen to it.
  bool Passes(Link* link, FaultTable::Direction direction, wire::PeerMessage* message);
  void TickFaults(Link* link, MonotonicTime now);
  // `dialled` is null on a connection that came in.
  std::unique_ptr<Session> MakeSession(TcpConnection* connection, Target* dialled,
                                       const Path& path);
  std::unique_ptr<Session> Accept(TcpConnection* connection);

  // Dialling (peer_dialling.cc).
  void TickDials(MonotonicTime now);
  // Whether a connected node that is not a member has this member's address, as after the loss of
  // its disk. Each dial would only replace the connection with that node.
  bool IsTakenByStranger(const Target& member) const;
  void Dial(Target* target, const Path& path, MonotonicTime now);
  // Dials the next address, if there is one left.
  bool DialNext(Target* target);
  void DialFailed(Target* target, std::string_view why);
  static void CancelDial(Target* target);
  // The known member that has the seed's name or address; null: there is none.
  const Link* MemberOf(const Target& seed) const;

  // Tunnels (peer_tunnels.cc).
  bool IsCutFrom(NodeId peer) const override;
  bool ForbidsTunnelTo(NodeId peer) const override;
  void Tell(NodeId peer, const TunnelNotice& notice) override;
  void DialRelay(NodeId relay, const TunnelNotice& join) override;
  void DialDirectly(NodeId peer, bool is_probe) override;
  std::optional<NodeId> DialledRelayTo(NodeId peer) const override;
  void CloseTunnel(NodeId peer, std::string_view reason) override;
  bool CanRelayMore() const override { return !relay_.full(); }
  std::optional<std::array<TunnelTicket, 2>> IssueTickets(NodeId a, NodeId b) override;
  // Pings and probes bypass the fault gates, so injected faults are applied to their results.
  Duration InjectedRoundTrip(const ring::Doors& doors) const;
  bool FailsProbe(const ring::Doors& doors) const;
  void OnPingAnswered(Link* link, MonotonicTime sent_at);
  void OnNotice(const Link& from, const TunnelNotice& notice);
  // Replaces the dial in progress. Where TLS is required, `tls` cannot turn it off.
  void Redial(Target* target, const Path& path, bool tls);
  void OnPreamble(TcpConnection* connection, std::string_view bytes);

  // From sessions.
  // Whether the hello of a caller is to stay unanswered, because this node's own dial comes first.
  bool PrefersOwnDial(NodeId caller);
  // Null: this connection is a probe or one too many, and is to be closed.
  Result<Link*> OnHello(TcpConnection* connection, Target* dialled, const Path& path,
                        const wire::Hello& theirs);
  // Makes it the link's connection, in place of any other.
  void Adopt(Link& link, TcpConnection* connection, const Link* relay, const wire::Hello& theirs);
  bool IsMeant(const Target& dialled, const wire::Hello& theirs) const;
  // Neither end counts as silent while a long message moves.
  void OnProgress(Link* link);
  void OnMessage(Link* link, wire::PeerMessage&& message);
  void OnClosed(TcpConnection* connection, Link* link, Target* dialled, std::string_view reason);
  Status CheckIsNoCopy(const wire::Hello& theirs);
  void BecomeSecondCopy();
  void Refused(std::string_view by, std::string_view text);

  PeerOptions options_;
  PeerHandler* const handler_;
  LimitedLog log_;
  Random random_;
  wire::Encoder encoder_;
  TcpShared shared_;
  TcpListener listener_;
  TunnelRelay relay_;
  TunnelRouter router_{this};

  const storage::HistoryClock* history_ = nullptr;
  std::map<NodeId, Link> links_;
  std::vector<Target> seeds_;           // never resized
  std::map<std::string, Apart> apart_;  // by name, kStrangersMax at the most
  std::map<NodeId, Apart> copies_;      // of nodes in `links_`
  size_t members_ = 0;
  std::optional<MonotonicTime> began_at_;
  std::unordered_map<TcpConnection*, std::unique_ptr<TcpConnection>> dialled_;
  Resolver resolver_;
  bool closing_ = false;
  MonotonicTime times_checked_at_;
  Counters counters_;
};

}  // namespace eddy::server
