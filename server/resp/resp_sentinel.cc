#include "server/resp/resp_sentinel.h"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/glob.h"
#include "ring/partition.h"
#include "ring/token.h"
#include "server/resp/resp_call.h"
#include "server/resp/resp_cluster.h"
#include "server/resp/resp_handlers.h"

namespace eddy::server {

namespace {

constexpr std::string_view kSwitchMasterChannel = "+switch-master";
constexpr std::string_view kNoStandalonePort =
    "ERR no reachable node has a standalone port, to which Sentinel clients are directed: set "
    "standalone = 6379 in [doors]";

using SentinelFields = std::vector<std::pair<std::string_view, std::string>>;

bool OffersStandalonePort(const wire::MemberStatus& member) {
  return member.reachable && member.doors.standalone != 0;
}

// Points into `status`; null if no reachable member has a standalone port.
const wire::MemberStatus* SentinelMasterOf(const ring::Layout& layout,
                                           const wire::NodeStatus& status) {
  const std::string bucket = node::BucketTable::RedisBucket(node::BucketTable::kStandaloneDatabase);
  const auto partition = ring::PartitionOf(ring::TokenOf(bucket, ""), layout.partition_bits());
  const wire::MemberStatus* starting = nullptr;
  for (const ring::MemberIndex index : layout.Walk(partition)) {
    const auto member =
        std::ranges::find(status.members, layout.member(index).id, &wire::MemberStatus::id);
    if (member == status.members.end() || !OffersStandalonePort(*member)) continue;
    if (member->id != status.node || status.ready) return &*member;
    starting = &*member;
  }
  return starting;
}

// What the node that is asked tells this client.
class SentinelView {
 public:
  explicit SentinelView(const RespCall& call)
      : status_(call.front.StatusFor(call.client.peer_address)),
        master_(SentinelMasterOf(call.front.layout(), status_)) {
    if (master_ == nullptr) call.Error(kNoStandalonePort);
  }
  SentinelView(const SentinelView&) = delete;
  SentinelView& operator=(const SentinelView&) = delete;

  // Null: the call has been answered.
  const wire::MemberStatus* master() const { return master_; }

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

void RespSentinel::NoteSubscription(Front* front, std::string_view pattern) {
  if (master_ || !GlobMatches(pattern, kSwitchMasterChannel)) return;
  const wire::NodeStatus status = front->Status();
  if (const auto* master = SentinelMasterOf(front->layout(), status)) master_ = *master;
}

void RespSentinel::Tick(Front* front, const std::map<uint64_t, RespClient*>& clients,
                        RespChannels* channels) {
  const MonotonicTime now = front->now().monotonic;
  if (now < next_check_) return;
  next_check_ = now + kCheckEvery;
  if (channels->Receivers(kSwitchMasterChannel, false) == 0) return master_.reset();
  const wire::NodeStatus status = front->Status();
  const wire::MemberStatus* const master = SentinelMasterOf(front->layout(), status);
  if (master == nullptr) return;
  const auto before = std::exchange(master_, *master);
  if (!before || before->id == master->id) return;

  // The addresses to announce depend on where a client is.
  std::set<std::string> hosts;
  for (const auto& [id, client] : clients) {
    if (channels->CountOf(client) == 0 || !hosts.emplace(HostOfClient(*client)).second) continue;
    const wire::NodeStatus seen = front->StatusFor(client->peer_address);
    const wire::MemberStatus* const reachable = SentinelMasterOf(front->layout(), seen);
    if (reachable == nullptr) continue;
    const auto on_same_host = [host = HostOfClient(*client)](const RespClient& other) {
      return HostOfClient(other) == host;
    };
    for (const std::string& name : names) {
      channels->DeliverTo(on_same_host, kSwitchMasterChannel,
                          fmt::format("{} {} {}", name, SentinelAddress(*before, seen),
                                      SentinelAddress(*reachable, seen)),
                          false);
    }
  }
}

namespace {

void RespRunRole(const RespCall& call) {
  RespWriter writer = call.pipeline.Answer();
  writer.Array(3);
  writer.Bulk("master");
  writer.Integer(0);
  writer.Array(0);
}

void RespRunSentinelAddress(const RespCall& call) {
  const SentinelView view(call);
  if (view.master() == nullptr) return;
  RespWriter writer = call.pipeline.Answer();
  writer.Array(2);
  writer.Bulk(view.master()->doors.host);
  writer.Bulk(std::to_string(view.master()->doors.standalone));
}

void RespRunSentinelMaster(const RespCall& call) {
  const SentinelView view(call);
  if (view.master() == nullptr) return;
  RespWriter writer = call.pipeline.Answer();
  WriteSentinelFields(view.FieldsOfMaster(call.arguments[2]), &writer);
}

void RespRunSentinelMasters(const RespCall& call) {
  const SentinelView view(call);
  if (view.master() == nullptr) return;
  const std::vector<std::string>& names = call.clients.sentinel().names;
  RespWriter writer = call.pipeline.Answer();
  writer.Array(names.size());
  for (const std::string& name : names) WriteSentinelFields(view.FieldsOfMaster(name), &writer);
}

// Clients check that a replica's ROLE is "slave", which no node's is.
void RespRunSentinelReplicas(const RespCall& call) { call.pipeline.Answer().Array(0); }

void RespRunSentinelSentinels(const RespCall& call) {
  const SentinelView view(call);
  if (view.master() == nullptr) return;
  const auto others = view.OtherSentinels();
  RespWriter writer = call.pipeline.Answer();
  writer.Array(others.size());
  for (const wire::MemberStatus* other : others) {
    WriteSentinelFields(SentinelView::FieldsOf(*other, RespNodeId(other->id), "sentinel"), &writer);
  }
}

void RespRunSentinelCheckQuorum(const RespCall& call) {
  const SentinelView view(call);
  if (view.master() == nullptr) return;
  call.pipeline.Answer().Simple(
      fmt::format("OK {} usable Sentinels. Quorum and failover authorization can be reached",
                  view.OtherSentinels().size() + 1));
}

}  // namespace

std::span<const RespCommand> RespSentinelCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"ROLE", 1, kDoor | kFast | kAdmin, kNoKeys, RespRunRole, "server", "2.8.12",
       "Returns master, because every node accepts writes."},
      {"SENTINEL", -2, kNoFlags, kNoKeys, nullptr, "server", "2.8.4",
       "Directs Sentinel clients to the standalone port of a live node."},
      {"SENTINEL|CKQUORUM", 3, kDoor, kNoKeys, RespRunSentinelCheckQuorum, "server", "2.8.4",
       "Counts the reachable nodes that have a standalone port."},
      {"SENTINEL|GET-MASTER-ADDR-BY-NAME", 3, kDoor, kNoKeys, RespRunSentinelAddress, "server",
       "2.8.4", "Returns the address to connect to, for any name."},
      {"SENTINEL|MASTER", 3, kDoor, kNoKeys, RespRunSentinelMaster, "server", "2.8.4",
       "Describes the node to connect to, for any name."},
      {"SENTINEL|MASTERS", 2, kDoor, kNoKeys, RespRunSentinelMasters, "server", "2.8.4",
       "Describes the node to connect to, under each configured name."},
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
