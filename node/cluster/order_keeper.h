// The changes of members that this node is to propose, and the record of all orders. An order waits
// here until a layout does what it says, shows that it is impossible, or an operator withdraws it.
// Those of operators are also in the order book, so that another member takes them over if this
// one is lost. The log says who ordered each layout, and why an order was not carried out.
//
// It sends and stores nothing itself: its owner tells the peers whenever TakeNews says so, and
// writes the row that NextRow returns. A value machine; part of node/cluster/membership.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "node/cluster/layout_log.h"
#include "node/cluster/order_book.h"
#include "node/cluster/settings_book.h"
#include "node/cluster/waiting_changes.h"
#include "ring/former_members.h"
#include "ring/layout_change.h"
#include "ring/layout_history.h"
#include "ring/planner.h"

namespace eddy::cluster {

enum class OrderEnd : uint8_t { kWithdrawn, kFailed };

// They count the changes of the log and the book since this node started.
struct LogRevisions {
  uint64_t newest = 0;
  uint64_t stored = 0;
};

// Functions that return a Status fail with kUnavailable at a node that is no member, unless they
// require one. The others require a history, except for accessors, Tend and those of the row.
class OrderKeeper {
 public:
  static constexpr size_t kOrdersMax = ring::kLayoutChangesMax;

  // What the members have decided. All of it outlives the keeper.
  struct Parts {
    const std::optional<ring::LayoutHistory>& history;
    const ring::FormerMembers& former;
    SettingsBook& settings;
  };

  // `replicas`: the n that layouts are balanced for. `row`: what NextRow gave last; empty: none.
  OrderKeeper(NodeId self, uint32_t replicas, const Parts& parts, std::string_view row);
  OrderKeeper(const OrderKeeper&) = delete;
  OrderKeeper& operator=(const OrderKeeper&) = delete;

  // Those that wait at this node.
  const std::vector<ring::LayoutChange>& changes() const { return changes_; }
  const OrderBook& book() const { return book_; }
  const LayoutLog& log() const { return log_; }
  const WaitingChanges& waiting() const { return waiting_; }

  // The layout that only these changes would make. Requires a history.
  Result<ring::Plan> PlanOnly(std::span<const ring::LayoutChange> changes) const;
  // The layout that these, and those that wait already, would make.
  Result<ring::Plan> PlanOf(std::span<const ring::LayoutChange> changes) const;
  // The layout that takes back the last change of members. kConflict says why there is none.
  Result<ring::Layout> PlanCancel() const;

  // An order that lives only in this process. Fails as PlanOf would.
  Status Order(std::span<const ring::LayoutChange> changes, const Orderer& orderer = {});
  // An operator's order: it is carried out, or the log says why not.
  Status Accept(std::span<const ring::LayoutChange> changes, const Orderer& orderer);
  // Likewise for a change of n or regions that cannot begin yet. Requires a member. kBusy: too many
  // wait.
  Status Defer(SettingsOrder order, std::string text);
  // Likewise for the layout of PlanCancel, until it or another one is chosen.
  Status Cancel(const Orderer& orderer);
  // Orders the address and the zone with which this node has started, if the layout lacks them.
  void OrderOwnUpdates(const ring::Member& self);

  // `reason` completes "because". Requires an order of the book.
  void End(OrderId id, const Orderer& ender, std::string_view reason, OrderEnd end);
  // Forgets a change that waits at this node.
  void Withdraw(const ring::LayoutChange& change);
  // Withdraws the changes that wait at any member, also at one that is cut off now.
  void WithdrawAll(const Orderer& orderer);
  // Forgets the orders that have failed.
  void DismissFailures();

  void Permit(WallTime now, const Permission& permission) {
    has_news_ |= waiting_.Permit(now, permission);
  }
  // What this node may propose now.
  std::span<const ring::LayoutChange> Permitted() const {
    return waiting_.Permitted(changes_, newest().version());
  }
  // Null: no cancellation is to be proposed.
  const ring::Layout* reversal() const {
    return reversal_ && reversal_->version() > newest().version() ? &*reversal_ : nullptr;
  }
  // The deferred orders that this node is to carry out.
  std::vector<std::pair<OrderId, BucketOrder>> HeldBucketOrders() const;

