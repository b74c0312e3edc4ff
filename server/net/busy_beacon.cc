#include "server/net/busy_beacon.h"

#include <fcntl.h>
#include <unistd.h>

#include <utility>

#include "base/bytes.h"
#include "server/clock.h"
#include "server/net/socket_address.h"

namespace eddy::server {

namespace {

constexpr std::string_view kBusyMagic = "EdBz";

}  // namespace

std::string BusyDatagram(NodeId sender) {
  std::string bytes(kBusyMagic);
  AppendU64(&bytes, sender.high);
  AppendU64(&bytes, sender.low);
  return bytes;
}

std::optional<NodeId> SenderOfBusyDatagram(std::string_view bytes) {
  if (!bytes.starts_with(kBusyMagic)) return std::nullopt;
  ByteReader reader(bytes.substr(kBusyMagic.size()));
  const NodeId sender{reader.U64(), reader.U64()};
  return reader.AtEnd() ? std::optional(sender) : std::nullopt;
}

BusyBeacon::BusyBeacon(int socket, LastRound last_round)
    : socket_(::fcntl(socket, F_DUPFD_CLOEXEC, 0)),
      last_round_(std::move(last_round)),
      thread_([this] { Run(); }) {}

BusyBeacon::~BusyBeacon() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
  if (socket_ >= 0) ::close(socket_);
}

void BusyBeacon::Aim(std::string datagram, std::vector<sockaddr_storage> members) {
  const std::lock_guard lock(mutex_);
  datagram_ = std::move(datagram);
  members_ = std::move(members);
}

void BusyBeacon::Run() {
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, kPeriod, [&] { return stopping_; })) {
    const std::optional<MonotonicTime> last_round = last_round_();
    if (!last_round || Moment() < *last_round + kPeriod) continue;
    for (const sockaddr_storage& member : members_) {
      // One that is lost only lets the others suspect this node sooner.
      ::sendto(socket_, datagram_.data(), datagram_.size(), MSG_DONTWAIT,
               reinterpret_cast<const sockaddr*>(&member), SizeOf(member));
    }
  }
}

}  // namespace eddy::server
