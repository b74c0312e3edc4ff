// The doors of the process: what each is told of its clients, and how many of them there may be.
#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/core.h>

#include "server/config/seed.h"
#include "server/net/socket_address.h"
#include "server/process.h"
#include "server/resp/resp_session.h"

namespace eddy::server {

namespace {

// Redis clients may connect long before they ask; the others speak first.
constexpr Duration kHelloMax = std::chrono::seconds(10);

// Of a door that only its machine reaches. Elsewhere names are given by whoever sets up the
// network, and proxies pass on their own.
HttpHosts HostsOfHttp(const Config& config) {
  std::vector<std::string> names = SplitNames(config.http_names);
  names.insert(names.end(), {config.host, config.listen, config.name});
  char machine[UV_MAXHOSTNAMESIZE];
  size_t size = sizeof(machine);
  if (uv_os_gethostname(machine, &size) == 0) names.emplace_back(machine);
  return HttpHosts(std::move(names));
}

}  // namespace

void Process::ShareOutFiles() {
  files_max_ = RaiseFileLimit();
  files_ = PlanFiles(files_max_);
  clients_.connections_max = files_.clients;
  if (files_.clients >= config_.connections_max) return;
  log_->Log(LogLevel::kWarning,
            fmt::format("this process may open {} files, so it takes {} clients at most, whatever "
                        "connections_max says: raise its hard limit (LimitNOFILE in the service, "
                        "ulimit -Hn in a shell)",
                        files_max_, files_.clients));
}

void Process::WatchFiles() {
  for (const auto& listener : listeners_) {
    if (!listener->out_of_descriptors()) continue;
    limited_log_.Log(clock(), "out of files", LogLevel::kError,
                     "the system has no more files to open for this process: new clients wait "
                     "until it has; see eddyctl doctor, and sysctl fs.file-nr");
  }
  if (clients_.connections < files_.clients) return;
  limited_log_.Log(clock(), "clients of all ports", LogLevel::kWarning,
                   fmt::format("{} clients are connected, and more are refused, since this process "
                               "may open {} files: raise its hard limit (LimitNOFILE in the "
                               "service), or have clients keep fewer connections",
                               clients_.connections, files_max_));
}

std::optional<Process::Problem> Process::OpenDoors(const wire::Hello& hello) {
  if (config_.fault_injection) {
    faults_ = std::make_unique<FaultTable>(random_.Fork());
    log_->Log(LogLevel::kWarning,
              "fault injection is on: any client with admin rights can cut this node off; start it "
              "without --enable-fault-injection unless it is for tests");
  }
  PeerOptions peers{.hello = hello,
                    .host = config_.listen,
                    .port = *config_.peer,
                    .queues_bytes_max = memory_.peers / 2,
                    .input_age = &input_age_,
                    .tls = &peer_gate_,
                    .gossip_key = gossip_seal_.key(),
                    .faults = faults_.get()};
  // The seeds that come after this one in the list, then those that dial it first.
  const auto own = std::ranges::find(config_.seeds, config_.name, &Seed::name);
  if (own != config_.seeds.end()) {
    peers.seeds.assign(std::next(own), config_.seeds.end());
    peers.seeds_dialled = peers.seeds.size();
    peers.seeds.insert(peers.seeds.end(), config_.seeds.begin(), own);
  } else {
    peers.seeds = config_.seeds;
    peers.seeds_dialled = peers.seeds.size();
  }
  transport_ = std::make_unique<PeerTransport>(
      &loop_, std::move(peers), static_cast<PeerHandler*>(this), log_, random_.Fork());
  if (auto ok = transport_->Listen(); !ok) return Problem{ExitCode::kDoor, ok.error().text};
  gossip_ = std::make_unique<GossipDoor>(
      &loop_, gossip::Address{config_.listen, *config_.peer},
      [this](const gossip::Address& from, std::string_view bytes) { OnDatagram(from, bytes); },
      [this] { return clock(); }, faults_.get());
  if (auto ok = gossip_->Open(); !ok) return Problem{ExitCode::kDoor, ok.error().text};

  native_ = std::make_unique<NativeDoor>(
      &native_front_,
      NativeOptions{
          .hello = hello, .pipeline_max = config_.pipeline_max, .authority = &authority_});
  if (auto problem = OpenDoor({.door = "native",
                               .flag = "--native-port",
                               .host = config_.listen,
                               .port = config_.native,
                               .connections_max = config_.connections_max,
                               .hello_max = kHelloMax,
                               .full_reply = native_->FullReply(),
                               .tls = &native_gate_},
                              [this](TcpConnection* connection) {
                                return native_->MakeSession(connection, connection->peer_address());
                              })) {
    return problem;
  }
  http_ = std::make_unique<HttpDoor>(
      &http_front_,
      HttpOptions{.value_bytes_max = config_.value_bytes_max,
                  .authority = &authority_,
                  .followers = &followers_,
                  .hosts = beyond_machine_ ? std::nullopt : std::optional(HostsOfHttp(config_)),
                  .hosts_of_orders = HostsOfHttp(config_)});
  if (auto problem = OpenDoor({.door = "http",
                               .flag = "--http-port",
                               .host = config_.listen,
                               .port = config_.http,
                               .connections_max = config_.connections_max,
                               .full_reply = HttpDoor::FullReply(),
                               .tls = &http_gate_},
                              [this](TcpConnection* connection) {
                                return http_->MakeSession(connection, connection->peer_address());
                              })) {
    return problem;
  }
  return OpenDoor({.door = "resp",
                   .flag = "--resp-port",
                   .host = config_.listen,
                   .port = config_.resp,
                   .connections_max = config_.connections_max,
                   .full_reply = "-ERR max number of clients reached\r\n",
                   .tls = &resp_gate_},
                  [this](TcpConnection* connection) { return MakeResp(connection); });
}

// Where nodes may still do without TLS datagrams are plain, too. Whoever seals them is understood,
// and whoever is not is asked again by a connection.
void Process::SendDatagram(const gossip::SendPacket& packet) {
  if (!peer_gate_.required) return gossip_->Send(packet.to, packet.bytes);
  gossip_->Send(packet.to, gossip_seal_.Seal(shard_->node().id(), packet.bytes));
}

void Process::OnDatagram(const gossip::Address& from, std::string_view bytes) {
  const auto sender = tls::SealedBy(bytes);
  if (!sender && !peer_gate_.required) return cluster_->ReceivePacket(now(), from, bytes);
  const auto opened =
      sender ? tls::OpenDatagram(bytes, transport_->GossipKeyOf(*sender)) : std::nullopt;
  if (!opened) {
    ++datagrams_refused_;
    return;
  }
  cluster_->ReceivePacket(now(), from, *opened);
}

std::unique_ptr<Session> Process::MakeResp(TcpConnection* connection) {
  RespOptions options;
  options.peer_address = connection->peer_address();
  options.local_address = connection->local_address();
  options.authority = &authority_;
  options.replicas = shard_->buckets().Find(node::BucketTable::kRedisBucket).n;
  options.clients = &resp_clients_;
  return MakeRespSession(&resp_front_, connection, std::move(options));
}

std::optional<Process::Problem> Process::OpenDoor(ListenerOptions options,
                                                  TcpListener::MakeSession make_session) {
  if (options.port == 0) return std::nullopt;
  auto listener = std::make_unique<TcpListener>(
      &clients_, std::move(options), std::move(make_session), [this] { return clock(); });
  if (auto ok = listener->Listen(); !ok) return Problem{ExitCode::kDoor, ok.error().text};
  listeners_.push_back(std::move(listener));
  return std::nullopt;
}

}  // namespace eddy::server
