// A whole simulated run: machines, network, clients, faults and the checker brought together, and
// the phases of its end, when faults have stopped and everything has to come right again.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "ring/layout.h"
#include "tests/simulator/availability/availability.h"
#include "tests/simulator/checkers/backlog_checker.h"
#include "tests/simulator/checkers/checker.h"
#include "tests/simulator/checkers/claim_judge.h"
#include "tests/simulator/checkers/edit_judge.h"
#include "tests/simulator/checkers/lock_judge.h"
#include "tests/simulator/checkers/refusal_checker.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/checkers/session_judge.h"
#include "tests/simulator/checkers/settings_judge.h"
#include "tests/simulator/checkers/transaction_judge.h"
#include "tests/simulator/cluster.h"
#include "tests/simulator/faults.h"
#include "tests/simulator/machines.h"
#include "tests/simulator/redis/redis_workload.h"
#include "tests/simulator/rewind/rewind_judge.h"
#include "tests/simulator/tables/table_clients.h"
#include "tests/simulator/workload.h"

namespace eddy::sim {

class Cluster final : public Machines, public Door, public FaultTarget {
 public:
  explicit Cluster(const RunOptions& options);

  Report Run();

  // Finds its preference list.
  static void PutOnRing(SimKey* key, const ring::Layout& layout);

  // Machines.
  void Wrong(std::string what) override { checker_.Fail(std::move(what)); }
  void Deliver(NodeIndex to, NodeIndex from, wire::PeerMessage&& message) override;
  void PeerDown(NodeIndex at, NodeIndex peer, bool closed) override;

  // SimNodeListener, the rest.
  void Sent(NodeIndex from, NodeId to, wire::PeerMessage&& message) override;
  void Answered(NodeIndex at, uint64_t ticket, wire::ClientReply reply) override;
  void Applied(NodeIndex at, const AppliedWrite& write) override;
  void Raised(std::string_view key, const lattice::Sibling& put) override {
    checker_.Raised(key, put);
  }
  void Reaped(NodeIndex at, std::string_view key, std::string_view tombstone) override;
  void Learnt(NodeIndex at, const ring::LayoutHistory& layouts) override;
  void Learnt(NodeIndex at, const cluster::Settings& settings) override;
  void Stopped(NodeIndex at, bool clean) override;

  // Door.
  bool Submit(NodeIndex node, uint64_t ticket, wire::ClientRequest request) override;
  uint64_t LifeOf(NodeIndex node) const override { return nodes_[node.value]->life(); }
  std::optional<VirtualTime> AwakeSince(NodeIndex node) const override;
  VirtualTime AwaitsDisksUntil(NodeIndex node) const override;

  // FaultTarget.
  Network& network() override { return *network_; }
  SimNode& node(NodeIndex index) override { return *nodes_[index.value]; }
  void LoseReplies(bool lose) override {
    workload_->LoseReplies(lose);
    if (tables_) tables_->calls().LoseReplies(lose);
  }
  void TakeDown(NodeIndex node, Fault how) override;
  void BringUp(NodeIndex node) override { ScheduleStart(node, Duration{}); }
  bool Healthy() const override;
  bool MayLose(NodeIndex node) const override;
  bool Leave(NodeIndex node) override;
  bool Replace(NodeIndex node) override;
  void FailStore(NodeIndex node) override;
  bool Rot(NodeIndex node) override;

 private:
  // How often, until faults stop, somebody looks for nodes that were sent away.
  static constexpr Duration kWatchPeriod = std::chrono::milliseconds(250);

  enum class Phase : uint8_t {
    kBreaking,
    kCatchingUp,
    kHealing,
    kLimping,
    kDelivering,
    kConverging,
    kProving,
    kReadingBack,
    kReaping,
    kDraining,
    kOver
  };

