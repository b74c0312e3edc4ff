#include "tests/simulator/bugs/move_bugs.h"

#include <algorithm>
#include <variant>

#include "node/operation.h"
#include "storage/records/key.h"

namespace eddy::sim {

cluster::View MoveBugs::FirstView(cluster::View view) const {
  if (bug_ == PlantedBug::kFenceInMemory) view.stored_epoch = 0;
  return view;
}

void MoveBugs::NoteOrder(const ring::LayoutChange& change) {
  if (bug_ == PlantedBug::kJoinOrderRepeated && change.admits() &&
      std::ranges::count(repeated_, change) == 0) {
    repeated_.push_back(change);
  }
}

void MoveBugs::PlantInNotice(const ring::LayoutHistory& layouts, wire::MoveNotice* notice) {
  if (bug_ == PlantedBug::kEarlierReportCounts) {
    ever_copied_.insert(notice->copied.begin(), notice->copied.end());
  } else if (bug_ == PlantedBug::kSyncedAtOnce || bug_ == PlantedBug::kRegionReadsEarly) {
    for (uint32_t i = 0; i < layouts.newest().partition_count(); ++i) ever_copied_.insert(i);
  } else {
    return;
  }
  notice->copied.assign(ever_copied_.begin(), ever_copied_.end());
}

void MoveBugs::PlantInSend(const ring::LayoutHistory& layouts, NodeId self,
                           wire::PeerMessage* message) {
  if (auto* const notice = std::get_if<wire::MoveNotice>(message)) PlantInNotice(layouts, notice);
  if (auto* const write = std::get_if<wire::WriteRequest>(message);
      write != nullptr && write->background && bug_ == PlantedBug::kHintKeepsEpoch) {
    write->epoch = 1;
  }
  auto* const tree = std::get_if<wire::TreeReply>(message);
  const ring::Member* const member = layouts.newest().Find(self);
  if (tree == nullptr || member == nullptr || layouts.live().size() == 1) return;
  if (bug_ == (member->leaving ? PlantedBug::kLeaverSkipped : PlantedBug::kCopyFromOne)) {
    tree->same = tree->known = true;
  }
}

void MoveBugs::PlantInMessage(const ring::LayoutHistory& layouts, NodeId self,
                              wire::PeerMessage* message) const {
  if (bug_ == PlantedBug::kNoFence) {
    const auto forget_epoch = [](auto& body) {
      if constexpr (requires { body.epoch, body.key; }) body.epoch = 0;
    };
    std::visit(forget_epoch, *message);
  }
  if (auto* const write = std::get_if<wire::WriteRequest>(message);
      write != nullptr && !write->background && bug_ == PlantedBug::kWritesOldOnly &&
      layouts.oldest().Find(self) == nullptr) {
    write->record.clear();
  }
}

void MoveBugs::PlantInReport(const ring::LayoutHistory& layouts, const node::Node& node,
                             cluster::Report* report) const {
  const auto is_absent = [&](const ring::Member& member) {
    return member.id != node.id() && !node.Reachable(member.id);
  };
  const ring::PartitionSteps& steps = report->steps;
  const bool are_some = steps.released.empty() && steps.switched.size() + steps.unchanged.size() <
                                                      layouts.newest().partition_count();
  if ((bug_ == PlantedBug::kSwitchTogether && are_some) ||
      (bug_ == PlantedBug::kAllAcknowledge &&
       std::ranges::any_of(layouts.newest().members(), is_absent))) {
    report->steps = {};
  }
}

std::vector<storage::StoreVerb> MoveBugs::PlantInPage(const ring::LayoutHistory& layouts,
                                                      const node::BucketTable& buckets, NodeId self,
                                                      storage::StoreResult* page) const {
  std::vector<storage::StoreVerb> removals;
  if (bug_ != PlantedBug::kReleaseDeletes) return removals;
  const ring::Layout& newest = layouts.newest();
  std::erase_if(page->rows, [&](const storage::ScannedRow& row) {
    const ring::PartitionId partition = newest.PartitionOf({storage::TokenOfKey(row.key)});
    const ring::PartitionState& state = layouts.table().Of(partition);
    const auto is_self = [&](ring::MemberIndex member) { return newest.member(member).id == self; };
    const node::ReplicaCount n = buckets.Find(storage::BucketIn(row.key)).replicas();
    if (!row.record || n.changed() || state.serving != newest.version() || state.former != 0 ||
        std::ranges::any_of(newest.PreferenceList(partition, n.now()), is_self)) {
      return false;
    }
    removals.push_back({.id = node::kNobodyWaits,
                        .key = row.key,
                        .action = storage::RemoveVerb{.digest = row.digest}});
    return true;
  });
  return removals;
}

std::vector<std::pair<NodeId, wire::MoveNotice>> MoveBugs::MadeUpNotices(
    const ring::LayoutHistory& layouts, NodeId self) const {
  std::vector<std::pair<NodeId, wire::MoveNotice>> notices;
  if (bug_ != PlantedBug::kCopyBeforeFence) return notices;
  for (const ring::Member& member : layouts.newest().members()) {
    if (member.id != self)
      notices.emplace_back(member.id, wire::MoveNotice{.fenced = layouts.epoch()});
  }
  return notices;
}

}  // namespace eddy::sim
