// What a process has once, however many nodes serve its partitions: it decides with the others who
// is a member and what the layouts are, finds out who of them is well, and publishes both as a view
// (node/cluster/view.h). A pure value machine, like node::Node: time, messages and results of store
// verbs come in; effects go out, and are performed as node/node.h says.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/table_size.h"
#include "base/time.h"
#include "node/cluster/common_format.h"
#include "node/cluster/context.h"
#include "node/cluster/gossiper.h"
#include "node/cluster/membership.h"
#include "node/cluster/messages.h"
#include "node/cluster/options.h"
#include "node/cluster/view.h"
#include "storage/identity.h"
#include "storage/verb.h"
#include "wire/hello.h"

namespace eddy::cluster {

class Cluster {
 public:
  // `self`: this process as a member, its id that of `identity`. Requires that the layouts and
  // votes of `identity` can be decoded, or are empty.
  Cluster(Options options, ring::Member self, const storage::Identity& identity, Random random);

  // Requires IsOfCluster(message). Anything malformed is counted and dropped.
  void Receive(Now now, NodeId from, wire::PeerMessage message);
  // A datagram from any address; likewise.
  void ReceivePacket(Now now, const gossip::Address& from, std::string_view packet);
  // Whether a store verb of this id is one of the cluster's; and its result.
  static constexpr bool IsMine(uint64_t verb) { return verb >= kLayoutsVerb && verb <= kClockVerb; }
  void Complete(Now now, const storage::StoreResult& result);
  // What the transport knows: whether messages to `peer` have a way now.
  void PeerUp(Now now, NodeId peer);
  void PeerDown(NodeId peer);
  // As gossip::Swim::Excuse.
  void Excuse(MonotonicTime now, NodeId peer) { gossiper_.Excuse(now, peer); }
  void Tick(Now now);
  // Tells the others that this process goes by its own will.
  void BeginStop(Now now);
  // Moves the effects out; `*effects` is cleared first, and its capacity reused.
  void TakeEffects(Effects* effects);

  // What nodes go by now; and a number that changes whenever it does.
  cluster::View View() const;
  uint32_t common_format() const { return format_.value(); }
  uint64_t views() const { return views_; }
  // How far this process's nodes have come: the least of what they report.
  void Follow(const Report& report);

  NodeId id() const { return membership_.self().id; }
  // Null: this process is, and was, a member of no cluster. For people; nodes go by the view.
  const ring::LayoutHistory* layouts() const { return membership_.history(); }
  bool has_regions() const { return layouts() != nullptr && layouts()->has_regions(); }
  // Changes whenever layouts() does.
  uint64_t layout_changes() const { return membership_.changes(); }
  // This process is to be made anew, with this number; see node/cluster/membership.h, also for all
  // that follows.
  std::optional<unsigned> other_partition_bits() const {
    return membership_.other_partition_bits();
  }
  // Founds a cluster though seeds are missing; see Membership::FoundNow.
  Status Found(Now now);
  // Orders changes of the cluster; see node/cluster/order_keeper.h.
  Status Order(std::span<const ring::LayoutChange> changes, const Orderer& orderer = {});
  const std::vector<ring::LayoutChange>& orders() const { return membership_.orders().changes(); }
  Result<ring::Layout> PlanCancel() const { return membership_.orders().PlanCancel(); }
  Status Cancel(const Orderer& orderer = {});
  bool IsCancelling() const { return membership_.orders().reversal() != nullptr; }
  // Changes that wait (node/cluster/waiting_changes.h). All of these require a member.
  const WaitingChanges& waiting() const { return membership_.orders().waiting(); }
  void Permit(Now now, const Permission& permission);
  Status Defer(Now now, SettingsOrder order, std::string text);
  const OrderBook& book() const { return membership_.orders().book(); }
  LogRevisions log_revisions() const { return membership_.orders().revisions(); }
  std::vector<std::pair<OrderId, BucketOrder>> HeldBucketOrders() const {
    return membership_.orders().HeldBucketOrders();
  }
  void EndOrder(OrderId id, const Orderer& ender, std::string_view reason, OrderEnd end);
  void WithdrawAll(Now now, const Orderer& orderer);
  // Whether a vote has gone too far to be withdrawn, and is not decided yet.
  bool IsUndecided() const { return membership_.IsUndecided(); }
  // This node has handed over all its data, and has ordered its own removal.
  bool has_asked_to_go() const { return has_asked_to_go_; }
  Result<ring::Plan> PlanOnly(std::span<const ring::LayoutChange> changes) const {
    return membership_.orders().PlanOnly(changes);
  }
  // Without a vote; see Membership::Force for what that may break.
  Status Force(Now now, std::span<const ring::LayoutChange> changes, const Orderer& orderer = {});
  // What would come of these changes, with those that wait already; nothing is ordered.
  Result<ring::Plan> PlanOf(std::span<const ring::LayoutChange> changes) const {
    return membership_.orders().PlanOf(changes);
  }
  // Changes that are staged, with these; staging them, ordering all that is staged as one layout,
  // and dropping it.
  std::vector<ring::LayoutChange> StagedWith(std::span<const ring::LayoutChange> changes) const {
    return membership_.StageWith(changes).changes();
  }
  Status Stage(Now now, std::span<const ring::LayoutChange> changes);
  Status Commit(Now now, Digest plan, const Orderer& orderer = {});
  Status ClearStage(Now now);
  // Holds and finishes an upgrade (node/cluster/common_format.h). All three require a member, and
  // may be repeated. A hold fails with kConflict once the upgrade is finished.
  Status HoldUpgrade(Now now, const Orderer& orderer);
  Status MayFinishUpgrade() const;
  Status FinishUpgrade(Now now, const Orderer& orderer);
  bool IsUpgradeHeld() const {
    return !format_.is_newest() && (owes_hold_ || FindHold() != nullptr);
  }
  // Who has ordered the layouts that there were.
  const LayoutLog& log() const { return membership_.orders().log(); }
  // What is decided beside the layouts, and has a change of it made: see Membership::Order.
  const Settings& settings() const { return membership_.settings().now(); }
  // The version of the settings on that member's disk, as far as is known here; 0 without tables.
  uint64_t SettingsStoredBy(NodeId member) const { return membership_.SettingsStoredBy(member); }
  bool Waits(std::string_view settings_order) const {
    return membership_.settings().Waits(settings_order);
  }
  Status Order(Now now, SettingsOrder order) {
    return membership_.Order(now.monotonic, std::move(order));
  }
  Status MayMoveData() const { return membership_.MayMoveData(); }
  bool MayChangeMembers() const { return membership_.MayChangeMembers(); }
  bool MayCancelMove() const { return membership_.MayCancelMove(); }
  bool OwesLayout() const { return membership_.OwesLayout(); }
  // Nodes that have asked to join and were not let in by themselves, each of another name.
  std::vector<ring::Member> Askers() const { return membership_.Askers(); }
  std::map<std::string, uint64_t> FreeBytesOfAskers() const {
    return membership_.FreeBytesOfAskers();
  }
  void NoteDisk(const DiskUse& disk) { membership_.NoteDisk(disk); }

