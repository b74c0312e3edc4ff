// Runs each admin call where the type of its handler says (server/api/admin_table.h), for clients
// and for other members, and owns the calls that wait: for the members, for a vote on settings, for
// changed keys or for the disk. It does not check a client's rights; the listeners have done that.
// Loop thread only.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "node/cluster/cluster.h"
#include "server/admin/backup_keeper.h"
#include "server/admin/changes/held_replies.h"
#include "server/admin/member_rounds.h"
#include "server/admin/settings/settings_sync.h"
#include "server/api/changes/change_desk.h"
#include "server/api/changes/change_hub.h"
#include "server/api/front.h"
#include "server/api/native/call_relay.h"
#include "server/auth/authority.h"
#include "server/monitor/monitor.h"
#include "server/peers/peer_transport.h"
#include "server/runtime/fault_table.h"
#include "server/runtime/process_context.h"
#include "server/shard/data_directory.h"
#include "server/shard/shard.h"
#include "server/store/drop_passes.h"
#include "server/store/inspector.h"

namespace eddy::server {

class TableService;

class AdminRouter final : private ChangeHost {
 public:
  // All of it lives until Close, and the run of the loop after it.
  struct Parts {
    cluster::Cluster& cluster;
    Shard& shard;
    const DataDirectory& directory;
    Inspector& inspector;
    PeerTransport& transport;
    Monitor& monitor;
    const Authority& authority;
    Front* change_feed_front;
    TableService& tables;
    FaultTable* faults;  // null without fault injection
    LineLog* levels;     // null: the log level cannot be changed
    size_t clients_max;
  };

  // Starts the thread for backups, which first removes what an earlier run has left.
  AdminRouter(const ProcessContext& context, const Parts& parts, Random random);

  // As Front::Admin and Front::ListKeys.
  void Run(wire::AdminRequest request, Front::Answered answered);
  void ListKeys(wire::KeyListRequest request, Front::Listed listed);
  void SyncSettings(Front::Synced synced) {
    settings_sync_.Begin(context_.monotonic(), std::move(synced));
  }

  // Answers only members. Unless a call is relayed for a client, it must change nothing and return
  // no files.
  void OnPeerAsks(NodeId from, wire::AdminRequest request);
  void OnPeerAnswers(NodeId from, wire::AdminReply reply);

  // Answers the changes of settings that were decided in this turn, and the orders that it stored.
  void EndTurn() {
    if (!held_replies_.empty()) held_replies_.Release(context_.monotonic());
  }
  void Tick(Now now);
  // A change feed waits for the next tick.
  bool wants_tick() const { return change_desk_.has_news() || change_hub_.busy(); }
  // Drops a backup that nobody fetches, or that pins files on a full disk. Keeps the record of
  // backups current. About once a second.
  void CheckBackup();
  // Ends the thread for backups. The loop must run once more after it.
  void Close() { backup_thread_.Close(); }

  // Ends the change feeds, and takes no more relayed calls.
  void BeginStop(Now now) {
    stopping_ = true;
    change_hub_.Stop(now);
  }

  CallRelay& relay() { return relay_; }
  ChangeHub& change_hub() { return change_hub_; }

 private:
  // ChangeHost
  std::vector<ChangeTail::Member> Followed() override;
  std::optional<size_t> KeepServing(std::string_view bucket,
                                    std::vector<ChangeTail::Member>* members) override;
  Status AskMember(NodeId member, wire::AdminRequest question) override;
  const node::BucketTable& Buckets() override { return parts_.shard.buckets(); }

  Status SendRelayed(NodeId member, const wire::AdminRequest& request);
  void RunRelayed(const ring::Member& relay, wire::AdminRequest request, Front::Answered answered);
  void RunOnMembers(wire::AdminRequest request, Front::Answered answered);
  void RunHere(wire::AdminRequest request, Front::Answered answered);
  void RunWithDatabaseUse(wire::AdminRequest request, Front::Answered answered);
  void RunOnProcess(const wire::AdminRequest& request, Front::Answered answered,
                    std::set<std::string> unwritten_databases = {});
  void RunOnRows(wire::AdminRequest request, Front::Answered answered);
  void RunOnBackup(wire::AdminRequest request, Front::Answered answered);
  // For the reports that this node has missed, because it was down or has joined later.
  void AskMemberOfBackups();

  const ProcessContext context_;
  const Parts parts_;
  Random random_;

  bool stopping_ = false;
  CallRelay relay_;
  SettingsSync settings_sync_;
  HeldReplies held_replies_;
  MemberRounds rounds_;
  ChangeDesk change_desk_;  // answers the members
  ChangeHub change_hub_;    // asks them, for this node's subscribers

  BackupKeeper backups_;  // used on backup_thread_ only
  Inspector backup_thread_;
  bool checking_backup_ = false;
  MonotonicTime ask_of_backups_at_;

  DropPasses drops_;
};

}  // namespace eddy::server
