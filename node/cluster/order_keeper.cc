#include "node/cluster/order_keeper.h"

#include <algorithm>
#include <chrono>

#include <fmt/core.h>

#include "node/cluster/log_entries.h"

namespace eddy::cluster {

namespace {

// A node that has just started or reconnected takes running members for lost.
constexpr std::chrono::seconds kMajorityBeforeAdoption{3};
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

using ring::LayoutChange;
using Kind = LayoutChange::Kind;

OrderKeeper::OrderKeeper(NodeId self, uint32_t replicas, const Parts& parts, std::string_view row)
    : self_(self),
      replicas_(replicas),
      history_(parts.history),
      former_(parts.former),
      settings_(parts.settings) {
  if (auto stored = LogAndOrders::Decode(row)) {
    log_ = std::move(stored->log);
    book_ = std::move(stored->book);
    encoded_ = row;
  }
}

// --- Plans

Result<std::vector<LayoutChange>> OrderKeeper::With(std::span<const LayoutChange> changes) const {
  if (!IsMember()) return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  std::vector<LayoutChange> orders = changes_;
  for (const LayoutChange& change : changes) {
    std::erase_if(orders, [&](const LayoutChange& order) { return Supersedes(change, order); });
    if (std::ranges::find(orders, change) == orders.end()) orders.push_back(change);
  }
  if (orders.size() > kOrdersMax) {
    return Fail(Code::kBusy, "too many membership changes are waiting; try again later");
  }
  return orders;
}

Result<std::vector<ring::Member>> OrderKeeper::NextMembers(
    std::span<const LayoutChange> changes) const {
  auto members = MembersAfter(newest(), changes);
  if (!members) return members;
  std::set<std::string_view> regions;
  for (const ring::Member& member : *members) regions.insert(member.region);
  const bool any_new = std::ranges::any_of(
      regions, [&](std::string_view name) { return newest().FindRegion(name) == nullptr; });
  if (!any_new) return members;
  if (regions.size() > ring::kRegionsMax) {
    return Fail(Code::kInvalidArgument,
                fmt::format("nothing was changed: a cluster has at most {} regions; use zones for "
                            "places that are close to each other",
                            ring::kRegionsMax));
  }
  // Or a new region could get the id of one that an older live layout still has.
  if (!settings_.DataMoves(*history_)) return members;
  return Fail(Code::kBusy,
              "nothing was changed: data is still moving, and regions can change only after that: "
              "'eddyctl cluster wait' waits for it");
}

Result<ring::Plan> OrderKeeper::PlanOnly(std::span<const LayoutChange> changes) const {
  auto members = NextMembers(changes);
  if (!members) return std::unexpected(members.error());
  return ring::PlanLayout({.members = *std::move(members),
                           .partition_bits = newest().partition_bits(),
                           .n = replicas_,
                           .previous = &newest(),
                           .successions = ring::SuccessionsOf(changes)});
}

Result<ring::Plan> OrderKeeper::PlanOf(std::span<const LayoutChange> changes) const {
  const auto orders = With(changes);
  if (!orders) return std::unexpected(orders.error());
  return PlanOnly(*orders);
}

Result<ring::Layout> OrderKeeper::PlanCancel() const {
  if (!IsMember()) return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  if (!settings_.DataMoves(*history_)) {
    return Fail(
        Code::kConflict,
        "nothing was changed: no change is in progress; 'eddyctl cluster clear' discards staged "
        "changes, and 'eddyctl cluster set-weight' keeps a node that is about to leave");
  }
  const ring::Layout* const earlier = history_->Find(newest().version() - 2);
  const auto cancels = [&](const LayoutNote& note) {
    return note.version == newest().version() &&
           std::ranges::count(note.changes, kCancellationEntry) > 0;
  };
  if (settings_.now().replicas_since() >= newest().version()) {
    return Fail(Code::kConflict,
                "nothing was changed: the change of n or regions is cancelled already; 'eddyctl "
                "cluster wait' waits for its end");
  }
  if (std::ranges::any_of(log_.notes(), cancels) ||
      (earlier != nullptr && ring::HaveSameReplicas(*earlier, newest()))) {
    return Fail(Code::kConflict,
                "nothing was changed: the change is cancelled already; 'eddyctl cluster wait' "
                "waits for its end");
  }
  return ring::ReversalOf(*history_->Find(newest().version() - 1), newest());
}

// --- New orders

Status OrderKeeper::Order(std::span<const LayoutChange> changes, const Orderer& orderer) {
  auto orders = With(changes);
  if (!orders) return std::unexpected(orders.error());
  if (auto members = NextMembers(*orders); !members) return std::unexpected(members.error());
  for (const LayoutChange& change : changes) {
    const bool is_new = std::ranges::find(changes_, change) == changes_.end();
    if (orderer.by.empty() || !is_new || notes_.size() >= kOrdersMax) continue;
    notes_.push_back({change, Describe(newest(), change), orderer});
  }
  if (changes_ != *orders) waiting_.Revoke();
  changes_ = *std::move(orders);
  for (const LayoutChange& change : changes) {
    const auto is_superseded = [&](const AcceptedOrder& each) {
      return each.change && Supersedes(change, *each.change) && !IsCarriedOut(each) &&
             std::ranges::count(changes, *each.change) == 0;
    };
    // No command reports what ends because this node removes itself after its handover.
    const bool is_own = change.kind == Kind::kRemove && change.id == self_;
    for (const OrderId& id : OpenOrders(is_superseded)) {
      End(id, orderer, "a later order replaces it: " + Describe(newest(), change),
          is_own ? OrderEnd::kFailed : OrderEnd::kWithdrawn);
    }
  }
  return {};
}

Status OrderKeeper::CheckRoomInBook(size_t bytes) const {
  if (book_.Encode().size() + bytes <= OrderBook::kBytesMax) return {};
  return Fail(Code::kBusy,
              "nothing was changed: too many changes are waiting; 'eddyctl status' says for what, "
              "and 'eddyctl cluster cancel' withdraws them");
}

void OrderKeeper::EnterInBook(AcceptedOrder order) {
  DismissFailures();
  order.taker = self_;
  order.layout = newest().version();
  const std::optional<LayoutChange> change = order.change;
  held_.emplace(book_.Add(std::move(order)), change);
  book_changed_ = true;
}

Status OrderKeeper::Accept(std::span<const LayoutChange> changes, const Orderer& orderer) {
  if (orderer.by.empty()) return Order(changes);
  const size_t bytes = ring::EncodeChanges(changes).size() + changes.size() * orderer.by.size();
  // The removal of a lost member may be what the others wait for.
  const bool is_urgent = changes.size() == 1 && changes.front().is_forced();
  if (Status ok = CheckRoomInBook(bytes); !ok && !is_urgent) return ok;
  if (Status ok = Order(changes, orderer); !ok) return ok;
  for (const LayoutChange& change : changes) {
    const auto is_same = [&](const auto& each) {
      return each.second.change == change && each.second.failure.empty();
    };
    // A repeated order moves to this node.
    if (const auto same = std::ranges::find_if(book_.orders(), is_same);
        same != book_.orders().end()) {
      held_.erase(same->first);
      book_.Close(same->first);
    }
    EnterInBook(
        {.orderer = orderer, .taker = {}, .text = Describe(newest(), change), .change = change});
  }
  return {};
}

Status OrderKeeper::Defer(SettingsOrder order, std::string text) {
  BucketOrder buckets{.order = std::move(order), .former = {}};
  size_t bytes = 0;
  for (const SettingsChange& change : buckets.order.changes) {
    const Settings::Value* const stored = settings_.now().Find(change.name);
    buckets.former.push_back(stored == nullptr ? "" : stored->text);
    bytes += change.name.size() + change.value.value_or("").size() + buckets.former.back().size();
  }
  if (Status ok = CheckRoomInBook(bytes); !ok) return ok;
  const Orderer orderer{.by = buckets.order.by, .at = buckets.order.at};
  EnterInBook({.orderer = orderer, .taker = {}, .text = std::move(text), .buckets = buckets});
  return {};
}

Status OrderKeeper::Cancel(const Orderer& orderer) {
  auto layout = PlanCancel();
  if (!layout) return std::unexpected(layout.error());
  const Digest digest = layout->digest();
  reversal_ = *std::move(layout);
  canceller_ = orderer;
  const auto is_same = [&](const AcceptedOrder& each) { return each.reversal == digest; };
  if (orderer.by.empty() || !OpenOrders(is_same).empty()) return {};
  EnterInBook({.orderer = orderer,
               .taker = {},
               .text = "the last change is cancelled",
               .reversal = digest});
  return {};
}

void OrderKeeper::OrderOwnUpdates(const ring::Member& self) {
  if (!IsMember()) return;
  const ring::Member& known = *newest().Find(self_);
  if (known.doors != self.doors) {
    changes_.push_back({.kind = Kind::kJoin, .id = self_, .member = self});
  }
  // A zone that the layout has already is only changed by an operator.
  if (known.zone.empty() && !self.zone.empty()) {
    changes_.push_back({.kind = Kind::kZone, .id = self_, .member = self});
  }
}

// --- Orders that end without a layout

void OrderKeeper::End(OrderId id, const Orderer& ender, std::string_view reason, OrderEnd end) {
  const std::string text = book_.orders().at(id).text;
  end == OrderEnd::kFailed ? book_.NoteFailure(id, std::string(reason)) : book_.Close(id);
  AddNote({.version = newest().version(),
           .at = ender.at,
           .by = ender.by,
           .changes = {fmt::format("{}{}{}", text, kOrderEnded, reason)}});
  book_changed_ = true;
  Release([&](OrderId each) { return each == id; });
}

void OrderKeeper::DismissFailures() {
  std::vector<OrderId> failed;
  for (const auto& [id, order] : book_.orders()) {
    if (!order.failure.empty()) failed.push_back(id);
  }
  for (const OrderId& id : failed) book_.Close(id);
  book_changed_ |= !failed.empty();
}

void OrderKeeper::Withdraw(const LayoutChange& change) {
  std::erase(changes_, change);
  waiting_.Revoke();
}

void OrderKeeper::WithdrawAll(const Orderer& orderer) {
  const auto waits = [this](const auto& each) { return !each.reversal && !IsCarriedOut(each); };
  for (const OrderId& id : OpenOrders(waits)) End(id, orderer, kWithdrawn, OrderEnd::kWithdrawn);
  DismissFailures();
  WithdrawUntil(WallTime::max());
  Announce(orderer, std::string(kWithdrawalEntry));
}

// The orders by which this node updates its own address and zone have no note, and stay. Those of
// the book end there.
void OrderKeeper::WithdrawUntil(WallTime until) {
  std::erase_if(notes_, [&](const OrderNote& each) {
    const auto is_it = [&](const auto& held) { return held.second == each.change; };
    return each.orderer.at <= until && !IsDone(newest(), each.change) &&
           std::ranges::none_of(held_, is_it) && std::erase(changes_, each.change) > 0;
  });
  settings_.WithdrawMoves(until);
  waiting_.Withdraw();
}

// A node that still wants to join asks again, and Tend reports an operator's order as failed.
void OrderKeeper::DropReadmissions(uint64_t version) {
  if (std::erase_if(changes_, [&](const auto& order) { return MayReadmit(order, version); }) > 0) {
    waiting_.Revoke();
  }
}

// --- Which member acts on an order

std::vector<OrderId> OrderKeeper::OpenOrders(
    const std::function<bool(const AcceptedOrder&)>& is_wanted) const {
  std::vector<OrderId> ids;
  for (const auto& [id, order] : book_.orders()) {
    if (order.failure.empty() && is_wanted(order)) ids.push_back(id);
  }
  return ids;
}

bool OrderKeeper::IsCarriedOut(const AcceptedOrder& order) const {
  if (newest().version() < order.layout) return false;
  if (order.change) return HasBegun(newest(), *order.change);
  if (order.buckets) return settings_.now().HasMade(order.buckets->order.id);
  // Layouts are dropped once they are unused, so a missing one says nothing against it.
  const ring::Layout* const next = history_->Find(order.layout + 1);
  return newest().version() > order.layout && (next == nullptr || next->digest() == order.reversal);
}

void OrderKeeper::Adopt(OrderId id, const AcceptedOrder& order) {
  held_.emplace(id, order.change);
  if (!order.change || std::ranges::count(changes_, *order.change) > 0) return;
  changes_.push_back(*order.change);
  notes_.push_back({*order.change, order.text, order.orderer});
  waiting_.Revoke();
}

void OrderKeeper::Release(const std::function<bool(OrderId)>& is_released) {
  std::erase_if(held_, [&](const auto& each) {
    if (!is_released(each.first)) return false;
    if (each.second && std::erase(changes_, *each.second) > 0) waiting_.Revoke();
    return true;
  });
}

void OrderKeeper::ReleaseEnded() {
  Release([this](OrderId id) {
    const auto found = book_.orders().find(id);
    return found == book_.orders().end() || !found->second.failure.empty();
  });
}

void OrderKeeper::ReviewReversals(WallTime now) {
  for (const OrderId& id : OpenOrders([](const auto& each) { return each.reversal.has_value(); })) {
    const AcceptedOrder order = book_.orders().at(id);
    if (!held_.contains(id) || reversal() != nullptr) continue;
    const auto layout = PlanCancel();
    if (layout && layout->digest() == order.reversal) {
      reversal_ = *layout;
      canceller_ = order.orderer;
    } else {
      End(id, {.by = order.orderer.by, .at = now},
          "the change has ended, or another one has followed it", OrderEnd::kFailed);
    }
  }
}

void OrderKeeper::Tend(Now now, const std::set<NodeId>& connected,
                       const std::function<bool(NodeId)>& is_present) {
  if (!IsMember()) return;
  std::set<NodeId> voters = {self_};
  for (const ring::Member& member : newest().members()) {
    if (connected.contains(member.id)) voters.insert(member.id);
  }
  if (!majority_since_ || !newest().IsMajority(voters)) majority_since_ = now.monotonic;
  if (book_.orders().empty()) return;

  for (const OrderId& id : OpenOrders([this](const auto& each) { return IsCarriedOut(each); })) {
    book_.Close(id);
    book_changed_ = true;
  }
  ReleaseEnded();
  // One member acts on an order: its taker, or else the first of those that are present.
  const auto acts_on = [&](const AcceptedOrder& order) {
    if (order.taker == self_) return true;
    const auto is_there = [&](NodeId id) { return voters.contains(id) || is_present(id); };
    if (newest().Find(order.taker) != nullptr && is_there(order.taker)) return false;
    return std::ranges::find_if(newest().members(), is_there, &ring::Member::id)->id == self_;
  };
  Release([&](OrderId id) { return !acts_on(book_.orders().at(id)); });
  for (const OrderId& id : OpenOrders(acts_on)) {
    const AcceptedOrder& order = book_.orders().at(id);
    if (!order.change || !MayReadmit(*order.change, order.layout)) continue;
    End(id, {.by = order.orderer.by, .at = now.wall},
        order.change->member.name + " may have joined and left since", OrderEnd::kFailed);
  }
  if (now.monotonic >= *majority_since_ + kMajorityBeforeAdoption) {
    for (const OrderId& id : OpenOrders(acts_on)) {
      const AcceptedOrder& order = book_.orders().at(id);
      const bool fits = changes_.size() < kOrdersMax && newest().version() >= order.layout;
      if (fits) Adopt(id, order);
    }
  }
  ReviewReversals(now.wall);
}

std::vector<std::pair<OrderId, BucketOrder>> OrderKeeper::HeldBucketOrders() const {
  std::vector<std::pair<OrderId, BucketOrder>> orders;
  for (const auto& [id, change] : held_) {
    const AcceptedOrder& order = book_.orders().at(id);
    if (order.buckets && !IsCarriedOut(order)) orders.emplace_back(id, *order.buckets);
  }
  return orders;
}

// --- New layouts

void OrderKeeper::Review(WallTime now) {
  if (changes_.empty() && notes_.empty()) return;
  std::vector<LayoutChange> possible;
  for (const LayoutChange& order : std::exchange(changes_, {})) {
    if (HasBegun(newest(), order)) continue;
    possible.push_back(order);
    const auto members = MembersAfter(newest(), possible);
    if (members) continue;
    possible.pop_back();
    for (const OrderId& id : OpenOrders([&](const auto& each) { return each.change == order; })) {
      End(id, {.by = book_.orders().at(id).orderer.by, .at = now},
          "it is no longer possible: " + members.error().text, OrderEnd::kFailed);
    }
  }
  changes_ = std::move(possible);
  ReviewNotes();
}

void OrderKeeper::ReviewNotes() {
  for (size_t next = 0; next < notes_.size();) {
    // The changes of one admin command share an entry in the history.
    const Orderer orderer = notes_[next].orderer;
    LayoutNote note{.version = newest().version(),
                    .at = std::max(orderer.at, waiting_.permitted_at()),
                    .by = orderer.by};
    bool waits = false;
    for (const OrderNote& each : notes_) {
      if (each.orderer != orderer) continue;
      if (HasBegun(newest(), each.change)) note.changes.push_back(each.text);
      waits |= std::ranges::find(changes_, each.change) != changes_.end();
    }
    if (waits) {
      ++next;
      continue;
    }
    std::erase_if(notes_, [&](const OrderNote& each) { return each.orderer == orderer; });
    if (!note.changes.empty()) AddNote(std::move(note));
  }
}

void OrderKeeper::NoteChosen(WallTime now) {
  if (reversal_ && *reversal_ == newest() && !canceller_.by.empty()) {
    LayoutNote note{.version = reversal_->version(), .at = canceller_.at, .by = canceller_.by};
    note.changes.emplace_back(kCancellationEntry);
    AddNote(std::move(note));
  }
  Review(now);
}

void OrderKeeper::NoteForced(LayoutNote note) {
  const Orderer orderer{.by = note.by, .at = note.at};
  if (!orderer.by.empty()) AddNote(std::move(note));
  // What waited was meant for the cluster as it was.
  const auto is_left = [&](const AcceptedOrder& each) {
    return each.change && !IsCarriedOut(each);
  };
  for (const OrderId& id : OpenOrders(is_left)) {
    End(id, orderer, "members were removed without a vote", OrderEnd::kFailed);
  }
  changes_.clear();
  waiting_.Revoke();
  ReviewNotes();
}

// --- The log and the book, for the peers and the disk

void OrderKeeper::AddNote(LayoutNote note) {
  log_.Add(std::move(note));
  Encode();
}

void OrderKeeper::Announce(const Orderer& orderer, std::string change) {
  LayoutNote note{.version = newest().version(), .at = orderer.at, .by = orderer.by};
  note.changes.push_back(std::move(change));
  AddNote(std::move(note));
  has_news_ = true;
}

bool OrderKeeper::Join(const std::string& encoded) {
  if (encoded == encoded_) return true;
  const auto theirs = LogAndOrders::Decode(encoded);
  if (!theirs) return false;
  const bool had_waiting = !waiting_.text().empty();
  const OrderBook before = book_;
  JoinBook(*theirs);
  if (log_.Join(theirs->log) || book_ != before) Encode();
  has_news_ |= had_waiting && waiting_.text().empty();
  return true;
}

void OrderKeeper::JoinBook(const LogAndOrders& theirs) {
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
  ReleaseEnded();
  const auto waits = [this](const auto& each) { return !each.reversal && !IsCarriedOut(each); };
  for (const OrderId& id : OpenOrders(waits)) {
    if (withdrawn.contains(id)) End(id, withdrawn.at(id), kWithdrawn, OrderEnd::kWithdrawn);
  }
}

void OrderKeeper::Encode() {
  encoded_ = LogAndOrders{log_, book_}.Encode();
  ++revisions_.newest;
}

bool OrderKeeper::TakeNews() {
  if (book_changed_) Encode();
  const bool has_news = has_news_ || book_changed_;
  has_news_ = book_changed_ = false;
  return has_news;
}

std::optional<std::string> OrderKeeper::NextRow() {
  if (revisions_.stored == revisions_.newest || writing_) return std::nullopt;
  writing_ = revisions_.newest;
  return encoded_;
}

void OrderKeeper::RowWritten(bool done) {
  if (done && writing_) revisions_.stored = *writing_;
  writing_.reset();
}

}  // namespace eddy::cluster
