#include "tests/simulator/node/sim_node.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"
#include "storage/identity.h"
#include "storage/trees/kept_trees.h"
#include "tests/simulator/checkers/copy_checker.h"
#include "tests/simulator/checkers/wait_checker.h"
#include "tests/simulator/operator/sim_admin.h"
#include "tests/simulator/redis/sim_server.h"
#include "tests/simulator/replica_changes.h"
#include "tests/simulator/rewind/sim_undo.h"
#include "tests/simulator/tables/sim_tables.h"

namespace eddy::sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kStopCheckPeriod = milliseconds(10);
constexpr Duration kStopPatience = seconds(5);
// What a slow disk multiplies its times by.
constexpr int kDiskSlowness = 50;
// So few that records come and go.
constexpr size_t kRecordCacheBytes = 4096;

}  // namespace

SimNode::SimNode(const Setting& setting, Random random)
    : setting_(setting),
      world_(setting.world),
      disk_(setting.plan->disk),
      random_(random),
      member_(setting.member),
      waits_(setting.founding == nullptr && setting.plan->joining != Plan::Joining::kFreely) {
  if (!setting.plan->rewinds) return;
  undo_ = std::make_unique<SimUndo>(&engine_, setting.bug, [this](const std::string& what) {
    setting_.listener->CheckerFailed(setting_.index, what);
  });
}

SimNode::~SimNode() = default;

Now SimNode::ProcessNow() const {
  Now now = MachineNow();
  if (cluster_ && setting_.bug != PlantedBug::kOwnClockTrusted) {
    now.wall = cluster_->clock().TimeAt(now);
  }
  return now;
}

Now SimNode::MachineNow() const {
  const Duration read = clock_.Read(world_->now);
  const auto wall_ms = std::chrono::duration_cast<milliseconds>(read) + skew_;
  return Now{MonotonicTime(read - started_at_), kWallAtStart + wall_ms};
}

Duration SimNode::Draw(const Span& span) {
  return Duration(random_.Between(static_cast<uint64_t>(span.least.count()),
                                  static_cast<uint64_t>(span.most.count())));
}

Duration SimNode::DrawDisk(const Span& span) {
  const Duration drawn = Draw(span);
  return disk_slow_ ? drawn * kDiskSlowness : drawn;
}

void SimNode::ScheduleMine(Duration after, Event::Kind kind) {
  world_->Schedule(after,
                   Event{.kind = kind, .node = setting_.index, .peer = {}, .argument = life_});
}

// --- The machine

