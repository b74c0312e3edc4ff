// eddyd as a process: a member of its cluster (cluster::Cluster), a shard that serves it, the
// doors, and the turn that joins them. All that happens in one iteration of the loop is one turn:
//
//   sockets, timers, threads ──▶ Cluster, Shard ──▶ effects ──▶ sends to peers, written first: the
//                                      ▲               │          other replicas work meanwhile
//                                      │               ├──▶ store verbs ─▶ one commit ─▶ (sync)
//                                      └─── results ◀──┘
//                                                      └──▶ answers to clients, written last
//
// Constructed, started and run on one thread, which is the loop's.
#pragma once

#include <uv.h>

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "node/cluster/cluster.h"
#include "ring/layout.h"
#include "server/admin/admin.h"
#include "server/admin/member_rounds.h"
#include "server/admin/settings_waits.h"
#include "server/auth/authority.h"
#include "server/backup_keeper.h"
#include "server/changes/cache_feed.h"
#include "server/changes/change_desk.h"
#include "server/changes/change_hub.h"
#include "server/clock.h"
#include "server/config/command_line.h"
#include "server/config/config.h"
#include "server/config/file_plan.h"
#include "server/config/memory_plan.h"
#include "server/door_front.h"
#include "server/front.h"
#include "server/http/http_door.h"
#include "server/inspector.h"
#include "server/key_watch.h"
#include "server/monitor/event_log.h"
#include "server/monitor/log_sink.h"
#include "server/monitor/metrics.h"
#include "server/monitor/request_history.h"
#include "server/net/fault_table.h"
#include "server/net/gossip_door.h"
#include "server/net/input_age.h"
#include "server/net/loop_meter.h"
#include "server/net/native_door.h"
#include "server/net/peer_transport.h"
#include "server/net/refusals.h"
#include "server/net/tcp_listener.h"
#include "server/resp/resp_clients.h"
#include "server/shard.h"
#include "server/watchdog.h"
#include "storage/engine.h"
#include "wire/tls/datagram.h"
#include "wire/tls/node_certificates.h"

namespace eddy::server {

class Process final : private Front, private PeerHandler, private ShardHost, private ChangeHost {
 public:
  // Requests that have been taken get so long to be answered when the process is asked to stop.
  static constexpr Duration kDrainMax = std::chrono::seconds(3);

  struct Problem {
    ExitCode exit;
    std::string text;
  };

  // `config` is complete; `log` outlives this. `levels`: the same, where its level may be changed
  // while the process runs. `again`: in the place of one that was to be opened again.
  Process(Config config, LogSink* log, LineLog* levels = nullptr, bool again = false);
  ~Process() override;
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Opens the data directory and the doors. Nothing on disk is changed before every door is open.
  std::optional<Problem> Start();
  // What SIGHUP reads the configuration with; without it that signal does nothing.
  using Reread = std::function<Result<Config>()>;
  void SetReread(Reread reread) { reread_ = std::move(reread); }
  // Serves until SIGTERM or SIGINT; then answers what it has taken, makes everything durable and
  // marks the directory as cleanly stopped. A second signal ends the process at once.
  ExitCode Run();
  // After Run: it has stopped so that the next opening of its directory can mend what has rotted
  // there, or go by the cluster's number of partitions, and another one is to take its place, with
  // the configuration of ConfigAgain.
  bool open_again() const { return open_again_; }
  Config ConfigAgain() const;

 private:
  enum class Stage { kServing, kDraining, kLeaving, kClosed };

