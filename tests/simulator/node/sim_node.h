// One machine of a simulated cluster: a disk that outlives its processes, and at most one process,
// which is the very Node, Store and Redis port that eddyd runs. What eddyd does with threads, this
// does with virtual time: verbs are executed in turns, turns are committed, one sync at a time runs
// beside them, records that are not in memory are fetched first. Between any two of these the
// process can stop.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "node/cluster/cluster.h"
#include "node/node.h"
#include "ring/layout.h"
#include "ring/layout_change.h"
#include "ring/layout_history.h"
#include "storage/features/change_log.h"
#include "storage/memory_engine.h"
#include "storage/store.h"
#include "storage/turns.h"
#include "tests/simulator/bugs/log_bugs.h"
#include "tests/simulator/bugs/move_bugs.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "tests/simulator/bugs/region_bugs.h"
#include "tests/simulator/checkers/arrival_checker.h"
#include "tests/simulator/checkers/hint_checker.h"
#include "tests/simulator/checkers/redis/row_checker.h"
#include "tests/simulator/clock.h"
#include "tests/simulator/network.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/redis/sim_subscriber.h"
#include "tests/simulator/tables/stream_bugs.h"
#include "tests/simulator/tables/table_faults.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

class CopyChecker;
class SimAdmin;
class SimServer;
class SimTables;
class SimUndo;

// A write as the store of its coordinating replica applied it.
struct AppliedWrite {
  std::string_view key;  // encoded
  bool stands_in = false;
  // The new sibling; null for a delete.
  const lattice::Sibling* sibling = nullptr;
  // It replaced whatever this replica held, not what its client said.
  bool saw_all = false;
  std::string_view record;  // encoded, afterwards
  uint64_t operation = 0;   // the coordinator's id of the write
};

// Where what a process does becomes visible. Nothing here may call back into the node.
class SimNodeListener {
 public:
  virtual ~SimNodeListener() = default;
  virtual void Sent(NodeIndex from, NodeId to, wire::PeerMessage&& message) = 0;
  virtual void SentDatagram(NodeIndex from, const gossip::Address& to, std::string bytes) = 0;
  virtual void SentAdmin(NodeIndex from, NodeId to, AdminMessage message) = 0;
  virtual void Answered(NodeIndex at, uint64_t ticket, wire::ClientReply reply) = 0;
  virtual void Applied(NodeIndex at, const AppliedWrite& write) = 0;
  // The coordinator of a put has raised its timestamp (node/quorum/overwrite.h).
  virtual void Raised(std::string_view /*key*/, const lattice::Sibling& /*put*/) {}
  // A tombstone is dropped for ever.
  virtual void Reaped(NodeIndex at, std::string_view key, std::string_view tombstone) = 0;
  // What the process knows of the layouts has changed.
  virtual void Learnt(NodeIndex at, const ring::LayoutHistory& layouts) = 0;
  // Or of the settings.
  virtual void Learnt(NodeIndex at, const cluster::Settings& settings) = 0;
  // The process keeps more than it may: what, how much and how much at most.
  virtual void Overfull(NodeIndex at, const TableSize& table) = 0;
  // A checker inside the process has found a violation.
  virtual void CheckerFailed(NodeIndex at, const std::string& what) = 0;
  // A clean stop has ended, or was given up.
  virtual void Stopped(NodeIndex at, bool clean) = 0;
};

class SimNode {
 public:
  struct Setting {
    World* world = nullptr;
    SimNodeListener* listener = nullptr;
    CopyChecker* copies = nullptr;
    NodeIndex index;
    ring::Member member;  // as which the machine begins
    const Plan* plan = nullptr;
    const ring::Layout* founding = nullptr;  // the first layout; null: it has to join
    const node::BucketTable* buckets = nullptr;
    PlantedBug bug = PlantedBug::kNone;
  };
  static constexpr std::string_view kClusterName = "sim";

  // The name of that node of the plan, by which the others tell which machine it runs on.
  static std::string MemberName(const Plan& plan, uint32_t index, PlantedBug bug);

  SimNode(const Setting& setting, Random random);
  ~SimNode();

