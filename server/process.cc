#include "server/process.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "server/config/cluster_buckets.h"
#include "server/config/seed.h"
#include "server/locked_engine.h"
#include "server/monitor/process_figures.h"
#include "server/resp/resp_program.h"
#include "server/service_manager.h"
#include "server/version.h"
#include "storage/identity.h"
#include "storage/kept_trees.h"
#include "storage/memory_engine.h"
#include "storage/rocks/rocks_engine.h"

namespace eddy::server {

namespace {

constexpr Duration kCheckTimesEvery = std::chrono::seconds(1);
// Of these no machine that is well comes near.
constexpr Duration kLoopHangs = std::chrono::seconds(2);
constexpr Duration kSyncHangs = std::chrono::seconds(10);
// Of a cluster of one seed that others may have joined: they dial it twice a second.
constexpr Duration kFoundAloneAfter = std::chrono::seconds(1);
// What passes by itself sooner is not worth a warning.
constexpr Duration kUnreadyLong = std::chrono::seconds(2);

uint64_t SystemSeed() {
  uint64_t seed = 0;
  CHECK(uv_random(nullptr, nullptr, &seed, sizeof(seed), 0, nullptr) == 0);
  return seed;
}

template <class Handle>
uv_handle_t* Base(Handle* handle) {
  return reinterpret_cast<uv_handle_t*>(handle);
}

Process* Self(void* data) { return static_cast<Process*>(data); }

std::set<uint32_t> EventualDatabases(const node::BucketTable& buckets) {
  std::set<uint32_t> databases;
  for (uint32_t database = 0; database < node::BucketTable::kRedisDatabases; ++database) {
    if (!buckets.Find(node::BucketTable::RedisBucket(database)).one_order())
      databases.insert(database);
  }
  return databases;
}

}  // namespace

Process::Process(Config config, LogSink* log, LineLog* levels, bool again)
    : config_(std::move(config)),
      log_(log),
      levels_(levels),
      limited_log_(log),
      refusals_(&limited_log_),
      random_(SystemSeed()),
      authority_([this] { return now(); }, config_.trust_local),
      again_(again) {
  CHECK(uv_loop_init(&loop_) == 0);
  clients_.loop = &loop_;
  authority_.SetAudit([this](std::string_view cause, std::string_view text) {
    if (cause.empty()) return log_->Log(LogLevel::kInfo, text);
    login_log_.Log(clock(), cause, LogLevel::kWarning, text);
  });
}

Process::~Process() {
  CloseHandles();
  uv_run(&loop_, UV_RUN_DEFAULT);
  listeners_.clear();
  transport_.reset();
  gossip_.reset();
  shard_.reset();
  CHECK(uv_loop_close(&loop_) == 0);
}

std::optional<Process::Problem> Process::Start() {
  std::signal(SIGPIPE, SIG_IGN);
  started_at_ = clock();

  ShareOutFiles();
  if (auto problem = ShareOutMemory()) return problem;
  if (auto problem = LoadCertificates()) return problem;
  JudgeOrigins();
  if (auto problem = OpenEngine()) return problem;
  if (auto problem = RefuseToBeOpen()) return problem;

  wire::Hello hello{.cluster = config_.cluster,
                    .software = Software(),
                    .node_name = config_.name,
                    .doors = {.host = config_.host,
                              .native = config_.native,
                              .peer = *config_.peer,
                              .resp = config_.resp,
                              .http = config_.http}};
  if (auto problem = OpenDoors(hello)) return problem;

  const auto before = storage::PeekIdentity(engine_.get());
  const bool trees_are_kept = storage::TreesAreKept(engine_.get());
  auto identity = storage::OpenIdentity(
      engine_.get(), {.cluster = config_.cluster, .name = config_.name}, &random_);
  if (!identity) {
    return Problem{ExitCode::kDataDirectory,
                   fmt::format("data directory {}: {}", config_.data_dir, identity.error().text)};
  }
  unsigned partition_bits = config_.partition_bits;
  if (!identity->layouts.empty()) {
    const auto layouts = ring::LayoutHistory::Decode(identity->layouts);
    if (!layouts) {
      return Problem{ExitCode::kDataDirectory,
                     fmt::format("data directory {}: {}", config_.data_dir, layouts.error().text)};
    }
    partition_bits = layouts->newest().partition_bits();
    const uint64_t trees =
        (sizeof(storage::HashTree) << partition_bits) * config_.buckets.ReplicaCounts().size();
    if (trees > memory_.trees) {
      log_->Log(LogLevel::kWarning,
                fmt::format("the cluster has {} partitions, whose hash trees may take {} MiB "
                            "instead of {}: set partitions to that number, so that memory_limit "
                            "is shared out by it",
                            1U << partition_bits, trees >> 20, memory_.trees >> 20));
    }
  }
  transport_->SetSelf(identity->node);
  native_->SetSelf(identity->node);
  inspector_ = std::make_unique<Inspector>(&loop_, engine_.get());
  backups_ = std::make_unique<BackupKeeper>(config_.data_dir, std::move(make_backup_));
  backup_thread_ = std::make_unique<Inspector>(&loop_, engine_.get());
  CHECK(backup_thread_->Begin([this](storage::Engine*) { backups_->RemoveLeftovers(); }, [] {}));
  const ring::Member self{.id = identity->node,
                          .name = config_.name,
                          .zone = config_.zone,
                          .weight = config_.weight,
                          .doors = hello.doors};
  MakeCluster(*identity, self, partition_bits);
  shard_ =
      std::make_unique<Shard>(Shard::Setting{.host = this,
                                             .loop = &loop_,
                                             .engine = engine_.get(),
                                             .config = &config_,
                                             .memory = &memory_,
                                             .log = &limited_log_,
                                             .slow = &resp_clients_.times().limits()},
                              self, cluster_->View(), BucketsNow(config_.buckets),
                              *std::move(identity), trees_are_kept, partition_bits, random_.Fork());
  changes_asked_ = std::make_unique<ChangeDesk>(&shard_->changes(),
                                                [this] { return shard_->node().equal_since(); });
  clients_.memory = &shard_->memory();
  shard_->node().SetProgramRunner([this](const node::ProgramInput& input) {
    return RunRespProgram({.front = this, .clients = &resp_clients_, .authority = &authority_},
                          input);
  });
  key_watch_.Follow(cluster_->settings());
  resp_clients_.libraries().Follow(cluster_->settings());
  resp_clients_.eventual_databases = EventualDatabases(shard_->buckets());
  FollowLayouts();
  NoteStart(before && !before->clean);
  WatchRoom();
  WatchStore();
  StartHandles();
  StartWatchdog();
  WritePidFile(config_.pid_file, log_);
  TellServiceManager("READY=1");
  if (config_.trust_local) {
    log_->Log(LogLevel::kWarning,
              "every client on this machine may do everything (trust_local): remove that setting "
              "once the users are set up");
  }
  log_->Log(LogLevel::kInfo,
            fmt::format("{} started: node {} of cluster '{}', data in {}, listening on {}: native "
                        "{}, peer {}, resp {}, http {}",
                        Software(), config_.name, config_.cluster, config_.data_dir, config_.listen,
                        config_.native, *config_.peer, config_.resp, config_.http));
  return std::nullopt;
}

void Process::MakeCluster(const storage::Identity& identity, const ring::Member& self,
                          unsigned partition_bits) {
  const auto& seeds = config_.seeds;
  cluster::Options options{
      .cluster = config_.cluster,
      .founder = seeds.empty() || seeds.front().name == config_.name,
      .is_seed =
          seeds.empty() || std::ranges::find(seeds, config_.name, &Seed::name) != seeds.end(),
      // Where nobody can reach it, nobody can have joined it.
      .found_after = *config_.peer == 0 ? Duration{} : kFoundAloneAfter,
      .replaces = config_.replaces,
      .auto_join = config_.auto_join,
      .partition_bits = partition_bits};
  for (const Seed& seed : seeds) {
    if (seed.name != config_.name) options.seeds.push_back(seed.name);
  }
  cluster_ = std::make_unique<cluster::Cluster>(std::move(options), self, identity, random_.Fork());
  view_ = cluster_->views();
}

std::optional<Process::Problem> Process::ShareOutMemory() {
  const auto plan = PlanMemory(NeedsOf(config_));
  if (!plan) return Problem{ExitCode::kConfig, plan.error().text};
  memory_ = *plan;
  clients_.input_age = &input_age_;
  return std::nullopt;
}

std::optional<Process::Problem> Process::OpenEngine() {
  if (config_.engine == EngineKind::kMemory) {
    engine_ = std::make_unique<LockedEngine>(std::make_unique<storage::MemoryEngine>());
    return std::nullopt;
  }
  std::error_code failed;
  std::filesystem::create_directories(config_.data_dir, failed);
  auto engine =
      storage::RocksEngine::Open({.path = config_.data_dir,
                                  .memory_limit_bytes = memory_.engine,
                                  .draw = random_.Next(),
                                  .sizes = {.open_tables_max = static_cast<int>(files_.tables)}});
  if (!engine) return Problem{ExitCode::kDataDirectory, engine.error().text};
  if (!(*engine)->news().empty()) {
    log_->Log(LogLevel::kError, fmt::format("{}: {}", config_.data_dir, (*engine)->news()));
  }
  make_backup_ = [rocks = engine->get()](const std::string& directory) {
    return rocks->Checkpoint(directory);
  };
  engine_ = *std::move(engine);
  return std::nullopt;
}

std::array<uv_handle_t*, 7> Process::Handles() {
  return {Base(&prepare_),    Base(&check_),      Base(&idle_),      Base(&timer_),
          Base(&signals_[0]), Base(&signals_[1]), Base(&signals_[2])};
}

void Process::StartHandles() {
  handles_open_ = true;
  for (uv_handle_t* handle : Handles()) {
    handle->data = this;
  }
  uv_prepare_init(&loop_, &prepare_);
  uv_prepare_start(&prepare_, [](uv_prepare_t* handle) {
    Process* process = Self(handle->data);
    process->RunTurn();
    const uint64_t now_ns = uv_hrtime();
    process->round_at_ns_ = now_ns;
    process->loop_meter_.Waits(MonotonicTime(std::chrono::microseconds(now_ns / 1000)));
  });
  uv_check_init(&loop_, &check_);
  uv_check_start(&check_, [](uv_check_t* handle) {
    Process* process = Self(handle->data);
    // Where something has come, its handling read the clock before.
    process->loop_meter_.Woke(process->clock_.Read().monotonic);
    if (std::exchange(process->tick_due_, false)) process->Tick();
    process->RunTurn();
  });
  uv_idle_init(&loop_, &idle_);
  uv_timer_init(&loop_, &timer_);
  constexpr int kSignals[] = {SIGTERM, SIGINT, SIGHUP};
  for (int i = 0; i < 3; ++i) {
    uv_signal_init(&loop_, &signals_[i]);
    uv_signal_start(
        &signals_[i], [](uv_signal_t* handle, int signal) { Self(handle->data)->OnSignal(signal); },
        kSignals[i]);
  }
}

void Process::StartWatchdog() {
  // A timer wakes the loop many times a second, so it goes round even where nothing happens.
  HangJudge loop("the event loop has stood still",
                 "requests, replies and gossip wait. It is in a call that does not return, or has "
                 "no processor: top -H and gdb -p show which",
                 kLoopHangs);
  HangJudge sync(
      "a sync of the write-ahead log has been under way",
      "writes wait for it. Look at the disk (iostat -x 1, dmesg); replace the node if it "
      "is failing",
      kSyncHangs);
  std::vector<Watchdog::Watched> watched;
  watched.push_back({std::move(loop), [this]() -> std::optional<MonotonicTime> {
                       const uint64_t at = round_at_ns_;
                       if (at == 0) return std::nullopt;
                       return MonotonicTime(std::chrono::microseconds(at / 1000));
                     }});
  watched.push_back({std::move(sync), [this] { return shard_->store().sync_since(); }});
  watchdog_ = std::make_unique<Watchdog>(
      std::move(watched), log_, Watchdog::Options{.now = [] {
        return MonotonicTime(std::chrono::microseconds(uv_hrtime() / 1000));
      }});
}

ExitCode Process::Run() {
  uv_run(&loop_, UV_RUN_DEFAULT);
  return FinishStop();
}

void Process::FollowLayouts() {
  if (std::exchange(layouts_seen_, cluster_->layout_changes()) == cluster_->layout_changes() &&
      layouts_seen_ != 0) {
    return;
  }
  const ring::LayoutHistory* layouts = cluster_->layouts();
  if (layouts == nullptr) return;
  transport_->SetCluster(layouts->origin(), layouts->newest().members());
}

void Process::RunTurn() {
  // Its threads have ended: what comes in the turn that closed everything is not begun.
  if (stage_ == Stage::kClosed) return;
  input_age_.Turn(clock());
  clients_.RunWoken();
  shard_->BeginTurn();
  do {
    RunEffects();
    transport_->Flush();
  } while (shard_->Commit());
  FollowLayouts();
  if (!settings_waits_.empty()) settings_waits_.Look(*cluster_);
  clients_.Flush();
  clock_.NextTurn();
  shard_->EndTurn();
  ArmTick();
  const bool goes_on = !clients_.woken.empty() || tick_due_ || shard_->HasMore();
  if (!goes_on) {
    uv_idle_stop(&idle_);
  } else {
    uv_idle_start(&idle_, [](uv_idle_t*) {});
  }
}

node::BucketTable Process::BucketsNow(const node::BucketTable& before) {
  settings_ = cluster_->settings().version();
  std::string wrong;
  if (eddy::Status users = authority_.Follow(cluster_->settings()); !users) {
    log_->Log(LogLevel::kError,
              fmt::format("this node treats a user as off, because it cannot read the rules: {}. "
                          "Does it run an older version of Eddy?",
                          users.error().text));
  }
  if (const auto revoked = authority_.TakeChanges()) ReviewConnections(*revoked);
  auto buckets = BucketsInForce(config_, cluster_->settings(), before, &wrong);
  if (!wrong.empty()) {
    log_->Log(LogLevel::kError,
              fmt::format("version {} of the cluster's settings cannot be applied, and this node "
                          "keeps the previous one: {}. Does it run an older version of Eddy?",
                          settings_, wrong));
  }
  return buckets;
}

void Process::FollowSettings() {
  if (settings_ == cluster_->settings().version()) return;
  shard_->Follow(BucketsNow(shard_->buckets()));
  key_watch_.Follow(cluster_->settings());
  resp_clients_.libraries().Follow(cluster_->settings());
  resp_clients_.eventual_databases = EventualDatabases(shard_->buckets());
  const cluster::SettingsOrder& last = cluster_->settings().made().back().order;
  log_->Log(LogLevel::kInfo,
            fmt::format("version {} of the cluster's settings, by {}", settings_, last.by));
}

void Process::ExchangeViews() {
  FollowSettings();
  if (view_ != cluster_->views()) {
    view_ = cluster_->views();
    shard_->node().Follow(now(), cluster_->View());
  }
  cluster_->Follow(shard_->node().report());
}

void Process::RunClusterEffects() {
  for (;;) {
    cluster_->TakeEffects(&effects_);
    if (effects_.empty()) return;
    for (const wire::Send& send : effects_.sends) Send(send);
    for (const gossip::SendPacket& packet : effects_.packets) SendDatagram(packet);
    for (const gossip::Event& sighting : effects_.sightings) ShowSighting(sighting);
    for (const cluster::ClockOff& off : effects_.clocks_off) ShowClockOff(off);
    shard_->Execute(&effects_.verbs);
  }
}

void Process::RunEffects() {
  do {
    ExchangeViews();
    RunClusterEffects();
  } while (shard_->RunEffects());
}

Duration Process::InputWaited() {
  const MonotonicTime moment = clock();
  input_age_.Turn(moment);
  return input_age_.Most(moment);
}

void Process::OnPeerUp(NodeId peer) {
  cluster_->PeerUp(now(), peer);
  shard_->node().PeerUp(now(), peer);
}

void Process::OnPeerDown(NodeId peer) {
  cluster_->PeerDown(peer);
  shard_->node().PeerDown(now(), peer);
}

void Process::OnPeerMessage(NodeId from, wire::PeerMessage&& message) {
  if (const auto* publication = std::get_if<wire::Publication>(&message)) {
    resp_clients_.channels().Deliver(publication->channel, publication->message,
                                     publication->sharded);
  } else if (cluster::IsOfCluster(message)) {
    cluster_->Receive(now(), from, std::move(message));
    // At once: a command of the same turn would go by settings that the cluster has left behind.
    ExchangeViews();
  } else {
    shard_->Receive(from, std::move(message));
  }
}

void Process::Tell(wire::Publication publication) {
  resp_clients_.channels().Deliver(publication.channel, publication.message, publication.sharded);
  Publish(std::move(publication));
}

void Process::Publish(wire::Publication publication) {
  std::vector<NodeId> others;
  for (const ring::Member& member : shard_->node().layout().members()) {
    if (member.id != shard_->node().id()) others.push_back(member.id);
  }
  if (others.empty()) return;
  const NodeId first = others.back();
  others.pop_back();
  transport_->Send(first, std::move(publication), others);
}

void Process::WatchMemory() {
  if (ResidentBytes().value_or(0) <= *config_.memory_limit_bytes) return;
  ++memory_returned_count_;
  ReturnFreedMemory();
}

void Process::ArmTick() {
  static_assert(2 * node::Node::kIdleTickPeriod <= InputAge::kStallMin);
  const bool idle = stage_ == Stage::kServing && shard_->IsIdle() && faults_ == nullptr &&
                    !changes_asked_->has_news() && !followers_.busy();
  const Duration within = idle ? shard_->node().TickPeriod() : node::Node::kTickPeriod;
  if (tick_due_ || tick_within_ <= within) return;
  tick_within_ = within;
  // Time passes for the node after it has heard what had arrived, so that an answer which waits in
  // a socket is not missed.
  uv_timer_start(
      &timer_,
      [](uv_timer_t* handle) {
        Self(handle->data)->tick_due_ = true;
        Self(handle->data)->tick_within_ = Duration::max();
      },
      static_cast<uint64_t>(within / std::chrono::milliseconds(1)), 0);
}

void Process::Tick() {
  const Now moment = now();
  cluster_->Tick(moment);
  shard_->Tick(moment);
  key_watch_.Tick(moment.wall);
  transport_->Tick(moment.monotonic);
  gossip_->Tick(moment.monotonic);
  rounds_.Look(moment.monotonic);
  changes_asked_->Look(moment.monotonic);
  followers_.Tick(moment);
  cache_feed_.Tick(moment);
  if (stage_ != Stage::kServing) StopStep(moment.monotonic);
  WatchDamage();
  if (moment.monotonic - times_checked_at_ >= kCheckTimesEvery) {
    times_checked_at_ = moment.monotonic;
    refusals_.Look(moment.monotonic, wire::AddUp(shard_->node().Counters(), cluster_->Counters()));
    WatchRoom();
    WatchMemory();
    WatchFiles();
    WatchBackup();
    WriteEvents();
    request_history_.Tick(moment.monotonic, shard_->latencies());
    WatchCertificates(moment.monotonic);
    for (const auto& listener : listeners_) listener->CheckTimes(moment.monotonic);
  }
  WatchStore();

  WatchReadiness(moment.monotonic);
  WatchPartitions();
}

void Process::WatchPartitions() {
  const std::optional<unsigned> bits = cluster_->other_partition_bits();
  if (!bits || stage_ != Stage::kServing) return;
  log_->Log(
      LogLevel::kInfo,
      fmt::format(
          "the cluster has {} partitions: this node reopens its data directory to use that number",
          1U << *bits));
  open_again_ = true;
  BeginStop();
}

Config Process::ConfigAgain() const {
  Config config = config_;
  config.partition_bits = cluster_->other_partition_bits().value_or(config.partition_bits);
  return config;
}

void Process::WatchReadiness(MonotonicTime now) {
  std::string reason;
  const bool ready = Ready(&reason);
  const bool was_ready = std::exchange(was_ready_, ready);
  if (ready) {
    if (!was_ready) {
      log_->Log(LogLevel::kInfo, "ready");
      WarnOfOpenDoors();
    }
    return;
  }
  if (was_ready || reason != unready_for_) {
    unready_for_ = reason;
    unready_said_at_ = was_ready ? now : now + kUnreadyLong;
  }
  if (!unready_said_at_ || now < *unready_said_at_) return;
  unready_said_at_.reset();
  log_->Log(LogLevel::kWarning, fmt::format("not ready: {}", reason));
}

bool Process::Ready(std::string* reason) const {
  if (stage_ != Stage::kServing) {
    *reason = "stopping";
    return false;
  }
  if (shard_->store().turns().failure()) {
    *reason = shard_->store().turns().failure()->text;
    return false;
  }
  if (const auto health = engine_->Health(); health.refuses_writes) {
    *reason = health.refuses_writes->text;
    return false;
  }
  std::string_view why;
  if (shard_->node().Ready(&why)) return true;
  *reason = why;
  return false;
}

}  // namespace eddy::server