bool SimNode::Start() {
  CHECK(!running());
  ++life_;
  if (undo_) undo_->history().ForgetLostWrites();
  uint64_t revision = engine_.Revision();
  if (setting_.bug == PlantedBug::kTreesOutlive) {
    revision = storage::RevisionOfKeptTrees(&engine_).value_or(revision);
  } else if (setting_.bug == PlantedBug::kJournalIgnoresGap) {
    revision = storage::EndOfTreeJournal(&engine_).value_or(revision);
  }
  auto identity = storage::OpenIdentity(
      &engine_, {.cluster = std::string(kClusterName), .node = member_.id}, &random_);
  if (!identity) {
    // Whatever was written before the failure is as if the power had gone.
    engine_.Crash(engine_.unsynced_batches());
    return false;
  }
  PlantInIdentity(&*identity);
  if (disk_.cold_starts) engine_.EvictAll();
  if (setting_.bug == PlantedBug::kColdIsEmpty) engine_.MistakeColdRows();
  started_at_ = clock_.Read(world_->now);
  if (identity->layouts.empty() && births_ == 0 && !setting_.plan->found &&
      setting_.founding != nullptr) {
    identity->layouts = ring::LayoutHistory(*setting_.founding).Encode();
  }
  MakeCluster(*identity);
  buckets_ = BucketsNow();
  trees_.emplace(storage::TreeKeeper::Options{
      .partition_bits = setting_.plan->partition_bits,
      .replicas_of =
          [this](std::string_view bucket) {
            const bool missed =
                (setting_.bug == PlantedBug::kTreeMissed && random_.Chance(1, 200)) ||
                (setting_.bug == PlantedBug::kTreeKeepsOld && tree_misses_);
            return missed ? uint64_t{0} : buckets_.Find(bucket).replicas().tree();
          },
      .replicas_digest = [this] { return buckets_.ReplicasDigest(); },
      .changed_max = setting_.plan->scan_changes_max,
      .fine_slots = ring::ColocatedSlots(),
      // Too little for all trees of some runs. Every third start has none, like an older version.
      .filter_bytes = life_ % 3 == 0 ? 0
                                     : 2 * storage::InvertibleFilter::kBlockBytes
                                           << setting_.plan->partition_bits});
  built_trees_.clear();
  // So small that a run reuses the rows, and crashes while only some partitions are saved.
  tree_journal_.emplace(&engine_, &*trees_,
                        storage::TreeJournal::Options{.half_bytes = 4096, .saved_bytes_max = 256});
  identity->trees = tree_journal_->Resume(revision);
  for (uint32_t partition = 0; partition < trees_->size(); ++partition) {
    if (TreesMatchRows(partition)) continue;
    setting_.listener->CheckerFailed(setting_.index,
                                     "tree: a restored Merkle tree differs from the rows");
    break;
  }
  changes_.emplace(storage::ChangeLog::Options{}, Random(life_).Next());
  changes_->Load(storage::KeptChanges(&engine_, revision));
  // Some bugs are planted in the engine, where a cache would hide them. But patches need one.
  const bool loses_bases = setting_.bug == PlantedBug::kPatchBaseLost;
  const bool has_cache = setting_.bug == PlantedBug::kNone || loses_bases;
  if (loses_bases) engine_.LoseBasesOfPatches();
  auto store = std::make_unique<storage::Store>(
      &engine_, identity->lease, &*trees_, has_cache ? kRecordCacheBytes : 0,
      storage::HintLedger(setting_.plan->hint_bytes_max, identity->hints), identity->damaged,
      &*changes_);
  store->JournalTreesIn(&*tree_journal_);
  store->ReportTableRowsTo([this](std::string_view key, std::string_view record) {
    if (tables_) tables_->service().RowChanged(key, record);
  });
  store->ReportEventsTo(
      [this](std::string_view key, const storage::WaitingEvents* events, bool is_leader) {
        if (tables_) tables_->EventsChanged(key, events, is_leader);
      });
  turns_.emplace(this, std::move(store));
  if (undo_) undo_->Start(&*turns_, ProcessNow().wall);
  turns_->RefuseForRoom(NoRoom(), /*spares_caches=*/true);
  node::NodeOptions options = setting_.plan->node;
  options.row_reply_bytes_max = SimSubscriber::kRowReplyBytesMax;
  if (setting_.bug == PlantedBug::kLimitsForgotten) {
    options.recent_requests_max = node::NodeOptions().recent_requests_max;
  }
  if (setting_.bug == PlantedBug::kRowKeepsReplies) options.row_kept_bytes_max = SIZE_MAX;
  if (setting_.bug == PlantedBug::kCreditUnlimited) options.cache_credit_percent = 1'000'000;
  if (setting_.bug == PlantedBug::kFallbackAtOnce) options.stand_in_after = Duration{};
  if (setting_.bug == PlantedBug::kLeaveAwaited) options.leave_wait = seconds(3600);
  if (setting_.bug == PlantedBug::kSlowAskedFirst) options.slack = seconds(3600);
  node_ = std::make_unique<node::Node>(options, buckets_, member_,
                                       move_bugs_.FirstView(cluster_->View()), *std::move(identity),
                                       random_.Fork());
  if (cluster_->layouts() != nullptr) routing_ = *cluster_->layouts();
  node_->NoRoom(disk_full_);
  if (setting_.plan->seed % 2 == 1) node_->SetKeyEvents(&subscriber_);
  node_->SetLocalReader(
      [this](std::string_view key, storage::Tier tier) { return Guess(key, tier); });
  node_->SetReplicaReader([this](std::string_view key, storage::Tier tier) {
    if (!node_->buckets().Find(storage::BucketIn(key)).log) {
      const bool is_hidden = setting_.bug == PlantedBug::kSlotReadKeyByKey;
      return is_hidden ? std::nullopt : turns_->PeekExactly(key, tier);
    }
    // In some runs, a changing quarter of a log's records is not in memory.
    const auto period =
        static_cast<uint64_t>(world_->now.time_since_epoch() / std::chrono::milliseconds(20));
    const bool has_bug = setting_.bug == PlantedBug::kColdReadIgnoresTerm;
    const bool is_cold = (has_bug || setting_.plan->seed % 4 == 0) && Hash64(key, period) % 4 == 0;
    if (has_bug && is_cold) cold_reads_.NoteMiss(key);
    return is_cold && tier == storage::Tier::kCache ? std::nullopt : turns_->PeekExactly(key, tier);
  });
  // In some runs, half of the keys count as so large that a program reads them one by one.
  node_->SetSizeEstimator([seed = setting_.plan->seed](std::string_view key) {
    return seed % 4 == 1 && Hash64(key, seed) % 2 == 0 ? kValueBytesMax : 0;
  });
  MakeServer();
  if (setting_.plan->has_admin) {
    admin_ = std::make_unique<SimAdmin>(cluster_.get(), node_.get(), &engine_, setting_.bug,
                                        random_.Fork());
  }
  // The checkers must also hear of the layouts that it starts with.
  layout_changes_ = cluster_->layouts() != nullptr ? UINT64_MAX : 0;
  settings_learnt_ = 0;
  writes_in_one_zone_ = 0;
  world_->trace.Mix(node_->actor().high);
  tick_at_ = world_->now;
  ScheduleMine(Duration{}, Event::Kind::kTick);
  return true;
}