  // The machine.
  [[nodiscard]] bool Start();  // false: the disk failed; nothing runs
  // Of what no sync has covered yet.
  enum class Tail : uint8_t { kDrawn, kLost, kKept };
  void PowerLoss(Tail tail = Tail::kDrawn);  // requires running()
  void Kill();                               // likewise
  // Requires !running(): the disk is empty, and the node another one, which asks for the place of
  // the one before if that was lost, and otherwise for one of its own.
  void Rebirth(bool lost);
  void BeginStop();  // requires running(); Stopped is called later
  void Pause(VirtualTime until) { paused_until_ = until; }
  void FailNextCalls();
  // A bit flips in one of the records on the disk, or hints of one, for which `may` says so: which
  // one's; nullopt: there is none.
  std::optional<std::string> RotOne(const std::function<bool(const std::string& key)>& may);
  void FailNextCall(storage::MemoryEngine::Call call);
  // Require !running(): the disk, to be put back later; and a record that is gone without a trace.
  storage::MemoryEngine CopyDisk() const;
  void RestoreDisk(storage::MemoryEngine disk);
  void Forget(const std::string& key);
  NodeId id() const { return member_.id; }
  const ring::Member& member() const { return member_; }
  // It is for an order to let this node in: it belongs to no layout before.
  bool waits() const { return waits_; }
  const std::string& name() const { return member_.name; }
  gossip::Address address() const { return {member_.doors.host, member_.doors.peer}; }
  uint64_t births() const { return births_; }
  void SlowDisk(bool slow) { disk_slow_ = slow; }
  // Meanwhile the process votes on layouts, but places its requests by those that it had before.
  void HoldViews(bool holds);
  void FailSyncs(bool fail) { syncs_fail_ = fail; }
  void HangSyncs(bool hang) { syncs_hang_ = hang; }
  // The process may have stopped the clocks of its requests until then, because a disk lagged.
  VirtualTime awaits_disks_until() const { return awaits_disks_until_; }
  void FailTableRequests(bool fail) { table_requests_fail_ = fail; }  // as TableFaults does
  void FillDisk(bool full);
  // As eddyd does while its disk is full.
  void ReleaseExpired();
  bool disk_full() const { return disk_full_; }
  void SetSkew(std::chrono::milliseconds skew) { skew_ = skew; }
  void Leap(Duration by) { clock_.Leap(by); }
  void SetDrift(int64_t ppm) { clock_.SetDrift(world_->now, ppm); }

  bool running() const { return node_ != nullptr; }
  bool stopping() const { return stopping_; }
  bool paused(VirtualTime now) const { return now < paused_until_; }
  VirtualTime paused_until() const { return paused_until_; }
  bool ready() const;
  // Changes with every process that starts here.
  uint64_t life() const { return life_; }
  const SimSubscriber& subscriber() const { return subscriber_; }
  size_t operations_in_flight() const;
  // Null: none runs, or it knows of no cluster.
  const ring::LayoutHistory* layouts() const { return running() ? cluster_->layouts() : nullptr; }
  // Nothing is left to do about layouts: one is live, and whatever this node holds is its own.
  bool Settled() const;
  // The process copies back records that its disk has lost, and refuses reads of them meanwhile.
  bool IsUnderRepair() const { return node_->health_figures().damaged_ranges > 0; }
  // The layouts by which it routes requests, or last did so; nullopt: it has known none.
  const std::optional<ring::LayoutHistory>& routing() const { return routing_; }
  // The node has heard that all members run this version.
  bool KnowsVersions() const {
    return running() && views_.empty() && cluster_->View().common_format == storage::kFormatVersion;
  }
  // The process has found that the other one is well.
  bool Believes(NodeId other) const;
  // Changes of the cluster wait here.
  size_t orders() const {
    return running() ? cluster_->orders().size() + (cluster_->IsCancelling() ? 1U : 0U) : 0;
  }
  [[nodiscard]] Status Cancel() { return cluster_->Cancel(); }
  bool MayCancelMove() const { return cluster_->MayCancelMove(); }
  const node::BucketTable& buckets_in_force() const { return buckets_; }
  [[nodiscard]] Status Order(ring::LayoutChange change);
  [[nodiscard]] Status Order(std::span<const ring::LayoutChange> changes) {
    return cluster_->Order(changes);
  }
  [[nodiscard]] bool Stage(const ring::LayoutChange& change);
  // What is staged, as this node knows it.
  std::vector<ring::LayoutChange> staged() const;
  // All of it; false: it was refused, and nothing was ordered.
  [[nodiscard]] bool Commit();
  void ClearStage();

  // What it knows of the settings; requires running(), as does a wish to change them.
  const cluster::Settings& settings() const { return cluster_->settings(); }
  [[nodiscard]] bool Order(cluster::SettingsOrder order);