  // Front
  void Submit(wire::ClientRequest&& request, Done done) override {
    done = key_watch_.Watch(request, std::move(done));
    shard_->Submit(std::move(request), std::move(done));
  }
  uint64_t Block(wire::ClientRequest request, Duration wait_max, Done done) override {
    return shard_->Block(std::move(request), wait_max, std::move(done));
  }
  void Unblock(uint64_t ticket) override { shard_->Unblock(ticket); }
  void ListKeys(wire::KeyListRequest request, Listed listed) override;
  void Admin(wire::AdminRequest request, Answered answered) override;
  // The answer of this node alone.
  void AdminHere(wire::AdminRequest request, Answered answered);
  void AskMembers(wire::AdminRequest request, Answered answered);
  void Publish(wire::Publication publication) override;
  wire::NodeStatus Status() override;
  std::string Metrics() override;
  void ShowMembers(wire::NodeStatus* status) const;
  void AddAnswerTimes(MetricsPage* page);
  void AddHints(MetricsPage* page, uint64_t (*figure)(const storage::HintUsage&)) const;
  const ring::Layout& layout() override { return shard_->node().layout(); }
  Now now() override {
    Now now = clock_.Read();
    if (faults_ != nullptr) now.wall += faults_->machine().clock_offset;
    return now;
  }
  // PeerHandler
  void OnPeerUp(NodeId peer) override;
  void OnPeerDown(NodeId peer) override;
  void OnPeerMessage(NodeId from, wire::PeerMessage&& message) override;
  void OnPeerAsks(NodeId from, wire::AdminRequest request) override;
  void OnPeerAnswers(NodeId from, wire::AdminReply reply) override;
  MonotonicTime clock() override { return now().monotonic; }
  // ShardHost
  Duration InputWaited() override;
  void Send(const wire::Send& send) override {
    transport_->Send(send.to, send.message, send.also_to);
  }
  void Tell(wire::Publication publication) override;
  void ClusterStored(const storage::StoreResult& result) override {
    cluster_->Complete(now(), result);
  }

  // ChangeHost
  std::vector<ChangeTail::Member> Followed() override;
  eddy::Status AskMember(NodeId member, wire::AdminRequest question) override;
  const node::BucketTable& Buckets() override { return shard_->buckets(); }

  std::optional<Problem> ShareOutMemory();
  void ShareOutFiles();
  std::optional<Problem> OpenEngine();
  std::optional<Problem> LoadCertificates();
  // Reads them again when their files have changed.
  void WatchCertificates(MonotonicTime now);
  void ReloadCertificates();
  std::optional<Problem> OpenDoors(const wire::Hello& hello);
  std::unique_ptr<Session> MakeResp(TcpConnection* connection);
  std::optional<Problem> OpenDoor(ListenerOptions options, TcpListener::MakeSession make_session);
  std::array<uv_handle_t*, 7> Handles();
  void StartHandles();
  void StartWatchdog();
  bool Ready(std::string* reason) const;

  void MakeCluster(const storage::Identity& identity, const ring::Member& self,
                   unsigned partition_bits);
  // The transport dials by what the cluster knows of the layouts.
  void FollowLayouts();
  // By the settings that the members have decided; `before` where they make no sense here.
  node::BucketTable BucketsNow(const node::BucketTable& before);
  // The shard goes by the settings that the members have decided.
  void FollowSettings();
  // What the node and the cluster know of each other.
  void ExchangeViews();
  void RunClusterEffects();
  void RunTurn();
  void RunEffects();
  void Tick();
  // Has the timer wake the loop when time is to be looked at next.
  void ArmTick();
  // What the node and its engine have found to be damaged: tells people, and has files written
  // anew.
  void WatchDamage();
  // How much room there is; refuses what needs some before there is none.
  void WatchRoom();
  std::string WhyNoRoom() const;
  // Has what writes refused while there is no room, or the store can take nothing.
  void WatchStore();
  void WatchReadiness(MonotonicTime now);
  // Begins anew where the cluster has another number of partitions.
  void WatchPartitions();
  // Keeps the process to its limit, as far as what is free goes.
  void WatchMemory();
  // Says when clients wait or are turned away because no more files may be open.
  void WatchFiles();
  // Lets go of a backup that nobody takes away, or that holds the last room.
  void WatchBackup();
  void BeginStop();

  // An event of this node, or of that member.
  void Note(std::string kind, std::string text, std::optional<std::string> member = {});
  void NoteStart(bool crashed);
  void NoteSighting(gossip::EventKind seen, const std::string& member);
  void WriteEvents();

  void OnSignal(int signal);
  void Reload();
  // Which machines there are to reach the doors, and who comes from this one.
  void JudgeOrigins();
  // insecure = false: why the node must not start as it is, and what helps.
  std::optional<Problem> RefuseToBeOpen();
  bool LacksUsers();
  // Whether other machines are let in without being asked who they are: as a client who may do
  // everything, and as a node.
  bool IsOpenToClients() const;
  bool IsOpenToPeers() const;
  void WarnOfOpenDoors();
  // Applies changed rights to the connections that are open.
  void ReviewConnections(const RevokedUsers& revoked);
  void SendDatagram(const gossip::SendPacket& packet);
  void OnDatagram(const gossip::Address& from, std::string_view bytes);
  void StopStep(MonotonicTime now);
  void ShowSighting(const gossip::Event& sighting);
  void ShowClockOff(const cluster::ClockOff& off);
  void CloseHandles();
  ExitCode FinishStop();