void SimNode::MakeCluster(const storage::Identity& identity) {
  cluster::Options options{
      .cluster = std::string(kClusterName),
      // Also the one that has lost its disk, and knows nothing of the cluster that there is.
      .founder = setting_.index.value == 0 && (setting_.plan->found || births_ > 0),
      .is_seed = setting_.index.value < setting_.plan->founders,
      .auto_join = setting_.plan->joining != Plan::Joining::kOrdered && !waits_,
      .partition_bits = setting_.plan->partition_bits};
  // Seeds that have all been replaced and emptied would found a second cluster, so an operator
  // keeps the first seed's list up to date.
  const bool knows_later_nodes = options.founder && births_ > 0;
  const uint32_t seeds = knows_later_nodes ? setting_.plan->nodes : setting_.plan->founders;
  for (uint32_t i = 0; i < seeds; ++i) {
    if (i != setting_.index.value)
      options.seeds.push_back(MemberName(*setting_.plan, i, setting_.bug));
  }
  if (setting_.bug == PlantedBug::kFoundUnasked && births_ > 0) options.seeds.clear();
  if (IsOld()) options.newest_format = storage::kCommonFormatMin;
  if (replaces_) options.replaces = member_.name;
  storage::Identity stored = identity;
  if (setting_.bug == PlantedBug::kAgreedTimeForgotten) stored.agreed_time = {};
  cluster_ =
      std::make_unique<cluster::Cluster>(std::move(options), member_, stored, random_.Fork());
  view_ = cluster_->views();
  settings_told_ = settings().version();
  regions_told_ = cluster_->has_regions();
  report_ = arrived_report_ = {};
}

void SimNode::MakeServer() {
  const uint64_t process = life_ << 8 | setting_.index.value;
  table_faults_.emplace(&table_requests_fail_,
                        setting_.plan->tables && setting_.plan->tables->stores_stall,
                        Random(setting_.plan->seed << 16 ^ process));
  stream_bugs_.emplace(setting_.bug, &engine_);
  server_ = std::make_unique<SimServer>(
      SimServer::Setting{.node = node_.get(),
                         .buckets = &buckets_,
                         .changes = &*changes_,
                         .read_replica =
                             [this](std::string_view key, storage::Tier tier) {
                               return turns_->PeekExactly(key, tier).value_or("");
                             },
                         .now = [this] { return ProcessNow(); },
                         .send =
                             [this](NodeId to, AdminMessage message) {
                               setting_.listener->SentAdmin(setting_.index, to, std::move(message));
                             },
                         .send_notice =
                             [this](wire::Send notice) {
                               setting_.listener->Sent(setting_.index, notice.to,
                                                       std::move(notice.message));
                             },
                         .table_faults = &*table_faults_,
                         .stream_bugs = &*stream_bugs_,
                         .plan = setting_.plan,
                         .fail = std::bind_front(&SimNodeListener::CheckerFailed, setting_.listener,
                                                 setting_.index),
                         .bug = setting_.bug},
      Random(life_));
  node_->SetProgramRunner([this](const node::ProgramInput& input) { return Run(input); });
  const std::optional<TablePlan>& tables = setting_.plan->tables;
  if (!tables) return;
  tables_ = std::make_unique<SimTables>(
      SimTables::Setting{.front = server_.get(),
                         .cluster = cluster_.get(),
                         .node = node_.get(),
                         .stream_bugs = &*stream_bugs_,
                         .deadline = tables->deadline,
                         .background_percent = tables->background_percent,
                         .bug = setting_.bug},
      random_.Fork());
  FollowTables();
}

