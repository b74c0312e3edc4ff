#include "server/peers/peer_network.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "server/config/seed.h"

namespace eddy::server {

namespace {

PeerOptions TransportOptionsOf(const Config& config, const PeerNetwork::Options& options,
                               const tls::DatagramSeal& seal) {
  PeerOptions peers{.hello = options.hello,
                    .host = config.listen,
                    .port = *config.peer,
                    .queues_bytes_max = options.queues_bytes_max,
                    .input_age = options.input_age,
                    .tls = options.tls,
                    .gossip_key = seal.key(),
                    .faults = options.faults};
  // First the seeds that follow this node in the list, then those whose turn it is to dial.
  const auto own = std::ranges::find(config.seeds, config.name, &Seed::name);
  const bool is_seed = own != config.seeds.end();
  peers.seeds.assign(is_seed ? std::next(own) : config.seeds.begin(), config.seeds.end());
  peers.seeds_dialled = peers.seeds.size();
  if (is_seed) peers.seeds.insert(peers.seeds.end(), config.seeds.begin(), own);
  return peers;
}

}  // namespace

PeerNetwork::PeerNetwork(const ProcessContext& context, const Options& options, Random random)
    : clock_(context.clock),
      log_(context.log),
      tls_(*options.tls),
      transport_(context.loop, TransportOptionsOf(context.config, options, seal_), options.handler,
                 &context.log, random),
      gossip_(
          context.loop, gossip::Address{context.config.listen, *context.config.peer},
          [this](const gossip::Address& from, std::string_view bytes) { OnDatagram(from, bytes); },
          [this] { return clock_.Read().monotonic; }, &transport_.resolver(), options.faults),
      addresses_(context.config.engine == EngineKind::kMemory ? "" : context.config.data_dir),
      last_round_(options.last_round),
      on_busy_(options.on_busy),
      on_script_(options.on_script) {}

Status PeerNetwork::Open() {
  if (Status ok = transport_.Listen(); !ok) return ok;
  return gossip_.Open();
}

void PeerNetwork::Serve(NodeId self, cluster::Cluster* cluster) {
  self_ = self;
  cluster_ = cluster;
  transport_.SetSelf(self);
  transport_.SetStart(clock_.ReadOwn().wall);
  if (const ring::LayoutHistory* const layouts = cluster->layouts()) {
    const std::vector<ring::Member>& members = layouts->newest().members();
    if (const Status noted = addresses_.NoteStart(members, self, transport_); !noted) {
      log_.Log(LogLevel::kWarning, noted.error().text);
    }
    if (!addresses_.are_trusted() && members.size() > 1) {
      log_.Log(LogLevel::kWarning,
               "this node has a new address, so its data directory may be a copy: it looks for the "
               "members only through its seeds, which must name one that runs");
    }
  }
  FollowLayouts();
}

void PeerNetwork::Tick(MonotonicTime now) {
  transport_.Tick(now);
  gossip_.Tick(now);
  if (now >= aim_at_) AimBeacon(now);
  if (!addresses_.are_trusted() && cluster_->layouts() != nullptr) {
    addresses_.Review(cluster_->layouts()->newest().members(), transport_);
  }
}

void PeerNetwork::AimBeacon(MonotonicTime now) {
  aim_at_ = now + std::chrono::seconds(1);
  const ring::LayoutHistory* layouts = cluster_->layouts();
  if (layouts == nullptr || gossip_.descriptor() < 0) return;
  std::vector<sockaddr_storage> members;
  for (const ring::Member& member : layouts->newest().members()) {
    const ring::Doors* const doors = transport_.DoorsOf(member.id);
    if (doors == nullptr || doors->host.empty() || member.id == self_) continue;
    if (const auto address = gossip_.AddressOf({doors->host, doors->peer})) {
      members.push_back(*address);
    }
  }
  if (!beacon_) beacon_.emplace(gossip_.descriptor(), last_round_);
  const auto sealed = [&](BusyWith cause) {
    const std::string datagram = BusyDatagram(cause, self_);
    return tls_.required ? seal_.Seal(self_, datagram) : datagram;
  };
  beacon_->Aim({sealed(BusyWith::kAnything), sealed(BusyWith::kScript)}, std::move(members));
}

void PeerNetwork::NoteScript(MonotonicTime now) {
  // The members may have changed within the last second.
  if (now >= aim_at_) AimBeacon(now);
  if (beacon_) beacon_->NoteScript(now);
  transport_.ExcuseSilence(self_);
}

void PeerNetwork::Close() {
  beacon_.reset();
  transport_.Close();
  gossip_.Close();
}

void PeerNetwork::FollowLayouts() {
  transport_.RequireFormat(cluster_->common_format());
  const uint64_t changes = cluster_->layout_changes();
  if (std::exchange(layouts_seen_, changes) == changes && changes != 0) return;
  const ring::LayoutHistory* layouts = cluster_->layouts();
  if (layouts == nullptr) return;
  transport_.SetCluster(layouts->origin(), addresses_.Usable(layouts->newest().members()));
}

void PeerNetwork::Follow(const gossip::Event& sighting) {
  if (sighting.kind == gossip::EventKind::kAlive ||
      sighting.kind == gossip::EventKind::kAddressChanged) {
    const gossip::MemberState& seen = sighting.member;
    transport_.Learn(seen.id, seen.address.host, seen.address.port);
  }
}

// While TLS is optional, datagrams are sent plain, and sealed ones are accepted too. A peer that
// refuses plain ones is probed over its connection instead.
void PeerNetwork::SendDatagram(const gossip::SendPacket& packet) {
  if (transport_.is_second_copy()) return;
  if (!tls_.required) return gossip_.Send(packet.to, packet.bytes);
  gossip_.Send(packet.to, seal_.Seal(self_, packet.bytes));
}

void PeerNetwork::OnDatagram(const gossip::Address& from, std::string_view bytes) {
  const auto sender = tls::SealedBy(bytes);
  if (!sender && !tls_.required) return Deliver(from, bytes);
  const auto opened =
      sender ? tls::OpenDatagram(bytes, transport_.GossipKeyOf(*sender)) : std::nullopt;
  if (!opened) {
    ++datagrams_refused_;
    return;
  }
  Deliver(from, *opened);
}

void PeerNetwork::Deliver(const gossip::Address& from, std::string_view bytes) {
  if (const auto busy = SenderOfBusyDatagram(BusyWith::kAnything, bytes)) return on_busy_(*busy);
  if (const auto busy = SenderOfBusyDatagram(BusyWith::kScript, bytes)) {
    const ring::LayoutHistory* const layouts = cluster_->layouts();
    if (layouts == nullptr || layouts->newest().Find(*busy) == nullptr) return;
    const MonotonicTime now = clock_.ReadOwn().monotonic;
    cluster_->Excuse(now, *busy);
    transport_.ExcuseSilence(*busy);
    // The previous datagram may have been lost.
    return on_script_(now - 2 * BusyBeacon::kPeriod);
  }
  cluster_->ReceivePacket(clock_.ReadOwn(), from, bytes);
}

void PeerNetwork::Publish(const ring::Layout& layout, wire::Publication publication,
                          const std::function<bool(NodeId)>& wants) {
  std::vector<NodeId> others;
  for (const ring::Member& member : layout.members()) {
    if (member.id != self_ && wants(member.id)) others.push_back(member.id);
  }
  if (others.empty()) return;
  const NodeId first = others.back();
  others.pop_back();
  transport_.Send(first, std::move(publication), others);
}

void PeerNetwork::AddCounters(std::vector<wire::Counter>* counters) const {
  const auto add = [&](std::string name, uint64_t value) {
    counters->push_back({.name = std::move(name), .value = value});
  };
  const PeerTransport::Counters& peers = transport_.counters();
  add("peer_messages_sent", peers.messages_sent);
  add("peer_messages_received", peers.messages_received);
  add("peer_messages_dropped", peers.messages_dropped);
  add("peer_connections_made", peers.connections_made);
  add("peer_connections_lost", peers.connections_lost);
  add("peer_refusals", peers.refusals);
  add("peer_bytes_read", transport_.bytes_read());
  add("peer_bytes_written", transport_.bytes_written());
  add("name_lookups_failed", transport_.resolver().failures());
  add("tunnels_opened", peers.tunnels_opened);
  add("tunnel_bytes_relayed", transport_.relay().bytes_relayed());
  add("now_tunnels", transport_.Tunnels().size());
  add("now_broken_links", transport_.CountBrokenLinks());
  add("now_tunnels_relayed", transport_.relay().tunnels());
  add("gossip_datagrams_sent", gossip_.counters().sent);
  add("gossip_datagrams_received", gossip_.counters().received);
  add("gossip_datagrams_dropped", gossip_.counters().dropped);
  add("gossip_datagrams_refused", datagrams_refused_);
}

}  // namespace eddy::server
