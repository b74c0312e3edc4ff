#include "server/process.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <functional>
#include <string_view>
#include <system_error>
#include <variant>

#include <fmt/core.h>

#include "base/check.h"
#include "server/admin/admin_process.h"
#include "server/admin/admin_undo.h"
#include "server/api/native/announcement.h"
#include "server/config/background_rate.h"
#include "server/config/cluster_buckets.h"
#include "server/config/database_guards.h"
#include "server/config/file_plan.h"
#include "server/config/seed.h"
#include "server/config/version.h"
#include "server/process_tables.h"
#include "server/reload.h"
#include "server/runtime/detached_call.h"
#include "server/service_manager.h"
#include "server/store/bucket_sections.h"

namespace eddy::server {

namespace {

constexpr Duration kSampleEvery = std::chrono::seconds(1);
// Of a cluster of one seed that others may have joined: they dial it twice a second.
constexpr Duration kFoundAloneAfter = std::chrono::seconds(1);

uint64_t SystemSeed() {
  uint64_t seed = 0;
  CHECK(uv_random(nullptr, nullptr, &seed, sizeof(seed), 0, nullptr) == 0);
  return seed;
}

ring::Doors PortsOfConfig(const Config& config) {
  return {.host = config.host,
          .native = config.native,
          .peer = *config.peer,
          .resp = config.resp,
          .http = config.http};
}

cluster::Options ClusterOptionsOf(const Config& config, unsigned partition_bits) {
  const auto& seeds = config.seeds;
  cluster::Options options{
      .cluster = config.cluster,
      .founder = seeds.empty() || seeds.front().name == config.name,
      .is_seed = seeds.empty() || std::ranges::find(seeds, config.name, &Seed::name) != seeds.end(),
      // Where nobody can reach it, nobody can have joined it.
      .found_after = *config.peer == 0 ? Duration{} : kFoundAloneAfter,
      .replaces = config.replaces,
      .auto_join = config.auto_join,
      .hold_upgrade = config.hold_upgrade,
      .partition_bits = partition_bits,
      // An existing cluster may have sections that contradict [bootstrap].
      .first_settings = FirstSettingsOf(config).value_or(std::vector<cluster::SettingsChange>())};
  for (const Seed& seed : seeds) {
    if (seed.name != config.name) options.seeds.push_back(seed.name);
  }
  return options;
}

// By the settings that the members have decided; `before` if this version cannot apply them.
node::BucketTable BucketsOfCluster(const ProcessContext& context, const cluster::Cluster& cluster,
                                   const node::BucketTable& before) {
  const cluster::Settings& settings = cluster.settings();
  std::string wrong;
  auto buckets = BucketsInForce(context.config, settings, before, &wrong);
  buckets.UseRegions(cluster.has_regions());
  if (!wrong.empty()) {
    context.log.Log(
        LogLevel::kError,
        fmt::format("version {} of the cluster's settings cannot be applied, and this node keeps "
                    "the previous one: {}. Does it run an older version of Eddy?",
                    settings.version(), wrong));
  }
  return buckets;
}

// A member's region is in the layout, and its configuration counts only when it joins.
std::optional<std::string> WarnOfIgnoredRegion(const Config& config,
                                               const cluster::Cluster& cluster) {
  const ring::LayoutHistory* const layouts = cluster.layouts();
  const ring::Member* const self =
      layouts == nullptr ? nullptr : layouts->newest().Find(cluster.id());
  if (self == nullptr || config.region.empty() ||
      ring::StoredRegionName(config.region) == self->region) {
    return std::nullopt;
  }
  return fmt::format(
      "region = \"{}\" in [node] is ignored, because this node is a member of region {}: correct "
      "the setting",
      config.region, ring::ShownRegionName(self->region));
}

// A service manager does not retry kDataDirectory, but a full disk may have space later.
Process::Problem ProblemOfDirectory(const Error& error) {
  for (const int cause : {ENOSPC, EDQUOT}) {
    if (!error.text.contains(std::generic_category().message(cause))) continue;
    return {ExitCode::kFailed, error.text + "; free some disk space, and start the node again"};
  }
  return {ExitCode::kDataDirectory, error.text};
}

void AnnounceStart(const Config& config, LogSink* log) {
  WritePidFile(config.pid_file, log);
  TellServiceManager("READY=1");
  if (config.trust_local) {
    log->Log(LogLevel::kWarning,
             "every client on this machine may do everything (trust_local): remove that setting "
             "once the users are set up");
  }
  log->Log(LogLevel::kInfo,
           fmt::format("{} started: node {} of cluster '{}', data in {}, listening on {}: native "
                       "{}, peer {}, resp {}, http {}, standalone {}, shard {}",
                       Software(), config.name, config.cluster, config.data_dir, config.listen,
                       config.native, *config.peer, config.resp, config.http, config.standalone,
                       config.shard.value_or(0)));
}

}  // namespace

// --- Starting

Process::Process(Config config, LogSink* log, Options options)
    : config_(std::move(config)),
      options_(std::move(options)),
      log_(*log),
      random_(SystemSeed()),
      faults_(config_.fault_injection ? std::make_unique<FaultTable>(random_.Fork()) : nullptr),
      context_{.config = config_,
               .loop = loop_.uv(),
               .clock = clock_,
               .log = log_,
               .limited_log = limited_log_},
      authority_([this] { return now(); }, config_.trust_local) {
  authority_.SetAudit([this](std::string_view cause, std::string_view text) {
    if (cause.empty()) return log_.Log(LogLevel::kInfo, text);
    login_log_.Log(clock(), cause, LogLevel::kWarning, text);
  });
}

Process::~Process() {
  Close();
  loop_.Run();
  clock_.Follow(nullptr);
  // Its tasks must not go on while their node goes.
  tables_.reset();
  // Next, because the callbacks of its unanswered requests refer to the other parts.
  shard_.reset();
}

std::optional<Process::Problem> Process::Start() {
  std::signal(SIGPIPE, SIG_IGN);
  const MonotonicTime started_at = clock();

  const uint64_t files_max = RaiseFileLimit();
  const FilePlan files = PlanFiles(files_max);
  if (files.clients < config_.connections_max) {
    log_.Log(LogLevel::kWarning,
             fmt::format("this process may open {} files, so it takes {} clients at most, whatever "
                         "connections_max says: raise its hard limit (LimitNOFILE in the service, "
                         "ulimit -Hn in a shell)",
                         files_max, files.clients));
  }
  const auto memory = PlanMemory(NeedsOf(config_));
  if (!memory) return Problem{ExitCode::kConfig, memory.error().text};
  memory_ = *memory;
  if (Status ok = tls_.Load(config_, &log_); !ok) {
    return Problem{ExitCode::kConfig, ok.error().text};
  }
  if (Status ok = first_user_.Load(config_); !ok) {
    return Problem{ExitCode::kConfig, ok.error().text};
  }
  if (Status ok = directory_.Open(memory_, files, &random_); !ok) {
    return ProblemOfDirectory(ok.error());
  }
  if (Status ok = exposure_.CheckStart(directory_.engine()); !ok) {
    return Problem{ExitCode::kConfig, ok.error().text};
  }
  if (Status ok = CheckBucketSections(config_, directory_.engine()); !ok) {
    return Problem{ExitCode::kConfig, ok.error().text};
  }
  if (Status ok = OpenPorts(files_max, files.clients); !ok) {
    return Problem{ExitCode::kDoor, ok.error().text};
  }
  auto claimed = directory_.Claim(memory_, &random_);
  if (!claimed) return ProblemOfDirectory(claimed.error());

  listeners_->key_watch().Restore(claimed->expiries, claimed->crashed);
  MakeNode(*std::move(claimed), started_at);
  loop_.Start(this);
  AnnounceStart(config_, &log_);
  for (const auto& warning : {WarnOfListenFamily(config_), WarnOfIgnoredRegion(config_, *cluster_),
                              WarnOfLostLogs(config_)}) {
    if (warning) log_.Log(LogLevel::kWarning, *warning);
  }
  return std::nullopt;
}

Status Process::OpenPorts(uint64_t files_max, size_t clients_max) {
  if (faults_ != nullptr) {
    log_.Log(LogLevel::kWarning,
             "fault injection is on: any client with admin rights can cut this node off; start it "
             "without --enable-fault-injection unless it is for tests");
  }
  wire::Hello hello{.cluster = config_.cluster,
                    .software = Software(),
                    .node_name = config_.name,
                    .doors = PortsOfConfig(config_)};
  hello.doors.standalone = config_.standalone;
  hello.doors.shard = config_.shard.value_or(0);
  hello.announced = AnnouncedPorts(config_, hello.doors);
  peers_.emplace(
      context_,
      PeerNetwork::Options{
          .hello = hello,
          .queues_bytes_max = memory_.peer_queues(),
          .input_age = &input_age_,
          .tls = tls_.peer(),
          .faults = faults_.get(),
          .handler = this,
          .last_round = [this] { return commits_ ? std::nullopt : loop_.last_round(); },
          .on_busy = [this](NodeId peer) { shard_->node().PeerBusy(now(), peer); },
          .on_script =
              [this](MonotonicTime since) { shard_->node().NoteScriptTime(now(), since); }},
      random_.Fork());
  if (Status ok = peers_->Open(); !ok) return ok;
  listeners_.emplace(context_, Listeners::Options{.hello = hello,
                                                  .files_max = files_max,
                                                  .clients_max = clients_max,
                                                  .memory = &memory_,
                                                  .input_age = &input_age_,
                                                  .authority = &authority_,
                                                  .exposure = &exposure_,
                                                  .tls = &tls_,
                                                  .on_script_busy = [this] { NoteScriptBusy(); }});
  return listeners_->Open();
}

void Process::MakeNode(DataDirectory::Claimed claimed, MonotonicTime started_at) {
  const ring::Member self{.id = claimed.identity.node,
                          .name = config_.name,
                          .zone = config_.zone,
                          .weight = config_.weight,
                          .doors = PortsOfConfig(config_),
                          .region = ring::StoredRegionName(config_.region)};
  inspector_.emplace(loop_.uv(), directory_.engine());
  cluster_.emplace(ClusterOptionsOf(config_, claimed.partition_bits), self, claimed.identity,
                   random_.Fork());
  clock_.Follow(&cluster_->clock());
  view_ = cluster_->views();
  listeners_->Follow(cluster_->View());
  settings_version_ = cluster_->settings().version();
  const Monitor::Start start{.at = started_at,
                             .after_crash = claimed.crashed,
                             .reopened = options_.reopened && directory_.was_salvaged(),
                             .damaged = claimed.identity.damaged};
  shard_.emplace(Shard::Setting{.host = this,
                                .loop = loop_.uv(),
                                .engine = directory_.engine(),
                                .config = &config_,
                                .memory = &memory_,
                                .log = &limited_log_,
                                .slow = listeners_->slow_limits(),
                                .shrink_cache = directory_.shrink_cache()},
                 self, cluster_->View(), BucketsOfCluster(context_, *cluster_, config_.buckets),
                 std::move(claimed.identity), claimed.revision, claimed.partition_bits,
                 random_.Fork());
  shard_->node().SetBackgroundRate(BackgroundRateOfCore(config_, cluster_->settings()));
  shard_->undo().Load(std::move(claimed.undo));
  UpdateUndoPolicy();
  peers_->transport().SendTicksOf(&shard_->undo().state().clock);
  monitor_.emplace(context_,
                   MonitoredParts{.cluster = *cluster_,
                                  .shard = *shard_,
                                  .engine = *directory_.engine(),
                                  .loop = loop_,
                                  .listeners = *listeners_,
                                  .peers = *peers_,
                                  .tls = tls_,
                                  .authority = authority_,
                                  .exposure = exposure_,
                                  .shutdown = shutdown_,
                                  .faults = faults_.get(),
                                  .compactor = directory_.compactor(),
                                  .log = options_.levels},
                   start);
  tables_ = std::make_unique<ProcessTables>(listeners_->http_front(), &*cluster_, &shard_->node(),
                                            &shard_->admission(), &*inspector_, config_.deadline,
                                            random_.Fork());
  admin_.emplace(context_,
                 AdminRouter::Parts{.cluster = *cluster_,
                                    .shard = *shard_,
                                    .directory = directory_,
                                    .inspector = *inspector_,
                                    .transport = peers_->transport(),
                                    .monitor = *monitor_,
                                    .authority = authority_,
                                    .change_feed_front = listeners_->http_front(),
                                    .tables = tables_->service(),
                                    .faults = faults_.get(),
                                    .levels = options_.levels,
                                    .clients_max = listeners_->tcp().connections_max},
                 random_.Fork());
  peers_->Serve(self.id, &*cluster_);
  listeners_->Serve({.shard = &*shard_,
                     .peers = &*peers_,
                     .tables = &tables_->service(),
                     .changes = &admin_->change_hub(),
                     .relay = &admin_->relay(),
                     .admin = std::bind_front(&AdminRouter::Run, &*admin_),
                     .list_keys = std::bind_front(&AdminRouter::ListKeys, &*admin_),
                     .sync_settings = std::bind_front(&AdminRouter::SyncSettings, &*admin_),
                     .note_flush = std::bind_front(&NodeEvents::NoteFlush, &monitor_->events()),
                     .status = [this] { return monitor_->Status(); },
                     .why_not_ready = [this] { return monitor_->WhyNotReady(); },
                     .bucket_rules = [this] { return monitor_->BucketRules(); },
                     .metrics = [this](bool with_names) { return monitor_->Metrics(with_names); }});
  listeners_->Follow(cluster_->settings());
}

// --- Running

ExitCode Process::Run() {
  loop_.Run();
  // The threads have ended; what they brought last still counts.
  shard_->TakeLast();
  monitor_->events().NoteStop();
  const bool clean =
      directory_.Release(*shard_, listeners_->key_watch().Save(), monitor_->disk().out_of_space());
  return clean ? ExitCode::kOk : ExitCode::kFailed;
}

void Process::ReadInput() {
  listeners_->ReadInput([this] { RunEffectsIfMany(); });
}

void Process::RunEffects() {
  do {
    ExchangeViews();
    RunClusterEffects();
  } while (shard_->RunEffects());
}

// The hundreds of requests of a busy turn do not fit in the processor's cache, so each stage would
// fetch them again. The commit and the socket writes still wait for the end of the turn.
void Process::RunEffectsIfMany() {
  constexpr size_t kManyEffects = 16;
  const node::Effects& waiting = shard_->node().effects();
  if (waiting.verbs.size() + waiting.answers.size() < kManyEffects) return;
  // A request that an answer causes must not inherit the age of delayed input.
  if (!shutdown_.serving() || input_age_.Waited() != Duration::zero()) return;
  shard_->undo().Advance(now().wall);
  RunEffects();
}

void Process::NoteScriptBusy() {
  if (!script_since_) script_since_ = clock();
  clock_.NextTurn();
  input_age_.NoteScript(clock());
  peers_->NoteScript(clock());
  shard_->node().NoteScriptTime(now(), *script_since_);
}

void Process::RunTurn() {
  // Its threads have ended: what comes in the turn that closed everything is not begun.
  if (shutdown_.stage() == Shutdown::Stage::kClosed) return;
  input_age_.Look(Moment());
  listeners_->RunWoken();
  shard_->BeginTurn();
  const auto commit = [this] {
    commits_.store(true, std::memory_order_relaxed);
    shard_->Commit();
    commits_.store(false, std::memory_order_relaxed);
    return shard_->CompleteResults();
  };
  do {
    RunEffects();
    listeners_->key_watch().SendTimers();  // before their writes are acknowledged
    peers_->transport().Flush();
  } while (commit());
  peers_->FollowLayouts();
  admin_->EndTurn();
  // Storing what a script has written is part of its time.
  if (script_since_) NoteScriptBusy();
  script_since_.reset();
  input_age_.Look(Moment());
  listeners_->Flush();
  clock_.NextTurn();
  shard_->EndTurn();

  static_assert(2 * node::kIdleTickPeriod <= InputAge::kStallMin);
  const bool idle = shutdown_.serving() && shard_->IsIdle() && faults_ == nullptr &&
                    !admin_->wants_tick() &&
                    !tables_->service().context().HasPauseWithin(node::kIdleTickPeriod);
  loop_.Schedule(idle ? shard_->node().TickPeriod() : node::kTickPeriod,
                 listeners_->has_woken() || shard_->HasMore());
}

void Process::ExchangeViews() {
  if (const cluster::Settings& settings = cluster_->settings();
      settings_version_ != settings.version()) {
    settings_version_ = settings.version();
    shard_->Follow(BucketsOfCluster(context_, *cluster_, shard_->buckets()));
    shard_->node().SetBackgroundRate(BackgroundRateOfCore(config_, settings));
    UpdateUndoPolicy();
    listeners_->Follow(settings);
    log_.Log(LogLevel::kInfo, fmt::format("version {} of the cluster's settings, by {}",
                                          settings_version_, settings.made().back().order.by));
  }
  if (view_ != cluster_->views()) {
    view_ = cluster_->views();
    if (cluster_->has_regions() != shard_->buckets().uses_regions()) {
      shard_->Follow(BucketsOfCluster(context_, *cluster_, shard_->buckets()));
    }
    cluster::View view = cluster_->View();
    listeners_->Follow(view);
    shard_->Follow(std::move(view));
    UpdateUndoPolicy();
  }
  if (loss_marker_.Record(now(), config_, &shard_->node(), &monitor_->disk().lost_records(),
                          &*cluster_, &random_)) {
    cluster_->Follow(shard_->node().report());
  }
}

void Process::UpdateUndoPolicy() {
  shard_->undo().Advance(now().wall);
  if (cluster_->layouts() == nullptr) return;
  shard_->undo().Follow(UndoPolicyOf(*cluster_, shard_->buckets()));
}

void Process::RunClusterEffects() {
  for (;;) {
    cluster_->TakeEffects(&effects_);
    if (effects_.empty()) return;
    for (const wire::Send& send : effects_.sends) Send(send);
    for (const gossip::SendPacket& packet : effects_.packets) peers_->SendDatagram(packet);
    for (const gossip::Event& sighting : effects_.sightings) {
      peers_->Follow(sighting);
      const ring::LayoutHistory* layouts = cluster_->layouts();
      const ring::Member* member =
          layouts == nullptr ? nullptr : layouts->newest().Find(sighting.member.id);
      if (member != nullptr) monitor_->events().NoteSighting(member->name, sighting);
    }
    for (const cluster::ClockOff& off : effects_.clocks_off) {
      monitor_->events().NoteClockOff(NameOfMember(*cluster_, off.peer), off);
    }
    shard_->Execute(&effects_.verbs);
  }
}

void Process::Tick() {
  const Now moment = now();
  first_user_.Tick(moment, &*cluster_);
  if (settings_version_ == cluster_->settings().version()) {
    change_gate_.JudgeOrders(moment, shard_->node(), &*cluster_);
  }
  cluster_->Tick(clock_.ReadOwn());
  shard_->Tick(moment);
  peers_->Tick(moment.monotonic);
  admin_->Tick(moment);
  listeners_->Tick(moment);
  tables_->service().Tick();
  if (moment.monotonic - sampled_at_ >= kSampleEvery) {
    sampled_at_ = moment.monotonic;
    monitor_->Sample(moment.monotonic);
    cluster_->NoteDisk(monitor_->MeasuredDiskUse());
    peers_->transport().JudgeLinks(
        [&](const node::LinkUse& use) { return shard_->node().JudgeLink(moment.monotonic, use); });
    monitor_->events().WriteOn(&*inspector_);
    monitor_->RefreshWriterNames(&*inspector_);
    admin_->CheckBackup();
    listeners_->ReportFileShortage();
    listeners_->CheckTimes(moment.monotonic);
  }
  monitor_->Tick(moment.monotonic);
  tls_.Refresh(moment.monotonic);
  // A finished reload includes the certificates, unless their files hang.
  if (HasReturned(reread_) &&
      (!tls_.is_reading() || moment.monotonic > reload_began_ + kSampleEvery)) {
    FinishReload(reread_.get());
  }

  if (!shutdown_.serving()) {
    AdvanceStop();
  } else if (monitor_->disk().RequestSalvage(directory_.engine(), moment.monotonic)) {
    BeginStop(Shutdown::Then::kReopen);
  } else if (directory_.NeedsReopening()) {
    log_.Log(LogLevel::kWarning,
             "the store does not recover from its last error by itself: this node reopens its data "
             "directory to take writes again");
    BeginStop(Shutdown::Then::kReopen);
  } else if (const std::optional<unsigned> bits = cluster_->other_partition_bits()) {
    log_.Log(LogLevel::kInfo, fmt::format("the cluster has {} partitions: this node reopens its "
                                          "data directory to use that number",
                                          1U << *bits));
    BeginStop(Shutdown::Then::kReopen);
  }
}

Duration Process::InputWaited() { return input_age_.Waited(); }

void Process::TableRowChanged(std::string_view key, std::string_view record) {
  tables_->service().RowChanged(key, record);
}

void Process::TableEventsChanged(std::string_view key, const storage::WaitingEvents* events,
                                 bool is_leader) {
  tables_->service().EventsChanged(key, events, is_leader);
}

bool Process::HasRoomForReply(NodeId forwarder) {
  constexpr size_t kUnsentBytesMax = 1024 * 1024;
  return forwarder.IsNone() ? listeners_->tcp().HasRoomForReply()
                            : peers_->transport().UnsentBytesTo(forwarder) < kUnsentBytesMax;
}

void Process::OnPeerUp(NodeId peer) {
  if (const auto greeting = shard_->node().GreetingFor(peer))
    peers_->transport().Send(peer, *greeting);
  listeners_->shard_interest().Forget(peer);
  listeners_->subscriber_counts().PeerUp(peer, now().monotonic);
  cluster_->PeerUp(clock_.ReadOwn(), peer);
  shard_->node().PeerUp(now(), peer);
}

void Process::OnPeerDown(NodeId peer, bool closed) {
  listeners_->shard_interest().Forget(peer);
  listeners_->subscriber_counts().PeerDown(peer);
  admin_->relay().PeerDown(peer);
  cluster_->PeerDown(peer);
  shard_->PeerDown(peer, closed);
}

void Process::OnPeerMessage(NodeId from, wire::PeerMessage&& message) {
  const auto* const publication = std::get_if<wire::Publication>(&message);
  if (publication != nullptr && !publication->is_of_log()) {
    listeners_->Receive(from, *publication);
  } else if (publication != nullptr && publication->channel.empty()) {
    // Those of node/features/log/messages/direct_messages.h.
    const std::vector<wire::Publication>& published = shard_->node().effects().published;
    size_t next = published.size();
    shard_->Receive(from, std::move(message));
    for (; next < published.size(); ++next) listeners_->NoteMessage(from, published[next]);
  } else if (cluster::IsOfCluster(message)) {
    if (!cluster::IsGossip(message) && shard_->node().Distrusts(from)) return;
    cluster_->Receive(clock_.ReadOwn(), from, std::move(message));
    // At once: a command of the same turn would go by settings that the cluster has left behind.
    ExchangeViews();
  } else {
    shard_->Receive(from, std::move(message));
    RunEffectsIfMany();
  }
}

// --- Signals and stopping

void Process::OnSignal(int signal) {
  if (signal == SIGHUP) return Reload();
  // This is final for the service manager, so a node that only reopens must not say it.
  TellServiceManager("STOPPING=1");
  if (shutdown_.CancelReopen()) {
    return log_.Log(LogLevel::kInfo,
                    "received a signal: exiting instead of reopening the data directory");
  }
  if (!shutdown_.serving()) {
    log_.Log(LogLevel::kWarning, "received a second signal: exiting at once");
    if (options_.levels != nullptr) options_.levels->Flush();
    _exit(static_cast<int>(ExitCode::kFailed));
  }
  log_.Log(LogLevel::kInfo, fmt::format("{}: finishing the requests in progress, then stopping",
                                        signal == SIGTERM ? "SIGTERM" : "SIGINT"));
  BeginStop(Shutdown::Then::kExit);
}

void Process::Reload() {
  if (!options_.reread || !shutdown_.serving()) return;
  TellServiceManager(fmt::format("RELOADING=1\nMONOTONIC_USEC={}", uv_hrtime() / 1000));
  tls_.Reload();
  reload_began_ = clock();
  reread_ = CallDetached(options_.reread);
  if (reread_.valid()) return;
  log_.Log(LogLevel::kError,
           "SIGHUP: nothing was changed, because no thread could be started: raise the limit on "
           "tasks, and reload again");
  TellServiceManager("READY=1");
}

void Process::FinishReload(const Result<Config>& read) {
  if (!shutdown_.serving()) return;
  if (!read) {
    log_.Log(LogLevel::kError,
             fmt::format("SIGHUP: the configuration has mistakes, and nothing was changed: {}",
                         read.error().text));
    return TellServiceManager("READY=1");
  }
  const LogLevel level_before = config_.log_level;
  const ReloadReport report = ReloadConfig(*read, &config_);
  exposure_.FollowConfig();
  listeners_->ReviewConnections({});
  if (LineLog* const levels = options_.levels) {
    // A level that `eddyctl log-level` has set stays, unless the file's level has changed.
    if (config_.log_level != level_before) levels->SetLeast(config_.log_level);
    levels->LogAlways(report.level, report.text);
  } else {
    log_.Log(report.level, report.text);
  }
  if (Status ok = CheckSectionEdits(config_, *read, cluster_->settings()); !ok) {
    log_.Log(LogLevel::kError, "SIGHUP: this node would not start again: " + ok.error().text);
  }
  TellServiceManager("READY=1");
}

void Process::BeginStop(Shutdown::Then then) {
  shutdown_.Begin(clock(), then);
  cluster_->BeginStop(clock_.ReadOwn());
  shard_->node().BeginStop();
  admin_->BeginStop(now());
  tables_->service().BeginStop();
  listeners_->StopConsuming();
}

void Process::AdvanceStop() {
  if (shutdown_.stage() == Shutdown::Stage::kLeaving) listeners_->CheckTimes(clock());
  const Shutdown::Progress progress{.requests_answered = shard_->AllAnswered(),
                                    .hands_over = shard_->node().hands_over(),
                                    .requests_ended = shard_->AllEnded(),
                                    .clients_gone = listeners_->empty(),
                                    .store_idle = shard_->store().turns().idle()};
  if (!shutdown_.Advance(clock(), progress)) return;
  if (shutdown_.stage() == Shutdown::Stage::kClosed) return Close();
  peers_->transport().Close();
  listeners_->CloseGently();
}

void Process::Close() {
  if (monitor_) monitor_->Close();
  if (listeners_) listeners_->Close();
  if (peers_) peers_->Close();
  if (shard_) shard_->Close();
  if (inspector_) inspector_->Close();
  if (admin_) admin_->Close();
  loop_.Close();
}

std::optional<Config> Process::ReopenWith() const {
  if (!shutdown_.reopens()) return std::nullopt;
  Config config = config_;
  config.partition_bits = cluster_->other_partition_bits().value_or(config.partition_bits);
  return config;
}

}  // namespace eddy::server
