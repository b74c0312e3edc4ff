#include "server/api/listeners.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "base/random.h"
#include "ring/token.h"
#include "server/api/dynamodb/tables/restored_items.h"
#include "server/api/dynamodb/tables/table_service.h"
#include "server/api/native/announcement.h"
#include "server/api/redis/connection/resp_session.h"
#include "server/api/redis/control/resp_cluster.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_revocation.h"
#include "server/api/rows/row_service.h"
#include "server/config/cluster_buckets.h"
#include "server/config/seed.h"
#include "server/net/socket_address.h"
#include "server/peers/peer_network.h"
#include "storage/identity.h"
#include "wire/port_switch.h"
#include "wire/releases.h"

namespace eddy::server {

namespace {

// Only for the native port: Redis and HTTP clients may connect long before their first request.
constexpr Duration kNativeHelloMax = std::chrono::seconds(10);
constexpr Duration kOwnSlotsKeptFor = std::chrono::milliseconds(200);

// The names under which this machine knows itself.
HttpHosts HostsOfHttp(const Config& config) {
  std::vector<std::string> names = SplitNames(config.http_names);
  names.insert(names.end(), {config.host, config.listen, config.name});
  if (!config.announce.host.empty()) names.push_back(config.announce.host);
  for (const Seed& seed : config.seeds) names.push_back(seed.host);
  char machine[UV_MAXHOSTNAMESIZE];
  size_t size = sizeof(machine);
  if (uv_os_gethostname(machine, &size) == 0) names.emplace_back(machine);
  return HttpHosts(std::move(names));
}

bool IsReferral(const wire::Publication& publication) {
  return publication.sharded && publication.channel == RespSentinel::kReferralChannel;
}

bool HasSentinelNames(const wire::Publication& publication) {
  return publication.sharded && publication.channel == SentinelNames::kChannel;
}

}  // namespace

// An update writes back the terms that it has read, and would be refused for these.
static void DropTermsOfRemovedIndexes(const node::BucketProperties& bucket,
                                      wire::ClientReply* read) {
  for (wire::ShownSibling& sibling : read->siblings) {
    if (!sibling.metadata.has_terms()) continue;
    lattice::Metadata::Fields fields = sibling.metadata.Shown();
    std::erase_if(fields.terms,
                  [&](const auto& term) { return !bucket.indexes.contains(term.index); });
    sibling.metadata = lattice::Metadata(fields);
  }
}

// Labels each request with the port on which it arrived, for the slow log and for traces.
class Listeners::PortFront final : public Front, RowHost {
 public:
  using Done = Front::Done;

  // nullopt: the node's own requests. They count as native, and are not timed.
  PortFront(Listeners* listeners, std::optional<Door> door)
      : listeners_(*listeners),
        backend_(listeners->backend_),
        door_(door.value_or(Door::kNative)),
        timed_(door.has_value()) {}