  // The process. All require running(); Submit also that the process is not stopping.
  void Submit(uint64_t ticket, wire::ClientRequest request);
  // Without Plan::rewinds the tick stays 0, and undo() must not be called.
  void ReachTick(uint64_t least);
  uint64_t history_tick() const;
  SimUndo& undo() { return *undo_; }
  node::RegionsReport ReportRegions() const { return node_->ReportRegions(ProcessNow()); }
  node::LinkVerdict JudgeLink(const node::LinkUse& use) {
    return node_->JudgeLink(ProcessNow().monotonic, use);
  }
  wire::Penalty penalty() const { return node_->CandidacyOf(node_->id()).penalty; }
  size_t leaderless_databases() const { return node_->health_figures().leaderless_databases; }
  uint64_t LeftoverMark() const { return node_->LeftoverMark(); }
  bool HasLeftovers(uint64_t mark) const { return node_->HasLeftovers(mark); }
  bool MayLoseLog(std::string_view database) const { return node_->MayLoseLog(database); }
  bool RunsHomeOf(std::string_view bucket) { return node_->RunsHomeOf(ProcessNow(), bucket); }
  // A Redis client has written to its socket, or has hung up.
  void NotifySockets();
  SimServer& server() { return *server_; }
  // These require Plan::has_admin.
  const SimAdmin& admin() const { return *admin_; }
  wire::AdminReply CallAdmin(const wire::AdminRequest& request);
  // Requires a plan with tables.
  void CallTables(const std::function<void(SimTables*)>& call);
  const node::BucketTable& buckets() const { return buckets_; }
  void ReceiveAdmin(NodeId from, AdminMessage message);
  void Receive(NodeId from, wire::PeerMessage&& message);
  void ReceiveDatagram(const gossip::Address& from, std::string_view bytes);
  void PeerUp(NodeId peer);
  void PeerDown(NodeId peer, bool closed);
  // kTick to kSockets; those of an earlier life do nothing.
  void OnEvent(const Event& event);

  // How many rows with this record on the disk have rotted, known or not: its own, and hints.
  uint64_t RottenCopies(const std::string& key);
  // What a read of this replica would find now, as bytes; for the final comparison. One that has
  // rotted is like no other.
  std::string RecordOf(const std::string& key);
  // The join of that and its hints for these owners, as far as they are sound. Meets no failure.
  lattice::Record Kept(const std::string& key, std::span<const NodeId> owners) const;
  // The keys of the records that it has of a collection beside the key's own.
  std::vector<std::string> ChunksOf(const std::string& key);

  // Whether any row on the disk has this text in its key or its value.
  bool Stores(std::string_view text);
  // The records of all tables and indexes, by their keys.
  std::map<std::string, std::string> RowsOfTables();
  // Empty, or what is left of the events of streams, on the disk or in memory.
  std::string UnmovedEvents();
  bool HoldsHints();
  // By owner.
  std::map<NodeId, storage::HintUsage> Hints();
  bool HoldsHintOf(std::string_view key);
  // Whether the store's ledger says of its hints what is there; true while it is not running.
  bool HintsAreCounted();
  // Whether it has ever taken its disk for an old copy, although none was put back.
  bool has_misjudged_disk() const { return has_misjudged_disk_; }
  bool has_restored_disk() const { return has_restored_disk_; }
  // Whether it has ever stopped serving for a removal of tombstones that it seemed to have missed.
  bool has_missed_removal() const { return has_missed_removal_; }
  // Whether the other disk has confirmed a later round of removal than its own.
  bool LacksRoundOf(const storage::MemoryEngine& other) const;
  // Whether each chunk has the summary of what it holds, if the store says that all have one.
  bool ChunksAreSummarized();
  bool HoldsTombstones();
  // Since when, in the world's time, this node has known all it shares to be equal; see
  // Node::equal_since.
  std::optional<VirtualTime> EqualSince() const;

  std::vector<wire::Counter> Counters() const;

 private:
  // The turns of eddyd, with somebody who looks on.
  class WatchedTurns final : public storage::Turns {
   public:
    WatchedTurns(SimNode* node, std::unique_ptr<storage::Store> store)
        : Turns(&node->engine_, std::move(store), node->TurnLimits()), node_(node) {}

    // Tells the checker of an overwrite's second round (node/quorum/overwrite.h). The other
    // replicas get that round even if this store is slow, or refuses to run it.
    void ReportSecondRound(const storage::StoreVerb& verb);