void SimNode::FollowTables() {
  if (!tables_) return;
  SetTablesOf(settings(), setting_.bug, &buckets_);
  node_->Follow(ProcessNow(), buckets_);
  if (undo_) undo_->FollowTables(ItemBucketsOf(settings()));
  tables_->service().Follow(settings());
}

void SimNode::CallTables(const std::function<void(SimTables*)>& call) {
  call(tables_.get());
  Perform();
}

node::BucketTable SimNode::BucketsNow() const {
  node::BucketTable buckets =
      setting_.plan->has_operator
          ? SimAdmin::BucketsOf(settings())
          : BucketsOf(*setting_.buckets, settings(), setting_.bug == PlantedBug::kReplicasAtOnce);
  buckets.UseRegions(cluster_->has_regions());
  region_bugs_.PlantInBuckets(&buckets);
  SetTablesOf(settings(), setting_.bug, &buckets);
  return buckets;
}

void SimNode::Stop() {
  if (tables_) tables_->AbandonCalls();
  tables_.reset();
  server_.reset();
  admin_.reset();
  table_faults_.reset();
  node_.reset();
  cluster_.reset();
  views_.clear();
  reports_.clear();
  turns_.reset();
  trees_.reset();
  arrival_checker_ = {};
  stopping_ = false;
  paused_until_ = {};
  verbs_.clear();
  turn_scheduled_ = false;
  commit_scheduled_ = false;
  sync_wanted_.reset();
  syncing_.reset();
  reading_.clear();
}

void SimNode::PowerLoss(Tail tail) {
  CHECK(running());
  Stop();
  // The disk may have been faster than it was asked to be.
  const size_t unsynced = engine_.unsynced_batches();
  engine_.Crash(tail == Tail::kDrawn  ? random_.Below(unsynced + 1)
                : tail == Tail::kKept ? unsynced
                                      : 0);
}

void SimNode::Kill() {
  CHECK(running());
  Stop();
  engine_.Crash(engine_.unsynced_batches());
}

void SimNode::Rebirth(bool lost) {
  CHECK(!running());
  // One that was lost before it got its place is replaced by the next.
  replaces_ = lost;
  if (lost) setting_.copies->NoteLostDisk(*this);
  waits_ = !lost && setting_.plan->joining != Plan::Joining::kFreely;
  ++births_;
  member_.id.high = setting_.member.id.high + births_;
  engine_ = storage::MemoryEngine();
  stale_records_.clear();
}

void SimNode::BeginStop() {
  CHECK(running());
  stopping_ = true;
  cluster_->BeginStop(MachineNow());
  node_->BeginStop();
  server_->BeginStop();
  if (tables_) tables_->service().BeginStop();
  Perform();
  stop_by_ = world_->now + kStopPatience;
  ScheduleMine(Duration{}, Event::Kind::kStopCheck);
}

void SimNode::StopCheck() {
  const bool idle = node_->operations_in_flight() == 0 && server_->idle() &&
                    (!tables_ || tables_->idle()) && verbs_.empty() && turns_->idle() && !syncing_;
  if (!idle && world_->now < stop_by_)
    return ScheduleMine(kStopCheckPeriod, Event::Kind::kStopCheck);
  const bool clean = idle && storage::CloseIdentity(&engine_, node_->history()).has_value();
  // If that fails, they are built anew.
  if (clean) static_cast<void>(storage::KeepTrees(&engine_, *trees_, changes_->Save()));
  Stop();
  engine_.Crash(engine_.unsynced_batches());
  setting_.listener->Stopped(setting_.index, clean);
}

