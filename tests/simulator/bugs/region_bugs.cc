#include "tests/simulator/bugs/region_bugs.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "base/check.h"
#include "node/operation.h"
#include "storage/records/key.h"
#include "storage/records/record_patch.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/machines.h"
#include "tests/simulator/regions/region_plan.h"

namespace eddy::sim {

bool RegionBugs::IsFar(NodeId peer) const {
  const std::vector<uint32_t>& region_of = plan_.regions->region_of;
  return region_of[Machines::IndexOf(peer).value] != region_of[node_.value];
}

void RegionBugs::PlantInBuckets(node::BucketTable* buckets) const {
  const auto set = [&](std::string_view name, const node::BucketProperties& properties) {
    CHECK(buckets->Set(std::string(name), properties).has_value());
  };
  if (bug_ == PlantedBug::kRegionsIgnored && node_.value + 1U == plan_.nodes)
    set(kResidentBucket, {});
  if (bug_ == PlantedBug::kMajorityOfOwnRegion) {
    const uint32_t region = plan_.regions->region_of[node_.value] % plan_.regions->count;
    set(kRegisterBucket,
        {.consistency = node::Consistency::kLinearizable, .regions = {{RegionName(region)}}});
  }
  if (bug_ == PlantedBug::kWRegionsIgnored) set(kTwoRegionsBucket, {});
  if (bug_ == PlantedBug::kWaitsAbroad) set(kEverywhereBucket, {.w_regions = 2});
  if (bug_ == PlantedBug::kVoteIgnored) {
    node::BucketProperties without_vote = buckets->Find(kVoteBucket);
    without_vote.failover = node::Failover::kAny;
    set(kVoteBucket, without_vote);
  }
}

void RegionBugs::NoteConnection(NodeId peer, bool has_closed) {
  if (bug_ != PlantedBug::kRestartUnnoticed) return;
  closed_peers_.erase(peer);
  if (has_closed) closed_peers_.insert(peer);
}

void RegionBugs::PlantInPage(const storage::StoreVerb& scan, storage::StoreResult* page) const {
  if (bug_ == PlantedBug::kDroppedHintsForgotten && scan.hint_owner &&
      node::IsAmongIds(scan.id, node::kTransferIds)) {
    page->rows.clear();
  }
}

bool RegionBugs::PlantInVerb(storage::StoreVerb* verb, std::vector<storage::StoreResult>* results) {
  auto* const read = std::get_if<storage::ReadVerb>(&verb->action);
  if (read == nullptr || !node::IsAmongIds(verb->id, node::kTransferIds)) return true;
  if (bug_ == PlantedBug::kNoteWithoutRecord) read->hint_owners.clear();
  const auto noted = noted_records_.find(verb->key);
  if (noted == noted_records_.end()) return true;
  results->push_back({verb->id, storage::Stage::kApplied, noted->second});
  return false;
}

NodeId RegionBugs::ReceiverOf(NodeId to, const wire::PeerMessage& message) const {
  const auto* const write = std::get_if<wire::WriteRequest>(&message);
  if (bug_ != PlantedBug::kFallbackAbroad || write == nullptr || write->hint_for.IsNone()) {
    return to;
  }
  const NodeId last_founder{to.high, plan_.founders};
  return IsFar(last_founder) ? last_founder : to;
}

void RegionBugs::PlantInSend(NodeId to, wire::PeerMessage* message) {
  if (!IsOfRegions(bug_)) return;
  if (auto* write = std::get_if<wire::WriteRequest>(message); write != nullptr && write->outbox) {
    ++writes_noted_;
    noted_records_.erase(write->key);
    if (bug_ == PlantedBug::kCoordinatorNotesAlone) write->outbox = {};
    // The note of the replica that gets a hint would make up for the dropped one.
    if (bug_ == PlantedBug::kNoteWithoutRecord && write->background) write->outbox = {};
  }
  if (auto* request = std::get_if<wire::LagRequest>(message)) {
    std::erase_if(request->missing, [&](NodeId peer) {
      return bug_ == PlantedBug::kNeighbourForgotten || closed_peers_.contains(peer);
    });
  }
  if (auto* reply = std::get_if<wire::QuietReply>(message)) {
    for (uint64_t& epoch : reply->epochs) {
      if (bug_ == PlantedBug::kOutboxIsHints && epoch != 0) epoch += writes_noted_;
    }
  }
  if (auto* reply = std::get_if<wire::TreeReply>(message)) {
    if (bug_ == PlantedBug::kOverflowForgotten && IsFar(to)) reply->same = reply->known = true;
  }
  if (auto* reply = std::get_if<wire::ReadReply>(message)) {
    const bool is_for_parcel = node::IsAmongIds(reply->op, node::kTransferIds);
    if (bug_ == PlantedBug::kNoteWithoutRecord && is_for_parcel) reply->record.clear();
  }
  if (auto* reply = std::get_if<wire::SweepReply>(message)) {
    if (bug_ == PlantedBug::kReapOwnRegion && IsFar(to)) std::ranges::fill(reply->held, 1);
  }
}

void RegionBugs::PlantInHomeReport(wire::HomeReport* report) const {
  for (wire::HomeReport::Bucket& bucket : report->buckets) {
    if (bug_ == PlantedBug::kHomeReturnsEarly) bucket.unsent = 0;
    if (bug_ == PlantedBug::kClaimsUnheard) bucket.roles = 0;
  }
}

bool RegionBugs::DropRecords(VirtualTime now, const node::BucketTable& buckets,
                             wire::Parcel* parcel) {
  if (!first_parcel_at_) first_parcel_at_ = now;
  const bool lacks_notes = bug_ == PlantedBug::kFillBeforeNotes && node_.value >= plan_.founders &&
                           now < *first_parcel_at_ + std::chrono::seconds(3);
  if (!lacks_notes && bug_ != PlantedBug::kOrphanChunkCleared &&
      bug_ != PlantedBug::kDropWithoutRegion)
    return false;
  // The reply has an outcome for each record, so a dropped one is replaced by one that stays.
  std::vector<wire::KeyedRecord> records = *codec_.Unpack(parcel->compressed);
  const bool has_head = std::ranges::any_of(records, [](const wire::KeyedRecord& record) {
    return !storage::DecodeKey(record.key)->IsChunk() &&
           storage::DecodeKey(record.key)->key == "set";
  });
  const size_t count = records.size();
  std::erase_if(records, [&](const wire::KeyedRecord& record) {
    const storage::RecordKey key = *storage::DecodeKey(record.key);
    if (lacks_notes) return key.bucket == kEverywhereBucket;
    if (bug_ == PlantedBug::kDropWithoutRegion) return buckets.Find(key.bucket).closed;
    return key.IsChunk() && !has_head;
  });
  if (records.empty()) return true;
  records.resize(count, records.back());
  parcel->compressed = codec_.Pack(records);
  return false;
}

std::optional<wire::PeerMessage> RegionBugs::PlantInMessage(VirtualTime now, NodeId from,
                                                            const node::BucketTable& buckets,
                                                            wire::PeerMessage* message) {
  if (const auto* write = std::get_if<wire::WriteRequest>(message)) {
    if (bug_ == PlantedBug::kOutboxKeepsRecords && write->outbox &&
        !storage::IsPatch(write->record)) {
      noted_records_[write->key] = write->record;
    }
    const bool is_whole = !storage::IsPatch(write->record) && write->hint_for.IsNone();
    const auto copy = [&] {
      return wire::WriteRequest{.key = write->key,
                                .record = write->record,
                                .budget = std::chrono::seconds(1),
                                .hint_for = {},
                                .background = true};
    };
    if (bug_ == PlantedBug::kRelayUnjoined && is_whole && !write->outbox && !write->background &&
        stalled_.size() < 4) {
      stalled_[now + std::chrono::seconds(8)] = copy();
    }
    if (bug_ == PlantedBug::kTreesByN && is_whole &&
        storage::BucketIn(write->key) == kResidentBucket) {
      resident_write_ = copy();
    }
  }
  // As if the comparisons within a region included the other regions.
  compares_ |= std::holds_alternative<wire::TreeRequest>(*message);
  if (resident_write_ && IsFar(from) && std::exchange(compares_, false)) return *resident_write_;
  if (auto* answer = std::get_if<wire::LeaseAnswer>(message)) {
    answer->granted |= bug_ == PlantedBug::kTwinRegion && IsFar(from);
  }
  if (auto* reply = std::get_if<wire::LagReply>(message)) {
    if (reply->homes) PlantInHomeReport(&*reply->homes);
    if (bug_ == PlantedBug::kDroppedHintsForgotten && !IsFar(from)) {
      for (wire::LagReply::To& to : reply->to) to.lag = to.own_lag;
    }
    if (bug_ == PlantedBug::kConfirmsEarlierLife && reply->life != 0) {
      const uint64_t first = first_lives_.try_emplace(from, reply->life).first->second;
      const bool has_restarted = std::exchange(reply->life, first) != first;
      for (wire::LagReply::To& to : reply->to) {
        if (has_restarted) to.arrived_below = UINT64_MAX;
      }
    }
  }
  if (auto* parcel = std::get_if<wire::Parcel>(message)) {
    if (DropRecords(now, buckets, parcel)) {
      wire::ParcelReply stored{.op = parcel->op};
      *message = wire::LagRequest();
      return stored;
    }
    if (bug_ == PlantedBug::kParcelAckedEarly) return wire::ParcelReply{.op = parcel->op};
    if (bug_ == PlantedBug::kParcelsUnfenced) {
      stalled_[now + std::chrono::seconds(8)] =
          wire::Parcel{.op = 0, .compressed = parcel->compressed};
    }
  }
  // In the place of a question that is asked again soon.
  const bool is_question = std::holds_alternative<wire::LagRequest>(*message);
  if (is_question && !stalled_.empty() && stalled_.begin()->first <= now && IsFar(from)) {
    *message = std::move(stalled_.extract(stalled_.begin()).mapped());
  }
  return std::nullopt;
}

}  // namespace eddy::sim
