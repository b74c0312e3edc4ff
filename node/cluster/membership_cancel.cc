// How changes are taken back: those that wait, and the one in progress.
#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "node/cluster/log_entries.h"
#include "node/cluster/membership.h"

namespace eddy::cluster {

namespace {

// The log is durable and reaches every member, so it carries the withdrawal.
constexpr std::string_view kWithdrawalEntry = "any waiting changes are withdrawn";
// The clock of the member that has withdrawn the changes may be behind this one's.
constexpr std::chrono::seconds kWithdrawalSkewMax{10};
constexpr std::string_view kWithdrawn = "it was withdrawn";

// The latest withdrawal in `log` that `other` lacks; null if there is none.
const LayoutNote* FindNewWithdrawal(const LayoutLog& log, const LayoutLog& other) {
  const LayoutNote* latest = nullptr;
  for (const LayoutNote& note : log.notes()) {
    if (std::ranges::count(note.changes, kWithdrawalEntry) == 0 || other.notes().contains(note))
      continue;
    if (latest == nullptr || note.at > latest->at) latest = &note;
  }
  return latest;
}

// The orders until then are withdrawn.
WallTime ReachOf(const LayoutNote& withdrawal) {
  return std::min(withdrawal.at, WallTime::max() - kWithdrawalSkewMax) + kWithdrawalSkewMax;
}

}  // namespace

Result<ring::Layout> Membership::PlanCancel() const {
  if (!IsMember()) return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  if (!DataMoves()) {
    return Fail(
        Code::kConflict,
        "nothing was changed: no change is in progress; 'eddyctl cluster clear' discards staged "
        "changes, and 'eddyctl cluster set-weight' keeps a node that is about to leave");
  }
  const ring::Layout& newest = history_->newest();
  const ring::Layout* const earlier = history_->Find(newest.version() - 2);
  const auto cancels = [&](const LayoutNote& note) {
    return note.version == newest.version() &&
           std::ranges::count(note.changes, kCancellationEntry) > 0;
  };
  if (settings_.now().replicas_since() >= newest.version()) {
    return Fail(Code::kConflict,
                "nothing was changed: the change of n or regions is cancelled already; 'eddyctl "
                "cluster wait' waits for its end");
  }
  if (std::ranges::any_of(log_.notes(), cancels) ||
      (earlier != nullptr && ring::HaveSameReplicas(*earlier, newest))) {
    return Fail(Code::kConflict,
                "nothing was changed: the change is cancelled already; 'eddyctl cluster wait' "
                "waits for its end");
  }
  return ring::ReversalOf(*history_->Find(newest.version() - 1), newest);
}

Status Membership::Cancel(Context& context, const Orderer& orderer) {
  auto reversal = PlanCancel();
  if (!reversal) return std::unexpected(reversal.error());
  const Digest digest = reversal->digest();
  reversal_ = *std::move(reversal);
  canceller_ = orderer;
  const auto is_same = [&](const AcceptedOrder& each) { return each.reversal == digest; };
  if (orderer.by.empty() || !OpenOrders(is_same).empty()) return {};
  EnterInBook({.orderer = orderer,
               .taker = {},
               .text = "the last change is cancelled",
               .reversal = digest});
  PublishBook(context);
  return {};
}

void Membership::WithdrawAll(Context& context, const Orderer& orderer) {
  const auto waits = [this](const auto& each) { return !each.reversal && !IsCarriedOut(each); };
  for (const OrderId& id : OpenOrders(waits)) EndOrder(id, orderer, kWithdrawn, End::kWithdrawn);
  DismissFailures();
  WithdrawUntil(WallTime::max());
  Announce(context, orderer, std::string(kWithdrawalEntry));
}

void Membership::JoinOrders(const LogAndOrders& theirs) {
  const LayoutNote* const news = FindNewWithdrawal(theirs.log, log_);
  if (news != nullptr) WithdrawUntil(ReachOf(*news));
  // An order is withdrawn if the member that has it did not know of the withdrawal.
  std::map<OrderId, Orderer> withdrawn;
  const auto collect = [&](const OrderBook& unaware, const OrderBook& aware, const LayoutNote* by) {
    for (const auto& [id, order] : unaware.orders()) {
      if (by == nullptr || order.orderer.at > ReachOf(*by) || aware.orders().contains(id)) continue;
      withdrawn.emplace(id, Orderer{.by = by->by, .at = by->at});
    }
  };
  collect(book_, theirs.book, news);
  collect(theirs.book, book_, FindNewWithdrawal(log_, theirs.log));
  OrderBook both = book_;
  both.Join(theirs.book);
  if (both.Encode().size() <= OrderBook::kJoinedBytesMax) book_ = std::move(both);
  ReleaseEndedOrders();
  const auto waits = [this](const auto& each) { return !each.reversal && !IsCarriedOut(each); };
  for (const OrderId& id : OpenOrders(waits)) {
    if (withdrawn.contains(id)) EndOrder(id, withdrawn.at(id), kWithdrawn, End::kWithdrawn);
  }
}

// The orders by which this node updates its own address and zone have no note, and stay. Those of
// the book end there.
void Membership::WithdrawUntil(WallTime until) {
  std::erase_if(order_notes_, [&](const OrderNote& each) {
    const auto is_it = [&](const auto& held) { return held.second == each.change; };
    return each.orderer.at <= until && !IsDone(history_->newest(), each.change) &&
           std::ranges::none_of(held_, is_it) && std::erase(orders_, each.change) > 0;
  });
  settings_.WithdrawMoves(until);
  waiting_.Withdraw();
}

}  // namespace eddy::cluster