bool SimNode::ready() const {
  std::string_view reason;
  return running() && node_->Ready(&reason);
}

bool SimNode::Settled() const {
  const ring::LayoutHistory* history = layouts();
  return history != nullptr && history->live().size() == 1 && orders() == 0 && views_.empty() &&
         node_->handed_over();
}

bool SimNode::Believes(NodeId other) const {
  const gossip::Swim* swim = running() ? cluster_->swim() : nullptr;
  const gossip::MemberState* found = swim == nullptr ? nullptr : swim->Find(other);
  return found != nullptr && found->liveness == gossip::Liveness::kAlive && node_->Reachable(other);
}

Status SimNode::Order(ring::LayoutChange change) {
  CHECK(running());
  if (setting_.bug == PlantedBug::kTakenAtOnce &&
      change.kind == ring::LayoutChange::Kind::kTakeOver) {
    change.kind = ring::LayoutChange::Kind::kReplace;
  }
  move_bugs_.NoteOrder(change);
  return cluster_->Order({&change, 1});
}

bool SimNode::Order(cluster::SettingsOrder order) {
  CHECK(running());
  return cluster_->Order(ProcessNow(), std::move(order)).has_value();
}

bool SimNode::Stage(const ring::LayoutChange& change) {
  CHECK(running());
  const bool staged = cluster_->Stage(ProcessNow(), {&change, 1}).has_value();
  Perform();
  return staged;
}

std::vector<ring::LayoutChange> SimNode::staged() const {
  const bool is_member = layouts() != nullptr && layouts()->newest().Find(id()) != nullptr;
  return is_member ? cluster_->StagedWith({}) : std::vector<ring::LayoutChange>();
}

bool SimNode::Commit() {
  CHECK(running());
  const auto plan = cluster_->PlanOf(cluster_->StagedWith({}));
  const bool done = plan && cluster_->Commit(ProcessNow(), plan->layout.digest()).has_value();
  Perform();
  return done;
}

void SimNode::ClearStage() {
  CHECK(running());
  static_cast<void>(cluster_->ClearStage(ProcessNow()));
  Perform();
}

size_t SimNode::operations_in_flight() const {
  return running() ? node_->operations_in_flight() : 0;
}

std::vector<wire::Counter> SimNode::Counters() const {
  if (!running()) return {};
  std::vector<wire::Counter> counters = wire::AddUp(node_->Counters(), cluster_->Counters());
  if (const SimAdmission* admission = server_->admission()) {
    for (wire::Counter& counter : admission->Counters()) counters.push_back(std::move(counter));
  }
  return counters;
}

std::optional<VirtualTime> SimNode::EqualSince() const {
  const auto since = running() ? node_->equal_since() : std::nullopt;
  if (!since) return std::nullopt;
  return *since == MonotonicTime::max() ? VirtualTime::max()
                                        : clock_.When(started_at_ + since->time_since_epoch());
}

// --- The process

void SimNode::ReachTick(uint64_t least) {
  if (undo_ && running()) undo_->Advance(ProcessNow().wall, least);
}

uint64_t SimNode::history_tick() const { return undo_ ? undo_->tick() : 0; }

void SimNode::Submit(uint64_t ticket, wire::ClientRequest request) {
  CHECK(running() && !stopping_);
  setting_.copies->Submitted(*this, ticket, request);
  // The reply still names the request, but no two attempts are alike.
  if (setting_.bug == PlantedBug::kNoRequestIds) request.id.client = ticket << 8;
  if (setting_.bug == PlantedBug::kSessionForgotten) request.seen.clear();
  if (auto* const get = std::get_if<wire::GetAction>(&request.action)) {
    get->for_update &= setting_.bug != PlantedBug::kUpdateNeedsPrimary;
  }
  node_->Submit(ProcessNow(), ticket, std::move(request));
  Perform();
}

void SimNode::NotifySockets() { ScheduleMine(Duration{}, Event::Kind::kSockets); }

void SimNode::ReceiveAdmin(NodeId from, AdminMessage message) {
  CHECK(running());
  server_->Receive(from, std::move(message));
}

