// How changes are taken back: those that wait, and the one in progress.
#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "node/cluster/membership.h"

namespace eddy::cluster {

namespace {

// The log is durable and reaches every member, so it carries the withdrawal.
constexpr std::string_view kWithdrawalEntry = "any waiting changes are withdrawn";
// The clock of the member that has withdrawn the changes may be behind this one's.
constexpr std::chrono::seconds kWithdrawalSkewMax{10};

}  // namespace

Result<ring::Layout> Membership::PlanCancel() const {
  if (!IsMember()) return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  if (!DataMoves()) {
    return Fail(
        Code::kConflict,
        "nothing was changed: no change is in progress; 'eddyctl cluster clear' discards staged "
        "changes, and 'eddyctl cluster set-weight' keeps a node that is about to leave");
  }
  // The last place among the live layouts is kept for the loss of a member.
  if (history_->live().size() > 2) {
    return Fail(Code::kConflict,
                "nothing was changed: the change is cancelled already, or a member was removed "
                "during it; 'eddyctl cluster wait' waits for its end");
  }
  if (settings_.now().replicas_since() > history_->oldest().version()) {
    return Fail(Code::kConflict,
                "nothing was changed: the change of n or regions is cancelled already; 'eddyctl "
                "cluster wait' waits for its end");
  }
  return ring::ReversalOf(history_->oldest(), history_->newest());
}

Status Membership::Cancel(const Orderer& orderer) {
  auto reversal = PlanCancel();
  if (!reversal) return std::unexpected(reversal.error());
  reversal_ = *std::move(reversal);
  canceller_ = orderer;
  return {};
}

void Membership::WithdrawAll(Context& context, const Orderer& orderer) {
  WithdrawUntil(WallTime::max());
  Announce(context, orderer, std::string(kWithdrawalEntry));
}

void Membership::FollowWithdrawals(const LayoutLog& theirs) {
  for (const LayoutNote& note : theirs.notes()) {
    if (std::ranges::count(note.changes, kWithdrawalEntry) == 0 || log_.notes().contains(note))
      continue;
    WithdrawUntil(std::min(note.at, WallTime::max() - kWithdrawalSkewMax) + kWithdrawalSkewMax);
  }
}

// The orders by which this node updates its own address and zone have no note, and stay.
void Membership::WithdrawUntil(WallTime until) {
  std::erase_if(order_notes_, [&](const OrderNote& each) {
    return each.orderer.at <= until && !IsDone(history_->newest(), each.change) &&
           std::erase(orders_, each.change) > 0;
  });
  settings_.WithdrawMoves(until);
  waiting_.Withdraw(until);
}

Membership::Ending Membership::CancelledChangeEnding() const {
  if (!IsMember() || history_->live().size() == 1) return Ending::kImpossible;
  const ring::Layout& first = history_->oldest();
  const ring::Layout& last = history_->newest();
  const Settings& settings = settings_.now();
  const bool has_former_n = settings.replicas_since() <= first.version()
                                ? history_->live().size() == 3
                                : settings.replicas_from() > first.version() && !OwesLayout();
  // No member can drop the first layout before this one has switched its reads. From now on it
  // reports that only together with the last layout, even after a crash. So every write has had,
  // and will have, a quorum of the replicas that the two have in common.
  const bool keeps_first = std::max(reached_.reading, history_->ReadBySome()) <= first.version() &&
                           !layouts_due_ && layouts_writing_.empty();
  if (!has_former_n || !keeps_first) return Ending::kImpossible;
  for (const ring::Layout& layout : history_->live()) {
    const auto is_removed = [&](const ring::Member& each) { return last.Find(each.id) == nullptr; };
    if (std::ranges::any_of(layout.members(), is_removed)) return Ending::kImpossible;
  }
  if (!ring::HaveSameReplicas(first, last)) return Ending::kImpossible;
  const bool is_unread = reached_.synced <= first.version() || history_->live().size() == 2;
  return is_unread ? Ending::kSafe : Ending::kUnconfirmed;
}

void Membership::EndCancelledChange(Context& context) {
  *history_ = ring::LayoutHistory(history_->newest());
  context.counters.Add(Count::kLayoutsAbandoned);
  Changed();
  TellAll(context);
}

}  // namespace eddy::cluster
