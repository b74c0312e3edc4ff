// What one thread of a process does: a node, its store, and the requests of the clients at the
// thread's doors. A process has one, on its own loop.
//
//   Submit ──▶ admission ──▶ node::Node ──▶ effects ──▶ sends, through the process
//                               ▲              ├──────▶ store verbs ─▶ one commit a turn ─▶ threads
//                               └─ results ◀───┘                                               │
//                                     ▲────────────────────────────────────────────────────────┘
//
// Loop thread only.
#pragma once

#include <uv.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/random.h"
#include "base/status.h"
#include "base/time.h"
#include "node/cluster/view.h"
#include "node/effects.h"
#include "node/node.h"
#include "node/routing/read_choice.h"
#include "server/config/config.h"
#include "server/config/memory_plan.h"
#include "server/memory/admission_stage.h"
#include "server/memory/memory_governor.h"
#include "server/metrics/bucket_requests.h"
#include "server/metrics/full_keys.h"
#include "server/metrics/key_samples.h"
#include "server/metrics/key_tracer.h"
#include "server/metrics/latencies.h"
#include "server/metrics/slow_operations.h"
#include "server/runtime/clock.h"
#include "server/runtime/log_sink.h"
#include "server/runtime/reply_callback.h"
#include "server/store/store_runner.h"
#include "storage/engine.h"
#include "storage/features/change_log.h"
#include "storage/identity.h"
#include "storage/records/record_sizes.h"
#include "storage/trees/tree_keeper.h"
#include "wire/send.h"

namespace eddy::server {

// What a shard needs of its process.
class ShardHost {
 public:
  virtual ~ShardHost() = default;
  virtual Now now() = 0;
  // How long a stall may have delayed the request that is being submitted.
  virtual Duration InputWaited() = 0;
  virtual void Send(const wire::Send& send) = 0;
  // Whether earlier replies have left, so that a large one can follow: to the node that has
  // forwarded the request, or, if that is none, to a client.
  virtual bool HasRoomForReply(NodeId forwarder) = 0;
  // To the subscribers at all nodes.
  virtual void Tell(wire::Publication publication) = 0;
  // The key was deleted to keep its bucket within its size limit.
  virtual void Evicted(std::string_view bucket, std::string_view key) = 0;
  // As storage::Store::ReportTableRowsTo.
  virtual void TableRowChanged(std::string_view key, std::string_view record) = 0;
  // As storage::Store::ReportEventsTo.
  virtual void TableEventsChanged(std::string_view key, const storage::WaitingEvents* events,
                                  bool is_leader) = 0;
  // A verb of the cluster's has ended.
  virtual void ClusterStored(const storage::StoreResult& result) = 0;
};

class Shard final : AdmissionStage::Host {
 public:
  // All of it outlives the shard.
  struct Setting {
    ShardHost* host;
    uv_loop_t* loop;
    storage::Engine* engine;
    const Config* config;
    const MemoryPlan* memory;
    LimitedLog* log;
    const SlowLimits* slow;
    std::function<void(size_t bytes)> shrink_cache;  // as RocksEngine::ShrinkCache
  };
  // `revision`: of the engine, before this start wrote anything.
  Shard(const Setting& setting, const ring::Member& self, const cluster::View& view,
        node::BucketTable buckets, storage::Identity identity, uint64_t revision,
        unsigned partition_bits, Random random);

  // As Front has it.
  void Submit(wire::ClientRequest&& request, ReplyCallback done, Door door = Door::kNative);
  uint64_t Block(wire::ClientRequest request, Duration wait_max, ReplyCallback done);
  void Unblock(uint64_t ticket) { node_.Unblock(host_.now(), ticket); }
  void PutBack(wire::ClientRequest request);
  // `deadline`: the request's own; zero: the default.
  std::optional<Error> RefuseIfLate(Duration deadline = {});
  // From another node, for this shard's.
  void Receive(NodeId from, wire::PeerMessage&& message);
  void PeerDown(NodeId peer, bool closed);
  // Verbs of the cluster's, whose results go to the host.
  void Execute(std::vector<storage::StoreVerb>* verbs);

