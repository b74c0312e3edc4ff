// Who belongs to the cluster, as this node knows it and takes part in deciding it (Dynamo, section
// 4.8.1): finds the cluster or founds it, asks to be let in, votes on layouts and brings them
// about, and spreads what it knows of them. It never looks at whether a member can be reached:
// members come and go by explicit orders alone.
//
//   no layout known ──┬─ the first seed, when every other seed asks it and so knows of no cluster
//                     │  either: founds one of all who ask
//                     └─ any other: asks whom it reaches, until a layout has it as a member
//   a member ─────────── proposes the orders that wait here (node/cluster/order_keeper.h)
//
// A seed that is silent may know a cluster to which this node belonged before it lost its disk, so
// only people can say that it is not waited for (docs/internals/decisions/membership.md).
//
// What this node says of itself to others is durable before it leaves: whoever owns this writes the
// rows that NextRow asks for. A value machine; part of the cluster (node/cluster/cluster.h).
#pragma once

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
#include "base/time.h"
#include "node/cluster/context.h"
#include "node/cluster/layout_stage.h"
#include "node/cluster/options.h"
#include "node/cluster/order_keeper.h"
#include "node/cluster/settings_book.h"
#include "node/cluster/voting.h"
#include "ring/former_members.h"
#include "ring/layout_change.h"
#include "ring/layout_history.h"
#include "ring/member.h"
#include "storage/identity.h"
#include "wire/peer_message.h"

namespace eddy::cluster {

class Membership {
 public:
  // What members that did not hear each other may have staged together.
  static constexpr size_t kStagedMax = 4 * ring::kLayoutChangesMax;

  // `self`: this process as a member. `identity`: what its rows said.
  Membership(const Options& options, ring::Member self, const storage::Identity& identity,
             Random random);

  // Null: no cluster that this node is, or was, a member of.
  const ring::LayoutHistory* history() const { return history_ ? &*history_ : nullptr; }
  // A member of the newest layout.
  bool IsMember() const { return history_ && history_->newest().Find(self_.id) != nullptr; }
  // Was one, and is none any more.
  bool IsOut() const { return history_ && !IsMember(); }
  const ring::Member& self() const { return self_; }
  // Changes whenever `history` does.
  uint64_t changes() const { return changes_; }
  // What this node waits for before it is a member, for people, and what they can do.
  std::string_view Awaits() const;

  // The cluster that has told of itself has so many partitions, and this node was made for others:
  // it belongs to it only when it has been made anew (Options::partition_bits).
  std::optional<unsigned> other_partition_bits() const { return other_partition_bits_; }

  // Founds a cluster of this node and all who ask, without the seeds that are missing. kConflict:
  // there is a cluster, or somebody else is to found it; the text says which.
  Status FoundNow(Context& context);

  // Call TellOfOrders after anything that may have changed them.
  OrderKeeper& orders() { return orders_; }
  const OrderKeeper& orders() const { return orders_; }
  void TellOfOrders(Context& context) {
    if (orders_.TakeNews()) TellAll(context);
  }
  // Makes the next layout without a vote: for a cluster whose majority is lost for ever. Requires
  // removals alone, of as many members as make the rest a majority of those that are left. If the
  // others are not lost, there may be two layouts of one version, and each side refuses the other.
  Status Force(Context& context, std::span<const ring::LayoutChange> changes,
               const Orderer& orderer = {});
  bool IsUndecided() const { return voting_.IsUndecided(decided()); }

  // What is staged: see node/cluster/layout_stage.h. Staged changes are ordered by Commit, at the
  // member that is asked, as one layout; `plan` is the digest of the layout that
  // OrderKeeper::PlanOf gave for them.
  const LayoutStage& stage() const { return stage_; }
  // What would be, with these.
  LayoutStage StageWith(std::span<const ring::LayoutChange> changes) const;
  // Fails as OrderKeeper::Order; nothing is staged unless all can be done.
  Status Stage(Context& context, std::span<const ring::LayoutChange> changes);
  // kConflict: nothing is staged, or the plan would be another one now.
  Status Commit(Context& context, Digest plan, const Orderer& orderer = {});
  // Also forgets the orders that have failed.
  void ClearStage(Context& context);
  std::vector<ring::Member> Askers() const;
  // By name, for those that have told it.
  std::map<std::string, uint64_t> FreeBytesOfAskers() const;
  // This node's own, by which an automatic join waits if the new node's share cannot fit.
  void NoteDisk(const DiskUse& disk) { disk_ = disk; }

  // What is decided beside the layouts. Has a change of it made: kUnavailable at no member,
  // and what SettingsBook::Order says.
  const SettingsBook& settings() const { return settings_; }
  // As wire::LayoutNews::settings_stored.
  uint64_t SettingsStoredBy(NodeId member) const;
  Status Order(MonotonicTime now, SettingsOrder order);
  // Whether an order can be given that has data moved. kBusy: some moves.
  Status MayMoveData() const;
  // Whether such an order is in progress and can be taken back.
  bool MayCancelMove() const;
  bool OwesLayout() const { return history_ && settings_.OwesLayout(*history_); }