void SimNode::Receive(NodeId from, wire::PeerMessage&& message) {
  CHECK(running());
  const auto* const news = std::get_if<wire::LayoutNews>(&message);
  const uint32_t admitted_at = news != nullptr && layouts() == nullptr ? news->common_format : 0;
  PlantInMessage(from, &message);
  arrival_checker_.NoteReceived(ProcessNow().monotonic, message);
  if (const auto* const heard = std::get_if<wire::LeaderNotice>(&message);
      heard != nullptr && heard->times.sync_lags) {
    NoteDiskLag();
  }
  if (cluster::IsOfCluster(message)) {
    if (!cluster::IsGossip(message) && node_->Distrusts(from)) return;
    cluster_->Receive(MachineNow(), from, std::move(message));
    if (layouts() != nullptr && cluster_->common_format() < admitted_at) {
      setting_.listener->CheckerFailed(
          setting_.index, "has a lower common format than the member that admitted it");
    }
  } else if (server_->admission() && std::holds_alternative<wire::ForwardRequest>(message)) {
    server_->admission()->Receive(from, std::get<wire::ForwardRequest>(std::move(message)));
  } else if (const auto* const notice = std::get_if<wire::Publication>(&message);
             notice != nullptr && !notice->is_of_log()) {
    server_->ReceiveNotice(from, *notice);
  } else {
    node_->Receive(ProcessNow(), from, std::move(message));
  }
  Perform();
}

void SimNode::NoteDiskLag() {
  awaits_disks_until_ = world_->now + WaitChecker::kDiskLagLasts;
  if (server_->admission()) server_->admission()->NoteDiskLag();
}

void SimNode::ReceiveDatagram(const gossip::Address& from, std::string_view bytes) {
  CHECK(running());
  cluster_->ReceivePacket(MachineNow(), from, bytes);
  Perform();
}

void SimNode::PeerUp(NodeId peer) {
  CHECK(running());
  if (const auto greeting = node_->GreetingFor(peer)) {
    wire::PeerMessage message = *greeting;
    if (PlantInSend(peer, &message))
      setting_.listener->Sent(setting_.index, peer, std::move(message));
  }
  cluster_->PeerUp(MachineNow(), peer);
  Now now = ProcessNow();
  arrival_checker_.NoteConnected(now.monotonic, peer);
  // Not at the start, because a leader notice cannot carry a negative clock.
  if (setting_.bug == PlantedBug::kReconnectionTrusted && world_->now > VirtualTime(seconds(4))) {
    now.monotonic -= seconds(2);
  }
  node_->PeerUp(now, peer);
  server_->PeerUp(peer);
  region_bugs_.NoteConnection(peer, false);
  Perform();
}

void SimNode::PeerDown(NodeId peer, bool closed) {
  CHECK(running());
  cluster_->PeerDown(peer);
  if (SimAdmission* admission = server_->admission()) admission->PeerDown(peer);
  node_->PeerDown(ProcessNow(), peer, closed);
  server_->PeerDown(peer);
  region_bugs_.NoteConnection(peer, closed);
  Perform();
}

void SimNode::OnEvent(const Event& event) {
  ReachTick(0);
  // Reads are numbered over all lives, and those of an earlier one are forgotten.
  if (event.kind == Event::Kind::kFetched) return ReadDone(event.argument);
  if (!running() || event.argument != life_) return;
  switch (event.kind) {
    case Event::Kind::kTick:
      // A sooner one took its place.
      if (world_->now < tick_at_) return;
      if (admin_ && views_.empty()) {
        admin_->Tick(ProcessNow());
        FollowReport();
      }
      for (const ring::LayoutChange& order : move_bugs_.RepeatedOrders()) {
        static_cast<void>(cluster_->Order({&order, 1}));
      }
      cluster_->Tick(MachineNow());
      node_->HoldParcels(disk_slow_);
      if (syncing_ && MachineNow().monotonic - sync_began_at_ >= WaitChecker::kSyncLagsAfter) {
        NoteDiskLag();
      }
      node_->NoteStore(
          {.has_error = turns_->failure().has_value(),
           .syncing_for = syncing_ ? MachineNow().monotonic - sync_began_at_ : Duration{},
           .syncs = turns_->counters().syncs,
           .last_sync = last_sync_});
      if (layouts() != nullptr) {
        for (auto& [from, notice] : move_bugs_.MadeUpNotices(*layouts(), id())) {
          node_->Receive(ProcessNow(), from, std::move(notice));
        }
      }
      node_->Tick(ProcessNow());
      server_->Tick();
      stream_bugs_->SetTicking(true);
      if (tables_) tables_->service().Tick();
      stream_bugs_->SetTicking(false);
      CheckTables();
      CheckOldDisk();
      return Perform();
    case Event::Kind::kStoreTurn:
      return StoreTurn();
    case Event::Kind::kStoreCommit:
      return StoreCommit();
    case Event::Kind::kSyncDone:
      return SyncDone();
    case Event::Kind::kStopCheck:
      return StopCheck();
    case Event::Kind::kView:
      return TakeView();
    case Event::Kind::kReport:
      return TakeReport();
    case Event::Kind::kSockets:
      server_->Wake();
      return Perform();
    default:
      CHECK(false);
  }
}

