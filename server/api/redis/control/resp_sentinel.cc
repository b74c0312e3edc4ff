#include "server/api/redis/control/resp_sentinel.h"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/glob.h"
#include "server/api/redis/control/resp_cluster.h"
#include "server/api/redis/control/resp_settings.h"
#include "server/api/redis/programs/resp_wait.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_health.h"
#include "server/insight/settings/leaders.h"

namespace eddy::server {

namespace {

// A client can connect before the referral from its Sentinel arrives.
constexpr Duration kReferralDelayMax = std::chrono::seconds(1);

constexpr std::string_view kUnblockedByFailover =
    "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";
constexpr std::string_view kNoSuchMaster = "ERR No such master with that name";
constexpr std::string_view kSentinelWithoutQuorum =
    "NOQUORUM this node is not ready or cannot reach a quorum, so it names no master; ask another "
    "Sentinel";
constexpr std::string_view kNoStandalonePort =
    "ERR no reachable node has a standalone port, to which Sentinel clients are directed: set "
    "standalone = 6379 in [listeners]";

using SentinelFields = std::vector<std::pair<std::string_view, std::string>>;

bool OffersStandalonePort(const wire::MemberStatus& member) {
  return member.reachable && member.doors.standalone != 0;
}

std::string BucketOfSentinel() {
  return node::BucketTable::RedisBucket(node::BucketTable::kStandaloneDatabase);
}

// What the node that is asked tells this client.
class SentinelView {
 public:
  explicit SentinelView(const RespCall& call)
      : call_(call),
        status_(call.front.StatusFor(call.client.peer_address)),
        master_(call.clients.sentinel().MasterIn(&call.front, status_)) {
    call.client.asked_sentinel = true;
  }
  SentinelView(const SentinelView&) = delete;
  SentinelView& operator=(const SentinelView&) = delete;

  // Null: this node can name none.
  const wire::MemberStatus* master() const { return master_; }
  // The client is about to learn the master's address. Requires a master.
  void Refer() const { call_.clients.sentinel().Refer(&call_.front, status_, master_->id); }

  bool AcceptName() const {
    return call_.clients.sentinel().names.Accept(&call_.front, call_.arguments[2]);
  }
  // These three answer the call if they return false.
  bool CheckName() const { return Check(AcceptName(), kNoSuchMaster); }
  bool CheckPorts() const {
    const bool has_port = std::ranges::any_of(status_.members, OffersStandalonePort);
    return Check(has_port || !status_.ready || !call_.front.HasQuorum(BucketOfSentinel()),
                 kNoStandalonePort);
  }
  bool CheckMaster() const {
    return CheckName() && CheckPorts() && Check(master_ != nullptr, kSentinelWithoutQuorum);
  }

  std::vector<const wire::MemberStatus*> OtherSentinels() const {
    std::vector<const wire::MemberStatus*> others;
    for (const wire::MemberStatus& member : status_.members) {
      if (member.id != status_.node && OffersStandalonePort(member)) others.push_back(&member);
    }
    return others;
  }

  static SentinelFields FieldsOf(const wire::MemberStatus& member, std::string_view name,
                                 std::string_view flags) {
    return {{"name", std::string(name)},
            {"ip", member.doors.host},
            {"port", std::to_string(member.doors.standalone)},
            {"runid", RespNodeId(member.id)},
            {"flags", std::string(flags)}};
  }

  SentinelFields FieldsOfMaster(std::string_view name) const {
    SentinelFields fields = FieldsOf(*master_, name, "master");
    fields.insert(fields.end(), {{"role-reported", "master"},
                                 {"config-epoch", std::to_string(status_.layout_version)},
                                 {"num-slaves", "0"},
                                 {"num-other-sentinels", std::to_string(OtherSentinels().size())},
                                 {"quorum", "1"}});
    return fields;
  }

 private:
  bool Check(bool holds, std::string_view error) const {
    if (!holds) call_.Error(error);
    return holds;
  }

