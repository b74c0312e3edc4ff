#include "server/peers/fault_gate.h"

#include <algorithm>
#include <utility>

namespace eddy::server {

FaultGate::Way FaultGate::Admit(const FaultTable::Verdict& verdict, MonotonicTime now,
                                wire::PeerMessage* message) {
  if (verdict.drop) {
    has_gap_ = true;
    return Way::kDropped;
  }
  if (has_gap_) return Way::kBreak;
  const Duration delay = verdict.delay + loss_.DelayOf(now, verdict.losses);
  if (delay == Duration::zero() && kept_.empty()) return Way::kPass;
  if (kept_.size() >= kKeptMax) return Way::kBreak;
  const MonotonicTime due = now + delay;
  kept_.push_back({kept_.empty() ? due : std::max(due, kept_.back().due), std::move(*message)});
  return Way::kKept;
}

std::optional<wire::PeerMessage> FaultGate::Next(MonotonicTime now) {
  if (kept_.empty() || kept_.front().due > now) return std::nullopt;
  wire::PeerMessage message = std::move(kept_.front().message);
  kept_.pop_front();
  return message;
}

void FaultGate::Reset() {
  kept_.clear();
  loss_ = {};
  has_gap_ = false;
}

}  // namespace eddy::server