  // A turn of the loop: what has waited or arrived goes on; effects are performed until there are
  // none (false); what was written is committed, and results of that come (true); at its end all
  // replies have left.
  // Effects may also run before BeginTurn, so input and ticks can find writes staged.
  void BeginTurn();
  bool RunEffects();
  void Commit();  // may block on a frozen disk; CompleteResults follows it
  bool CompleteResults();
  void EndTurn();
  // Something is left to do at once; and: nothing waits here but the node's own timers.
  bool HasMore() const {
    return admission_.HasNext() || store_.turns().has_background() || has_groups_ ||
           node_.has_evictions() || !refused_.empty();
  }
  bool IsIdle() const { return requests_waiting() == 0 && store_.turns().idle(); }
  void Tick(Now now);

  const node::BucketTable& buckets() const { return buckets_; }
  void Follow(node::BucketTable buckets);
  void Follow(cluster::View view);

  // Has what writes refused, or taken again. Writes to caches are stored if it `spares_caches`, and
  // otherwise wait for the space that eviction frees.
  void RefuseWrites(std::optional<Error> why, bool spares_caches);
  // Of those that clients wait for; and of all that the node has begun.
  bool AllAnswered() const {
    return admission_.tickets_in_use() == 0 && blocked_.empty() && !node_.runs_commands();
  }
  bool AllEnded() const {
    return node_.operations_in_flight() == 0 && requests_waiting() == 0 && blocked_.empty();
  }
  // Stops the threads; what they have brought last still counts, once the loop has ended.
  void Close() { store_.Close(); }
  void TakeLast();

  node::Node& node() { return node_; }
  const node::Node& node() const { return node_; }
  const MemoryPlan& plan() const { return plan_; }
  const StoreRunner& store() const { return store_; }
  storage::UndoLog& undo() { return store_.undo(); }
  const storage::UndoLog& undo() const { return store_.turns().undo(); }
  const storage::TreeKeeper& trees() const { return trees_; }
  // What the store has changed, for those who follow.
  storage::ChangeLog& changes() { return changes_; }
  const storage::ChangeLog& changes() const { return changes_; }
  const Latencies& latencies() const { return latencies_; }
  const BucketRequests& bucket_requests() const { return bucket_requests_; }
  const SlowOperations& slow() const { return slow_; }
  const KeySamples& keys() const { return keys_; }
  const FullKeys& full_keys() const { return full_keys_; }
  const node::ReadChoice& reads() const { return reads_; }
  KeyTracer& tracer() { return tracer_; }
  size_t requests_waiting() const { return admission_.waiting(); }
  // Those that arrived before this node learned of the newest restore, and may not have ended.
  size_t RequestsBeforeRestore() const;
  // Which the sessions of the doors share.
  RequestMemory& memory() { return admission_.memory(); }
  AdmissionStage& admission() { return admission_; }
  const AdmissionStage& admission() const { return admission_; }
  // The account of the records that transactions, scripts and large reads hold.
  size_t LargeRecordBytes() const;
  uint64_t too_late() const { return too_late_; }
  uint64_t crowded_out() const { return crowded_out_; }

 private:
  // Requests at the node, by ticket.
  struct Ticket {
    ReplyCallback done;
    Operation operation{};
    bool traced = false;
    MonotonicTime since;
    Duration queued{};
    uint64_t sample = KeySamples::kNone;
    OperationSketch sketch;
  };
  // Requests that were not given to the node; answered in this turn.
  struct Refused {
    RequestId id;
    Ticket ticket;
    Error error;
  };

