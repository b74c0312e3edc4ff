#include "node/features/regions/dropped_hints.h"

#include <utility>

namespace eddy::node {

namespace {

// Each page costs a round trip to the other region.
constexpr uint32_t kDroppedHintsPageRows = 4096;

}  // namespace

void DroppedHints::Hold(std::optional<MonotonicTime> arrived_until) {
  held_at_ = HoldBack(arrived_until);
  step_ = Step::kStart;
}

std::optional<storage::StoreVerb> DroppedHints::NextScan(const HintBook& hints) {
  if (std::exchange(step_, Step::kSend) == Step::kStart) {
    owners_.clear();
    next_key_.clear();
    for (const auto& [owner, notes] : hints.notes()) owners_.push_back(owner);
  }
  if (owners_.empty()) return std::nullopt;
  pending_ = 1;
  return storage::StoreVerb{
      .key = next_key_,
      .action =
          storage::ScanVerb{.end = {}, .rows_max = kDroppedHintsPageRows, .digests_only = true},
      .hint_owner = owners_.back()};
}

std::vector<std::string> DroppedHints::OnScanned(const storage::StoreResult& page) {
  std::vector<std::string> keys;
  if (page.record) {
    for (const storage::ScannedRow& row : page.rows) {
      if (row.record) keys.push_back(row.key);
    }
    next_key_ = page.next;
    if (next_key_.empty()) owners_.pop_back();
  }
  pending_ = keys.size();
  return keys;
}

void DroppedHints::KeyEnded(bool has_arrived) {
  --pending_;
  if (!has_arrived) step_ = Step::kStart;
}

void DroppedHints::Await(MonotonicTime now, std::vector<PeerIndex> receivers) {
  step_ = Step::kNone;
  awaited_ = std::move(receivers);
  awaited_since_ = now;
}

void DroppedHints::NoteProgress(PeerIndex receiver, MonotonicTime arrived_until) {
  if (arrived_until > awaited_since_) std::erase(awaited_, receiver);
}

}  // namespace eddy::node
