#include "server/peers/peer_transport.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "ring/layout.h"
#include "server/config/cores.h"
#include "server/peers/handshake.h"
#include "wire/fixed_layout.h"
#include "wire/frame.h"
#include "wire/tls/node_identity.h"

namespace eddy::server {

namespace {

constexpr Duration kCheckPeersEvery = std::chrono::milliseconds(250);
constexpr size_t kConnectionsMax = 2 * ring::kMembersMax;
// Of the largest message.
constexpr size_t kBytesBesideRecord = wire::kPayloadBytesMax - kRecordBytesMax;

// A tick travels as the sequence of an admin reply with this client. Older versions ignore a reply
// that they have not asked for, whereas an unknown frame would end their connection.
constexpr uint64_t kTickClient = UINT64_MAX - 2;
// Likewise the report that a part of a message has arrived.
constexpr uint64_t kProgressClient = UINT64_MAX - 4;
constexpr Duration kReportProgressEvery = std::chrono::milliseconds(500);

TcpLimits PeerLimits() {
  TcpLimits limits;
  // Two nodes that each stopped reading until the other reads would wait for ever: what is too much
  // is dropped instead.
  limits.unsent_bytes_max += wire::kPeerPayloadBytesMax;
  limits.unsent_bytes_pause = limits.unsent_bytes_max;
  limits.input_bytes_max = 2 * wire::kPeerPayloadBytesMax;
  // A large record can take minutes. PeerOptions::silence_max ends a transfer that has stopped.
  limits.message_max = Duration::max();
  limits.vanished_max = std::chrono::seconds(5);
  return limits;
}

ListenerOptions DoorOf(const PeerOptions& options) {
  std::string full;
  wire::Encoder().AppendRefusal(Error{Code::kBusy,
                                      "too many peer connections: is this address in the seed "
                                      "lists of other clusters?"},
                                &full);
  return ListenerOptions{.door = "peer",
                         .flag = "--peer-port",
                         .host = options.host,
                         .port = options.port,
                         .connections_max = kConnectionsMax,
                         .hello_max = options.hello_max,
                         .full_reply = std::move(full),
                         .tls = options.tls};
}

bool WantsAnswer(const wire::PeerMessage& message) {
  if (const auto* write = std::get_if<wire::WriteRequest>(&message)) return write->op != 0;
  return std::holds_alternative<wire::ReadRequest>(message) ||
         std::holds_alternative<wire::DigestRequest>(message) ||
         std::holds_alternative<wire::ForwardRequest>(message) ||
         std::holds_alternative<wire::LeaseAnnouncement>(message) ||
         std::holds_alternative<wire::TreeRequest>(message) ||
         std::holds_alternative<wire::SegmentRequest>(message);
}

}  // namespace

// One peer connection's protocol: hello, then messages.
class PeerSession final : public Session {
 public:
  // `dialled` is null on a connection that came in: then the other side says hello first.
  PeerSession(PeerTransport* transport, TcpConnection* connection, PeerTransport::Target* dialled,
              const PeerTransport::Path& path)
      : transport_(transport), connection_(connection), dialled_(dialled), path_(path) {
    if (dialled != nullptr) transport->SayHello(connection);
  }

  size_t Consume(std::string_view input) override {
    const bool has_new_bytes = input.size() > unused_bytes_;
    const bool is_heard = has_new_bytes && link_ != nullptr && !transport_->IsCut(*link_);
    if (is_heard) link_->policy->NoteHeard();
    size_t used = 0;
    while (!ended_) {
      const size_t payload_max =
          link_ != nullptr ? wire::kPeerPayloadBytesMax : wire::kHelloPayloadBytesMax;
      const auto frame = wire::ParseFrame(input.substr(used), payload_max);
      Status ok;
      if (!frame) {
        ok = std::unexpected(frame.error());
      } else if (!*frame) {
        break;
      } else {
        used += (*frame)->size;
        if (link_ != nullptr) link_->bytes_moved += (*frame)->size;
        if (const uint64_t op = wire::GuessRepliedOp(input.substr(used));
            op != 0 && link_ != nullptr) {
          transport_->handler_->ExpectReply(op);
        }
        ok = OnFrame(**frame);
      }
      if (ok) continue;
      ended_ = true;
      transport_->Refused("this node", ok.error().text);
      transport_->encoder_.AppendRefusal(ok.error(), connection_->out());
      connection_->CloseAfterFlush();
    }
    if (used > 0) report_at_.reset();
    if (used == 0 && is_heard && !ended_) OnPartOfFrame();
    unused_bytes_ = input.size() - used;
    return used;
  }
  size_t MessageBytes(std::string_view left) const override { return wire::FrameBytes(left); }