  void Submit(wire::ClientRequest&& request, Done done) override {
    if (request.restore_run != 0 && door_ == Door::kNative &&
        ServeRestoredItems(backend_.tables, &request, &done))
      return;
    if (rows_.Takes(request)) return rows_.Submit(std::move(request), std::move(done));
    if (const auto* const get = std::get_if<wire::GetAction>(&request.action);
        get != nullptr && get->for_update) {
      done = [this, bucket = request.bucket,
              answer = std::move(done)](wire::ClientReply&& reply) mutable {
        DropTermsOfRemovedIndexes(buckets().Find(bucket), &reply);
        answer(std::move(reply));
      };
    }
    SubmitToNode(std::move(request), std::move(done));
  }
  void SubmitToNode(wire::ClientRequest&& request, Done done) override {
    done = listeners_.key_watch_.Watch(request, std::move(done));
    backend_.shard->Submit(std::move(request), std::move(done), door_);
  }
  const node::BucketTable& buckets() override { return backend_.shard->buckets(); }
  uint32_t common_format() override { return listeners_.view_.common_format; }
  uint64_t Draw() override { return random_.Next(); }
  uint64_t Block(wire::ClientRequest request, Duration wait_max, Done done) override {
    return backend_.shard->Block(std::move(request), wait_max, std::move(done));
  }
  void Unblock(uint64_t ticket) override { backend_.shard->Unblock(ticket); }
  void PutBack(wire::ClientRequest request) override {
    backend_.shard->PutBack(std::move(request));
  }
  bool HasWaited(uint64_t ticket) override { return backend_.shard->node().HasWaited(ticket); }
  std::optional<Error> RefuseIfLate() override { return backend_.shard->RefuseIfLate(); }
  bool HasStalledSince(MonotonicTime since) override {
    return listeners_.options_.input_age->WaitedBy({since}) >= listeners_.context_.config.deadline;
  }
  void SyncSettings(Synced synced) override { backend_.sync_settings(std::move(synced)); }
  bool KeepsMetadata(std::string_view bucket) override {
    return backend_.shard->node().KeepsMetadata(bucket);
  }
  bool RunsInSeveralRegions(std::string_view bucket) override {
    return backend_.shard->node().RunsInSeveralRegions(bucket);
  }
  uint8_t AvailableReplicasOf(std::string_view bucket) override {
    return backend_.shard->node().AvailableReplicasOf(now(), bucket);
  }
  std::vector<node::RegionCopy> CopiesOf(std::string_view bucket) override {
    return backend_.shard->node().CopiesOf(now(), bucket);
  }
  void ListKeys(wire::KeyListRequest request, Listed listed) override {
    backend_.list_keys(std::move(request), std::move(listed));
  }
  void Admin(wire::AdminRequest request, Answered answered) override {
    backend_.admin(std::move(request), std::move(answered));
  }
  void Publish(wire::Publication publication) override {
    if (IsReferral(publication)) {
      return backend_.peers->Publish(
          layout(), publication, [&](NodeId peer) { return peer.ToHex() == publication.message; });
    }
    if (HasSentinelNames(publication)) {
      return backend_.peers->Publish(layout(), std::move(publication), [](NodeId) { return true; });
    }
    const ShardInterest& interest = listeners_.shard_interest();
    // Loaded scripts travel like sharded messages, but every node needs them.
    const bool sharded = publication.sharded && publication.channel != RespScripts::kLoadChannel;
    const uint16_t slot = sharded ? ring::SlotOf(publication.channel) : uint16_t{0};
    const ring::RegionMask later = listeners_.held_events_.Hold(now().monotonic, publication);
    listeners_.SendToPeers(std::move(publication), [&](NodeId peer) {
      if (later != 0 && listeners_.IsInRegions(peer, later)) return false;
      return !sharded || interest.Wants(peer, slot, now().monotonic);
    });
  }
  void NoteFlush(std::string_view command, std::string_view by) override {
    backend_.note_flush(command, by);
  }
  wire::NodeStatus Status() override { return backend_.status(); }
  wire::NodeStatus StatusFor(std::string_view client_address) override {
    wire::NodeStatus status = Status();
    AnnounceMembers(
        listeners_.context_.config,
        [this](NodeId member) { return backend_.peers->transport().AnnouncedBy(member); },
        [&] { return OriginOfClient(client_address, ReadLocalNetwork()); }, &status);
    return status;
  }
  std::optional<std::string> WhyNotReady() override { return backend_.why_not_ready(); }
  bool HasQuorum(std::string_view bucket) override {
    const auto quorum = listeners_.QuorumOf(bucket, /*counts_suspects=*/true);
    return quorum && quorum->HasQuorum();
  }
  Leaders LeadersOf(std::string_view bucket) override {
    const auto quorum = listeners_.QuorumOf(bucket, /*counts_suspects=*/true);
    const auto certain = listeners_.QuorumOf(bucket, /*counts_suspects=*/false);
    if (!quorum || !certain) return {};
    Leaders leaders{.members = quorum->Leaders(), .is_certain = !certain->Leaders().empty()};
    const node::Node& node = backend_.shard->node();
    std::erase_if(leaders.members, [&](NodeId id) { return node.CandidacyOf(id).store_failed; });
    const auto chosen = node.LeadersOf(bucket);
    // Clients stay in their region.
    const auto region_of = [&](NodeId id) {
      const ring::Member* const member = node.layout().Find(id);
      return member != nullptr ? member->region : std::string();
    };
    if (!chosen) {
      const auto abroad = std::ranges::find_if(leaders.members, [&](NodeId id) {
        return region_of(id) != region_of(leaders.members.front());
      });
      std::ranges::stable_sort(leaders.members.begin(), abroad, {},
                               [&](NodeId id) { return node.CandidacyOf(id).eventual_penalty; });
      return leaders;
    }
    if (!node.Reachable(chosen->elected)) return {};
    const auto elected = std::ranges::find(leaders.members, chosen->elected);
    if (elected != leaders.members.end() &&
        region_of(*elected) == region_of(leaders.members.front())) {
      std::rotate(leaders.members.begin(), elected, elected + 1);
    }
    return leaders;
  }
  bool Leads(std::string_view database) override {
    const auto chosen = backend_.shard->node().LeadersOf(database);
    return chosen && chosen->elected == backend_.shard->node().id();
  }
  bool HasGivenUpKeys(NodeId member) override {
    return backend_.shard->node().CandidacyOf(member).eventual_penalty != wire::Penalty::kNone;
  }
  Result<ring::LeaderSettings> PlanFailover(std::string_view database) override {
    const node::Node& node = backend_.shard->node();
    const auto chosen = node.LeadersOf(database);
    if (!chosen) {
      return Fail(Code::kUnsupported,
                  "ERR the database has no replicated log; "
                  "to move its clients, stop the master");
    }
    const ring::Member* const next = node.layout().Find(chosen->successor);
    if (next == nullptr) {
      return Fail(Code::kUnavailable,
                  "NOGOODSLAVE No suitable replica to promote; see "
                  "'eddyctl status'");
    }
    ring::LeaderSettings settings = node.buckets().leaders();
    settings.moved[std::string(database)] = next->name;
    return settings;
  }
  std::optional<insight::BucketRules> BucketRules() override { return backend_.bucket_rules(); }
  std::string Metrics(bool with_names) override { return backend_.metrics(with_names); }
  const ring::Layout& layout() override { return backend_.shard->node().layout(); }
  Now now() override { return listeners_.context_.clock.Read(); }
  MonotonicTime moment() override { return timed_ ? Moment() : now().monotonic; }