void SimNode::ExchangeViews() {
  const bool other_buckets =
      (setting_.plan->replicas_change && settings_told_ != settings().version()) ||
      regions_told_ != cluster_->has_regions();
  regions_told_ = cluster_->has_regions();
  if (view_ != cluster_->views() || other_buckets) {
    view_ = cluster_->views();
    settings_told_ = settings().version();
    views_.push_back({.view = cluster_->View(), .buckets = {}});
    // A leader that doubts its clock deletes nothing.
    views_.back().view.doubts_time |= setting_.bug == PlantedBug::kReadKeepsExpired;
    if (other_buckets) views_.back().buckets = BucketsNow();
    ScheduleMine(Draw(setting_.plan->views), Event::Kind::kView);
  }
  if (report_ != node_->report()) {
    report_ = node_->report();
    reports_.push_back(report_);
    ScheduleMine(Draw(setting_.plan->views), Event::Kind::kReport);
  }
}

void SimNode::HoldViews(bool holds) {
  holds_views_ = holds;
  while (!holds && !views_.empty()) TakeView();
}

// In their order, whichever event comes first.
void SimNode::TakeView() {
  if (holds_views_ || views_.empty()) return;
  News news = std::move(views_.front());
  views_.pop_front();
  if (news.buckets) {
    auto former_trees = buckets_.TreeNamesReplacedBy(*news.buckets);
    if (setting_.bug == PlantedBug::kTreesMiscount) former_trees = nullptr;
    buckets_ = *std::move(news.buckets);
    turns_->FollowBuckets(std::move(former_trees));
    if (setting_.bug == PlantedBug::kCancelMiscounts) buckets_.SetReplicasFrom(0);
    SetTablesOf(settings(), setting_.bug, &buckets_);
    node_->Follow(ProcessNow(), buckets_);
  }
  if (news.view.layouts && routing_ != news.view.layouts) routing_ = news.view.layouts;
  node_->Follow(ProcessNow(), std::move(news.view));
  Perform();
}

void SimNode::TakeReport() {
  arrived_report_ = std::move(reports_.front());
  reports_.pop_front();
  PlantInReport(&arrived_report_);
  FollowReport();
  Perform();
}

void SimNode::FollowReport() {
  if (!admin_ || admin_->MayReport()) cluster_->Follow(arrived_report_);
}

wire::AdminReply SimNode::CallAdmin(const wire::AdminRequest& request) {
  wire::AdminReply reply = admin_->Call(ProcessNow(), request);
  for (const ring::LayoutChange& order : cluster_->orders()) move_bugs_.NoteOrder(order);
  Perform();
  return reply;
}

void SimNode::TellWritesInOneZone(const wire::ClientReply& reply) {
  // Reading the counters is slow.
  if (setting_.plan->zones == 1 || reply.error || reply.needed < 2 || !reply.siblings.empty())
    return;
  const std::vector<wire::Counter> counters = node_->Counters();
  const auto counter = std::ranges::find(counters, "writes_in_one_zone", &wire::Counter::name);
  CHECK(counter != counters.end());
  if (std::exchange(writes_in_one_zone_, counter->value) != counter->value) {
    setting_.copies->NoteWriteInOneZone();
  }
}

