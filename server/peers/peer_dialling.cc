// Whom the transport dials, when, and at which of its addresses (server/peers/peer_transport.h).
#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/core.h>

#include "server/peers/peer_transport.h"

namespace eddy::server {

void PeerTransport::TickDials(MonotonicTime now) {
  for (auto& [id, link] : links_) {
    Target& target = link.target;
    if (!target.is_member || link.connection != nullptr || target.dialling) continue;
    if (target.host.empty()) continue;
    const bool ours = Smaller(id) || now >= std::max(link.down_since, *began_at_) +
                                                options_.dial_out_of_turn_after;
    if (ours && now >= target.dial_at && !IsTakenByStranger(target)) Dial(&target, {}, now);
  }
  for (size_t i = 0; i < seeds_.size(); ++i) {
    Target& seed = seeds_[i];
    if (seed.dialling || now < seed.dial_at) continue;
    // Members are dialled as such.
    const Link* link = seed.node ? Find(*seed.node) : nullptr;
    if (seed.node == options_.hello.node ||
        (link != nullptr && (link->connection != nullptr || link->target.is_member))) {
      continue;
    }
    const bool connected = std::ranges::any_of(links_, [&](const auto& entry) {
      const Link& other = entry.second;
      return other.connection != nullptr && other.doors.host == seed.host &&
             other.doors.peer == seed.port;
    });
    // A member's seed is dialled only in case the member has moved there.
    const Link* const member = MemberOf(seed);
    if (connected || (member != nullptr &&
                      (member->connection != nullptr || member->target.HasAddressOf(seed)))) {
      continue;
    }
    const bool is_first =
        i < options_.seeds_dialled && (member == nullptr || member->target.host.empty());
    if (is_first || now >= *began_at_ + options_.dial_out_of_turn_after) Dial(&seed, {}, now);
  }
}

bool PeerTransport::IsTakenByStranger(const Target& member) const {
  return std::ranges::any_of(links_, [&](const auto& entry) {
    const Link& other = entry.second;
    return !other.target.is_member && other.connection != nullptr &&
           other.doors.host == member.host && other.doors.peer == member.port;
  });
}

void PeerTransport::Dial(Target* target, const Path& path, MonotonicTime now) {
  const std::string& host = path.relay != nullptr ? path.relay->doors.host : target->host;
  const uint16_t port = path.relay != nullptr ? path.relay->doors.peer : target->port;
  // A peer that has to be dialled may have moved, so its name is looked up again soon.
  const auto addresses = resolver_.Find(host, port, now, options_.redial_max);
  if (addresses && addresses->empty()) return;  // the next tick tries again
  target->path = path;
  target->dialling = true;
  target->connection = nullptr;
  // Half of the pause is drawn, so that nodes that started together do not dial together.
  const auto half = static_cast<uint64_t>(target->backoff.count()) / 2;
  target->dial_at = now + Duration(half + random_.Below(half + 1));
  // Where the members are known, a seed that cannot be reached is nobody that is missed.
  const Duration most = target->is_seed && members_ > 0 ? kSeedRedialMax : options_.redial_max;
  target->backoff = std::min(2 * target->backoff, most);
  if (options_.faults != nullptr && options_.faults->Cuts(host, port)) {
    return DialFailed(target, "an injected fault");
  }
  if (!addresses) return DialFailed(target, addresses.error().text);
  target->untried.assign(addresses->rbegin(), addresses->rend());
  target->dialling = DialNext(target);
}

bool PeerTransport::DialNext(Target* target) {
  if (target->untried.empty() || closing_) return false;
  const sockaddr_storage address = target->untried.back();
  target->untried.pop_back();
  auto made = std::make_unique<TcpConnection>(
      &shared_, options_.hello_max, [this](TcpConnection* closed) { dialled_.erase(closed); });
  TcpConnection* connection = made.get();
  dialled_.emplace(connection, std::move(made));
  target->dialling = true;
  target->connection = connection;
  const TlsGate* const tls = options_.tls;
  const Path& path = target->path;
  if (path.has_preamble()) connection->SendPreamble(EncodePreamble(path.ticket));
  if (has_tls() && (tls->required || !target->plainly)) {
    // Both ends of a tunnel dial, so their ids decide which is the TLS server.
    using enum tls::Session::Side;
    const auto side = path.relay == nullptr || Smaller(*target->node) ? kDials : kAccepts;
    connection->UseTls(std::make_unique<tls::Session>(*tls->context, side));
  }
  connection->Connect(reinterpret_cast<const sockaddr*>(&address),
                      MakeSession(connection, target, path), handler_->clock());
  return true;
}

void PeerTransport::CancelDial(Target* target) {
  if (!std::exchange(target->dialling, false)) return;
  if (target->connection != nullptr) std::exchange(target->connection, nullptr)->Close("");
}

bool PeerTransport::PrefersOwnDial(NodeId caller) {
  const auto found = links_.find(caller);
  if (found == links_.end() || !Smaller(caller)) return false;
  Link& link = found->second;
  if (link.target.path.has_preamble()) return false;
  const TcpConnection* const own = link.target.dialling ? link.target.connection : nullptr;
  // Only once, because the caller may have moved from an address that accepts and never answers.
  return own != nullptr && own->open() && !std::exchange(link.ignored, true);
}

const PeerTransport::Link* PeerTransport::MemberOf(const Target& seed) const {
  const auto found = std::ranges::find_if(links_, [&](const auto& entry) {
    const Target& member = entry.second.target;
    return member.is_member && (member.name == seed.name || member.HasAddressOf(seed));
  });
  return found == links_.end() ? nullptr : &found->second;
}

void PeerTransport::DialFailed(Target* target, std::string_view why) {
  target->dialling = false;
  if (closing_ || target->path.has_preamble()) return;
  const Link* const member = target->is_seed ? MemberOf(*target) : nullptr;
  if (target->is_seed && members_ > 0 && (member == nullptr || !member->target.host.empty())) {
    // A member is dialled as such, too, and whoever is none is not missed: it has left, or never
    // came.
    if (target->told || member != nullptr) return;
    target->told = true;
    log_.Log(handler_->clock(), fmt::format("dial {}", target->name), LogLevel::kWarning,
             fmt::format("{} at {} port {} is a seed, but is not a member and cannot be reached: "
                         "if it has left permanently, remove it from the seeds (logged once)",
                         target->name, target->host, target->port));
    return;
  }
  log_.Log(handler_->clock(), fmt::format("dial {}", target->name), LogLevel::kWarning,
           fmt::format("cannot reach {} at {} port {}: {}; retrying. Start it if it is down; "
                       "otherwise check the network (TCP and UDP on that port)",
                       target->name, target->host, target->port, why));
}

}  // namespace eddy::server