  // Whether a change of members that removes none can begin now. Requires a history.
  bool MayChangeMembers() const;
  uint64_t next_decision() const { return history_->epoch() + settings_.now().version() + 1; }
  ring::Epoch stored_epoch() const { return stored_epoch_; }
  // Proposes these steps for as long as that is the number of the next decision.
  void Offer(uint64_t decision, ring::PartitionSteps steps) {
    offered_ = {.decision = decision, .steps = std::move(steps)};
  }

  void Receive(Context& context, NodeId from, const wire::JoinRequest& request);
  void Receive(Context& context, NodeId from, const wire::JoinReply& reply);
  void Receive(Context& context, NodeId from, const wire::LayoutNews& news);
  void Receive(Context& context, NodeId from, const wire::LayoutBallot& ballot);
  void Receive(Context& context, NodeId from, const wire::LayoutVote& vote);
  void PeerUp(Context& context, NodeId peer);
  void Tick(Context& context);

  // A row of Space::kMeta to be written, if one is due; its end is told to RowWritten.
  enum class Row : uint8_t { kLayouts, kVotes, kSettings, kLog };
  std::optional<std::string> NextRow(Row row);
  void RowWritten(Context& context, Row row, bool done);

 private:
  // How often it asks to be let in; how often it tells one other member all it knows, since news
  // may be lost.
  static constexpr Duration kAskEvery = std::chrono::milliseconds(500);
  // Who has not asked for so long may have found a cluster, or be gone.
  static constexpr Duration kAskerSilentMax = 6 * kAskEvery;
  static constexpr Duration kTellEvery = std::chrono::seconds(1);
  // LayoutStage::told() of what is staged here.
  static constexpr size_t kStageToldMax = 1024;

  void LookForCluster(Context& context);
  // The other seeds that do not ask to join, and so may know a cluster.
  std::vector<std::string_view> SilentSeeds(MonotonicTime now) const;
  std::string SayWhoIsMissing(const std::vector<std::string_view>& silent) const;
  void Found(Context& context);
  void AskToJoin(Context& context);
  void Remember(MonotonicTime now, const wire::JoinRequest& request);
  void Refuse(Context& context, NodeId to, uint64_t op, Error error);
  void JoinLog(Context& context, const std::string& encoded);
  void ReviewStage(Context& context);
  void StageAsker(Context& context, const ring::Member& asker);
  // What another member has staged. True: it lacks something that is staged here.
  bool JoinStage(Context& context, const std::string& encoded);
  bool MayPropose() const;
  bool DataMoves() const { return settings_.DataMoves(*history_); }
  Decided decided() const;
  void OnVote(Context& context, NodeId voter, const wire::LayoutVote& vote);
  // What is to be decided next, as far as this node has a say: settings first, for nothing has to
  // move for them. Empty: nothing.
  std::string NextDecision() const;
  std::optional<ring::Layout> NextLayout() const;
  bool OffersSteps() const {
    return !offered_.steps.empty() && offered_.decision == next_decision();
  }
  // The value of a decision that is no settings.
  void LearnLayout(Context& context, std::string_view chosen);
  void Changed() {
    ++changes_;
    former_.Observe(*history_);
    layouts_due_ = true;
  }
  // A cluster that was founded here is not spoken of before that is durable.
  bool IsTold() const { return history_ && !layouts_durable_.empty(); }
  // Whether the settings go with the news: who lacks them asks by telling what it knows.
  enum class Detail : uint8_t { kBrief, kWhole };
  wire::LayoutNews News(const Context& context, Detail detail) const;
  void Tell(Context& context, NodeId peer, Detail detail = Detail::kBrief) const;
  void TellAll(Context& context, Detail detail = Detail::kBrief) const;

  const Options options_;
  Random random_;
  ring::Member self_;

  std::optional<ring::LayoutHistory> history_;
  ring::FormerMembers former_;
  uint64_t changes_ = 0;
  std::optional<MonotonicTime> started_at_;
  MonotonicTime ask_at_;
  MonotonicTime tell_at_;
  NodeId told_last_;

  // Those who asked: to be founders with this node, or to be let in where that takes an order, or
  // cannot be as things are. One of a name.
  struct Asker {
    ring::Member member;
    bool waits = false;
    MonotonicTime asked_at;
    uint64_t free_bytes = 0;
  };
  static bool Asks(const Asker& asker, MonotonicTime now) {
    return now < asker.asked_at + kAskerSilentMax;
  }
  std::map<NodeId, Asker> askers_;
  DiskUse disk_;
  // Before there is a cluster: who has told of one, and why this node is not let in; and who is
  // missing, in words.
  std::set<NodeId> tellers_;
  std::string refusal_;
  std::string missing_;
  std::optional<unsigned> other_partition_bits_;

  LayoutStage stage_;
  uint64_t stage_reviewed_ = 0;  // at which changes_
  Voting voting_;
  SettingsBook settings_;
  OrderKeeper orders_;
  std::map<NodeId, uint64_t> settings_stored_;  // as each member has said

  struct OfferedSteps {
    uint64_t decision = 0;
    ring::PartitionSteps steps = {};
  };
  OfferedSteps offered_;

  // What is to be durable, what is on its way there, and what waits for it.
  bool layouts_due_ = false;  // something has changed since the row was last looked at
  std::string layouts_durable_;
  std::string layouts_writing_;  // empty: none is on its way
  ring::Epoch stored_epoch_ = 0;
  ring::Epoch writing_epoch_ = 0;
};

}  // namespace eddy::cluster
