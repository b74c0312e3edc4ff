// What a door needs of the node behind it: submit a request and get its reply, and look at the
// node. Doors know nothing else, so each is tested against a front made of ten lines. Loop thread
// only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "node/features/regions/regions_report.h"
#include "ring/layout.h"
#include "ring/leader_settings.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/runtime/reply_callback.h"
#include "wire/admin.h"
#include "wire/client_message.h"
#include "wire/hello.h"
#include "wire/key_list.h"
#include "wire/peer_message.h"

namespace eddy::server {

class Front {
 public:
  using Done = ReplyCallback;

  virtual ~Front() = default;
  // `done` is called exactly once, never from inside Submit. A door whose client has left drops
  // what it gets then.
  virtual void Submit(wire::ClientRequest&& request, Done done) = 0;
  // A program that waits for its keys, so long at most (zero: for ever), as node::Node::Block has
  // it. Returns its ticket, good until `done` was called.
  virtual uint64_t Block(wire::ClientRequest request, Duration wait_max, Done done) = 0;
  // Nobody waits for it any longer: `done` is called soon.
  virtual void Unblock(uint64_t ticket) = 0;
  // As node::Node::PutBack.
  virtual void PutBack(wire::ClientRequest request) = 0;
  // As node::Node::HasWaited.
  virtual bool HasWaited(uint64_t /*ticket*/) { return false; }
  // The error for the request that is being handled, if it has outlived its deadline in this node
  // (server/net/input_age.h). Submit and Admin check that themselves.
  virtual std::optional<Error> RefuseIfLate() { return std::nullopt; }
  // Whether the process has stalled for a whole deadline after that moment.
  virtual bool HasStalledSince(MonotonicTime /*moment*/) { return false; }
  // As SettingsSync::Begin (server/admin/settings/settings_sync.h).
  using Synced = std::move_only_function<void(Result<void>)>;
  virtual void SyncSettings(Synced synced) { synced({}); }
  // A page of the keys that this node holds. `listed` is called at most once (not when the node
  // stops first), perhaps from inside.
  using Listed = std::move_only_function<void(wire::KeyListReply)>;
  virtual void ListKeys(wire::KeyListRequest request, Listed listed) = 0;
  // An error of the call is the reply's. `answered` likewise.
  using Answered = std::move_only_function<void(wire::AdminReply)>;
  virtual void Admin(wire::AdminRequest request, Answered answered) = 0;
  // Tells the other nodes, for their clients.
  virtual void Publish(wire::Publication publication) = 0;
  // Records in the node's history and log that a client has asked to empty databases.
  virtual void NoteFlush(std::string_view /*command*/, std::string_view /*by*/) {}
  virtual wire::NodeStatus Status() = 0;
  // With the members' addresses that this client can reach (server/api/native/announcement.h).
  virtual wire::NodeStatus StatusFor(std::string_view /*client_address*/) { return Status(); }
  // As in Status, but cheap enough for every PING.
  virtual std::optional<std::string> WhyNotReady() {
    wire::NodeStatus status = Status();
    return status.ready ? std::nullopt : std::optional(std::move(status.reason));
  }
  // These two as in server/api/quorum_view.h.
  virtual bool HasQuorum(std::string_view /*bucket*/) { return true; }
  struct Leaders {
    std::vector<NodeId> members;
    bool is_certain = true;  // the quorum does not depend on members that are suspected
  };
  virtual Leaders LeadersOf(std::string_view /*bucket*/) { return {}; }
  // Whether a majority has chosen this node to lead the logged database.
  virtual bool Leads(std::string_view /*database*/) { return false; }
  // Whether the member is slow or avoided, so that others lead its eventually consistent keys.
  virtual bool HasGivenUpKeys(NodeId /*member*/) { return false; }
  // The setting that would move a logged database to its next replica. The error is a Redis reply.
  virtual Result<ring::LeaderSettings> PlanFailover(std::string_view /*database*/) {
    return Fail(Code::kUnsupported, "ERR this node cannot move leaders");
  }
  // Without the buckets' names. nullopt: the node knows no cluster.
  virtual std::optional<insight::BucketRules> BucketRules() { return std::nullopt; }
  // As Prometheus reads it (server/metrics/metrics.h).
  // Without `with_names`, it names no table, and no bucket but the Redis databases.
  virtual std::string Metrics(bool with_names) = 0;
  virtual const ring::Layout& layout() = 0;
  // Whether the bucket has the property `metadata`.
  virtual bool KeepsMetadata(std::string_view /*bucket*/) { return false; }
  // As node::Node::RunsInSeveralRegions.
  virtual bool RunsInSeveralRegions(std::string_view /*bucket*/) { return false; }
  // As node::Node::AvailableReplicasOf.
  virtual uint8_t AvailableReplicasOf(std::string_view /*bucket*/) { return 0; }
  // As node::Node::CopiesOf.
  virtual std::vector<node::RegionCopy> CopiesOf(std::string_view /*bucket*/) { return {}; }
  virtual Now now() = 0;
  // The time itself, for which `now` stands still during a turn of the loop: to tell how long
  // something took.
  virtual MonotonicTime moment() { return now().monotonic; }
};

}  // namespace eddy::server