   private:
    bool Run(storage::StoreVerb* verb, storage::Fetch* fetch,
             std::vector<storage::StoreResult>* results) override;
    bool RunBatch(std::span<storage::StoreVerb> verbs, std::span<storage::Fetch> fetches,
                  std::vector<storage::StoreResult>* results) override;

    SimNode* const node_;
    std::set<uint64_t> blind_deletes_;  // by operation
  };
  // So small that a simulated cluster reaches them. But in eddyd, replication between regions can
  // take only a small part of the verbs that may wait, which must be so here too.
  storage::TurnLimits TurnLimits() const {
    if (setting_.plan->regions) return {.scans_waiting_max = 4, .background_rows = 4};
    return {.reads_waiting_max = 16,
            .writes_waiting_max = 64,
            .scans_waiting_max = 4,
            .background_rows = 4};
  }

  // Now by the machine's own clocks, and by the time that the process has agreed on with the
  // others.
  Now MachineNow() const;
  Now ProcessNow() const;
  Duration Draw(const Span& span);
  Duration DrawDisk(const Span& span);
  void ScheduleMine(Duration after, Event::Kind kind);

  // Requires a visitor that bears being begun again: a failure may have been planned for others.
  void ScanAll(storage::Space space, const std::function<void()>& begin,
               const storage::Engine::Visitor& visit);

  void Stop();  // whatever it ended by: the process is no more
  void MakeCluster(const storage::Identity& identity);
  void MakeServer();
  // At once, as in eddyd, because a member that has stored a definition must obey it.
  void FollowTables();
  void Perform();
  void PerformEffects();
  // False: no program waits for that.
  bool BeginGroups();
  void SendAll(std::vector<wire::Send>* sends);
  // Sends the cluster's view, or the node's report, on its way to the other one where it is news.
  void ExchangeViews();
  void TakeView();
  void TakeReport();
  void FollowReport();
  void ArmTick();
  void CheckTables();
  // A node that is behind a removal of tombstones keeps all its values.
  void CheckOldDisk();
  // Why the store refuses what needs room; nullopt: there is some.
  std::optional<Error> NoRoom() const;
  void CheckHints(const std::map<NodeId, storage::HintUsage>& before);
  void AfterBuildStep(const storage::BuildVerb& build, const storage::StoreResult& result);
  void CheckBuiltTrees();
  // True also if they are not known, or if a row cannot be read.
  bool TreesMatchRows(uint32_t partition) const;
  // If the node has counted a write in one zone, `copies` hears of it before the reply leaves.
  void TellWritesInOneZone(const wire::ClientReply& reply);
  void TellReaped(const storage::StoreVerb& verb);
  // Ignores an empty text.
  void ReportViolation(std::string_view violation) const;
  void TakeVerb(storage::StoreVerb verb);
  void ScheduleTurn();
  void StoreTurn();
  void EndTurn();
  void BeginRead(storage::DiskRead read);
  void ReadDone(uint64_t number);
  void ScheduleCommit();
  void StoreCommit();
  void NoteDiskLag();
  void BeginSync();
  void SyncDone();
  void StopCheck();
  void CompleteResults();

  // The planted bugs of this seam.
  void PlantInIdentity(storage::Identity* identity);
  node::BucketTable BucketsNow() const;
  void PlantInReport(cluster::Report* report) const;
  bool PlantInVerb(storage::StoreVerb* verb);
  void PlantInTransaction(const std::string& key, std::string* packed);
  void PlantInPage(const storage::StoreVerb& scan, storage::StoreResult* page);
  bool PlantInSend(NodeId to, wire::PeerMessage* message);
  void PlantUndecidedHints(const storage::StoreVerb& verb);
  // For node::LocalReader. Some guesses are wrong on purpose, which no client may notice.
  std::string Guess(std::string_view key, storage::Tier tier);
  void PlantInDigests(wire::DigestReply* reply);
  void PlantInMessage(NodeId from, wire::PeerMessage* message);
  bool PlantInAnswer(uint64_t ticket, wire::ClientReply* reply);

  // It stands for the previous release, so no node writes a newer format.
  bool IsOld() const {
    return setting_.plan->MixesVersions() && setting_.index.value == 0 && life_ == 1;
  }
  node::ProgramOutput Run(const node::ProgramInput& input);

  const Setting setting_;
  World* const world_;
  const DiskPlan& disk_;
  Random random_;

