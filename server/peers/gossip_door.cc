#include "server/peers/gossip_door.h"

#include <netinet/in.h>

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "server/net/socket_address.h"

namespace eddy::server {

// The one that is used stays so, where it is still among them.
void GossipDoor::Name::Take(std::vector<sockaddr_storage> found) {
  const auto is_used = [&](const sockaddr_storage& address) {
    return !addresses.empty() && SameAddress(address, addresses[used]);
  };
  const auto same = std::ranges::find_if(found, is_used);
  if (same == found.end()) heard_at.reset();
  used = same == found.end() ? 0 : static_cast<size_t>(same - found.begin());
  addresses = std::move(found);
}

GossipDoor::GossipDoor(uv_loop_t* loop, gossip::Address at, Receive receive, Clock clock,
                       Resolver* resolver, FaultTable* faults)
    : loop_(loop),
      at_(std::move(at)),
      receive_(std::move(receive)),
      clock_(std::move(clock)),
      resolver_(resolver),
      faults_(faults) {}

GossipDoor::~GossipDoor() { CHECK(empty()); }

Status GossipDoor::Open() {
  if (at_.port == 0) return {};
  const std::vector<sockaddr_storage> addresses = AddressesToListenAt(at_.host, at_.port);
  if (addresses.empty()) {
    return Fail(Code::kIo, fmt::format("the gossip listener cannot be opened: the host '{}' has no "
                                       "address; choose another with --host or --listen",
                                       at_.host));
  }
  int failed = 0;
  for (const sockaddr_storage& address : addresses) {
    auto opened = std::make_unique<uv_udp_t>();
    failed = uv_udp_init_ex(loop_, opened.get(), address.ss_family);
    if (failed != 0) continue;
    socket_ = opened.release();
    socket_->data = this;
    if (address.ss_family == AF_INET6) AllowBothFamilies(descriptor());
    failed = uv_udp_bind(socket_, reinterpret_cast<const sockaddr*>(&address), 0);
    // As TcpListener does it, so that both doors are at one address.
    if (failed != UV_EADDRNOTAVAIL && failed != UV_EAFNOSUPPORT) break;
    CloseSocket();
  }
  if (failed == 0) {
    failed = uv_udp_recv_start(
        socket_,
        [](uv_handle_t* handle, size_t, uv_buf_t* buffer) {
          auto* door = static_cast<GossipDoor*>(handle->data);
          *buffer = uv_buf_init(door->buffer_.data(), static_cast<unsigned>(door->buffer_.size()));
        },
        [](uv_udp_t* socket, ssize_t size, const uv_buf_t* buffer, const sockaddr* from, unsigned) {
          // Errors are echoes of what was sent to nobody; without a sender there was nothing.
          if (size < 0 || from == nullptr) return;
          const sockaddr_storage sender = Unmapped(from);
          static_cast<GossipDoor*>(socket->data)
              ->OnDatagram(std::string_view(buffer->base, static_cast<size_t>(size)),
                           reinterpret_cast<const sockaddr*>(&sender));
        });
  }
  if (failed == 0) return {};
  Close();
  return Fail(Code::kIo,
              fmt::format("the gossip listener cannot be opened on {} port {} (UDP): {}; it uses "
                          "the peer port, so choose another with --peer-port",
                          at_.host, at_.port, uv_strerror(failed)));
}

void GossipDoor::OnDatagram(std::string_view bytes, const sockaddr* from) {
  ++counters_.received;
  if (closing_) return;
  Heard(from);
  std::array<char, INET6_ADDRSTRLEN> host{};
  uint16_t port = 0;
  if (from->sa_family == AF_INET) {
    const auto* v4 = reinterpret_cast<const sockaddr_in*>(from);
    uv_ip4_name(v4, host.data(), host.size());
    port = ntohs(v4->sin_port);
  } else {
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(from);
    uv_ip6_name(v6, host.data(), host.size());
    port = ntohs(v6->sin6_port);
  }
  const gossip::Address peer{.host = host.data(), .port = port};
  if (Passes(FaultTable::Direction::kIn, peer, bytes)) receive_(peer, bytes);
}

const gossip::Address& GossipDoor::NameOf(const gossip::Address& peer) const {
  sockaddr_storage numeric{};
  if (!NumericAddress(peer.host, peer.port, &numeric)) return peer;
  const auto is_peer = [&](const sockaddr_storage& address) {
    return SameAddress(address, numeric);
  };
  for (const auto& [named, name] : names_) {
    if (std::ranges::any_of(name.addresses, is_peer) && faults_->Names(named.host, named.port))
      return named;
  }
  return peer;
}

bool GossipDoor::Passes(FaultTable::Direction direction, const gossip::Address& peer,
                        std::string_view bytes) {
  if (faults_ == nullptr) return true;
  const auto verdict = faults_->Judge(NameOf(peer).host, peer.port, direction);
  if (verdict.drop || verdict.losses > 0 ||
      (verdict.delay > Duration::zero() && kept_.size() >= kKeptMax)) {
    return false;
  }
  if (verdict.delay == Duration::zero()) return true;
  kept_.push_back({clock_() + verdict.delay, direction, peer, std::string(bytes)});
  return false;
}

void GossipDoor::Tick(MonotonicTime now) {
  // Datagrams may pass each other, so each is due for itself.
  std::deque<Kept> due;
  std::erase_if(kept_, [&](Kept& kept) {
    if (kept.due > now) return false;
    due.push_back(std::move(kept));
    return true;
  });
  for (const Kept& kept : due) {
    if (closing_) return;
    if (kept.direction == FaultTable::Direction::kOut) {
      SendNow(kept.peer, kept.bytes);
    } else {
      receive_(kept.peer, kept.bytes);
    }
  }
}

void GossipDoor::Send(const gossip::Address& to, std::string_view bytes) {
  if (Passes(FaultTable::Direction::kOut, to, bytes)) SendNow(to, bytes);
}

std::optional<sockaddr_storage> GossipDoor::AddressOf(const gossip::Address& to) const {
  if (faults_ != nullptr && faults_->Cuts(to.host, to.port)) return std::nullopt;
  if (sockaddr_storage numeric{}; NumericAddress(to.host, to.port, &numeric)) return numeric;
  const auto name = names_.find(to);
  if (name == names_.end() || name->second.addresses.empty()) return std::nullopt;
  return name->second.addresses[name->second.used];
}

int GossipDoor::descriptor() const {
  uv_os_fd_t socket = -1;
  if (socket_ != nullptr) uv_fileno(reinterpret_cast<const uv_handle_t*>(socket_), &socket);
  return socket;
}

void GossipDoor::SendNow(const gossip::Address& to, std::string_view bytes) {
  sockaddr_storage numeric{};
  const bool sent =
      socket_ != nullptr &&
      (NumericAddress(to.host, to.port, &numeric) ? SendTo(numeric, bytes) : SendToName(to, bytes));
  ++(sent ? counters_.sent : counters_.dropped);
}

bool GossipDoor::SendTo(const sockaddr_storage& address, std::string_view bytes) {
  // Only read from.
  const uv_buf_t buffer =
      uv_buf_init(const_cast<char*>(bytes.data()), static_cast<unsigned>(bytes.size()));
  return uv_udp_try_send(socket_, &buffer, 1, reinterpret_cast<const sockaddr*>(&address)) >= 0;
}

bool GossipDoor::SendToName(const gossip::Address& to, std::string_view bytes) {
  auto found = resolver_->Find(to.host, to.port, clock_(), kKnownFor);
  if (!found) return false;
  if (names_.size() >= kNamesMax && !names_.contains(to)) names_.clear();
  Name* const name = &names_[to];
  name->Take(*std::move(found));
  const bool heard = name->heard_at && clock_() - *name->heard_at < kHeardFor;
  // One of another family than this socket's fails at once.
  for (size_t i = 0; i < name->addresses.size(); ++i) {
    const sockaddr_storage& address = name->addresses[name->used];
    const bool sent = SendTo(address, bytes);
    if (!sent || !heard) name->used = (name->used + 1) % name->addresses.size();
    if (sent) return true;
  }
  return false;
}

void GossipDoor::Heard(const sockaddr* from) {
  for (auto& [of, name] : names_) {
    if (name.addresses.size() < 2) continue;
    const auto same = [&](const sockaddr_storage& address) {
      return SameAddress(address, *reinterpret_cast<const sockaddr_storage*>(from));
    };
    const auto found = std::ranges::find_if(name.addresses, same);
    if (found == name.addresses.end()) continue;
    name.used = static_cast<size_t>(found - name.addresses.begin());
    name.heard_at = clock_();
  }
}

void GossipDoor::Close() {
  closing_ = true;
  CloseSocket();
}

void GossipDoor::CloseSocket() {
  if (socket_ == nullptr) return;
  uv_close(reinterpret_cast<uv_handle_t*>(std::exchange(socket_, nullptr)),
           [](uv_handle_t* handle) { delete reinterpret_cast<uv_udp_t*>(handle); });
}

}  // namespace eddy::server
