#include "server/peers/tunnel_relay.h"

#include <uv.h>

#include <algorithm>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "server/runtime/tcp_loss.h"

namespace eddy::server {

namespace {

// Both ends often ask at the same time, and need only one tunnel.
constexpr Duration kReissueAfter = std::chrono::seconds(1);

TunnelTicket DrawTunnelTicket() {
  TunnelTicket ticket;
  CHECK(uv_random(nullptr, nullptr, &ticket, sizeof(ticket), 0, nullptr) == 0);
  return ticket;
}

}  // namespace

// One end of a tunnel, and the bytes on their way to it.
struct TunnelRelay::End {
  struct Held {
    MonotonicTime due;
    std::string bytes;
  };

  Member member;
  TunnelTicket ticket = DrawTunnelTicket();
  TcpConnection* connection = nullptr;
  std::deque<Held> held = {};  // until it has connected, or for an injected delay
  size_t held_bytes = 0;

  size_t waiting_bytes() const {
    return held_bytes + (connection == nullptr ? 0 : connection->unsent_bytes());
  }
  void Send(std::string_view bytes, MonotonicTime now, Duration delay) {
    held.push_back({.due = now + delay, .bytes = std::string(bytes)});
    held_bytes += bytes.size();
    Release(now);
  }
  void Release(MonotonicTime now) {
    if (connection == nullptr || !connection->open()) return;
    for (; !held.empty() && held.front().due <= now; held.pop_front()) {
      held_bytes -= held.front().bytes.size();
      connection->out()->append(held.front().bytes);
      connection->QueueFlush();
    }
  }
};

struct TunnelRelay::Splice {
  std::array<End, 2> ends;
  MonotonicTime issued_at;
  bool closed = false;

  bool Has(NodeId node) const { return ends[0].member.id == node || ends[1].member.id == node; }
  void Close() {
    closed = true;
    for (End& end : ends) {
      if (end.connection != nullptr) std::exchange(end.connection, nullptr)->CloseAfterFlush();
    }
  }
};

class TunnelRelay::EndSession final : public Session {
 public:
  EndSession(TunnelRelay* relay, std::shared_ptr<Splice> splice, size_t side)
      : relay_(relay),
        splice_(std::move(splice)),
        from_(splice_->ends[side]),
        to_(splice_->ends[1 - side]) {}

  size_t Consume(std::string_view input) override {
    const FaultTable::Verdict in = Judge(from_, FaultTable::Direction::kIn);
    const FaultTable::Verdict out = Judge(to_, FaultTable::Direction::kOut);
    if (in.drop || out.drop) {
      splice_->Close();  // a stream cannot have a gap
    } else {
      const Duration stall = loss_.DelayOf(relay_->now_, std::max(in.losses, out.losses));
      to_.Send(input, relay_->now_, in.delay + out.delay + stall);
      relay_->bytes_relayed_ += input.size();
    }
    return input.size();
  }
  bool paused() const override { return to_.waiting_bytes() >= kBufferBytes; }
  void OnClosed(std::string_view /*reason*/) override { splice_->Close(); }

 private:
  FaultTable::Verdict Judge(const End& end, FaultTable::Direction direction) const {
    if (relay_->faults_ == nullptr) return {};
    return relay_->faults_->Judge(end.member.doors.host, end.member.doors.peer, direction);
  }

  TunnelRelay* const relay_;
  const std::shared_ptr<Splice> splice_;
  const End& from_;
  End& to_;
  TcpLoss loss_;
};

std::optional<std::array<TunnelTicket, 2>> TunnelRelay::Issue(const Member& a, const Member& b) {
  const bool repeated = std::ranges::any_of(splices_, [&](const auto& splice) {
    return splice->Has(a.id) && splice->Has(b.id) && now_ - splice->issued_at < kReissueAfter;
  });
  if (repeated || full()) return std::nullopt;
  const auto& splice = splices_.emplace_back(std::make_shared<Splice>());
  splice->issued_at = now_;
  splice->ends[0].member = a;
  splice->ends[1].member = b;
  return std::array{splice->ends[0].ticket, splice->ends[1].ticket};
}

void TunnelRelay::Admit(TunnelTicket ticket, TcpConnection* connection) {
  for (const auto& splice : splices_) {
    for (size_t side = 0; side < splice->ends.size(); ++side) {
      End& end = splice->ends[side];
      if (splice->closed || end.connection != nullptr || end.ticket != ticket) continue;
      end.connection = connection;
      connection->ExpectTls(nullptr);  // the handshake is for the other end
      connection->Start(std::make_unique<EndSession>(this, splice, side), now_);
      return end.Release(now_);
    }
  }
  connection->Close("has no valid ticket");
}

void TunnelRelay::KeepOnly(const std::function<bool(NodeId)>& serves) {
  for (const auto& splice : splices_) {
    if (!serves(splice->ends[0].member.id) || !serves(splice->ends[1].member.id)) splice->Close();
  }
}

void TunnelRelay::ResumeReading() {
  for (const auto& splice : splices_) {
    for (const End& end : splice->ends) {
      if (end.connection != nullptr) end.connection->SetReading();
    }
  }
}

void TunnelRelay::Tick(MonotonicTime now) {
  now_ = now;
  for (const auto& splice : splices_) {
    for (End& end : splice->ends) {
      end.Release(now);
      if (end.connection == nullptr && now - splice->issued_at > kTicketLife) splice->Close();
    }
  }
  std::erase_if(splices_, [](const auto& splice) { return splice->closed; });
}

}  // namespace eddy::server
