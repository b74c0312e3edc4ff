// How the accepted orders of operators (node/cluster/order_book.h) are kept, carried out and ended.
#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "node/cluster/membership.h"

namespace eddy::cluster {

namespace {

// A node that has just started or reconnected takes running members for lost.
constexpr std::chrono::seconds kMajorityBeforeAdoption{3};

}  // namespace

Status Membership::CheckRoomInBook(size_t bytes) const {
  if (book_.Encode().size() + bytes <= OrderBook::kBytesMax) return {};
  return Fail(Code::kBusy,
              "nothing was changed: too many changes are waiting; 'eddyctl status' says for what, "
              "and 'eddyctl cluster cancel' withdraws them");
}

void Membership::EnterInBook(AcceptedOrder order) {
  DismissFailures();
  order.taker = self_.id;
  order.layout = history_->newest().version();
  const std::optional<ring::LayoutChange> change = order.change;
  held_.emplace(book_.Add(std::move(order)), change);
  book_changed_ = true;
}

Status Membership::Accept(Context& context, std::span<const ring::LayoutChange> changes,
                          const Orderer& orderer) {
  if (orderer.by.empty()) return Order(changes);
  const size_t bytes = ring::EncodeChanges(changes).size() + changes.size() * orderer.by.size();
  // The removal of a lost member may be what the others wait for.
  const bool is_urgent = changes.size() == 1 && changes.front().is_forced();
  if (Status ok = CheckRoomInBook(bytes); !ok && !is_urgent) return ok;
  if (Status ok = Order(changes, orderer); !ok) return ok;
  for (const ring::LayoutChange& change : changes) {
    const auto is_same = [&](const auto& each) {
      return each.second.change == change && each.second.failure.empty();
    };
    // A repeated order moves to this node.
    if (const auto same = std::ranges::find_if(book_.orders(), is_same);
        same != book_.orders().end()) {
      held_.erase(same->first);
      book_.Close(same->first);
    }
    EnterInBook({.orderer = orderer,
                 .taker = {},
                 .text = Describe(history_->newest(), change),
                 .change = change});
  }
  PublishBook(context);
  return {};
}

Status Membership::Defer(Context& context, SettingsOrder order, std::string text) {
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
  PublishBook(context);
  return {};
}

void Membership::EndOrder(OrderId id, const Orderer& ender, std::string_view reason, End end) {
  const std::string text = book_.orders().at(id).text;
  end == End::kFailed ? book_.NoteFailure(id, std::string(reason)) : book_.Close(id);
  AddNote({.version = history_->newest().version(),
           .at = ender.at,
           .by = ender.by,
           .changes = {fmt::format("{}{}{}", text, kOrderEnded, reason)}});
  book_changed_ = true;
  ReleaseOrders([&](OrderId each) { return each == id; });
}

std::vector<OrderId> Membership::OpenOrders(
    const std::function<bool(const AcceptedOrder&)>& is_wanted) const {
  std::vector<OrderId> ids;
  for (const auto& [id, order] : book_.orders()) {
    if (order.failure.empty() && is_wanted(order)) ids.push_back(id);
  }
  return ids;
}

void Membership::DismissFailures() {
  std::vector<OrderId> failed;
  for (const auto& [id, order] : book_.orders()) {
    if (!order.failure.empty()) failed.push_back(id);
  }
  for (const OrderId& id : failed) book_.Close(id);
  book_changed_ |= !failed.empty();
}

void Membership::ReleaseOrders(const std::function<bool(OrderId)>& is_released) {
  std::erase_if(held_, [&](const auto& each) {
    if (!is_released(each.first)) return false;
    if (each.second && std::erase(orders_, *each.second) > 0) waiting_.Revoke();
    return true;
  });
}

void Membership::ReleaseEndedOrders() {
  ReleaseOrders([this](OrderId id) {
    const auto found = book_.orders().find(id);
    return found == book_.orders().end() || !found->second.failure.empty();
  });
}

bool Membership::IsCarriedOut(const AcceptedOrder& order) const {
  const ring::Layout& newest = history_->newest();
  if (newest.version() < order.layout) return false;
  if (order.change) return HasBegun(newest, *order.change);
  if (order.buckets) return settings_.now().HasMade(order.buckets->order.id);
  // The cancelled layouts are dropped at once, so a missing one says nothing against it.
  const ring::Layout* const next = history_->Find(order.layout + 1);
  return newest.version() > order.layout && (next == nullptr || next->digest() == order.reversal);
}

void Membership::Adopt(OrderId id, const AcceptedOrder& order) {
  held_.emplace(id, order.change);
  if (!order.change || std::ranges::count(orders_, *order.change) > 0) return;
  orders_.push_back(*order.change);
  order_notes_.push_back({*order.change, order.text, order.orderer});
  waiting_.Revoke();
}

// A node that still wants to join asks again, and TendOrders reports an operator's order as failed.
void Membership::DropReadmissions(uint64_t version) {
  std::erase_if(askers_,
                [&](const auto& each) { return former_.MayHaveLeftAfter(each.first, version); });
  if (std::erase_if(orders_, [&](const auto& order) { return MayReadmit(order, version); }) > 0) {
    waiting_.Revoke();
  }
}

void Membership::ReviewReversals(WallTime now) {
  for (const OrderId& id : OpenOrders([](const auto& each) { return each.reversal.has_value(); })) {
    const AcceptedOrder order = book_.orders().at(id);
    if (!held_.contains(id) || IsCancelling()) continue;
    const auto reversal = PlanCancel();
    if (reversal && reversal->digest() == order.reversal) {
      reversal_ = *reversal;
      canceller_ = order.orderer;
    } else {
      EndOrder(id, {.by = order.orderer.by, .at = now},
               "the change has ended, or another one has followed it", End::kFailed);
    }
  }
}

void Membership::TendOrders(Context& context, const std::function<bool(NodeId)>& is_present) {
  if (!IsMember()) return;
  const ring::Layout& newest = history_->newest();
  std::set<NodeId> voters = {self_.id};
  for (const ring::Member& member : newest.members()) {
    if (context.connected.contains(member.id)) voters.insert(member.id);
  }
  const MonotonicTime now = context.now.monotonic;
  if (!majority_since_ || !newest.IsMajority(voters)) majority_since_ = now;
  if (book_.orders().empty()) return PublishBook(context);

  for (const OrderId& id : OpenOrders([this](const auto& each) { return IsCarriedOut(each); })) {
    book_.Close(id);
    book_changed_ = true;
  }
  ReleaseEndedOrders();
  // One member acts on an order: its taker, or else the first of those that are present.
  const auto acts_on = [&](const AcceptedOrder& order) {
    if (order.taker == self_.id) return true;
    const auto is_there = [&](NodeId id) { return voters.contains(id) || is_present(id); };
    if (newest.Find(order.taker) != nullptr && is_there(order.taker)) return false;
    return std::ranges::find_if(newest.members(), is_there, &ring::Member::id)->id == self_.id;
  };
  ReleaseOrders([&](OrderId id) { return !acts_on(book_.orders().at(id)); });
  for (const OrderId& id : OpenOrders(acts_on)) {
    const AcceptedOrder& order = book_.orders().at(id);
    if (!order.change || !MayReadmit(*order.change, order.layout)) continue;
    EndOrder(id, {.by = order.orderer.by, .at = context.now.wall},
             order.change->member.name + " may have joined and left since", End::kFailed);
  }
  if (now >= *majority_since_ + kMajorityBeforeAdoption) {
    for (const OrderId& id : OpenOrders(acts_on)) {
      const AcceptedOrder& order = book_.orders().at(id);
      const bool fits = orders_.size() < kOrdersMax && newest.version() >= order.layout;
      if (fits) Adopt(id, order);
    }
  }
  ReviewReversals(context.now.wall);
  PublishBook(context);
}

std::vector<std::pair<OrderId, BucketOrder>> Membership::HeldBucketOrders() const {
  std::vector<std::pair<OrderId, BucketOrder>> orders;
  for (const auto& [id, change] : held_) {
    const AcceptedOrder& order = book_.orders().at(id);
    if (order.buckets && !IsCarriedOut(order)) orders.emplace_back(id, *order.buckets);
  }
  return orders;
}

void Membership::EncodeLog() {
  log_told_ = LogAndOrders{log_, book_}.Encode();
  ++log_revisions_.newest;
}

void Membership::PublishBook(Context& context) {
  if (!std::exchange(book_changed_, false)) return;
  EncodeLog();
  TellAll(context);
}

}  // namespace eddy::cluster
