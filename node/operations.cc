#include "node/operations.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

namespace {

// A try that a replica has refused during a move can come back when a later one is under way. Its
// deadline is then the earlier one. Forwarders, commands and blocked clients keep their own time.
void AnswerLateRetries(OpContext& context) {
  const auto is_late = [&](const RecentRequests::Retry& retry) {
    const Origin& origin = retry.origin;
    return origin.Is<ToClient>() && !origin.command && !origin.waits_since && context.IsLate(retry);
  };
  for (const RecentRequests::Retry& retry : context.recent.TakeRetriesIf(is_late)) {
    AnswerError(context, retry.origin,
                {Code::kUnknownOutcome,
                 "the deadline passed while another try of this write was under way; " +
                     std::string(kReadOrRetry)},
                0, 0);
  }
}

}  // namespace

uint64_t Operations::AddLeaseRow(const storage::Lease& lease) {
  const uint64_t id = NextId();
  Make<LeaseRow>(LeaseRow{lease});
  return id;
}

void Operations::ServeLease(OpContext& context, PeerIndex from,
                            const wire::LeaseAnnouncement& announced, uint64_t round_floor) {
  Make<ServedLease>(context, NextId(), from, announced, round_floor);
}

void Operations::OnStore(OpContext& context, Operation* operation, storage::StoreResult&& result) {
  const uint64_t id = result.id;
  std::visit(
      [&](auto& op) {
        if constexpr (requires { op.OnStore(context, std::move(result)); }) {
          Settle(id, op, op.OnStore(context, std::move(result)));
        } else {
          Settle(id, op, true);
        }
      },
      *operation);
}

void Operations::OnPeerDown(OpContext& context, PeerIndex peer) {
  const auto tell = [&](auto& op) {
    bool ended = false;
    if constexpr (requires { op.OnPeerDown(context, peer); }) ended = op.OnPeerDown(context, peer);
    Remember(op);
    return ended;
  };
  table_.EraseIf([&](Operation& operation) { return std::visit(tell, operation); });
}

void Operations::OnTick(OpContext& context) {
  size_t lingering = 0;
  size_t largest = 0;
  const auto tell = [&](auto& op) {
    bool ended = false;
    if constexpr (requires { op.lingering_bytes(); }) {
      const size_t bytes = op.lingering_bytes();
      if (bytes > 0 && lingering + std::min(bytes, largest) > context.options.lingering_bytes_max) {
        op.StopLingering(context.now.monotonic);
      } else {
        lingering += std::min(bytes, largest);
        largest = std::max(bytes, largest);
      }
    }
    if constexpr (requires { op.OnTick(context); }) ended = op.OnTick(context);
    Remember(op);
    return ended;
  };
  table_.EraseIf([&](Operation& operation) { return std::visit(tell, operation); });
  if (recent_.has_retries()) AnswerLateRetries(context);
}

bool Operations::AnyPlacedBefore(uint64_t epoch) {
  bool any = false;
  const auto look = [&](const auto& op) {
    if constexpr (requires { op.epoch(); }) any |= op.epoch() < epoch;
    return false;
  };
  table_.EraseIf([&](const Operation& operation) { return std::visit(look, operation); });
  return any;
}

void Operations::Remember(PutOp& op) {
  const bool has_run = op.HasWaitingRun();
  if (!op.TakeOutcomeNews()) return;
  if (!has_run && op.outcome() != PutOp::Outcome::kNotDone) on_write_(op.key());
  RecentWrite* recent = recent_.Find(op.request());
  if (recent == nullptr || recent->op != op.id()) return;
  const bool late = recent->state == RecentWrite::State::kUnknown;
  if (recent->state == RecentWrite::State::kDone) return;
  if (late && op.outcome() != PutOp::Outcome::kNotDone) return;
  switch (op.outcome()) {
    case PutOp::Outcome::kOpen:
      break;
    case PutOp::Outcome::kNotDone:
      recent_.Forget(op.request());
      break;
    case PutOp::Outcome::kUnknown:
      recent->state = RecentWrite::State::kUnknown;
      break;
    case PutOp::Outcome::kDone:
      recent->Complete(op.needed(), op.answered(), op.primaries(), op.shown_context(),
                       op.shows_reply());
  }
}

}  // namespace eddy::node