  Config config_;  // changed by Reload alone
  Reread reread_;
  MemoryPlan memory_;  // of config_.memory_limit_bytes
  uint64_t files_max_ = 0;
  FilePlan files_;  // of files_max_
  LogSink* const log_;
  LineLog* const levels_;
  LimitedLog limited_log_;
  LimitedLog login_log_{log_};  // apart, so that guessing passwords crowds out no other line
  Refusals refusals_;
  Random random_;
  TurnClock clock_;
  InputAge input_age_;
  MonotonicTime started_at_;

  uv_loop_t loop_;
  uv_prepare_t prepare_;  // what timers and closed connections caused
  uv_check_t check_;      // what sockets and threads caused
  uv_idle_t idle_;        // keeps the loop from waiting while a session has more to take
  uv_timer_t timer_;
  uv_signal_t signals_[3];
  bool handles_open_ = false;
  bool tick_due_ = false;
  Duration tick_within_ = Duration::max();  // as the timer was started; max: it does not run

  std::unique_ptr<storage::Engine> engine_;
  std::unique_ptr<cluster::Cluster> cluster_;
  uint64_t layouts_seen_ = 0;  // of cluster_->layout_changes()
  std::unique_ptr<Shard> shard_;
  uint64_t settings_ = 0;  // the version that it goes by
  SettingsWaits settings_waits_;
  MemberRounds rounds_;
  std::unique_ptr<ChangeDesk> changes_asked_;
  uint64_t view_ = 0;  // which of cluster_->views() the shard goes by
  std::unique_ptr<Inspector> inspector_;
  BackupKeeper::Make make_backup_;  // null without files
  std::unique_ptr<BackupKeeper> backups_;
  std::unique_ptr<Inspector> backup_thread_;  // everything of backups_ happens there
  bool backup_watched_ = false;               // and is being looked after
  std::atomic<uint64_t> round_at_ns_{0};      // when the loop last went round; 0: it has not yet
  std::unique_ptr<Watchdog> watchdog_;
  std::unique_ptr<FaultTable> faults_;  // null unless it is to be broken on purpose
  std::unique_ptr<PeerTransport> transport_;
  tls::DatagramSeal gossip_seal_;
  uint64_t datagrams_refused_ = 0;  // not sealed as they should be
  std::unique_ptr<GossipDoor> gossip_;

  bool beyond_machine_ = false;  // whether other machines reach the doors
  Authority authority_;
  // Null where there is no TLS.
  std::unique_ptr<tls::NodeCertificates> certificates_;
  TlsGate peer_gate_;
  TlsGate native_gate_;
  TlsGate resp_gate_;
  TlsGate http_gate_;
  MonotonicTime certificates_checked_at_;
  TcpShared clients_;
  std::unique_ptr<NativeDoor> native_;
  std::unique_ptr<HttpDoor> http_;
  RespClients resp_clients_;
  KeyWatch key_watch_{this, &resp_clients_.events(),
                      [this](wire::Publication publication) { Tell(std::move(publication)); }};
  DoorFront native_front_{this, &shard_, &key_watch_, Door::kNative};
  DoorFront http_front_{this, &shard_, &key_watch_, Door::kHttp};
  DoorFront resp_front_{this, &shard_, &key_watch_, Door::kRedis};
  ChangeHub followers_{this, &http_front_};
  CacheFeed cache_feed_{&followers_, &resp_clients_.tracking()};
  std::vector<std::unique_ptr<TcpListener>> listeners_;
  MonotonicTime times_checked_at_;
  uint64_t disk_free_percent_ = 100;
  bool no_room_ = false;
  std::string refuses_writes_;  // why; empty: they are taken

  uint64_t memory_returned_count_ = 0;

  LoopMeter loop_meter_;
  EventLog events_;
  RequestHistory request_history_;

  Stage stage_ = Stage::kServing;
  MonotonicTime stage_since_;
  bool was_ready_ = false;
  std::string unready_for_;                       // why
  std::optional<MonotonicTime> unready_said_at_;  // when the log is to say it; nullopt: it has
  const bool again_;
  bool open_again_ = false;
  bool told_of_files_ = false;
  size_t told_ranges_ = 0;  // damaged, as the log was told last

  cluster::Effects effects_;  // scratch
};

}  // namespace eddy::server
