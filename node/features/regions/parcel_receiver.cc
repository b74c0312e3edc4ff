#include "node/features/regions/parcel_receiver.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/inbox.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

using ParcelOutcome = wire::ParcelReply::Outcome;

// Well below the time after which a sender gives a parcel up.
constexpr Duration kParcelHoldMax = std::chrono::seconds(2);

bool ContinuesBatch(std::string_view last, std::string_view key) {
  return last < key && storage::BucketIn(last) == storage::BucketIn(key) &&
         ring::SlotOf({storage::TokenOfKey(last)}) == ring::SlotOf({storage::TokenOfKey(key)});
}

ParcelOutcome ParcelOutcomeOf(const wire::ClientReply& reply, size_t records) {
  if (!reply.error) return ParcelOutcome::kStored;
  // Merged with what is here it is too large for any replica. Of a batch, nobody knows which one.
  const bool is_final = reply.error->code == Code::kTooLarge && records == 1;
  return is_final ? ParcelOutcome::kRefused : ParcelOutcome::kTryAgain;
}

// Removals may have left an old list without a quorum, and its switch may wait for these parcels.
void SkipBrokenLists(const Topology& topology, Topology::Placed* placed) {
  Placement* const placement = &placed->placement;
  PlaceMask members = 0;
  for (size_t place = 0; place < placement->replicas.size(); ++place) {
    if (topology.IsMember(placement->replicas[place])) members |= PlaceBit(place);
  }
  if (placement->Suffices(members, 0, placed->quorum.pw)) return;
  const auto is_broken = [&](const Placement::WriteSet& set) {
    return (set.places & ~members) != 0;
  };
  const auto whole = std::ranges::find_if_not(placement->write_sets, is_broken);
  if (whole != placement->write_sets.end()) {
    std::ranges::replace_if(placement->write_sets, is_broken, *whole);
    return;
  }
  // The region has no newer list because it gives up the bucket, so its survivors must do.
  for (Placement::WriteSet& set : placement->write_sets) {
    set.w = static_cast<uint8_t>(std::min<int>(set.w, CountPlaces(set.places & members)));
    set.machines = {};
  }
  placed->quorum.pw = 0;
}

}  // namespace

void ParcelReceiver::Receive(OpContext& context, PeerIndex from, const wire::Parcel& parcel,
                             bool accepts) {
  auto records = accepts ? codec_.Unpack(parcel.compressed) : std::nullopt;
  if (!records || records->empty()) {
    if (accepts) context.counters.Add(Count::kRefusedMalformed);
    return context.Send(
        from, wire::ParcelReply{.op = parcel.op,
                                .outcomes = {static_cast<char>(ParcelOutcome::kTryAgain)}});
  }
  context.counters.Add(Count::kParcelRecordsReceived, records->size());
  std::vector<size_t> starts = {0};
  for (size_t at = 1; at < records->size(); ++at) {
    if (!ContinuesBatch((*records)[at - 1].key, (*records)[at].key)) starts.push_back(at);
  }
  starts.push_back(records->size());
  const uint32_t number = next_number_++;
  open_[number] = {.from = from,
                   .their_op = parcel.op,
                   .outcomes = std::string(records->size(), '\0'),
                   .batch_starts = starts,
                   .batches_left = starts.size() - 1};
  for (size_t batch = 0; batch + 1 < starts.size(); ++batch) {
    Relay(context, uint64_t{number} << 32 | batch,
          std::span(*records).subspan(starts[batch], starts[batch + 1] - starts[batch]));
  }
}

void ParcelReceiver::Relay(OpContext& context, uint64_t id, std::span<wire::KeyedRecord> records) {
  const Topology& topology = node_.topology;
  const storage::RecordKey key = *storage::DecodeKey(records.front().key);
  const BucketProperties& bucket = node_.buckets.Find(key.bucket);
  auto placed = topology.PlaceIn(topology.region(), {key.token}, bucket, {});
  // A region with fewer members than the bucket's quorum would otherwise never get its records.
  if (placed && std::max(placed->quorum.w, placed->quorum.pw) > placed->quorum.n) {
    const Quorum asked = placed->quorum;
    wire::QuorumOptions possible;
    possible.w = std::min(asked.w, asked.n);
    possible.pw = std::min(asked.pw, asked.n);
    placed = topology.PlaceIn(topology.region(), {key.token}, bucket, possible);
  }
  // The sender may go by another layout or other settings, and guesses again when it has ours.
  const bool is_ours = placed && !bucket.one_order() &&
                       (placed->placement.IsReplica(kSelf) ||
                        (placed->quorum.sloppy && placed->placement.IsStandIn(kSelf)));
  // Half of the table stays free for this region's own clients.
  if (!is_ours || 2 * node_.operations.size() >= node_.options.operations_max) {
    return context.inbox.relayed.push_back({id, {.error = TooManyOperations()}});
  }
  if (!topology.settled()) SkipBrokenLists(topology, &*placed);
  open_.at(static_cast<uint32_t>(id >> 32)).is_awaited |= bucket.w_regions > 1;
  node_.operations.BeginWrite(
      context,
      Coordination{.op = node_.operations.NextId(),
                   .origin = {.to = ToRelay{id}, .since = context.now.monotonic},
                   .bucket = std::string(key.bucket),
                   .client_key = std::string(key.key),
                   .key = records.front().key,
                   .quorum = placed->quorum,
                   .conflict = bucket.conflict,
                   .durability = bucket.durability.value_or(node_.options.durability),
                   .deadline = context.now.monotonic + node_.options.deadline_default,
                   .placement = placed->placement,
                   .epoch = topology.epoch()},
      PutOp::Relay{records});
}

void ParcelReceiver::TakeInbox(OpContext& context) {
  for (const EndedPart& part : std::exchange(context.inbox.relayed, {})) {
    const auto found = open_.find(static_cast<uint32_t>(part.program >> 32));
    OpenParcel& parcel = found->second;
    const size_t batch = static_cast<uint32_t>(part.program);
    const size_t first = parcel.batch_starts[batch];
    const size_t records = parcel.batch_starts[batch + 1] - first;
    parcel.outcomes.replace(first, records, records,
                            static_cast<char>(ParcelOutcomeOf(part.reply, records)));
    if (--parcel.batches_left > 0) continue;
    const char stored = static_cast<char>(ParcelOutcome::kStored);
    if (parcel.outcomes.find_first_not_of(stored) == std::string::npos) parcel.outcomes.clear();
    wire::ParcelReply reply{.op = parcel.their_op, .outcomes = std::move(parcel.outcomes)};
    if (holds_ && !parcel.is_awaited) {
      held_.push_back({parcel.from, std::move(reply), context.now.monotonic + kParcelHoldMax});
    } else {
      context.Send(parcel.from, std::move(reply));
    }
    open_.erase(found);
  }
}

void ParcelReceiver::Tick(OpContext& context) {
  for (; !held_.empty() && (!holds_ || context.now.monotonic >= held_.front().until);
       held_.pop_front()) {
    context.Send(held_.front().to, std::move(held_.front().reply));
  }
}

}  // namespace eddy::node