  // Call both at every tick. The first decides on which orders of the book this node acts.
  // `is_present`: gossip says that some node reaches this member.
  void Tend(Now now, const std::set<NodeId>& connected,
            const std::function<bool(NodeId)>& is_present);
  // Drops the changes that have begun, and those that can never be made.
  void Review(WallTime now);
  // This node's proposal has made the newest layout.
  void NoteChosen(WallTime now);
  // The newest layout was made without a vote. Ends all changes that waited.
  void NoteForced(LayoutNote note);
  // This node has learnt layouts beyond `version`. Drops the changes that may admit a node that has
  // joined and left since.
  void DropReadmissions(uint64_t version);
  // Adds a note for the newest layout to the log.
  void Announce(const Orderer& orderer, std::string change);

  // The log and the book, for the peers.
  const std::string& encoded() const { return encoded_; }
  // Joins those of a peer. False: they are malformed.
  bool Join(const std::string& encoded);
  void HearWaiting(NodeId peer, std::string_view text) { waiting_.Hear(peer, text); }
  // Whether the peers must be told of `encoded` and `waiting` at once. True only once for a change.
  bool TakeNews();

  // As in Membership.
  std::optional<std::string> NextRow();
  void RowWritten(bool done);
  LogRevisions revisions() const { return revisions_; }

 private:
  // Who has ordered a change, for the note in the log once it has begun.
  struct OrderNote {
    ring::LayoutChange change;
    std::string text;
    Orderer orderer;
  };

  const ring::Layout& newest() const { return history_->newest(); }
  bool IsMember() const { return history_ && newest().Find(self_) != nullptr; }
  // The changes that wait, and these.
  Result<std::vector<ring::LayoutChange>> With(std::span<const ring::LayoutChange> changes) const;
  // The members of the next layout, if it may have their regions.
  Result<std::vector<ring::Member>> NextMembers(std::span<const ring::LayoutChange> changes) const;

  Status CheckRoomInBook(size_t bytes) const;
  void EnterInBook(AcceptedOrder order);
  std::vector<OrderId> OpenOrders(const std::function<bool(const AcceptedOrder&)>& is_wanted) const;
  bool IsCarriedOut(const AcceptedOrder& order) const;
  // Whether a change that was ordered at this version may admit a node that has left since.
  bool MayReadmit(const ring::LayoutChange& change, uint64_t version) const {
    return change.admits() && former_.MayHaveLeftAfter(change.member.id, version);
  }
  void Adopt(OrderId id, const AcceptedOrder& order);
  void Release(const std::function<bool(OrderId)>& is_released);
  void ReleaseEnded();
  void ReviewReversals(WallTime now);
  void WithdrawUntil(WallTime until);
  // Joins the book of a peer, and obeys the withdrawals that only one of the two logs has.
  void JoinBook(const LogAndOrders& theirs);

  // Notes who has ordered what the newest layout has, and forgets the notes of ended changes.
  void ReviewNotes();
  void AddNote(LayoutNote note);
  void Encode();

  const NodeId self_;
  const uint32_t replicas_;
  const std::optional<ring::LayoutHistory>& history_;
  const ring::FormerMembers& former_;
  SettingsBook& settings_;

  std::vector<ring::LayoutChange> changes_;
  std::vector<OrderNote> notes_;
  WaitingChanges waiting_;
  std::optional<ring::Layout> reversal_;  // of the last Cancel
  Orderer canceller_;

  LayoutLog log_;
  OrderBook book_;
  // The open orders of the book on which this node acts, each with its part of changes_.
  std::map<OrderId, std::optional<ring::LayoutChange>> held_;
  std::optional<MonotonicTime> majority_since_;

  std::string encoded_;
  bool book_changed_ = false;  // since the peers were last told
  bool has_news_ = false;
  LogRevisions revisions_;
  std::optional<uint64_t> writing_;  // the revision
};

}  // namespace eddy::cluster