  void OnClosed(std::string_view reason) override {
    transport_->OnClosed(connection_, link_, dialled_, reason);
  }

 private:
  // The sender has to be told of the progress, because its questions and pings wait behind the
  // frame. A frame that arrives quickly is not reported.
  void OnPartOfFrame() {
    const MonotonicTime now = transport_->handler_->clock();
    if (!report_at_) report_at_ = now + kReportProgressEvery;
    if (now < *report_at_) return;
    report_at_ = now + kReportProgressEvery;
    transport_->OnProgress(link_);
    transport_->Answer(link_->id, {.id = {.client = kProgressClient}});
  }

  Status OnFrame(const wire::Frame& frame) {
    if (frame.kind == wire::FrameKind::kRefusal) {
      const auto refusal = wire::DecodeRefusal(frame.payload);
      if (!refusal) return std::unexpected(refusal.error());
      ended_ = true;
      transport_->Refused(dialled_ != nullptr ? dialled_->name : "a peer", refusal->text);
      if (refusal->text == kSecondCopyRefusal && (link_ != nullptr || dialled_ != nullptr)) {
        transport_->BecomeSecondCopy();
      }
      connection_->CloseAfterFlush();
      return {};
    }
    if (link_ == nullptr && frame.kind == wire::FrameKind::kHello) {
      const auto hello = wire::DecodeHello(frame.payload);
      if (!hello) return std::unexpected(hello.error());
      // The caller closes the connection when it has the other one, or has waited long enough.
      ended_ = dialled_ == nullptr && !path_.is_probe && transport_->PrefersOwnDial(hello->node);
      if (ended_) return {};
      auto link = transport_->OnHello(connection_, dialled_, path_, *hello);
      if (!link) return std::unexpected(std::move(link.error()));
      link_ = *link;
      ended_ = link_ == nullptr;
      if (path_.is_probe) {
        connection_->CloseAfterFlush();
      } else if (ended_) {
        connection_->Close("it has another connection with this node");
      }
      return {};
    }
    if (link_ != nullptr && frame.kind == wire::FrameKind::kPeerMessage) {
      auto message = wire::DecodePeerMessage(frame.payload);
      if (!message) return std::unexpected(std::move(message.error()));
      transport_->OnMessage(link_, *std::move(message));
      return {};
    }
    if (link_ != nullptr && frame.kind == wire::FrameKind::kAdminRequest) {
      auto request = wire::DecodeAdminRequest(frame.payload);
      if (!request) return std::unexpected(std::move(request.error()));
      if (request->id.client != TunnelNotice::kClient) {
        transport_->handler_->OnPeerAsks(link_->id, *std::move(request));
      } else if (const auto notice = DecodeTunnelNotice(*request)) {
        transport_->OnNotice(*link_, *notice);
      }
      return {};
    }
    if (link_ != nullptr && frame.kind == wire::FrameKind::kAdminReply) {
      auto reply = wire::DecodeAdminReply(frame.payload);
      if (!reply) return std::unexpected(std::move(reply.error()));
      if (reply->id.client == kTickClient) {
        transport_->handler_->OnPeerTick(reply->id.sequence);
      } else if (reply->id.client == kProgressClient) {
        transport_->OnProgress(link_);
      } else if (reply->id.client != TunnelNotice::kClient) {
        transport_->handler_->OnPeerAnswers(link_->id, *std::move(reply));
      } else if (reply->id.sequence != 0) {
        transport_->OnPingAnswered(link_, MonotonicTime(Duration(reply->id.sequence)));
      }
      return {};
    }
    return Fail(
        Code::kUnsupported,
        "the peer port takes one hello and then messages of nodes: clients use the native port");
  }

