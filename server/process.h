// eddyd as a process: it constructs the parts of a node, wires them together and runs them.
//
//   clients ──▶ Listeners ──▶ Shard (node::Node, store) ──▶ DataDirectory
//                   │            ▲ views, reports
//                   │            ▼
//                   │         cluster::Cluster ◀──▶ PeerNetwork ◀──▶ other members
//                   └───────▶ AdminRouter, Monitor
//
// All that happens in one iteration of the EventLoop is one turn:
//
//   sockets, timers, threads ──▶ Cluster, Shard ──▶ effects ──▶ sends to peers, written first: the
//                                      ▲               │          other replicas work meanwhile
//                                      │               ├──▶ store verbs ─▶ one commit ─▶ (sync)
//                                      └─── results ◀──┘
//                                                      └──▶ answers to clients, written last
//
// Constructed, started and run on one thread, which is the loop's.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/random.h"
#include "node/cluster/cluster.h"
#include "server/admin/admin_router.h"
#include "server/admin/changes/change_gate.h"
#include "server/admin/changes/loss_marker.h"
#include "server/api/listeners.h"
#include "server/auth/authority.h"
#include "server/auth/first_user.h"
#include "server/command_line.h"
#include "server/config/config.h"
#include "server/config/memory_plan.h"
#include "server/monitor/monitor.h"
#include "server/net/exposure.h"
#include "server/net/input_age.h"
#include "server/net/tls_gates.h"
#include "server/peers/peer_network.h"
#include "server/runtime/clock.h"
#include "server/runtime/event_loop.h"
#include "server/runtime/fault_table.h"
#include "server/runtime/log_sink.h"
#include "server/runtime/process_context.h"
#include "server/runtime/shutdown.h"
#include "server/shard/data_directory.h"
#include "server/shard/shard.h"
#include "server/store/inspector.h"

namespace eddy::server {

class ProcessTables;

class Process final : private EventLoop::Handler, private PeerHandler, private ShardHost {
 public:
  struct Problem {
    ExitCode exit;
    std::string text;
  };
  // Runs as server/runtime/detached_call.h says.
  using Reread = std::function<Result<Config>()>;
  struct Options {
    // The same object as `log`, if its level may be changed while the process runs.
    LineLog* levels = nullptr;
    Reread reread;          // reads the configuration for SIGHUP; null: that signal does nothing
    bool reopened = false;  // this process follows one whose ReopenWith asked for it
  };

  // `config` is complete; `log` outlives this.
  Process(Config config, LogSink* log, Options options);
  ~Process() override;
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Opens the data directory and the ports. Nothing on disk is changed before every port is open.
  std::optional<Problem> Start();
  // Serves until SIGTERM or SIGINT; then answers what it has taken, makes everything durable and
  // marks the directory as cleanly stopped. A second signal ends the process at once.
  ExitCode Run();
  // After Run: the configuration for a Process that must take this one's place, to rewrite corrupt
  // files, to take writes again or to use the cluster's number of partitions; nullopt if the node
  // has stopped for good.
  std::optional<Config> ReopenWith() const;

 private:
  // EventLoop::Handler
  void ReadInput() override;
  void RunTurn() override;
  void Tick() override;
  void OnSignal(int signal) override;
  // PeerHandler
  void OnPeerUp(NodeId peer) override;
  void OnPeerDown(NodeId peer, bool closed) override;
  void OnPeerMessage(NodeId from, wire::PeerMessage&& message) override;
  void ExpectReply(uint64_t op) override { shard_->node().ExpectReply(op); }
  void OnPeerAsks(NodeId from, wire::AdminRequest request) override {
    admin_->OnPeerAsks(from, std::move(request));
  }
  void OnPeerAnswers(NodeId from, wire::AdminReply reply) override {
    admin_->OnPeerAnswers(from, std::move(reply));
  }
  void OnPeerTick(uint64_t tick) override { shard_->undo().Advance(now().wall, tick); }
  void OnPeerTransfers(NodeId peer) override { shard_->node().PeerTransfers(now(), peer); }
  MonotonicTime clock() override { return now().monotonic; }
  // ShardHost
  Now now() override { return clock_.Read(); }
  Duration InputWaited() override;
  void TableRowChanged(std::string_view key, std::string_view record) override;
  void TableEventsChanged(std::string_view key, const storage::WaitingEvents* events,
                          bool is_leader) override;
  void Send(const wire::Send& send) override {
    peers_->transport().Send(send.to, send.message, send.also_to);
  }
  void Evicted(std::string_view bucket, std::string_view key) override {
    listeners_->key_watch().TellEvicted(bucket, key);
  }
  bool HasRoomForReply(NodeId forwarder) override;
  void Tell(wire::Publication publication) override {
    listeners_->Broadcast(std::move(publication));
  }
  void ClusterStored(const storage::StoreResult& result) override {
    cluster_->Complete(now(), result);
  }

  Status OpenPorts(uint64_t files_max, size_t clients_max);
  void MakeNode(DataDirectory::Claimed claimed, MonotonicTime started_at);
  // Gives the shard the cluster's settings and view, and the cluster the node's report.
  void ExchangeViews();
  void UpdateUndoPolicy();
  void RunClusterEffects();
  // Of the cluster and the node, until neither has any left.
  void RunEffects();
  // Between two inputs of a turn.
  void RunEffectsIfMany();
  // From within a script: keeps its time from passing for a failure, here and on the other members.
  void NoteScriptBusy();
  void Reload();
  void FinishReload(const Result<Config>& read);
  void BeginStop(Shutdown::Then then);
  void AdvanceStop();
  void Close();

  Config config_;  // changed by FinishReload alone
  const Options options_;
  LogSink& log_;
  LimitedLog limited_log_{&log_};
  LimitedLog login_log_{&log_};  // apart, so that guessing passwords crowds out no other line
  Random random_;
  const std::unique_ptr<FaultTable> faults_;  // null without fault injection
  TurnClock clock_{faults_.get()};
  EventLoop loop_{&clock_};
  std::optional<MonotonicTime>
      script_since_;                  // the start of this turn, if a script has made it long
  std::atomic<bool> commits_{false};  // the loop is writing to the store; the beacon reads this
  const ProcessContext context_;
  InputAge input_age_;
  Authority authority_;
  Exposure exposure_{&config_, &authority_};
  FirstUser first_user_;
  TlsGates tls_;
  DataDirectory directory_{context_};
  Shutdown shutdown_;

  // Made by Start, in this order.
  MemoryPlan memory_;
  std::optional<PeerNetwork> peers_;
  std::optional<Listeners> listeners_;
  std::optional<Inspector> inspector_;
  std::optional<cluster::Cluster> cluster_;
  std::optional<Shard> shard_;
  std::optional<Monitor> monitor_;
  std::optional<AdminRouter> admin_;
  std::unique_ptr<ProcessTables> tables_;
  LossMarker loss_marker_;
  ChangeGate change_gate_;

  uint64_t settings_version_ = 0;  // that the shard and the listeners use
  uint64_t view_ = 0;              // which of cluster_->views() the shard uses
  MonotonicTime sampled_at_;
  std::future<Result<Config>> reread_;  // of a reload in progress
  MonotonicTime reload_began_;
  cluster::Effects effects_;  // scratch
};

}  // namespace eddy::server
