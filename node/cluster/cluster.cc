#include "node/cluster/cluster.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "wire/releases.h"

namespace eddy::cluster {

Cluster::Cluster(Options options, ring::Member self, const storage::Identity& identity,
                 Random random)
    : members_max_(options.swim.members_max),
      membership_(options, self, identity, random.Fork()),
      gossiper_(options, self, identity.agreed_time, random.Fork()),
      format_(identity.common_format, options.newest_format),
      owes_hold_(options.hold_upgrade),
      is_newcomer_(!membership_.IsMember()) {
  Publish();
}

// --- What comes in

bool Cluster::IsStranger(NodeId peer) const {
  return !membership_.IsMember() || membership_.history()->newest().Find(peer) == nullptr;
}

void Cluster::Receive(Now now, NodeId from, wire::PeerMessage message) {
  if (from == id()) return counters_.Add(Count::kRefusedMalformed);
  Context context = ContextAt(now);
  std::visit(
      [&]<class Body>(const Body& body) {
        // Whoever is no member, or does not know that we are one, may speak of that and no more.
        constexpr bool kIsVote =
            std::is_same_v<Body, wire::LayoutBallot> || std::is_same_v<Body, wire::LayoutVote>;
        if constexpr (std::is_same_v<Body, wire::GossipPacket> ||
                      std::is_same_v<Body, wire::GossipState>) {
          gossiper_.Receive(context, from, body);
          gossiper_.CompareClocks(now, layouts());
        } else if constexpr (kIsVote) {
          if (IsStranger(from)) return counters_.Add(Count::kRefusedStranger);
          membership_.Receive(context, from, body);
        } else if constexpr (std::is_same_v<Body, wire::LayoutNews>) {
          const bool was_member = membership_.IsMember();
          membership_.Receive(context, from, body);
          format_.Note(from, {.reads = body.disk_format, .holds_upgrade = body.holds_upgrade});
          const bool admits = !was_member && membership_.IsMember();
          if (admits || !IsStranger(from)) format_.Adopt(body.common_format);
          UpdateFormat();
        } else if constexpr (kIsOfCluster<Body>) {
          membership_.Receive(context, from, body);
        } else {
          counters_.Add(Count::kRefusedMalformed);
        }
      },
      message);
  WriteRows();
  Publish();
}

void Cluster::ReceivePacket(Now now, const gossip::Address& from, std::string_view packet) {
  Context context = ContextAt(now);
  gossiper_.Receive(context, from, packet);
  Publish();
}

void Cluster::Complete(Now now, const storage::StoreResult& result) {
  if (result.id == kClockVerb) return;  // a later one follows anyway
  Context context = ContextAt(now);
  const bool written = result.record.has_value();
  const bool refused = !written && result.record.error().code == Code::kBusy;
  if (!written && !refused) counters_.Add(Count::kStoreErrors);
  if (result.id == kFormatVerb) return format_.RowWritten(written);
  const auto row = result.id == kLayoutsVerb ? Membership::Row::kLayouts
                   : result.id == kVotesVerb ? Membership::Row::kVotes
                   : result.id == kLogVerb   ? Membership::Row::kLog
                                             : Membership::Row::kSettings;
  membership_.RowWritten(context, row, written);
  // A store that refuses would refuse again at once: the next tick tries it.
  if (written) WriteRows();
  Publish();
}

void Cluster::PeerUp(Now now, NodeId peer) {
  connected_.insert(peer);
  Context context = ContextAt(now);
  gossiper_.PeerUp(context, peer);
  membership_.PeerUp(context, peer);
}

void Cluster::PeerDown(NodeId peer) {
  connected_.erase(peer);
  format_.Forget(peer);
  gossiper_.PeerDown(peer);
}

void Cluster::Tick(Now now) {
  Context context = ContextAt(now);
  gossiper_.Tick(context);
  gossiper_.CompareClocks(now, layouts());
  StoreAgreedTime(now);
  GoWhenEmptied(now);
  membership_.orders().Tend(now, connected_, [this](NodeId member) {
    const gossip::MemberState* const known = swim() == nullptr ? nullptr : swim()->Find(member);
    return known != nullptr && known->IsHere();
  });
  membership_.Tick(context);
  KeepHold(now);
  SpreadOrders(now);
  Publish();
}

void Cluster::BeginStop(Now now) {
  Context context = ContextAt(now);
  gossiper_.SayGoodbye(context);
}

void Cluster::Follow(const Report& report) {
  if (report == report_) return;
  report_ = report;
  membership_.Offer(report.decision, report.steps);
}

void Cluster::GoWhenEmptied(Now now) {
  if ((report_.emptied_by == 0 && !has_asked_to_go_ && !is_kept_) || !membership_.IsMember())
    return;
  const ring::Layout& newest = layouts()->newest();
  is_kept_ = is_kept_ && newest.Find(id())->leaving;
  const ring::LayoutChange go{.kind = ring::LayoutChange::Kind::kRemove, .id = id()};
  // Its leave was cancelled at the last moment, so it holds data again.
  if (!newest.Find(id())->leaving && std::exchange(has_asked_to_go_, false)) {
    membership_.orders().Withdraw(go);
  }
  const bool may_go = newest.version() == report_.emptied_by && newest.Find(id())->leaving;
  // A new weight keeps this node, and had to wait for the end of the handover.
  const auto keeps_it = [this](const auto& each) {
    const std::optional<ring::LayoutChange>& change = each.second.change;
    return change && change->kind == ring::LayoutChange::Kind::kWeight && change->id == id() &&
           each.second.failure.empty();
  };
  if (!may_go) return;
  is_kept_ = std::ranges::any_of(book().orders(), keeps_it);
  if (is_kept_) return;
  has_asked_to_go_ = true;
  const Orderer itself{
      .by = fmt::format("{} itself, after handing over its data", membership_.self().name),
      .at = now.wall};
  is_kept_ = !membership_.orders().Order({&go, 1}, itself);  // then again with the next tick
}

// --- What people order

Status Cluster::Found(Now now) {
  Context context = ContextAt(now);
  const Status founded = membership_.FoundNow(context);
  WriteRows();
  Publish();
  return founded;
}

Status Cluster::Force(Now now, std::span<const ring::LayoutChange> changes,
                      const Orderer& orderer) {
  Context context = ContextAt(now);
  const Status forced = membership_.Force(context, changes, orderer);
  WriteRows();
  Publish();
  return forced;
}

void Cluster::Permit(Now now, const Permission& permission) {
  Context context = ContextAt(now);
  membership_.orders().Permit(now.wall, permission);
  membership_.TellOfOrders(context);
}

void Cluster::WithdrawAll(Now now, const Orderer& orderer) {
  membership_.orders().WithdrawAll(orderer);
  SpreadOrders(now);
}

Status Cluster::Order(std::span<const ring::LayoutChange> changes, const Orderer& orderer) {
  const Status accepted = membership_.orders().Accept(changes, orderer);
  SpreadOrders({.monotonic = {}, .wall = orderer.at});
  return accepted;
}

Status Cluster::Cancel(const Orderer& orderer) {
  const Status accepted = membership_.orders().Cancel(orderer);
  SpreadOrders({.monotonic = {}, .wall = orderer.at});
  return accepted;
}

Status Cluster::Defer(Now now, SettingsOrder order, std::string text) {
  const Status accepted = membership_.orders().Defer(std::move(order), std::move(text));
  SpreadOrders(now);
  return accepted;
}

void Cluster::EndOrder(OrderId id, const Orderer& ender, std::string_view reason, OrderEnd end) {
  membership_.orders().End(id, ender, reason, end);
  SpreadOrders({.monotonic = {}, .wall = ender.at});
}

Status Cluster::Stage(Now now, std::span<const ring::LayoutChange> changes) {
  Context context = ContextAt(now);
  return membership_.Stage(context, changes);
}

Status Cluster::Commit(Now now, Digest plan, const Orderer& orderer) {
  Context context = ContextAt(now);
  const Status accepted = membership_.Commit(context, plan, orderer);
  WriteRows();
  return accepted;
}

Status Cluster::ClearStage(Now now) {
  if (!membership_.IsMember()) {
    return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  }
  Context context = ContextAt(now);
  membership_.ClearStage(context);
  return {};
}

// --- Upgrades

void Cluster::NoteAdmission() {
  if (!is_newcomer_ || !membership_.IsMember()) return;
  is_newcomer_ = false;
  // A cluster that is being bootstrapped has no release to return to.
  if (layouts()->newest().version() == 1) owes_hold_ = false;
}

void Cluster::UpdateFormat() {
  NoteAdmission();
  if (format_.is_newest() || !membership_.IsMember()) return;
  if (!IsUpgradeHeld() && !format_.IsHeldByPeer() && MayFinishUpgrade()) format_.Raise();
}

const LayoutNote* Cluster::FindHold() const {
  return log().Find(wire::UpgradeHoldEntry(common_format()));
}

void Cluster::KeepHold(Now now) {
  NoteAdmission();
  if (!IsUpgradeHeld() || !membership_.IsMember()) return;
  owes_hold_ = false;
  const LayoutNote* const hold = FindHold();
  if (hold != nullptr && !log().IsAging(*hold)) return;
  const Orderer orderer{
      .by = hold != nullptr ? hold->by : "hold_upgrade of " + membership_.self().name,
      .at = hold != nullptr ? hold->at : now.wall};
  membership_.orders().Announce(orderer, wire::UpgradeHoldEntry(common_format()));
}

Status Cluster::HoldUpgrade(Now now, const Orderer& orderer) {
  if (format_.is_newest()) {
    return Fail(Code::kConflict,
                fmt::format("there is no upgrade to hold: the cluster already uses format {}. To "
                            "return to the previous release, restore a backup of that release "
                            "into a new cluster",
                            common_format()));
  }
  if (IsUpgradeHeld()) return {};
  membership_.orders().Announce(orderer, wire::UpgradeHoldEntry(common_format()));
  SpreadOrders(now);
  return {};
}

Status Cluster::MayFinishUpgrade() const {
  return format_.is_newest() ? Status() : format_.MayRaise(layouts()->newest(), id());
}

Status Cluster::FinishUpgrade(Now now, const Orderer& orderer) {
  if (Status ok = MayFinishUpgrade(); !ok || format_.is_newest()) return ok;
  format_.Raise();
  membership_.orders().Announce(
      orderer, fmt::format("the upgrade to format {} is finished", common_format()));
  SpreadOrders(now);
  Publish();
  return {};
}

// --- What goes out

void Cluster::SpreadOrders(Now now) {
  Context context = ContextAt(now);
  membership_.TellOfOrders(context);
  WriteRows();
}

void Cluster::WriteRows() {
  const auto write = [this](uint64_t id, std::string key, std::string row) {
    effects_.verbs.push_back(storage::StoreVerb{
        .id = id, .key = std::move(key), .action = storage::PutMetaVerb{.value = std::move(row)}});
  };
  // First, so that a new member does not store its layout without it.
  if (auto row = membership_.IsMember() ? format_.NextRow() : std::nullopt) {
    storage::PutMetaVerb put{.value = storage::CommonFormatRowValue(*std::move(row))};
    put.directory_format = common_format();
    effects_.verbs.push_back(storage::StoreVerb{
        .id = kFormatVerb, .key = storage::CommonFormatRowKey(), .action = std::move(put)});
  }
  if (auto settings = membership_.NextRow(Membership::Row::kSettings)) {
    write(kSettingsVerb, storage::SettingsRowKey(),
          storage::SettingsRowValue(*std::move(settings)));
  }
  if (auto layouts = membership_.NextRow(Membership::Row::kLayouts)) {
    write(kLayoutsVerb, storage::LayoutsRowKey(), storage::LayoutsRowValue(*std::move(layouts)));
  }
  if (auto log = membership_.NextRow(Membership::Row::kLog)) {
    write(kLogVerb, storage::LayoutLogRowKey(), storage::LayoutLogRowValue(*std::move(log)));
  }
  if (auto votes = membership_.NextRow(Membership::Row::kVotes)) {
    write(kVotesVerb, storage::VotesRowKey(), storage::VotesRowValue(*std::move(votes)));
  }
}

void Cluster::StoreAgreedTime(Now now) {
  constexpr uint32_t kFormatOfAgreedTime = 21;
  // A single node has no other clock to use.
  if (common_format() < kFormatOfAgreedTime || connected_.empty()) return;
  if (const std::optional<WallTime> time = gossiper_.clock().TakeTimeToStore(now)) {
    effects_.verbs.push_back(
        storage::StoreVerb{.id = kClockVerb,
                           .key = storage::AgreedTimeRowKey(),
                           .action = storage::PutMetaVerb{storage::AgreedTimeRowValue(*time)}});
  }
}

void Cluster::Publish() {
  if (layouts_published_ != layout_changes() || views_ == 0) UpdateFormat();
  const std::string_view awaits = membership_.IsMember() ? "" : membership_.Awaits();
  // Only moves depend on these, so that other changes of the settings need no view.
  std::pair<ring::Epoch, uint64_t> moves;
  if (layouts() != nullptr) {
    moves = {membership_.stored_epoch(),
             layouts()->live().size() > 1 ? membership_.next_decision() : 0};
  }
  if (moves_published_ == moves && layouts_published_ == layout_changes() &&
      gossip_published_ == gossiper_.changes() && awaits_published_ == awaits &&
      format_published_ == format_.value() && doubt_published_ == clock().is_uncertain() &&
      slowest_published_ == clock().slowest() && kept_published_ == is_kept_) {
    return;
  }
  moves_published_ = moves;
  layouts_published_ = layout_changes();
  gossip_published_ = gossiper_.changes();
  awaits_published_ = awaits;
  format_published_ = format_.value();
  doubt_published_ = clock().is_uncertain();
  slowest_published_ = clock().slowest();
  kept_published_ = is_kept_;
  ++views_;
}

View Cluster::View() const {
  cluster::View view{.layouts = {}, .member = membership_.IsMember(), .awaits = awaits_published_};
  if (layouts() != nullptr) view.layouts = *layouts();
  std::tie(view.stored_epoch, view.next_decision) = moves_published_;
  view.common_format = format_.value();
  view.doubts_time = clock().is_uncertain();
  view.slowest_offset = clock().slowest();
  view.is_kept = is_kept_;
  if (swim() == nullptr) return view;
  for (const gossip::MemberState& known : swim()->Members()) {
    if (known.liveness != gossip::Liveness::kAlive && known.id != id()) {
      view.doubted.emplace(known.id, known.liveness);
    }
  }
  return view;
}

void Cluster::TakeEffects(Effects* effects) {
  effects->clear();
  if (!effects_.empty()) std::swap(*effects, effects_);
}

std::array<TableSize, Cluster::kTables> Cluster::Tables() const {
  return {{
      {"orders", orders().size(), OrderKeeper::kOrdersMax},
      {"staged", membership_.stage().size(), Membership::kStagedMax},
      {"settings-orders", membership_.settings().orders(), SettingsBook::kOrdersMax},
      {"gossip-broadcasts", swim() == nullptr ? 0 : swim()->broadcasts_queued(), members_max_ + 1},
  }};
}

std::vector<wire::Counter> Cluster::Counters() const {
  std::vector<wire::Counter> counters;
  counters.reserve(kCountNames.size() + gossip::kCountNames.size());
  for (size_t i = 0; i < kCountNames.size(); ++i) {
    counters.push_back({std::string(kCountNames[i]), counters_.values()[i]});
  }
  if (swim() == nullptr) return counters;
  for (size_t i = 0; i < gossip::kCountNames.size(); ++i) {
    counters.push_back(
        {fmt::format("gossip_{}", gossip::kCountNames[i]), swim()->counters().values()[i]});
  }
  return counters;
}

}  // namespace eddy::cluster