void SimNode::SendAll(std::vector<wire::Send>* sends) {
  for (wire::Send& send : *sends) {
    std::move(send).Unfold([&](NodeId to, wire::PeerMessage&& message) {
      if (auto* notice = std::get_if<wire::LeaderNotice>(&message);
          notice != nullptr && setting_.plan->omits_link_reports) {
        notice->reports.clear();
        notice->clock = {};
      }
      if (const auto* const forwarded = std::get_if<wire::ForwardReply>(&message)) {
        TellWritesInOneZone(forwarded->reply);
      }
      ReportViolation(HintChecker::CheckSend(message));
      ReportViolation(arrival_checker_.CheckSend(to, message));
      if (!PlantInSend(to, &message)) return;
      to = region_bugs_.ReceiverOf(to, message);
      setting_.listener->Sent(setting_.index, to, std::move(message));
    });
  }
}

void SimNode::Perform() {
  do {
    PerformEffects();
    if (tables_) tables_->Serve();
  } while (server_->Serve() || BeginGroups());
}

bool SimNode::BeginGroups() {
  if (!node_->has_groups()) return false;
  node_->BeginGroups(ProcessNow());
  return true;
}

void SimNode::PerformEffects() {
  if (layout_changes_ != cluster_->layout_changes()) {
    layout_changes_ = cluster_->layout_changes();
    setting_.listener->Learnt(setting_.index, *cluster_->layouts());
  }
  if (settings_learnt_ != settings().version()) {
    settings_learnt_ = settings().version();
    setting_.listener->Learnt(setting_.index, settings());
    FollowTables();
  }
  ExchangeViews();
  cluster_->TakeEffects(&cluster_effects_);
  SendAll(&cluster_effects_.sends);
  for (gossip::SendPacket& packet : cluster_effects_.packets) {
    if (setting_.bug == PlantedBug::kGossipMute) continue;
    setting_.listener->SentDatagram(setting_.index, packet.to, std::move(packet.bytes));
  }
  for (storage::StoreVerb& verb : cluster_effects_.verbs) TakeVerb(std::move(verb));
  node_->TakeEffects(&effects_);
  if (SimAdmission* admission = server_->admission()) admission->Exchange(&effects_);
  SendAll(&effects_.sends);
  if (setting_.bug == PlantedBug::kHintOfUndecidedEntry) {
    for (const storage::StoreVerb& verb : effects_.verbs) PlantUndecidedHints(verb);
  }
  for (storage::StoreVerb& verb : effects_.verbs) {
    TellReaped(verb);
    TakeVerb(std::move(verb));
  }
  for (const wire::Publication& published : effects_.published) {
    if (!published_early_.contains(published.op)) subscriber_.Hear(life_, published);
    server_->Deliver(published);
  }
  for (node::ClientAnswer& answer : effects_.answers) {
    if (!PlantInAnswer(answer.ticket, &answer.reply)) continue;
    if (SimServer::IsMine(answer.ticket)) {
      server_->Answer(answer.ticket, std::move(answer.reply));
    } else {
      TellWritesInOneZone(answer.reply);
      setting_.copies->Answered(*this, answer.ticket, answer.reply);
      setting_.listener->Answered(setting_.index, answer.ticket, std::move(answer.reply));
    }
  }
  ArmTick();
}

void SimNode::CheckTables() {
  // The node is not the judge of the bounds that it was given.
  const node::NodeOptions& given = setting_.plan->node;
  const auto check = [&](const TableSize& table) {
    if (table.size > table.most) setting_.listener->Overfull(setting_.index, table);
  };
  for (TableSize table : node_->Tables()) {
    if (table.table == "recent-requests") table.most = given.recent_requests_max;
    check(table);
  }
  std::ranges::for_each(cluster_->Tables(), check);
}

void SimNode::ArmTick() {
  const bool is_due = tables_ && tables_->service().context().HasPauseWithin(node::kIdleTickPeriod);
  const Duration period = is_due ? node::kTickPeriod : node_->TickPeriod();
  if (tick_at_ > world_->now && tick_at_ <= world_->now + period) return;
  tick_at_ = world_->now + period;
  ScheduleMine(period, Event::Kind::kTick);
}

}  // namespace eddy::sim