  PeerTransport* const transport_;
  TcpConnection* const connection_;
  PeerTransport::Target* const dialled_;
  const PeerTransport::Path path_;
  PeerTransport::Link* link_ = nullptr;  // once greeted
  size_t unused_bytes_ = 0;              // of an incomplete frame, which Consume is offered again
  std::optional<MonotonicTime> report_at_;  // the progress of that frame
  bool ended_ = false;
};

PeerTransport::PeerTransport(uv_loop_t* loop, PeerOptions options, PeerHandler* handler,
                             LogSink* log, Random random)
    : options_(std::move(options)),
      handler_(handler),
      log_(log),
      random_(random),
      shared_{.loop = loop, .limits = PeerLimits(), .input_age = options_.input_age},
      listener_(
          &shared_, DoorOf(options_),
          [this](TcpConnection* connection) { return Accept(connection); },
          [handler] { return handler->clock(); }),
      relay_(options_.faults) {
  options_.hello.payload_bytes_max = wire::kPeerPayloadBytesMax;
  for (const Seed& seed : options_.seeds) {
    seeds_.push_back(Target{.name = seed.name,
                            .host = seed.host,
                            .port = seed.peer_port,
                            .node = std::nullopt,
                            .is_seed = true,
                            .backoff = options_.redial_min});
  }
}

PeerTransport::~PeerTransport() { CHECK(empty()); }

std::unique_ptr<Session> PeerTransport::MakeSession(TcpConnection* connection, Target* dialled,
                                                    const Path& path) {
  return std::make_unique<PeerSession>(this, connection, dialled, path);
}

std::unique_ptr<Session> PeerTransport::Accept(TcpConnection* connection) {
  connection->ExpectPreamble(EncodePreamble({}), [this, connection](std::string_view bytes) {
    OnPreamble(connection, bytes);
  });
  return MakeSession(connection, nullptr, {});
}

Status PeerTransport::Listen() {
  if (options_.port == 0) return {};
  return listener_.Listen();
}

void PeerTransport::SetCluster(Digest origin, const std::vector<ring::Member>& members) {
  options_.hello.layout = origin;
  for (auto& [id, link] : links_) link.target.is_member = false;
  router_.SetMembers(options_.hello.node, members);
  members_ = 0;
  for (const ring::Member& member : members) {
    if (member.id == options_.hello.node) continue;
    Link& link = FindOrAdd(member.id);
    link.target.name = member.name;
    link.target.node = member.id;
    link.target.is_member = true;
    ++members_;
    // An address that gossip has brought since is newer.
    if (member.doors.host.empty() || std::exchange(link.listed, member.doors) == member.doors)
      continue;
    const bool moved =
        link.target.host != member.doors.host || link.target.port != member.doors.peer;
    link.target.host = member.doors.host;
    link.target.port = member.doors.peer;
    if (moved) link.target.backoff = options_.redial_min;
    if (link.connection == nullptr) link.doors = member.doors;
  }
  relay_.KeepOnly([this](NodeId node) { return router_.IsNeighbour(node); });
}

void PeerTransport::RequireFormat(uint32_t common_format) {
  if (std::exchange(options_.common_format, common_format) == common_format) return;
  for (auto& [id, link] : links_) {
    if (link.connection != nullptr && link.format < common_format) {
      link.connection->Close("it runs the previous release, and the upgrade is finished");
    }
  }
}

void PeerTransport::Learn(NodeId node, const std::string& host, uint16_t port) {
  const auto found = links_.find(node);
  if (found == links_.end() || !found->second.target.is_member) return;
  Link& link = found->second;
  if (link.connection != nullptr && link.relay == nullptr) return;
  link.target.host = host;
  link.target.port = port;
  link.target.backoff = options_.redial_min;
  link.target.dial_at = {};
  link.doors.host = host;
  link.doors.peer = port;
}

const PeerTransport::Link* PeerTransport::Find(NodeId node) const {
  const auto found = links_.find(node);
  return found == links_.end() ? nullptr : &found->second;
}

PeerTransport::Link& PeerTransport::FindOrAdd(NodeId node) {
  Link& link = links_[node];
  link.id = node;
  link.policy = &router_.PolicyOf(node);
  return link;
}

const ring::Doors* PeerTransport::DoorsOf(NodeId node) const {
  if (node == options_.hello.node) return &options_.hello.doors;
  const Link* link = Find(node);
  return link == nullptr ? nullptr : &link->doors;
}

const ring::Doors* PeerTransport::AnnouncedBy(NodeId node) const {
  const auto& own = options_.hello.announced;
  if (node == options_.hello.node) return own ? &*own : nullptr;
  const Link* link = Find(node);
  return link != nullptr && link->announced ? &*link->announced : nullptr;
}

std::string_view PeerTransport::GossipKeyOf(NodeId node) const {
  const Link* link = Find(node);
  return link == nullptr ? std::string_view() : link->gossip_key;
}

void PeerTransport::SayHello(TcpConnection* connection) {
  wire::Hello hello = options_.hello;
  if (connection->sealed()) hello.gossip_key = options_.gossip_key;
  encoder_.AppendHello(hello, connection->out());
}

size_t PeerTransport::unsent_bytes() const {
  size_t bytes = 0;
  for (const auto& [id, link] : links_) {
    if (link.connection != nullptr) bytes += link.connection->unsent_bytes();
  }
  return bytes;
}

size_t PeerTransport::UnsentBytesTo(NodeId peer) const {
  const auto link = links_.find(peer);
  if (link == links_.end() || link->second.connection == nullptr) return 0;
  return link->second.connection->unsent_bytes();
}

bool PeerTransport::TooMuchWaits(const Link& link) const {
  const auto waiting = [](const Link& each) {
    return each.connection == nullptr ? 0 : each.largest.Besides(each.connection->unsent_bytes());
  };
  // The sum is only looked at where there may be something to find.
  if (waiting(link) <= options_.queues_bytes_max / links_.size()) return false;
  size_t sum = 0;
  for (const auto& [id, each] : links_) sum += waiting(each);
  return sum > options_.queues_bytes_max;
}

void PeerTransport::Send(NodeId to, const wire::PeerMessage& message,
                         std::span<const NodeId> also_to) {
  if (!also_to.empty() && SendShared(to, message, also_to)) return;
  std::string_view frame;
  SendTo(to, message, &frame);
  for (const NodeId other : also_to) SendTo(other, message, &frame);
}

bool PeerTransport::SendShared(NodeId to, const wire::PeerMessage& message,
                               std::span<const NodeId> also_to) {
  constexpr size_t kSharedBytesMin = 1024 * 1024;
  const auto* const write = std::get_if<wire::WriteRequest>(&message);
  if (write == nullptr || write->record.size() < kSharedBytesMin || options_.faults != nullptr)
    return false;
  // Within the size that every node takes.
  const auto frame = std::make_shared<SharedOutput>();
  if (!encoder_.AppendPeerMessage(message, &frame->bytes)) return false;
  std::vector<NodeId> receivers = {to};
  receivers.insert(receivers.end(), also_to.begin(), also_to.end());
  for (const NodeId receiver : receivers) {
    Link* const link = LinkWithRoom(receiver, message);
    if (link == nullptr) continue;
    TellTick(link);
    const size_t waiting = link->connection->unsent_bytes();
    link->connection->AppendShared(frame);
    NoteQueued(link, message, waiting, frame->bytes.size());
  }
  return true;
}

PeerTransport::Link* PeerTransport::LinkWithRoom(NodeId to, const wire::PeerMessage& message) {
  const auto found = links_.find(to);
  Link* link = found == links_.end() ? nullptr : &found->second;
  const auto* const write = std::get_if<wire::WriteRequest>(&message);
  // A dropped replica write becomes a hint, but a dropped forward would leave a client without an
  // outcome. Admission bounds the forwards, so they may join a full queue. So may the later parts
  // of a write, because one that is larger than the queue could otherwise never arrive.
  const auto may_join = [&] {
    return std::holds_alternative<wire::ForwardRequest>(message) ||
           (write != nullptr && write->op == link->write_op && write->key != link->write_key);
  };
  if (link == nullptr || link->connection == nullptr || (TooMuchWaits(*link) && !may_join())) {
    ++counters_.messages_dropped;
    return nullptr;
  }
  if (write != nullptr && std::exchange(link->write_op, write->op) != write->op) {
    link->write_key = write->key;
  }
  return link;
}

void PeerTransport::SendTo(NodeId to, const wire::PeerMessage& message, std::string_view* frame) {
  Link* const link = LinkWithRoom(to, message);
  if (link == nullptr) return;
  if (options_.faults != nullptr) {
    wire::PeerMessage copy = message;
    link->policy->NoteSent();
    if (WantsAnswer(message)) link->asked = true;
    if (!Passes(link, FaultTable::Direction::kOut, &copy)) return;
  }
  SendNow(link, message, frame);
}

void PeerTransport::SendNow(Link* link, const wire::PeerMessage& message, std::string_view* frame) {
  TellTick(link);
  std::string* out = link->connection->out();
  const size_t waiting = link->connection->unsent_bytes();
  if (!frame->empty() && frame->size() <= link->payload_bytes_max) {
    out->append(*frame);
  } else if (const size_t begin = out->size(); encoder_.AppendPeerMessage(
                 message, out, link->payload_bytes_max - kBytesBesideRecord)) {
    *frame = std::string_view(*out).substr(begin);
  } else {
    ++counters_.messages_dropped;
    return;
  }
  NoteQueued(link, message, waiting, frame->size());
}

void PeerTransport::NoteQueued(Link* link, const wire::PeerMessage& message, size_t waiting,
                               size_t bytes) {
  link->largest.Note(waiting, bytes);
  link->bytes_moved += bytes;
  ++counters_.messages_sent;
  link->policy->NoteSent();
  if (WantsAnswer(message)) link->asked = true;
  link->connection->EndMessage();
  link->connection->QueueFlush();
}

Status PeerTransport::Ask(NodeId to, const wire::AdminRequest& request) {
  const auto found = links_.find(to);
  Link* link = found == links_.end() ? nullptr : &found->second;
  if (link == nullptr || link->connection == nullptr || IsCut(*link) || TooMuchWaits(*link)) {
    return Fail(Code::kUnavailable,
                fmt::format("{} has no connection with it", options_.hello.node_name));
  }
  TellTick(link);
  QueueCall(*link, request);
  return {};
}

void PeerTransport::QueueTick(Link* link) {
  link->told_tick = history_->tick();
  wire::AdminReply frame;
  frame.id = {.client = kTickClient, .sequence = link->told_tick};
  encoder_.AppendAdminReply(frame, link->connection->out());
}

void PeerTransport::QueueCall(const Link& link, const wire::AdminRequest& request) {
  encoder_.AppendAdminRequest(request, link.connection->out());
  link.connection->EndMessage();
  link.connection->QueueFlush();
}

void PeerTransport::Answer(NodeId to, const wire::AdminReply& reply) {
  const auto found = links_.find(to);
  if (found == links_.end() || found->second.connection == nullptr) return;
  const Link& link = found->second;
  if (IsCut(link)) return;
  TellTick(&found->second);
  encoder_.AppendAdminReply(reply, link.connection->out());
  link.connection->EndMessage();
  link.connection->QueueFlush();
}

bool PeerTransport::Passes(Link* link, FaultTable::Direction direction,
                           wire::PeerMessage* message) {
  const ring::Doors& hop = link->next_hop();
  const auto verdict = options_.faults->Judge(hop.host, hop.peer, direction);
  FaultGate& gate = direction == FaultTable::Direction::kOut ? link->out : link->in;
  const FaultGate::Way way = gate.Admit(verdict, handler_->clock(), message);
  if (way == FaultGate::Way::kBreak) link->connection->Close("an injected fault");
  return way == FaultGate::Way::kPass;
}

void PeerTransport::TickFaults(Link* link, MonotonicTime now) {
  while (!link->connection->closed()) {
    const auto message = link->out.Next(now);
    if (!message) break;
    std::string_view frame;
    SendNow(link, *message, &frame);
    options_.faults->NoteDelayedSent(frame.size());
  }
  while (!link->connection->closed()) {
    auto message = link->in.Next(now);
    if (!message) break;
    ReceiveNow(link, *std::move(message));
  }
  const bool gap = link->out.has_gap() || link->in.has_gap();
  if (gap && !IsCut(*link)) {
    link->connection->Close("an injected fault dropped messages");
  }
}

void PeerTransport::ExcuseSilence(NodeId busy) {
  for (auto& [id, link] : links_) {
    if (busy == id || busy == options_.hello.node) link.silent_since.reset();
  }
}

void PeerTransport::Tick(MonotonicTime now) {
  if (closing_) return;
  if (!began_at_) began_at_ = now;
  for (auto& [id, link] : links_) {
    if (link.connection == nullptr) continue;
    if (options_.faults != nullptr) TickFaults(&link, now);
    if (!link.asked) {
      link.silent_since.reset();
    } else if (!link.silent_since) {
      link.silent_since = now;
    } else if (now - *link.silent_since > options_.silence_max) {
      link.connection->Abandon("it was asked and has not answered");
    }
  }
  TickDials(now);
  relay_.Tick(now);
  router_.Tick(now);
  if (now - times_checked_at_ < kCheckPeersEvery) return;
  times_checked_at_ = now;
  listener_.CheckTimes(now);
  for (const auto& [connection, owned] : dialled_) connection->CheckTimes(now);
}

Result<PeerTransport::Link*> PeerTransport::OnHello(TcpConnection* connection, Target* dialled,
                                                    const Path& path, const wire::Hello& theirs) {
  const NodeId self = options_.hello.node;
  if (dialled != nullptr) {
    dialled->dialling = false;
    // Some other node, perhaps this one, has that address as well.
    if (!IsMeant(*dialled, theirs) && (DialNext(dialled) || path.has_preamble())) return nullptr;
  }
  if (dialled != nullptr && dialled->is_seed) {
    dialled->node = theirs.node;
    // An address of our own.
    if (theirs.node == self) return nullptr;
  }
  if (connection->sealed()) {
    const Status named =
        tls::CheckIsOfNode(connection->peer_certificate(),
                           options_.tls->identity_of(theirs.cluster, theirs.node_name));
    if (!named && theirs.node.IsNone()) {
      return Fail(Code::kInvalidArgument,
                  "the peer port is for nodes: clients use the native port");
    }
    if (!named) {
      return Fail(
          Code::kDenied,
          fmt::format("it says that it is node {0}, and {1}: 'eddyctl cert node {0}' makes one",
                      NodeOfCore(theirs.node_name), named.error().text));
    }
  }
  if (auto ok = JudgePeer(options_.hello, theirs, options_.common_format); !ok) {
    if (server::FoundedApart(options_.hello, theirs) &&
        (apart_.size() < kStrangersMax || apart_.contains(theirs.node_name))) {
      apart_.insert_or_assign(theirs.node_name, Apart{theirs.doors, handler_->clock()});
    }
    return std::unexpected(ok.error());
  }
  apart_.erase(theirs.node_name);
  // Of what was cut nobody hears a word.
  if (IsCut(path.relay != nullptr ? path.relay->doors : theirs.doors)) return nullptr;
  if (is_second_copy()) return nullptr;
  if (Status ok = CheckIsNoCopy(theirs); !ok) return std::unexpected(ok.error());
  if (path.is_probe) {
    if (FailsProbe(theirs.doors)) return nullptr;
    if (dialled == nullptr) {
      SayHello(connection);
    } else {
      links_.at(*dialled->node).policy->NoteProbeAnswered(handler_->clock());
    }
    return nullptr;
  }
  if (!links_.contains(theirs.node) && links_.size() >= members_ + kStrangersMax) {
    return Fail(Code::kBusy,
                fmt::format("node {} is in contact with too many nodes that are not members",
                            options_.hello.node_name));
  }
  Link& link = FindOrAdd(theirs.node);
  if (!link.target.is_member) link.target.name = theirs.node_name;
  const bool has_moved =
      theirs.doors.host != link.doors.host || theirs.doors.peer != link.doors.peer;
  if (has_moved && link.processes.Defer(handler_->clock(), theirs.started_ms)) return nullptr;
  const auto of_smaller = [&](bool ours) { return ours == Smaller(theirs.node); };
  const bool ours = dialled != nullptr;
  const bool both_direct =
      link.connection != nullptr && link.relay == nullptr && path.relay == nullptr;
  if (both_direct && !link.processes.IsOther(theirs.started_ms) && of_smaller(link.ours) &&
      !of_smaller(ours))
    return nullptr;
  if (!ours) {
    SayHello(connection);
    CancelDial(&link.target);
  }
  link.ours = ours;
  if (ours) dialled->backoff = options_.redial_min;
  Adopt(link, connection, path.relay, theirs);
  // The answer to our hello shows that the peer has adopted the connection too.
  if (ours) link.policy->NoteHeard();
  return &link;
}

void PeerTransport::Adopt(Link& link, TcpConnection* connection, const Link* relay,
                          const wire::Hello& theirs) {
  if (link.connection != nullptr) {
    // Theirs is newer: the old one may have died without our kernel knowing yet.
    link.connection->Close("the peer has reconnected");
    ++counters_.connections_lost;
    handler_->OnPeerDown(theirs.node, false);
  }
  link.connection = connection;
  link.told_tick = 0;
  link.processes.NoteConnected(theirs.started_ms);
  link.relay = relay;
  router_.NoteConnected(link.id, relay != nullptr ? std::optional(relay->id) : std::nullopt);
  link.ignored = false;
  link.target.backoff = options_.redial_min;
  link.asked = false;
  link.silent_since.reset();
  link.out.Reset();
  link.in.Reset();
  link.doors = theirs.doors;
  if (link.target.host.empty()) {
    link.target.host = theirs.doors.host;
    link.target.port = theirs.doors.peer;
  }
  link.announced = theirs.announced;
  link.gossip_key = connection->sealed() ? theirs.gossip_key : "";
  link.format = wire::FormatReadBy(theirs.software);
  link.payload_bytes_max = std::clamp<size_t>(theirs.payload_bytes_max, wire::kPayloadBytesMax,
                                              wire::kPeerPayloadBytesMax);
  ++counters_.connections_made;
  log_.Log(handler_->clock(), fmt::format("up {}", theirs.node_name), LogLevel::kInfo,
           fmt::format("connected with {} ({})", theirs.node_name, theirs.software));
  if (relay != nullptr) {
    link.offered_tunnel = false;
    ++counters_.tunnels_opened;
    log_.Log(handler_->clock(), fmt::format("tunnel {}", theirs.node_name), LogLevel::kWarning,
             fmt::format("the link with {} is broken, so {} relays its traffic: check the network "
                         "(TCP and UDP on port {})",
                         theirs.node_name, relay->target.name, theirs.doors.peer));
  }
  handler_->OnPeerUp(theirs.node);
}

bool PeerTransport::IsMeant(const Target& dialled, const wire::Hello& theirs) const {
  if (dialled.is_member) return theirs.node == dialled.node;
  return theirs.node != options_.hello.node &&
         JudgePeer(options_.hello, theirs, options_.common_format).has_value();
}

std::map<std::string, ring::Doors> PeerTransport::FoundedApart(MonotonicTime now) const {
  std::map<std::string, ring::Doors> apart;
  for (const auto& [name, node] : apart_) {
    if (now < node.called_at + kApartSilenceMax) apart.emplace(name, node.doors);
  }
  return apart;
}

Status PeerTransport::CheckIsNoCopy(const wire::Hello& theirs) {
  const Link* const link = Find(theirs.node);
  if (link == nullptr || !link->processes.IsCopy(theirs.started_ms)) return {};
  copies_.insert_or_assign(theirs.node, Apart{theirs.doors, handler_->clock()});
  return Fail(Code::kConflict, std::string(kSecondCopyRefusal));
}

void PeerTransport::BecomeSecondCopy() {
  options_.hello.started_ms = kStartOfSecondCopy;
  for (auto& [id, link] : links_) {
    if (link.connection != nullptr) link.connection->Close("this process is a second copy");
  }
}

std::map<std::string, std::string> PeerTransport::SecondCopies(MonotonicTime now) const {
  std::map<std::string, std::string> hosts;
  for (const auto& [id, copy] : copies_) {
    if (now < copy.called_at + kApartSilenceMax) hosts[links_.at(id).target.name] = copy.doors.host;
  }
  return hosts;
}

void PeerTransport::OnProgress(Link* link) {
  link->silent_since.reset();
  handler_->OnPeerTransfers(link->id);
}

void PeerTransport::OnMessage(Link* link, wire::PeerMessage&& message) {
  if (link->processes.has_deferred()) link->processes.NoteHeard(handler_->clock());
  if (options_.faults != nullptr) {
    // Of a connection that was closed by a fault some messages may still be in the input.
    if (link->connection == nullptr || link->connection->closed()) return;
    if (!Passes(link, FaultTable::Direction::kIn, &message)) return;
  }
  ReceiveNow(link, std::move(message));
}

void PeerTransport::ReceiveNow(Link* link, wire::PeerMessage&& message) {
  ++counters_.messages_received;
  link->asked = false;
  link->silent_since.reset();
  handler_->OnPeerMessage(link->id, std::move(message));
}

void PeerTransport::OnClosed(TcpConnection* connection, Link* link, Target* dialled,
                             std::string_view reason) {
  if (link == nullptr && dialled != nullptr && dialled->dialling &&
      dialled->connection == connection) {
    // With a tunnel, it is already known whether the peer has TLS.
    const bool knows_tls = dialled->path.has_preamble();
    if (knows_tls && DialNext(dialled)) return;
    if (!knows_tls && connection->sealed() && !options_.tls->required) {
      // It may know no TLS yet.
      dialled->plainly = true;
      dialled->dialling = false;
      dialled->dial_at = {};
      return;
    }
    dialled->plainly = false;
    if (DialNext(dialled)) return;
    return DialFailed(dialled, reason.empty() ? "it closed the connection" : reason);
  }
  if (link == nullptr || link->connection != connection) return;
  // A peer that moves to a tunnel closes its old connection.
  const bool peer_ended =
      connection->closed_by_peer() && link->policy->IsCloseByPeer() && !link->offered_tunnel;
  link->offered_tunnel = link->target.JoinsTunnel();
  if (link->target.path.is_probe) CancelDial(&link->target);
  link->connection = nullptr;
  link->processes.NoteClosed();
  link->relay = nullptr;
  router_.NoteDisconnected(link->id);
  link->down_since = handler_->clock();
  ++counters_.connections_lost;
  if (!closing_) {
    log_.Log(handler_->clock(), fmt::format("down {}", link->target.name), LogLevel::kWarning,
             fmt::format("lost the connection with {}: {}; reconnecting, and keeping hints for it. "
                         "No action is needed unless it stays down",
                         link->target.name, reason.empty() ? "it closed" : reason));
  }
  handler_->OnPeerDown(link->id, !closing_ && peer_ended);
}

void PeerTransport::Refused(std::string_view by, std::string_view text) {
  ++counters_.refusals;
  log_.Log(handler_->clock(), fmt::format("refused {}", text), LogLevel::kError,
           fmt::format("a peer connection was refused by {}: {}", by, text));
}

void PeerTransport::Close() {
  closing_ = true;
  listener_.Close();
  for (const auto& [connection, owned] : dialled_) connection->Close("");
}

}  // namespace eddy::server
