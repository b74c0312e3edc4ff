// What the daemon shows of itself and of the others: to the admin tool, and in its log.
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "server/admin/admin_calls.h"
#include "server/admin/admin_looks.h"
#include "server/admin/admin_process.h"
#include "server/admin/admin_table.h"
#include "server/admin/cluster_answers.h"
#include "server/key_lister.h"
#include "server/process.h"
#include "server/version.h"

namespace eddy::server {

namespace {

// Looks at the engine beside the store, and calls `done` with the reply, at once if too many others
// look.
template <class Request, class Reply>
void LookAt(Inspector* inspector, Request request,
            std::function<Reply(storage::Engine*, const Request&)> look,
            std::move_only_function<void(Reply)> done) {
  struct Look {
    Request request;
    Reply reply;
    std::move_only_function<void(Reply)> done;
  };
  const auto under_way = std::make_shared<Look>(std::move(request), Reply{}, std::move(done));
  const bool begun = inspector->Begin(
      [under_way, look = std::move(look)](storage::Engine* engine) {
        under_way->reply = look(engine, under_way->request);
      },
      [under_way] { under_way->done(std::move(under_way->reply)); });
  if (begun) return;
  under_way->reply.id = under_way->request.id;
  under_way->reply.error = Error{Code::kBusy, "many others read this node's disk: try again later"};
  under_way->done(std::move(under_way->reply));
}

}  // namespace

void Process::ListKeys(wire::KeyListRequest request, Listed listed) {
  LookAt<wire::KeyListRequest, wire::KeyListReply>(inspector_.get(), std::move(request),
                                                   server::ListKeys, std::move(listed));
}

void Process::Admin(wire::AdminRequest request, Answered answered) {
  if (request.call == kNextChangesCall) {
    return followers_.AnswerNext(request, std::move(answered));
  }
  if (IsForMembers(request)) return AskMembers(std::move(request), std::move(answered));
  AdminHere(std::move(request), std::move(answered));
}

void Process::AdminHere(wire::AdminRequest request, Answered answered) {
  if (FindAdminHandler<ProcessHandler>(request.call)) {
    wire::AdminReply reply = RunProcessCall({.cluster = *cluster_,
                                             .node = shard_->node(),
                                             .engine = *engine_,
                                             .config = config_,
                                             .buckets = shard_->buckets(),
                                             .random = random_,
                                             .levels = levels_,
                                             .log = *log_,
                                             .now = now(),
                                             .started_at = started_at_,
                                             .clients_max = files_.clients,
                                             .founded_apart = transport_->FoundedApart(clock()),
                                             .latencies = &shard_->latencies(),
                                             .slow = &shard_->slow(),
                                             .authority = &authority_,
                                             .keys = &shard_->keys(),
                                             .tracer = &shard_->tracer(),
                                             .reads = &shard_->reads(),
                                             .events = &events_,
                                             .history = &request_history_},
                                            request);
    if (!reply.error && WantsToWait(request)) {
      return settings_waits_.Add(std::move(reply), std::move(answered));
    }
    return answered(std::move(reply));
  }
  if (FindAdminHandler<BackupHandler>(request.call)) {
    std::optional<Error> no_room;
    if (no_room_) {
      no_room = Error{Code::kUnavailable,
                      fmt::format("only {} % of this node's disk are free, and a backup would keep "
                                  "deleted files there: free some disk space first",
                                  disk_free_percent_)};
    }
    return LookAt<wire::AdminRequest, wire::AdminReply>(
        backup_thread_.get(), std::move(request),
        [this, moment = now().monotonic, no_room = std::move(no_room)](
            storage::Engine*, const wire::AdminRequest& asked) {
          return backups_->Run(asked, moment, no_room);
        },
        std::move(answered));
  }
  if (!FindAdminHandler<RowsHandler>(request.call)) {
    return answered(RunAdmin({.cluster = *cluster_,
                              .node = shard_->node(),
                              .now = now(),
                              .hints = shard_->store().turns().hints(),
                              .faults = faults_.get()},
                             request));
  }
  LookSubject subject{.now = now().wall, .buckets = shard_->buckets(), .hint_owners = {}};
  for (const auto& [owner, usage] : shard_->store().turns().hints().usage())
    subject.hint_owners.push_back(owner);
  LookAt<wire::AdminRequest, wire::AdminReply>(
      inspector_.get(), std::move(request),
      [subject = std::move(subject)](storage::Engine* engine, const wire::AdminRequest& asked) {
        return RunLook(engine, subject, asked);
      },
      std::move(answered));
}

wire::NodeStatus Process::Status() {
  wire::NodeStatus status{.cluster = config_.cluster,
                          .software = Software(),
                          .node = shard_->node().id(),
                          .name = config_.name};
  status.ready = Ready(&status.reason);
  status.uptime_seconds = static_cast<uint64_t>((clock() - started_at_) / std::chrono::seconds(1));
  const ring::Layout& ring = shard_->node().layout();
  status.layout_version = ring.version();
  status.partitions = ring.partition_count();
  ShowMembers(&status);
  const storage::EngineEstimate estimate = engine_->Estimate();
  status.keys_estimate = estimate.data_keys;
  status.data_bytes = estimate.data_bytes;
  status.operations_in_flight = shard_->node().operations_in_flight();
  if (const auto since = shard_->node().equal_since(); since && *since <= clock()) {
    status.equal_seconds_ago = static_cast<uint64_t>((clock() - *since) / std::chrono::seconds(1));
  }

  status.counters = wire::AddUp(shard_->node().Counters(), cluster_->Counters());
  const auto add = [&](std::string name, uint64_t value) {
    status.counters.push_back({.name = std::move(name), .value = value});
  };
  const PeerTransport::Counters& peers = transport_->counters();
  add("peer_messages_sent", peers.messages_sent);
  add("peer_messages_received", peers.messages_received);
  add("peer_messages_dropped", peers.messages_dropped);
  add("peer_connections_made", peers.connections_made);
  add("peer_connections_lost", peers.connections_lost);
  add("peer_refusals", peers.refusals);
  add("peer_bytes_read", transport_->bytes_read());
  add("peer_bytes_written", transport_->bytes_written());
  add("gossip_datagrams_sent", gossip_->counters().sent);
  add("gossip_datagrams_received", gossip_->counters().received);
  add("gossip_datagrams_dropped", gossip_->counters().dropped);
  add("gossip_datagrams_refused", datagrams_refused_);
  add("client_bytes_read", clients_.bytes_read);
  add("client_bytes_written", clients_.bytes_written);
  uint64_t accepted = 0;
  uint64_t refused = 0;
  for (const auto& listener : listeners_) {
    accepted += listener->accepted();
    refused += listener->refused();
  }
  add("client_requests_too_late", shard_->too_late());
  add("client_requests_crowded_out", shard_->crowded_out());
  add("freed_memory_returned", memory_returned_count_);
  add("loop_hangs", watchdog_ == nullptr ? 0 : watchdog_->Hangs(0));
  add("sync_hangs", watchdog_ == nullptr ? 0 : watchdog_->Hangs(1));
  add("client_connections_accepted", accepted);
  add("client_connections_refused", refused);
  add("logins_failed", authority_.logins_failed());
  const storage::Turns::Counters& store = shard_->store().turns().counters();
  add("store_verbs", store.verbs);
  add("store_disk_reads", store.disk_reads);
  add("store_commits", store.commits);
  add("store_syncs", store.syncs);
  add("store_refused_busy", store.refused_busy);
  add("hints_refused", shard_->store().turns().hints().refused());
  add("store_refused_no_room", store.refused_no_room);
  add("now_disk_free_percent", disk_free_percent_);
  add("now_out_of_room", no_room_ ? 1 : 0);
  add("now_founded_apart", transport_->FoundedApart(clock()).size());
  add("now_open_to_clients", IsOpenToClients() ? 1 : 0);
  add("now_open_to_peers", IsOpenToPeers() ? 1 : 0);
  if (certificates_ != nullptr) {
    for (const auto& [name, value] : certificates_->Gauges()) add(std::string(name), value);
  }
  add("now_damaged_partitions", shard_->node().damaged_partitions());
  add("now_damaged_ranges", shard_->node().damaged_ranges());
  return status;
}

void Process::ShowMembers(wire::NodeStatus* status) const {
  const ring::Layout& read = shard_->node().layout();
  const ring::LayoutHistory* layouts = cluster_->layouts();
  const ring::Layout& newest = layouts != nullptr ? layouts->newest() : read;
  status->layout_newest = newest.version();
  // In the order of their ids, those of either.
  std::map<NodeId, std::pair<const ring::Member*, const ring::Member*>> members;
  for (const ring::Member& member : read.members()) members[member.id].first = &member;
  for (const ring::Member& member : newest.members()) members[member.id].second = &member;
  std::map<NodeId, uint32_t> places;
  for (const auto& [id, known] : members) {
    const auto& [before, now] = known;
    const ring::Member& member = now != nullptr ? *now : *before;
    const ring::Doors* doors = transport_->DoorsOf(id);
    places.emplace(id, static_cast<uint32_t>(status->members.size()));
    status->members.push_back(
        {.id = id,
         .name = member.name,
         .zone = member.zone,
         .weight = before != nullptr ? before->weight : 0,
         .doors = doors != nullptr ? *doors : member.doors,
         .reachable = id == shard_->node().id() || shard_->node().Reachable(id),
         .standing = now == nullptr      ? wire::Standing::kRemoved
                     : now->leaving      ? wire::Standing::kLeaving
                     : before == nullptr ? wire::Standing::kJoining
                                         : wire::Standing::kMember});
  }
  for (uint32_t i = 0; i < read.partition_count(); ++i) {
    const ring::PartitionId partition{i};
    for (const ring::MemberIndex owner : read.PreferenceList(partition, kShownReplicas)) {
      status->owners.push_back(places.at(read.member(owner).id));
    }
    if (read.member(read.OwnerOf(partition)).id == shard_->node().id()) ++status->partitions_owned;
  }
}

void Process::ShowSighting(const gossip::Event& sighting) {
  const gossip::MemberState& seen = sighting.member;
  if (sighting.kind == gossip::EventKind::kAlive ||
      sighting.kind == gossip::EventKind::kAddressChanged) {
    transport_->Learn(seen.id, seen.address.host, seen.address.port);
  }
  const ring::LayoutHistory* layouts = cluster_->layouts();
  const ring::Member* member = layouts == nullptr ? nullptr : layouts->newest().Find(seen.id);
  if (member == nullptr) return;
  NoteSighting(sighting.kind, member->name);
  const auto log = [&](LogLevel level, std::string_view what) {
    limited_log_.Log(clock(), fmt::format("sighting {} {}", member->name, what), level,
                     fmt::format("gossip: {} at {} port {} {}", member->name, seen.address.host,
                                 seen.address.port, what));
  };
  switch (sighting.kind) {
    case gossip::EventKind::kAlive:
      return log(LogLevel::kInfo, "is alive");
    case gossip::EventKind::kAddressChanged:
      return log(LogLevel::kInfo, "is where it was not before");
    case gossip::EventKind::kSuspect:
      return log(LogLevel::kInfo, "leaves probes unanswered");
    case gossip::EventKind::kDead:
      return log(LogLevel::kWarning,
                 "is dead: others keep its writes until it is back; start it, or if its disk is "
                 "lost start a new node with --replace");
    case gossip::EventKind::kLeft:
      return log(LogLevel::kInfo, "has stopped by its own will");
  }
}

void Process::ShowClockOff(const cluster::ClockOff& off) {
  const ring::LayoutHistory* layouts = cluster_->layouts();
  const ring::Member* member = layouts == nullptr ? nullptr : layouts->newest().Find(off.peer);
  const std::string name = member == nullptr ? off.peer.ToHex() : member->name;
  const int64_t seconds = off.ahead.count() / 1000;
  limited_log_.Log(
      clock(), fmt::format("clock {}", name), LogLevel::kWarning,
      fmt::format("the clock of {} is {} s {} this node's: let both machines follow a time server "
                  "(chrony, or timedatectl set-ntp true), or values expire too early or late, and "
                  "where the last writer wins the wrong one may win",
                  name, std::abs(seconds), seconds < 0 ? "behind" : "ahead of"));
}

}  // namespace eddy::server