  const RespCall& call_;
  const wire::NodeStatus status_;
  const wire::MemberStatus* const master_;
};

void WriteSentinelFields(const SentinelFields& fields, RespWriter* writer) {
  writer->Map(fields.size());
  for (const auto& [name, value] : fields) {
    writer->Bulk(name);
    writer->Bulk(value);
  }
}

std::string_view HostOfClient(const RespClient& client) {
  return std::string_view(client.peer_address).substr(0, client.peer_address.rfind(':'));
}

// "host port" of the member as `status` has it, or else as it was.
std::string SentinelAddress(const wire::MemberStatus& was, const wire::NodeStatus& status) {
  const auto now = std::ranges::find(status.members, was.id, &wire::MemberStatus::id);
  const bool is_known = now != status.members.end() && now->doors.standalone != 0;
  const ring::Doors& ports = is_known ? now->doors : was.doors;
  return fmt::format("{} {}", ports.host, ports.standalone);
}

}  // namespace

bool RespSentinel::IsEventChannel(std::string_view channel) {
  // Each after a plus or a minus sign.
  static constexpr auto kEvents = std::to_array<std::string_view>({"convert-to-slave",
                                                                   "dup-sentinel",
                                                                   "elected-leader",
                                                                   "failover-detected",
                                                                   "failover-end",
                                                                   "failover-end-for-timeout",
                                                                   "fix-slave-config",
                                                                   "monitor",
                                                                   "new-epoch",
                                                                   "odown",
                                                                   "promoted-slave",
                                                                   "reboot",
                                                                   "reset-master",
                                                                   "role-change",
                                                                   "sdown",
                                                                   "selected-slave",
                                                                   "sentinel",
                                                                   "sentinel-address-switch",
                                                                   "sentinel-address-update",
                                                                   "slave",
                                                                   "slave-reconf-done",
                                                                   "slave-reconf-inprog",
                                                                   "slave-reconf-sent",
                                                                   "switch-master",
                                                                   "tilt",
                                                                   "try-failover"});
  return (channel.starts_with('+') || channel.starts_with('-')) &&
         std::ranges::count(kEvents, channel.substr(1)) > 0;
}

const wire::MemberStatus* RespSentinel::MasterIn(Front* front, const wire::NodeStatus& status) {
  const Front::Leaders leaders = front->LeadersOf(BucketOfSentinel());
  const wire::MemberStatus* master = nullptr;
  for (const NodeId id : leaders.members) {
    const auto member = std::ranges::find(status.members, id, &wire::MemberStatus::id);
    if (member == status.members.end() || !OffersStandalonePort(*member)) continue;
    master = &*member;
    // This node is the last resort while it is not ready.
    if (id != status.node || status.ready) break;
  }
  if (master == nullptr) return nullptr;
  // A node that is cut off loses its peers one by one, and must not fail over between two of them.
  const bool is_change = master->id != named_ && master->id != leaders.members.front();
  if (is_change && !leaders.is_certain) return nullptr;
  named_ = master->id;
  return master;
}

void RespSentinel::Refer(Front* front, const wire::NodeStatus& status, NodeId master) {
  const MonotonicTime now = front->now().monotonic;
  if (std::exchange(refers_to_, master) == master && now < next_referral_) return;
  next_referral_ = now + kReferEvery;
  if (master == status.node) return NoteReferral(now);
  front->Publish(
      {.channel = std::string(kReferralChannel), .message = master.ToHex(), .sharded = true});
}

void RespSentinel::NoteReferral(MonotonicTime now) {
  if (!referred_since_) referred_since_ = now - kReferralDelayMax;
  referred_at_ = now;
}

void RespSentinel::NoteSubscription(Front* front, std::string_view pattern) {
  if (announced_ || !GlobMatches(pattern, kSwitchMasterChannel)) return;
  const wire::NodeStatus status = front->Status();
  if (const auto* master = MasterIn(front, status)) announced_ = *master;
}

void RespSentinel::Tick(Front* front, const std::map<uint64_t, RespClient*>& clients,
                        RespChannels* channels) {
  const MonotonicTime now = front->now().monotonic;
  if (now < next_check_) return;
  next_check_ = now + kCheckEvery;
  names.Tick(front);
  const bool has_subscribers = channels->Receivers(kSwitchMasterChannel, false) > 0;
  if (!has_subscribers) announced_.reset();
  if (!has_subscribers && refers_to_.IsNone() && !referred_since_) return;

  const wire::NodeStatus status = front->Status();
  const wire::MemberStatus* const master = MasterIn(front, status);
  const NodeId id = master != nullptr ? master->id : NodeId();
  // Two checks in a row must agree, so that links which fail together count as one event.
  if (std::exchange(checked_, id) != id) return;
  if (master == nullptr) {
    const bool is_cut_off = !front->HasQuorum(BucketOfSentinel());
    if (is_cut_off && now >= referred_at_ + kReferralsLast) DisconnectReferred(clients, *channels);
    return;
  }
  if (id == refers_to_) {
    Refer(front, status, id);
  } else {
    refers_to_ = {};
  }
  if (id == status.node) {
    referred_at_ = now;
  } else if (now >= referred_at_ + kReferralsLast) {
    DisconnectReferred(clients, *channels);
  }
  if (!has_subscribers) return;
  const auto before = std::exchange(announced_, *master);
  if (!before || before->id == id) return;
  if (channels->Subscribers(kSwitchMasterChannel, RespChannels::Kind::kChannel) > 0) {
    Refer(front, status, id);
  }
  Announce(front, *before, clients, channels);
}

// As after a failover of Redis, the clients ask a Sentinel again when they reconnect.
void RespSentinel::DisconnectReferred(const std::map<uint64_t, RespClient*>& clients,
                                      const RespChannels& channels) {
  const auto since = std::exchange(referred_since_, std::nullopt);
  if (!since) return;
  for (const auto& [id, client] : clients) {
    RespPipeline& pipeline = *client->pipeline;
    if (client->port != RespPort::kStandalone || client->connected_at < *since ||
        client->asked_sentinel || pipeline.ending() || pipeline.closed()) {
      continue;
    }
    const std::vector<std::string> subscribed = channels.Of(client, RespChannels::Kind::kChannel);
    if (std::ranges::count(subscribed, kSwitchMasterChannel) > 0) continue;
    // Commands in progress are answered first, so that none has an unknown outcome.
    pipeline.AnswerAndClose({});
    if (client->waits != nullptr) client->waits->Unblock(std::string(kUnblockedByFailover));
  }
}

void RespSentinel::Announce(Front* front, const wire::MemberStatus& before,
                            const std::map<uint64_t, RespClient*>& clients,
                            RespChannels* channels) {
  // The addresses to announce depend on where a client is.
  std::set<std::string> hosts;
  for (const auto& [id, client] : clients) {
    if (channels->CountOf(client) == 0 || !hosts.emplace(HostOfClient(*client)).second) continue;
    const wire::NodeStatus seen = front->StatusFor(client->peer_address);
    const wire::MemberStatus* const reachable = MasterIn(front, seen);
    if (reachable == nullptr) continue;
    const auto on_same_host = [host = HostOfClient(*client)](const RespClient& other) {
      return HostOfClient(other) == host;
    };
    for (const std::string& name : names.List()) {
      channels->DeliverTo(on_same_host, kSwitchMasterChannel,
                          fmt::format("{} {} {}", name, SentinelAddress(before, seen),
                                      SentinelAddress(*reachable, seen)),
                          false);
    }
  }
}

namespace {

void RespRunRole(const RespCall& call) {
  RespWriter writer = call.pipeline.Answer();
  if (call.client.port == RespPort::kSentinel) {
    const std::vector<std::string> names = call.clients.sentinel().names.List();
    writer.Array(2);
    writer.Bulk("sentinel");
    writer.Array(names.size());
    for (const std::string& name : names) writer.Bulk(name);
  } else if (RespUnhealthyText(&call.front, call.client.database).empty()) {
    writer.Array(3);
    writer.Bulk("master");
    writer.Integer(0);
    writer.Array(0);
  } else {
    // A replica without a master, which clients avoid.
    writer.Array(5);
    writer.Bulk("slave");
    writer.Bulk("?");
    writer.Integer(0);
    writer.Bulk("connect");
    writer.Integer(-1);
  }
}

void RespRunSentinelAddress(const RespCall& call) {
  const SentinelView view(call);
  if (!view.CheckPorts()) return;
  RespWriter writer = call.pipeline.Answer();
  if (!view.AcceptName() || view.master() == nullptr) return writer.NoArray();
  view.Refer();
  writer.Array(2);
  writer.Bulk(view.master()->doors.host);
  writer.Bulk(std::to_string(view.master()->doors.standalone));
}

void RespRunSentinelMaster(const RespCall& call) {
  const SentinelView view(call);
  if (!view.CheckMaster()) return;
  view.Refer();
  RespWriter writer = call.pipeline.Answer();
  WriteSentinelFields(view.FieldsOfMaster(call.arguments[2]), &writer);
}

void RespRunSentinelMasters(const RespCall& call) {
  const SentinelView view(call);
  if (!view.CheckPorts()) return;
  RespWriter writer = call.pipeline.Answer();
  // Not an error, on which redis-py would not ask the next Sentinel.
  if (view.master() == nullptr) return writer.Array(0);
  view.Refer();
  const std::vector<std::string> names = call.clients.sentinel().names.List();
  writer.Array(names.size());
  for (const std::string& name : names) WriteSentinelFields(view.FieldsOfMaster(name), &writer);
}

// Clients check that a replica's ROLE is "slave", which no healthy node's is.
void RespRunSentinelReplicas(const RespCall& call) {
  if (SentinelView(call).CheckName()) call.pipeline.Answer().Array(0);
}

void RespRunSentinelSentinels(const RespCall& call) {
  const SentinelView view(call);
  if (!view.CheckName() || !view.CheckPorts()) return;
  const auto others = view.OtherSentinels();
  RespWriter writer = call.pipeline.Answer();
  writer.Array(others.size());
  for (const wire::MemberStatus* other : others) {
    WriteSentinelFields(SentinelView::FieldsOf(*other, RespNodeId(other->id), "sentinel"), &writer);
  }
}

// As in Redis the new master stays, so this is a move and not a penalty, which would end.
void RespRunSentinelFailover(const RespCall& call) {
  // Applications have +sentinel to find the master, so this also takes the right to move a leader.
  if (Authority* const authority = call.options.authority) {
    const access::Command command{
        .name = "admin|settings.change",
        .categories = access::kAdmin | access::kDangerous | access::kSlow};
    const Status ok = authority->Check(RespAskerOf(call.client).caller, {.command = command});
    if (!ok) return call.Error(RespDenialText(ok.error()));
  }
  if (!SentinelView(call).CheckMaster()) return;
  const auto moved = call.front.PlanFailover(BucketOfSentinel());
  if (!moved) return call.Error(moved.error().text);
  const cluster::SettingsChange change{.name = std::string(insight::kLeadersSetting),
                                       .value = insight::LeaderSettingsToJson(*moved).dump(),
                                       .seen = moved->version};
  RespDecide(call, {change}, RespWriteOk);
}

void RespRunSentinelCheckQuorum(const RespCall& call) {
  const SentinelView view(call);
  if (!view.CheckMaster()) return;
  call.pipeline.Answer().Simple(
      fmt::format("OK {} usable Sentinels. Quorum and failover authorization can be reached",
                  view.OtherSentinels().size() + 1));
}

}  // namespace

std::span<const RespCommand> RespSentinelCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"ROLE", 1, kDoor | kFast | kAdmin, kNoKeys, RespRunRole, "server", "2.8.12",
       "Returns master if this node can serve requests, and otherwise slave."},
      {"SENTINEL", -2, kNoFlags, kNoKeys, nullptr, "server", "2.8.4",
       "Directs Sentinel clients to the standalone port of a live node."},
      {"SENTINEL|CKQUORUM", 3, kDoor, kNoKeys, RespRunSentinelCheckQuorum, "server", "2.8.4",
       "Checks that this node has the quorum to name a master."},
      {"SENTINEL|FAILOVER", 3, kDoor | kAdmin, kNoKeys, RespRunSentinelFailover, "server", "2.8.4",
       "Moves the leadership of database 0 to the next healthy replica."},
      {"SENTINEL|GET-MASTER-ADDR-BY-NAME", 3, kDoor, kNoKeys, RespRunSentinelAddress, "server",
       "2.8.4",
       "Returns the address to connect to, or null for an unknown name or without a quorum."},
      {"SENTINEL|MASTER", 3, kDoor, kNoKeys, RespRunSentinelMaster, "server", "2.8.4",
       "Describes the node to connect to."},
      {"SENTINEL|MASTERS", 2, kDoor, kNoKeys, RespRunSentinelMasters, "server", "2.8.4",
       "Describes the node to connect to, under each known name."},
      {"SENTINEL|REPLICAS", 3, kDoor, kNoKeys, RespRunSentinelReplicas, "server", "5.0.0",
       "Returns an empty list, because every node is a master."},
      {"SENTINEL|SENTINELS", 3, kDoor, kNoKeys, RespRunSentinelSentinels, "server", "2.8.4",
       "Lists the other reachable nodes."},
      {"SENTINEL|SLAVES", 3, kDoor, kNoKeys, RespRunSentinelReplicas, "server", "2.8.0",
       "Returns an empty list, because every node is a master."},
  });
  return kCommands;
}

}  // namespace eddy::server