  // AdmissionStage::Host.
  void Admitted(uint32_t ticket, PendingRequest* begun) override;
  void Run(uint32_t ticket, wire::ClientRequest&& request, uint32_t read_bytes_max) override;
  void RunForwarded(NodeId from, wire::ForwardRequest&& message, uint32_t read_bytes_max) override;
  void RefuseUnadmitted(PendingRequest&& waited) override;
  void Refuse(const node::Requester& requester, RequestId id) override;
  void ReportQueued(const node::Requester& requester, Duration reply_within) override;
  bool HasRoomForReply(NodeId forwarder) override { return host_.HasRoomForReply(forwarder); }
  void NoteLargeWrite(size_t bytes) override;
  void NoteLargeRead(size_t bytes) override;

  MonotonicTime clock() { return host_.now().monotonic; }
  void Deliver(NodeId from, wire::PeerMessage&& message);
  void AnswerRefused();
  void Refuse(const wire::ClientRequest& request, ReplyCallback done, Door door,
              MonotonicTime since, Error error);
  void BeginGroups();
  // They would take the elements that a restore writes.
  void UnblockLockedClients();
  Error NoteNoMemory();
  bool NeedsSpace(const wire::ClientRequest& request) const;
  void ExpectTicket(uint64_t ticket) const;  // prefetches its state
  void Answer(node::ClientAnswer&& answer);
  // Notes what took long.
  void LookAtEnded(const Ticket& ticket, const wire::ClientReply& reply,
                   const node::AwaitedLast& awaited);
  void Govern();
  void ShrinkCaches(size_t bytes);
  // Keeps the backlog of a region from taking the memory and the disk that clients need.
  void WatchParcels(MonotonicTime now);
  void Evict();
  // For a request that is not admitted, timed or sampled.
  uint64_t NewBareTicket(ReplyCallback done);
  void ChooseReads();
  void ShowCrowded(const node::Crowded& crowded);
  void TraceBegun(uint32_t ticket, const wire::ClientRequest& request);
  // After a call of the node.
  void LookAtBegun() {
    if (tracer_.on()) tracer_.After(Moment(), clock(), node_.effects());
  }

  ShardHost& host_;
  const Config& config_;
  const MemoryPlan& plan_;
  LimitedLog& log_;
  const std::function<void(size_t bytes)> shrink_engine_cache_;

  node::BucketTable buckets_;
  storage::RecordSizes sizes_;
  AdmissionStage admission_;
  MemoryGovernor governor_;
  storage::TreeKeeper trees_;
  storage::TreeJournal tree_journal_;
  storage::ChangeLog changes_;
  bool has_groups_ = false;  // the node had at the end of the last turn
  bool arrived_ = false;
  StoreRunner store_;
  node::Node node_;

  std::vector<Ticket> tickets_;
  // Those that wait for a key, and evictions: beyond all other tickets, and each used once.
  static constexpr uint64_t kBlockedTickets = uint64_t{1} << 32;
  std::unordered_map<uint64_t, ReplyCallback> blocked_;
  uint64_t blocked_count_ = 0;
  struct AwaitedKeys {
    std::string bucket;
    std::vector<std::string> keys;
    Status access = {};  // an error: a restore has locked one of them
  };
  std::map<uint64_t, AwaitedKeys> awaited_keys_;  // by the ticket of a blocked client
  MonotonicTime restore_seen_at_;
  std::vector<Refused> refused_;
  uint64_t too_late_ = 0;
  uint64_t crowded_out_ = 0;
  Latencies latencies_;
  BucketRequests bucket_requests_;
  SlowOperations slow_;
  KeySamples keys_;
  FullKeys full_keys_;
  KeyTracer tracer_;
  node::ReadChoice reads_;
  MonotonicTime reads_chosen_at_;
  MonotonicTime watch_parcels_at_;
  uint64_t parcel_records_ = 0;  // by then

  // Scratch.
  node::Effects effects_;
  std::vector<storage::StoreResult> results_;
};

}  // namespace eddy::server