 private:
  Listeners& listeners_;
  const Backend& backend_;
  const Door door_;
  const bool timed_;
  Random random_{uint64_t{std::random_device()()} << 32 | std::random_device()()};
  RowService rows_{this};
};

Listeners::Listeners(const ProcessContext& context, Options options)
    : context_(context),
      options_(std::move(options)),
      native_front_(std::make_unique<PortFront>(this, Door::kNative)),
      http_front_(std::make_unique<PortFront>(this, Door::kHttp)),
      resp_front_(std::make_unique<PortFront>(this, Door::kRedis)),
      own_front_(std::make_unique<PortFront>(this, std::nullopt)),
      client_memory_(options_.memory->client_buffers()),
      state_memory_(options_.memory->client_state()),
      batch_(context.config.io_uring),
      native_(native_front_.get(), {.hello = options_.hello,
                                    .pipeline_max = context.config.pipeline_max,
                                    .authority = options_.authority}),
      held_events_([this](std::string_view bucket) { return own_front_->CopiesOf(bucket); },
                   [this](wire::Publication event, ring::RegionMask to) {
                     SendToPeers(std::move(event),
                                 [&](NodeId peer) { return IsInRegions(peer, to); });
                   }),
      key_watch_(
          own_front_.get(), &resp_clients_.events(),
          {context.config.data_dir, options_.memory->timers()},
          [this](wire::Publication publication) { Broadcast(std::move(publication)); },
          [this](std::string_view bucket) {
            return backend_.shard->node().LoggedEventsOf(bucket);
          }) {
  resp_clients_.channels().is_master_of = [this](std::string_view key) { return IsMasterOf(key); };
  resp_clients_.tracking().set_bytes_max(options_.memory->tracked_keys());
  resp_clients_.warn = [this](const std::string& text) {
    context_.log.Log(LogLevel::kWarning, text);
  };
  resp_clients_.sentinel().names.Configure(SplitNames(context.config.sentinel_names));
  // A shorter script costs less to send each time than to look up.
  constexpr size_t kNamedScriptBytesMin = 1024;
  resp_clients_.sends_read_runs = true;
  resp_clients_.named_script_bytes_min = kNamedScriptBytesMin;
  // Only a request of its own is checked against that limit.
  resp_clients_.batch_limits.part_bytes_max =
      std::min<size_t>(resp_clients_.batch_limits.part_bytes_max, context.config.value_bytes_max);
  resp_clients_.sentinel().port = context.config.sentinel;
  resp_clients_.clients_max =
      std::min<size_t>(options_.clients_max, context.config.connections_max);
  tcp_.loop = context.loop;
  tcp_.batch = &batch_;
  tcp_.input_age = options_.input_age;
  tcp_.connections_max = options_.clients_max;
  tcp_.client_memory = &client_memory_;
  tcp_.limits.unsent_bytes_max = std::max(tcp_.limits.unsent_bytes_max, client_memory_.bytes_max());
  tcp_.on_evicted = [this](const TcpConnection& connection, size_t bytes, std::string_view reason) {
    LogEviction(connection, bytes, reason);
  };
}

Listeners::~Listeners() = default;

Status Listeners::Open() {
  const Config& config = context_.config;
  Status ok = OpenPort({.door = "native",
                        .flag = "--native-port",
                        .port = config.native,
                        .hello_max = kNativeHelloMax,
                        .full_reply = native_.FullReply(),
                        .tls = options_.tls->native()},
                       std::bind_front(&Listeners::MakeNativeSession, this));
  if (!ok) return ok;
  ok = OpenPort({.door = "http",
                 .flag = "--http-port",
                 .port = config.http,
                 .make_spare_session =
                     [this](TcpConnection* connection) {
                       return http_->MakeProbeSession(connection, connection->peer_address());
                     },
                 .tls = options_.tls->http()},
                [this](TcpConnection* connection) {
                  return http_->MakeSession(connection, connection->peer_address());
                });
  if (!ok) return ok;
  ok = OpenRedisPort(RespPort::kCluster, "resp", config.resp);
  if (!ok) return ok;
  ok = OpenRedisPort(RespPort::kStandalone, "standalone", config.standalone);
  if (!ok) return ok;
  ok = OpenRedisPort(RespPort::kSentinel, "sentinel", config.sentinel);
  if (!ok) return ok;
  return OpenRedisPort(RespPort::kShard, "shard", config.shard.value_or(0));
}

Status Listeners::OpenRedisPort(RespPort port, const std::string& name, uint16_t number) {
  return OpenPort(
      {.door = name,
       .flag = fmt::format("--{}-port", name),
       .port = number,
       .full_reply = "-ERR max number of clients reached\r\n",
       .tls = options_.tls->resp()},
      [this, port](TcpConnection* connection) { return MakeRedisSession(port, connection); });
}

Status Listeners::OpenPort(ListenerOptions options, TcpListener::MakeSession make_session) {
  if (options.port == 0) return {};
  options.host = context_.config.listen;
  options.connections_max = context_.config.connections_max;
  auto port = std::make_unique<TcpListener>(&tcp_, std::move(options), std::move(make_session),
                                            [this] { return context_.monotonic(); });
  if (Status ok = port->Listen(); !ok) return ok;
  ports_.push_back(std::move(port));
  return {};
}

std::unique_ptr<Session> Listeners::MakeNativeSession(TcpConnection* connection) {
  connection->ExpectPreamble(wire::EncodePortSwitch({}),
                             std::bind_front(&Listeners::SwitchPort, this, connection));
  return native_.MakeSession(connection, connection->peer_address());
}

void Listeners::SwitchPort(TcpConnection* connection, std::string_view preamble) {
  using wire::PortSwitch;
  const auto wanted = wire::DecodePortSwitch(preamble);
  if (!wanted) return connection->Close("does not speak the native protocol");
  const bool is_http = wanted->protocol == PortSwitch::Protocol::kHttp;
  char answer = PortSwitch::kSwitched;
  if ((is_http ? context_.config.http : context_.config.resp) == 0) answer = PortSwitch::kPortIsOff;
  if (wanted->cluster != native_.hello().layout) answer = PortSwitch::kOtherCluster;
  connection->out()->push_back(answer);
  if (answer != PortSwitch::kSwitched) return connection->CloseAfterFlush();
  const TlsGate* const gate = is_http ? options_.tls->http() : options_.tls->resp();
  if (gate->context != nullptr) connection->ExpectTls(gate);
  connection->Start(is_http ? http_->MakeSession(connection, connection->peer_address())
                            : MakeRedisSession(RespPort::kCluster, connection),
                    context_.monotonic());
}

std::unique_ptr<Session> Listeners::MakeRedisSession(RespPort port, TcpConnection* connection) {
  RespOptions options;
  options.port = port;
  options.peer_address = connection->peer_address();
  options.local_address = connection->local_address();
  options.authority = options_.authority;
  options.replicas = backend_.shard->buckets().Find(node::BucketTable::kRedisBucket).n;
  options.clients = &resp_clients_;
  options.state_memory = &state_memory_;
  options.value_bytes_max = context_.config.value_bytes_max;
  return MakeRespSession(resp_front_.get(), connection, std::move(options));
}

bool Listeners::IsMasterOf(std::string_view key) {
  if (const MonotonicTime now = context_.monotonic(); now >= own_slots_until_) {
    own_slots_ = RespOwnSlots(own_front_->layout(), own_front_->Status());
    own_slots_until_ = now + kOwnSlotsKeptFor;
  }
  const uint16_t slot = ring::SlotOf(key);
  const auto range = std::ranges::lower_bound(own_slots_, slot, {}, &ring::SlotRange::last);
  return range != own_slots_.end() && range->first <= slot;
}

bool Listeners::IsInRegions(NodeId peer, ring::RegionMask regions) const {
  const ring::Layout& layout = own_front_->layout();
  const ring::Member* const member = layout.Find(peer);
  return member != nullptr && ring::HasRegion(regions, layout.RegionOf(*member).id());
}

std::optional<QuorumView> Listeners::QuorumOf(std::string_view bucket, bool counts_suspects) const {
  if (!view_.member || !view_.layouts) return std::nullopt;
  const node::Node& node = backend_.shard->node();
  if (node.LacksVote(bucket) || node.LacksLeader(bucket)) return std::nullopt;
  // In the node's own copy the members of other regions have no weight.
  const uint64_t version =
      view_.layouts->table().Of(node.layout().PartitionOf(ring::TokenOf(bucket, ""))).serving;
  const ring::Layout* const whole =
      view_.layouts->has_regions() ? view_.layouts->Find(version) : nullptr;
  const ring::Layout& layout = whole != nullptr ? *whole : node.layout();
  const bool votes = node.buckets().Find(bucket).one_order();
  std::vector<bool> reachable;
  for (const ring::Member& member : layout.members()) {
    const bool counts =
        !node.IsOverdue(member.id) &&
        (counts_suspects || view_.LivenessOf(member.id) == gossip::Liveness::kAlive);
    reachable.push_back((member.id == node.id() || (counts && node.Reachable(member.id))) &&
                        !(votes && node.CandidacyOf(member.id).store_failed));
  }
  return QuorumView(layout, node.id(), std::move(reachable), bucket,
                    backend_.shard->buckets().Find(bucket));
}

void Listeners::LogEviction(const TcpConnection& connection, size_t bytes,
                            std::string_view reason) {
  context_.limited_log.Log(
      context_.monotonic(), "client evicted", LogLevel::kWarning,
      fmt::format("closed the client {} of {}, which {}. It held {} KiB, and all clients may hold "
                  "{} MiB: let it read sooner or ask for less at once, or raise memory_limit",
                  connection.peer_address(), connection.local_address(), reason, bytes >> 10,
                  client_memory_.bytes_max() >> 20));
}

void Listeners::Serve(const Backend& backend) {
  backend_ = backend;
  tcp_.memory = &backend.shard->memory();
  native_.SetSelf(backend.shard->node().id());
  native_.SetRelay(backend.relay);
  key_watch_.Start(backend.shard->node().id());
  const HttpHosts hosts = HostsOfHttp(context_.config);
  const bool checks_host = context_.config.check_host || !options_.exposure->beyond_machine();
  const auto is_linearizable = [shard = backend.shard](std::string_view bucket) {
    return shard->buckets().Find(bucket).one_order();
  };
  const auto knows_request_ids = [this] { return view_.common_format >= wire::kFormatOfRows; };
  http_.emplace(http_front_.get(),
                HttpOptions{.value_bytes_max = context_.config.value_bytes_max,
                            .authority = options_.authority,
                            .followers = backend.changes,
                            .hosts = checks_host ? std::optional(hosts) : std::nullopt,
                            .hosts_of_orders = hosts,
                            .tables = backend.tables,
                            .cors_origins = SplitNames(context_.config.cors_origins),
                            .identity = &native_.hello(),
                            .is_test_cluster = context_.config.fault_injection,
                            .is_linearizable = is_linearizable,
                            .knows_request_ids = knows_request_ids,
                            .admit_reply =
                                [this, shard = backend.shard](ReplyMemory::Admitted admitted) {
                                  shard->admission().AdmitReply(context_.monotonic(),
                                                                std::move(admitted));
                                },
                            .turns = &resp_clients_.turns()});
  cache_feed_.emplace(backend.changes, &resp_clients_.tracking());
  resp_clients_.lua().set_on_busy(options_.on_script_busy);
  backend.shard->node().SetProgramRunner([this](const node::ProgramInput& input) {
    // Several scripts in one turn are not one stall.
    options_.input_age->Look(Moment());
    return RunRespProgram(
        {.front = own_front_.get(), .clients = &resp_clients_, .authority = options_.authority},
        input);
  });
}

void Listeners::Follow(const cluster::Settings& settings) {
  if (Status users = options_.authority->Follow(settings); !users) {
    context_.log.Log(
        LogLevel::kError,
        fmt::format("this node treats a user as off, because it cannot read the rules: {}. Does it "
                    "run an older version of Eddy?",
                    users.error().text));
  }
  if (const auto revoked = options_.authority->TakeChanges()) ReviewConnections(*revoked);
  key_watch_.Follow(settings);
  backend_.shard->node().SetKeyEvents(resp_clients_.events().any() ? &key_watch_ : nullptr);
  backend_.tables->Follow(settings);
  resp_clients_.libraries().Follow(settings);
  resp_clients_.script_time().Follow(settings, context_.config.script_time);
  resp_clients_.size_limits().Follow(backend_.shard->buckets(), settings,
                                     BucketSettingsOf(context_.config));
  resp_clients_.eventual_databases.clear();
  for (uint32_t database = 0; database <= node::BucketTable::kStandaloneDatabase; ++database) {
    const node::BucketProperties& bucket =
        backend_.shard->buckets().Find(node::BucketTable::RedisBucket(database));
    if (!bucket.one_order()) resp_clients_.eventual_databases.insert(database);
    resp_clients_.logged_databases[database] = bucket.keeps_log();
    resp_clients_.closed_databases[database] = bucket.closed;
    resp_clients_.unsynced_databases[database] =
        bucket.durability.value_or(context_.config.durability) != storage::Durability::kSync;
  }
}

void Listeners::Follow(const cluster::View& view) {
  view_ = view;
  if (view.layouts) native_.SetCluster(view.layouts->origin());
}

void Listeners::ReviewConnections(const RevokedUsers& revoked) {
  native_.ReviewConnections(revoked);
  http_->ReviewConnections(revoked);
  RespReviewConnections(options_.authority, revoked, &resp_clients_);
}

void Listeners::Deliver(const wire::Publication& publication) {
  resp_clients_.Deliver(publication);
}

void Listeners::Receive(NodeId from, const wire::Publication& publication) {
  if (publication.kind == wire::Publication::Kind::kTimers) return key_watch_.Receive(publication);
  if (publication.kind != wire::Publication::Kind::kMessage) {
    subscriber_counts().Receive(from, publication, context_.monotonic());
    return shard_interest().Receive(from, publication, context_.monotonic());
  }
  if (IsReferral(publication)) return resp_clients_.sentinel().NoteReferral(context_.monotonic());
  if (HasSentinelNames(publication)) {
    return resp_clients_.sentinel().names.Receive(publication.message);
  }
  Deliver(publication);
  NoteMessage(from, publication);
}

void Listeners::SendToPeers(wire::Publication publication,
                            const std::function<bool(NodeId)>& wants) {
  const bool is_for_subscribers =
      publication.kind == wire::Publication::Kind::kMessage &&
      !(publication.sharded && publication.channel == RespScripts::kLoadChannel);
  if (!is_for_subscribers) {
    return backend_.peers->Publish(own_front_->layout(), std::move(publication), wants);
  }
  backend_.shard->node().Publish(own_front_->now(), publication, wants);
}

void Listeners::NoteMessage(NodeId from, const wire::Publication& publication) {
  if (publication.sharded && publication.channel != RespScripts::kLoadChannel) {
    shard_interest().NoteMessage(from, publication.channel, context_.monotonic());
  }
}

void Listeners::RunWoken() {
  tcp_.RunWoken();
  resp_clients_.SendNotices(context_.monotonic(), [this](const wire::Send& send) {
    backend_.peers->transport().Send(send.to, send.message, send.also_to);
  });
}

void Listeners::Broadcast(wire::Publication publication) {
  if (publication.kind == wire::Publication::Kind::kMissed) {
    const std::chrono::milliseconds age(static_cast<int64_t>(publication.op));
    return resp_clients_.CloseSubscribers(context_.monotonic() - age);
  }
  Deliver(publication);
  if (!publication.is_of_log()) own_front_->Publish(std::move(publication));
}

void Listeners::Tick(Now now) {
  key_watch_.Tick(now.wall);
  held_events_.Tick(now.monotonic);
  cache_feed_->Tick(now);
  resp_clients_.Tick(own_front_.get());
}

void Listeners::CheckTimes(MonotonicTime now) {
  for (const auto& port : ports_) port->CheckTimes(now);
}

void Listeners::ReportFileShortage() {
  for (const auto& port : ports_) {
    if (!port->out_of_descriptors()) continue;
    context_.limited_log.Log(context_.monotonic(), "out of files", LogLevel::kError,
                             "the system is out of file descriptors: new clients wait until some "
                             "are free; see eddyctl doctor, and sysctl fs.file-nr");
  }
  if (tcp_.connections < tcp_.connections_max) return;
  context_.limited_log.Log(
      context_.monotonic(), "clients of all ports", LogLevel::kWarning,
      fmt::format("{} clients are connected, and more are refused, since this process may open {} "
                  "files: raise its hard limit (LimitNOFILE in the service), or have clients keep "
                  "fewer connections",
                  tcp_.connections, options_.files_max));
}

void Listeners::StopConsuming() {
  key_watch_.Stop();
  for (const auto& port : ports_) port->StopConsuming();
}

void Listeners::CloseGently() {
  for (const auto& port : ports_) port->CloseGently();
}

void Listeners::Close() {
  for (const auto& port : ports_) port->Close();
}

bool Listeners::empty() const {
  return std::ranges::all_of(ports_, [](const auto& port) { return port->empty(); });
}

Front* Listeners::http_front() { return http_front_.get(); }

size_t Listeners::change_subscribers() const { return backend_.changes->followers(); }

}  // namespace eddy::server
