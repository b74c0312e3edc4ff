#include "node/background.h"

#include <utility>

#include "base/bytes.h"
#include "node/features/listing/key_count.h"
#include "node/tombstones/sweep.h"

namespace eddy::node {

Background::Background(const NodeOptions& options, const Topology& topology,
                       const BucketTable& buckets, uint32_t first_generation,
                       const storage::Identity& identity)
    : errands_(kErrandsMax, first_generation, kBase),
      setting_{topology, buckets, errands_},
      anti_entropy_(options.anti_entropy_period),
      trees_(anti_entropy_, topology.layout().partition_bits(), options.tree_age_max,
             identity.trees, first_generation),
      handover_(setting_, topology.layout().partition_bits()),
      hints_(setting_),
      scrubber_(setting_, options),
      syncing_(setting_, anti_entropy_, trees_, handover_, scrubber_),
      mender_(setting_, anti_entropy_, trees_, topology.layout().partition_bits(),
              identity.damaged),
      reaper_(setting_, scrubber_, options.reap_after),
      caches_(setting_, options),
      server_(setting_, anti_entropy_, trees_),
      summaries_(topology.layout().partition_bits()),
      scan_(setting_, topology.layout().partition_bits(), {&summaries_, &trees_, &scrubber_}) {}

void Background::Follow(OpContext& context, bool has_same_buckets) {
  const MonotonicTime now = context.now.monotonic;
  const Topology& topology = setting_.topology;
  const std::vector<ReplicaCount> counts = setting_.buckets.ReplicaCounts();
  anti_entropy_.Follow(now, topology, context.peers, counts, has_same_buckets);
  syncing_.Follow();
  errands_.TopologyChanged(context);
  hints_.Follow();
  // While data moves, or an outbox may overflow, trees are needed whether they are compared
  // otherwise or not.
  const bool compares = anti_entropy_.enabled() || !topology.settled() || topology.spans_regions();
  trees_.Follow(now, compares ? anti_entropy_.partitions() : std::vector<uint32_t>());
  handover_.Follow(counts);
  reaper_.Follow();
  mender_.Follow(now);
}

void Background::FollowBuckets(OpContext& context) {
  Follow(context, /*has_same_buckets=*/false);
  // Otherwise the next comparison finds out which partitions have rows to move to other trees.
  if (!running_ || errands_.full()) return;
  errands_.Ask(
      context, {.action = storage::BuildVerb{.step = storage::BuildVerb::Step::kListUnknown}},
      [this](OpContext& later, const storage::StoreResult& result) {
        for (ByteReader unknown(result.reply); !unknown.AtEnd();) {
          trees_.Forgotten(later.now.monotonic, static_cast<uint32_t>(unknown.Varint()));
        }
      },
      Errands::Lasts::kForAny);
}

void Background::FollowLimits(OpContext& context) {
  caches_.FollowBuckets();
  // A bucket that has rows before the census knows of it can only be counted by a scan.
  scrubber_.SurveySoon();
  if (running_) scrubber_.Start(context);
}

void Background::BeginStop() {
  running_ = false;
  caches_.BeginStop();
  errands_.Clear();
  syncing_.Stop();
  handover_.Stop();
  reaper_.Follow();
  mender_.Stop();
}

void Background::Run(OpContext& context) {
  if (!running_ || paused_) return;
  // Or a pass over a large partition would take the whole budget for hours, and nothing would
  // expire.
  for (size_t turn = first_activity_, end = turn + activities_.size(); turn < end; ++turn) {
    const size_t taken = context.budget.items_in_flight();
    activities_[turn % activities_.size()]->Start(context);
    if (context.budget.items_in_flight() > taken) {
      first_activity_ = context.budget.is_spent() ? (turn + 1) % activities_.size() : 0;
    }
  }
}

template <class Handle>
void Background::Pass(OpContext& context, uint64_t id, Handle handle) {
  Errand* const errand = errands_.Find(id);
  if (errand == nullptr) return context.counters.Add(Count::kLateReplies);
  errands_.Settle(context, *errand, handle(*errand));
  Run(context);
}

void Background::Complete(OpContext& context, storage::StoreResult result) {
  Errand* const errand = errands_.Find(result.id);
  if (errand == nullptr) return;  // it was given up
  errands_.Settle(context, *errand, errand->OnStore(context, std::move(result)));
  Run(context);
}

void Background::Receive(OpContext& context, PeerIndex from, const wire::WriteReply& reply) {
  Pass(context, reply.op,
       [&](Errand& errand) { return errand.OnWriteReply(context, from, reply); });
}

void Background::Receive(OpContext& context, PeerIndex from, wire::ReadReply reply) {
  Pass(context, reply.op,
       [&](Errand& errand) { return errand.OnReadReply(context, from, std::move(reply)); });
}

void Background::Receive(OpContext& context, PeerIndex from, const wire::TreeReply& reply) {
  Pass(context, reply.op, [&](Errand& errand) { return errand.OnTreeReply(context, from, reply); });
}

void Background::Receive(OpContext& context, PeerIndex from, wire::SegmentReply reply) {
  context.budget.Spare(reply.held_back);
  Pass(context, reply.op,
       [&](Errand& errand) { return errand.OnSegmentReply(context, from, std::move(reply)); });
}

void Background::Receive(OpContext& context, PeerIndex from, const wire::SweepRequest& request) {
  ServeSweep(context, setting_, from, request);
}

void Background::Receive(OpContext& context, PeerIndex from, const wire::SweepReply& reply) {
  Pass(context, reply.op,
       [&](Errand& errand) { return errand.OnSweepReply(context, from, reply); });
}

void Background::Receive(OpContext& context, PeerIndex from, wire::CountRequest request) {
  ServeCount(context, errands_, from, std::move(request));
}

void Background::Receive(OpContext& context, PeerIndex from, const wire::CountReply& reply) {
  Pass(context, reply.op,
       [&](Errand& errand) { return errand.OnCountReply(context, from, reply); });
}

void Background::Receive(OpContext& context, PeerIndex from, const wire::HintNotice& notice) {
  awaited_hints_.Receive(context.now.monotonic, from, notice);
  anti_entropy_.AwaitHints(awaited_hints_.Any(context));
}

void Background::CountKeys(OpContext& context, const Origin& origin, std::string bucket,
                           MonotonicTime deadline, const wire::ListAction& list) {
  if (errands_.full()) {
    return AnswerError(context, origin, {Code::kBusy, "too many operations"}, 0, 0);
  }
  const auto answer = [origin, bucket, bits = setting_.topology.layout().partition_bits(),
                       id = errands_.NextId()](OpContext& later, const CountedBucket& counted) {
    if (counted.incomplete) return AnswerError(later, origin, *counted.incomplete, 0, 0);
    const auto time = static_cast<uint64_t>(later.now.monotonic.time_since_epoch().count());
    wire::ClientReply reply{.result = CountResultOf(counted, bucket, bits, id ^ time)};
    reply.answered = counted.is_settled ? 1 : 0;
    Answer(later, origin, std::move(reply));
  };
  auto& count =
      errands_.Begin<KeyCount>(setting_, std::move(bucket), KeyCount::Aim::kKeys, deadline, answer);
  count.Trust(list.complete_replica);
  count.CountAt(list.log_time);
  errands_.Settle(context, count, count.Begin(context));
}

void Background::PeerDown(OpContext& context, PeerIndex peer) {
  reaper_.OnPeerDown(peer);
  awaited_hints_.PeerDown(peer);
  errands_.ForEach(context, [&](Errand& errand) { return errand.OnPeerDown(context, peer); });
}

bool Background::Copy(OpContext& context, uint64_t token, MonotonicTime since) {
  const uint32_t partition = setting_.topology.layout().PartitionOf({token}).value;
  return CopyPartition(context.now.monotonic, partition, since);
}

bool Background::CopyAll(MonotonicTime now, MonotonicTime since) {
  bool has_all = true;
  for (const uint32_t partition : anti_entropy_.partitions())
    has_all &= CopyPartition(now, partition, since);
  return has_all;
}

bool Background::CopyPartition(MonotonicTime now, uint32_t partition, MonotonicTime since) {
  const AntiEntropy::Copied copied = anti_entropy_.Copy(now, partition, since);
  if (copied == AntiEntropy::Copied::kBegun) trees_.Want(now, partition);
  return copied == AntiEntropy::Copied::kAll;
}

void Background::Tick(OpContext& context) {
  constexpr Duration kRepairOverdue = std::chrono::seconds(30);
  const auto is_overdue = [&](std::optional<MonotonicTime> since) {
    return since && context.now.monotonic - *since > kRepairOverdue;
  };
  context.budget.SetRepairOverdue(is_overdue(trees_.missing_build_began_at()) ||
                                  is_overdue(syncing_.RepairsSince()));
  hints_.announcer().Tick(context);
  anti_entropy_.AwaitHints(awaited_hints_.Any(context));
  caches_.Tick(context);
  errands_.ForEach(context, [&](Errand& errand) { return errand.OnTick(context); });
}

}  // namespace eddy::node
