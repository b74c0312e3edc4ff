#include "tests/simulator/region_bugs.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "base/check.h"
#include "node/operation.h"
#include "storage/record_patch.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/machines.h"
#include "tests/simulator/region_plan.h"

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
  }
  if (auto* reply = std::get_if<wire::QuietReply>(message)) {
    if (bug_ == PlantedBug::kOutboxIsHints) reply->epoch += writes_noted_;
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

std::optional<wire::PeerMessage> RegionBugs::PlantInMessage(VirtualTime now, NodeId from,
                                                            wire::PeerMessage* message) {
  if (const auto* write = std::get_if<wire::WriteRequest>(message)) {
    if (bug_ == PlantedBug::kOutboxKeepsRecords && write->outbox &&
        !storage::IsPatch(write->record)) {
      noted_records_[write->key] = write->record;
    }
  }
  if (auto* reply = std::get_if<wire::LagReply>(message)) {
    if (bug_ == PlantedBug::kConfirmsEarlierLife && reply->life != 0) {
      const uint64_t first = first_lives_.try_emplace(from, reply->life).first->second;
      const bool has_restarted = std::exchange(reply->life, first) != first;
      for (wire::LagReply::To& to : reply->to) {
        if (has_restarted) to.arrived_below = UINT64_MAX;
      }
    }
  }
  if (const auto* parcel = std::get_if<wire::Parcel>(message)) {
    if (bug_ == PlantedBug::kParcelAckedEarly) return wire::ParcelReply{.op = parcel->op};
    if (bug_ == PlantedBug::kParcelsUnfenced) {
      stalled_[now + std::chrono::seconds(8)] = {.op = 0, .compressed = parcel->compressed};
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