  void Dispatch(const Event& event);
  void Start(NodeIndex node);
  // All machines lose power, and start again.
  void BlackOut();
  void ProcessGone(NodeIndex node, bool abrupt);
  // Machines whose node was sent away become other nodes.
  void BearAgain();
  // A running node that is to be told what people want; null: none was found.
  SimNode* DrawOrderTaker();
  // Orders it there, or only stages it.
  bool Tell(SimNode* asked, const ring::LayoutChange& change);
  // Now and then what is staged is committed, or dropped.
  void CommitStaged();
  // Now and then the change in progress is cancelled.
  void CancelChange();
  // A layout has the same number of replicas at every node for as long as it is live.
  void CheckReplicaCounts();
  // Now and then somebody wants other settings.
  void ChangeSettings();
  // Or another number of replicas.
  void ChangeReplicas();
  // Whether the cluster has formed, or has had time enough for that despite its faults.
  bool HasFormed(bool patient) const;
  // Now and then clients count and collect.
  void AskEdits();
  void RaceForLock();
  void ClaimLock(uint64_t written);
  // By the newest layout.
  NodeIndex FirstOwnerOf(const std::string& key) const;
  // False: nothing is left to ask.
  bool AskForCount();
  // To all owners of the set; false: there is none to bring.
  bool BringLateChunk();
  void CountWhileHintsTravel();
  // What is wrong with what they have come to.
  void CheckEdits();
  // Likewise, of a linearizable bucket.
  void AskRegisters();
  void CheckRegisters();
  void AskSessions();
  void AskTransactions();
  void AskTransaction(TransactionJudge::Ask&& ask);
  void ReadAfterTransactions();
  void CheckTransactions();
  // At most one disk was lost, so every write with two copies has kept one. Corruption strikes only
  // the keys of `checker_`.
  bool KeptAllWrites() const;
  // Once the ring has settled: so did any further losses, unless the cluster has marked one.
  bool KeptAllWritesInTheEnd() const;
  // Whether the violations of Redis clients, tables and restores count. A plan with tables loses no
  // more disks than they must survive.
  bool ChecksFrontEnds() const { return plan_.tables || KeptAllWrites(); }
  // An addition to the set lies on two disks when it is acknowledged.
  void EditAnswered(uint64_t ticket, const wire::ClientReply& reply);
  // What all replicas hold together.
  std::string Joined(const std::string& key) const;
  // Lets nodes in that wait, some of them, or all.
  void LetIn(bool all);
  void CheckSuccession(const ring::Layout& before, const ring::Layout& after);
  // As in Checker::Layouts.
  uint64_t OldestLayoutInUse() const;
  bool HasMovedSince(KeyIndex key, uint64_t version) const;
  size_t FirstPlaceOf(KeyIndex key, NodeIndex node) const;
  Checker::Copies CopiesOf(KeyIndex key, std::span<const lattice::Dot> dots) const;
  // If this node is the first to know of a decision: a majority of the machines has accepted it.
  void CheckVotes(NodeIndex at);

  void OnPhase();
  void EnterPhase(Phase phase, Duration at_most);
  void StopClients();
  // One node is slow from now on, or no more.
  void BeginLimp();
  void EndLimp();
  void BeginReadingBack();
  void BeginReaping();
  // Whether clients felt it where they need not.
  void CheckLimp();
  bool Healed() const;
  bool HealedButForRedisClients() const;
  // Whether healing waits only for Redis commands that have queued for admission.
  bool AwaitsOnlyBacklog() const;
  void OnPhaseOverdue();
  bool Delivered() const;
  void ConvergeNext();
  // All replicas hold the same bytes, and nobody else holds any.
  bool IsEverywhere(KeyIndex key);
  // Who holds what of the keys for which that is not so.
  void TellDifferences();
  bool Converged(KeyIndex key);
  bool AllProvenEqual() const;
  bool AllReaped() const;
  bool Drained() const;

  const Duration length_;
  std::vector<SimKey> keys_;
  Checker checker_;
  RefusalChecker refusals_;
  std::array<uint64_t, kNodesMax> newest_known_{};
  std::optional<Digest> origin_;              // of the one cluster that there may be
  std::map<uint64_t, ring::Layout> layouts_;  // every version that any node has known
  // The number of the last decision on layouts and settings, and where each was accepted.
  uint64_t decided_ = 0;
  std::map<uint64_t, std::set<uint32_t>> accepted_on_;
  // Who was told to take over from whom, and nothing else since.
  std::map<NodeId, NodeId> successors_;
  std::set<NodeId> told_to_leave_;
  std::set<NodeId> called_;  // of those that wait, who was to be let in

  SettingsJudge settings_;
  EditJudge edits_;
  RegisterJudge registers_;
  ClaimJudge claims_;
  SessionJudge sessions_;
  TransactionJudge transactions_;
  LockJudge locks_;
  bool edits_begun_ = false;

  std::unique_ptr<Workload> workload_;
  std::unique_ptr<RedisWorkload> redis_;  // null: the plan has no Redis clients
  std::unique_ptr<TableClients> tables_;  // likewise
  std::unique_ptr<Faults> faults_;
  std::optional<Availability> availability_;
  std::unique_ptr<RewindJudge> rewinds_;  // null: the plan does not rewind

  Phase phase_ = Phase::kBreaking;
  VirtualTime phase_ends_by_;
  BacklogChecker backlog_;
  uint64_t healed_as_ = 0;  // the version of the layout then
  std::optional<NodeIndex> limping_;
  bool limped_ = false;
  VirtualTime limp_known_at_;  // from then on clients must not feel it
  KeyIndex converging_;
  bool converged_unread_ = false;
  VirtualTime converged_at_;
  uint64_t events_ = 0;
  Random cancel_random_{plan_.seed ^ 0xca9ce1U};
  std::map<uint64_t, uint8_t> replicas_by_layout_;  // of kMovingBucket
};

}  // namespace eddy::sim
