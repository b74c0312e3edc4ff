#include "server/peers/busy_beacon.h"

#include <fcntl.h>
#include <unistd.h>

#include <utility>

#include "base/bytes.h"
#include "server/net/socket_address.h"
#include "server/runtime/clock.h"

namespace eddy::server {

namespace {

// Covers one slow command of a script, or encoding all that it has written.
constexpr Duration kScriptSeenFor = std::chrono::seconds(5);

std::string_view BusyMagic(BusyWith cause) { return cause == BusyWith::kScript ? "EdSc" : "EdBz"; }

}  // namespace

std::string BusyDatagram(BusyWith cause, NodeId sender) {
  std::string bytes(BusyMagic(cause));
  AppendU64(&bytes, sender.high);
  AppendU64(&bytes, sender.low);
  return bytes;
}

std::optional<NodeId> SenderOfBusyDatagram(BusyWith cause, std::string_view bytes) {
  if (!bytes.starts_with(BusyMagic(cause))) return std::nullopt;
  ByteReader reader(bytes.substr(BusyMagic(cause).size()));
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

void BusyBeacon::Aim(Datagrams datagrams, std::vector<sockaddr_storage> members) {
  const std::lock_guard lock(mutex_);
  datagrams_ = std::move(datagrams);
  members_ = std::move(members);
}

void BusyBeacon::Run() {
  std::unique_lock lock(mutex_);
  const auto send = [&](const std::string& datagram) {
    for (const sockaddr_storage& member : members_) {
      // One that is lost only lets the others suspect this node sooner.
      ::sendto(socket_, datagram.data(), datagram.size(), MSG_DONTWAIT,
               reinterpret_cast<const sockaddr*>(&member), SizeOf(member));
    }
  };
  while (!wake_.wait_for(lock, kPeriod, [&] { return stopping_; })) {
    const std::optional<MonotonicTime> last_round = last_round_();
    if (!last_round) continue;
    if (Moment() >= *last_round + kPeriod) send(datagrams_.busy);
    const MonotonicTime seen_at = script_seen_at_;
    if (seen_at > *last_round && Moment() < seen_at + kScriptSeenFor) send(datagrams_.script);
  }
}

}  // namespace eddy::server