  // The machine.
  ring::Member member_;
  uint64_t births_ = 0;
  bool replaces_ = false;
  bool waits_;
  storage::MemoryEngine engine_;
  std::unique_ptr<SimUndo> undo_;  // null: the plan does not rewind
  bool has_restored_disk_ = false;
  bool has_misjudged_disk_ = false;
  bool has_missed_removal_ = false;
  std::optional<std::vector<std::string>> kept_while_behind_;  // keys of its values
  Clock clock_;
  std::chrono::milliseconds skew_{};  // of its wall clock besides
  VirtualTime awaits_disks_until_;
  bool disk_slow_ = false;
  bool holds_views_ = false;
  bool syncs_fail_ = false;
  bool syncs_hang_ = false;
  bool disk_full_ = false;
  bool table_requests_fail_ = false;
  VirtualTime paused_until_;
  uint64_t life_ = 0;
  SimSubscriber subscriber_;
  RowChecker row_checker_;
  ArrivalChecker arrival_checker_;
  HintChecker hint_checker_;
  std::set<uint64_t> published_early_;  // the numbers of messages, by an injected bug
  uint64_t reads_ = 0;

  // The process, while one runs.
  std::unique_ptr<cluster::Cluster> cluster_;
  std::unique_ptr<node::Node> node_;
  std::optional<storage::ChangeLog> changes_;
  std::optional<TableFaults> table_faults_;
  std::optional<StreamBugs> stream_bugs_;
  std::unique_ptr<SimServer> server_;
  std::unique_ptr<SimAdmin> admin_;    // null: the plan has none
  std::unique_ptr<SimTables> tables_;  // null: the plan has none
  // On their way, and what was sent last.
  struct News {
    cluster::View view;
    std::optional<node::BucketTable> buckets;  // nullopt: as before
  };
  std::deque<News> views_;
  std::deque<cluster::Report> reports_;
  std::optional<ring::LayoutHistory> routing_;
  uint64_t view_ = 0;           // of cluster_->views()
  uint64_t settings_told_ = 0;  // the version by which the last buckets were sent
  bool regions_told_ = false;   // with them
  node::BucketTable buckets_;   // that the node goes by
  cluster::Report report_;
  cluster::Report arrived_report_;
  std::optional<storage::TreeKeeper> trees_;
  std::optional<storage::TreeJournal> tree_journal_;
  std::vector<uint32_t> built_trees_;  // partitions, since the last commit
  std::optional<WatchedTurns> turns_;
  uint64_t writes_in_one_zone_ = 0;
  uint64_t layout_changes_ = 0;
  uint64_t settings_learnt_ = 0;  // version
  Duration started_at_{};         // by the machine's clock
  VirtualTime tick_at_;
  bool stopping_ = false;
  VirtualTime stop_by_;
  std::vector<storage::StoreVerb> verbs_;  // for the next turn
  bool turn_scheduled_ = false;
  bool commit_scheduled_ = false;
  std::optional<uint64_t> sync_wanted_;  // up to this commit, when the one under way has ended
  std::optional<uint64_t> syncing_;
  size_t syncing_batches_ = 0;
  MonotonicTime sync_began_at_;
  Duration last_sync_{};
  std::map<uint64_t, storage::DiskRead> reading_;

  // Of the planted bugs.
  RegionBugs region_bugs_{setting_.bug, setting_.plan, setting_.index};
  MoveBugs move_bugs_{setting_.bug};
  OutdatedColdReads cold_reads_;
  std::optional<uint64_t> first_counter_;
  std::map<std::string, std::string> stale_records_;
  bool tree_misses_ = false;  // what the verb under way changes
  // Of the program that has run last.
  std::string last_program_;
  std::string last_reply_;
  uint64_t last_seed_ = 0;
  bool script_only_read_ = false;                       // and its vote is still to come
  std::set<std::pair<NodeId, uint64_t>> reads_served_;  // by whose, and which operation
  std::map<NodeId, uint64_t> first_lives_;  // of peers, as this machine has heard of them
  struct DigestsAsked {
    std::string keys;  // packed
    VirtualTime at;
  };
  struct DigestTold {
    Digest digest;
    VirtualTime at;
  };
  std::map<uint64_t, DigestsAsked> digests_asked_;  // by operation
  std::map<std::string, DigestTold> digests_told_;  // last, by key

  cluster::Effects cluster_effects_;  // scratch
  node::Effects effects_;
  std::vector<storage::StoreResult> results_;
  // Empty. They keep their memory from one turn to the next.
  std::vector<storage::StoreVerb> spare_verbs_;
  std::vector<storage::StoreResult> spare_results_;
};

}  // namespace eddy::sim