  // Null: this process takes no part in gossip, since it has no peer door, or has just been made.
  const gossip::Swim* swim() const { return gossiper_.swim(); }
  std::optional<Duration> GoneFor(MonotonicTime now, NodeId peer) const {
    return gossiper_.GoneFor(now, peer);
  }
  std::chrono::milliseconds ClockAhead(NodeId peer) const { return gossiper_.ClockAhead(peer); }
  // Receive, ReceivePacket, PeerUp, Tick and BeginStop take the time of this process's own clocks,
  // and compare it with the others'. All else in the process goes by this clock.
  const ClusterClock& clock() const { return gossiper_.clock(); }

  // Each is within its bound after every call, or the cluster is wrong.
  static constexpr size_t kTables = 4;
  std::array<TableSize, kTables> Tables() const;
  // Totals since the start, by stable name.
  std::vector<wire::Counter> Counters() const;

 private:
  // These are node::kClusterIds, which no verb of the node has (node/operation.h).
  static constexpr uint64_t kLayoutsVerb = uint64_t{7} << 28;
  static constexpr uint64_t kVotesVerb = kLayoutsVerb + 1;
  static constexpr uint64_t kSettingsVerb = kLayoutsVerb + 2;
  static constexpr uint64_t kLogVerb = kLayoutsVerb + 3;
  static constexpr uint64_t kFormatVerb = kLayoutsVerb + 4;
  static constexpr uint64_t kClockVerb = kLayoutsVerb + 5;

  Context ContextAt(Now now) {
    return {now, connected_, counters_, effects_, format_.value(), IsUpgradeHeld()};
  }
  bool IsStranger(NodeId peer) const;
  // After anything that may have changed what is to be written, or the view.
  void WriteRows();
  // Tells the peers of changed orders, and stores them.
  void SpreadOrders(Now now);
  void StoreAgreedTime(Now now);
  void Publish();
  void NoteAdmission();
  void UpdateFormat();
  const LayoutNote* FindHold() const;
  // Notes the hold that the options ask for, and renews one before it drops out of the log.
  void KeepHold(Now now);
  // Whoever leaves goes when nothing is left with it.
  void GoWhenEmptied(Now now);

  const size_t members_max_;
  std::set<NodeId> connected_;
  cluster::Counters counters_;
  Effects effects_;
  Membership membership_;
  Gossiper gossiper_;
  CommonFormat format_;
  bool owes_hold_;    // Options::hold_upgrade, until the log has the hold
  bool is_newcomer_;  // it has not been a member yet
  Report report_;
  bool has_asked_to_go_ = false;
  bool is_kept_ = false;  // as in View

  // Of the present view.
  uint64_t views_ = 0;
  uint64_t layouts_published_ = 0;                    // as layout_changes()
  uint64_t gossip_published_ = 0;                     // as Gossiper::changes
  std::pair<ring::Epoch, uint64_t> moves_published_;  // the stored epoch and the next decision
  std::string awaits_published_;
  uint32_t format_published_ = 0;
  bool doubt_published_ = false;
  std::optional<ClusterClock::Offset> slowest_published_;
  bool kept_published_ = false;
};

}  // namespace eddy::cluster
