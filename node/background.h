// What a node does that nobody waits for: delivering hints, keeping hash trees, comparing them with
// the other owners and bringing records level (Dynamo, sections 4.6 and 4.7), and what it does for
// the others' comparisons. Its errands have a table of their own, so that they never take the place
// of a client's operation, and one budget (section 6.5). Part of the node, on its thread.
//
// A new kind of such work is an Activity with its errands (node/background/errand.h), and a line
// here.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "node/anti_entropy/anti_entropy.h"
#include "node/anti_entropy/mender.h"
#include "node/anti_entropy/sync_server.h"
#include "node/anti_entropy/syncing.h"
#include "node/anti_entropy/tree_build.h"
#include "node/background/errand.h"
#include "node/background/handover.h"
#include "node/background/partition_scan.h"
#include "node/background/scrubber.h"
#include "node/features/caches/caches.h"
#include "node/features/commands/chunks/summary_build.h"
#include "node/features/listing/dropped_rows.h"
#include "node/hinted_handoff/hint_delivery.h"
#include "node/routing/topology.h"
#include "node/tombstones/reaper.h"

namespace eddy::node {

class Background {
 public:
  static constexpr size_t kErrandsMax = 4096;

  // `topology` and `buckets` outlive this. `identity`: as the store was opened.
  Background(const NodeOptions& options, const Topology& topology, const BucketTable& buckets,
             uint32_t first_generation, const storage::Identity& identity);

  // The topology has changed; what is under way by the old one is given up.
  void Follow(OpContext& context, bool has_same_buckets = true);
  // Some bucket has another number of replicas.
  void FollowBuckets(OpContext& context);
  // The size limits of buckets may have changed.
  void FollowLimits(OpContext& context);

  // Whether this replica has all that the others held of the token's partition at that time. If
  // not, it copies that: ask again at every tick.
  bool Copy(OpContext& context, uint64_t token, MonotonicTime since);

  // Whether an operation's id is one of these.
  static bool IsMine(uint64_t op) { return (op & kBase) != 0; }

  // A result of a verb, or a reply, to an errand whose id IsMine; late ones are dropped. And what
  // other members ask: what makes no sense is counted and dropped.
  void Complete(OpContext& context, storage::StoreResult result);
  void Receive(OpContext& context, PeerIndex from, wire::ReadReply reply);
  void Receive(OpContext& context, PeerIndex from, const wire::WriteReply& reply);
  void Receive(OpContext& context, PeerIndex from, const wire::TreeReply& reply);
  void Receive(OpContext& context, PeerIndex from, wire::SegmentReply reply);
  void Receive(OpContext& context, PeerIndex from, const wire::TreeRequest& request) {
    server_.Receive(context, from, request);
  }
  void Receive(OpContext& context, PeerIndex from, const wire::SegmentRequest& request) {
    server_.Receive(context, from, request);
  }
  void Receive(OpContext& context, PeerIndex from, const wire::SweepRequest& request);
  void Receive(OpContext& context, PeerIndex from, const wire::SweepReply& reply);
  void Receive(OpContext& context, PeerIndex from, wire::CountRequest request);
  void Receive(OpContext& context, PeerIndex from, const wire::CountReply& reply);
  void Receive(OpContext& context, PeerIndex /*from*/, wire::CacheNotice notice) {
    caches_.Receive(context, std::move(notice));
  }
  void Receive(OpContext& context, PeerIndex from, const wire::HintNotice& notice);
  // For a client (node/features/listing/key_count.h).
  void CountKeys(OpContext& context, const Origin& origin, std::string bucket,
                 MonotonicTime deadline, const wire::ListAction& list);
  void PeerUp(OpContext& context, PeerIndex peer) {
    anti_entropy_.PeerUp(context.now.monotonic, peer);
    hints_.announcer().PeerUp(context, peer);
  }
  void PeerDown(OpContext& context, PeerIndex peer);
  void Tick(OpContext& context);

  // Starts whatever can start now.
  void Run(OpContext& context);
  // Until Begin, and from BeginStop on, nothing is started; BeginStop also gives up what is under
  // way.
  void Begin() {
    running_ = true;
    caches_.Begin();
  }
  // Nothing new begins meanwhile.
  void Pause(bool paused) { paused_ = paused; }
  void BeginStop();

  size_t StartSync(MonotonicTime now, std::optional<uint32_t> partition) {
    return anti_entropy_.Start(now, partition);
  }
  // As Node::CopyFromReplicas.
  bool CopyAll(MonotonicTime now, MonotonicTime since);
  size_t StopSyncs(MonotonicTime now) { return anti_entropy_.Stop(now); }

  // Errands that carry records to others: nothing else here does, but for what a node that is quiet
  // has none of. And whether one of them lives still.
  std::vector<uint64_t> Carriers() { return errands_.Carriers(); }
  bool Lives(uint64_t op) { return errands_.Find(op) != nullptr; }
  size_t in_flight() const { return errands_.size(); }

  const Activity::Setting& setting() const { return setting_; }
  Errands& errands() { return errands_; }
  AntiEntropy& anti_entropy() { return anti_entropy_; }
  const AntiEntropy& anti_entropy() const { return anti_entropy_; }
  Syncing& syncing() { return syncing_; }
  const TreeBuild& trees() const { return trees_; }
  Handover& handover() { return handover_; }
  const Handover& handover() const { return handover_; }
  Reaper& reaper() { return reaper_; }
  const Reaper& reaper() const { return reaper_; }
  const Scrubber& scrubber() const { return scrubber_; }
  Caches& caches() { return caches_; }
  const Caches& caches() const { return caches_; }
  Mender& mender() { return mender_; }
  const Mender& mender() const { return mender_; }

 private:
  bool CopyPartition(MonotonicTime now, uint32_t partition, MonotonicTime since);
  static constexpr uint32_t kBase = uint32_t{1} << 31;

  // Runs a handler on an errand, if there is one of this id.
  template <class Handle>
  void Pass(OpContext& context, uint64_t id, Handle handle);

  Errands errands_;
  const Activity::Setting setting_;
  AntiEntropy anti_entropy_;
  TreeBuild trees_;
  Handover handover_;
  HintDelivery hints_;
  AwaitedHints awaited_hints_;
  Scrubber scrubber_;
  Syncing syncing_;
  Mender mender_;
  Reaper reaper_;
  DroppedRows dropped_rows_{setting_, scrubber_};
  Caches caches_;
  SyncServer server_;
  SummaryBuild summaries_;
  PartitionScan scan_;
  // What brings a replica up to date comes before what looks for more of it.
  const std::array<Activity*, 8> activities_{&hints_,    &mender_,   &syncing_, &scan_,
                                             &handover_, &scrubber_, &reaper_,  &dropped_rows_};
  size_t first_activity_ = 0;  // they take turns while the budget is short
  bool running_ = false;
  bool paused_ = false;
};

}  // namespace eddy::node
