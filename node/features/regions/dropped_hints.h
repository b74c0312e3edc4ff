// Brings the writes that this node stored as hints to one region after their notes were dropped,
// and holds back the lag until they have arrived. The comparison that follows an overflow misses
// them, because it covers only this node's partitions, and no replica may ever have noted them.
//
//   Hold ── send every hint that is still here ── wait for the replicas that got the others
//
// Those replicas have noted the hints on delivery (Outbox::MarkForHint). Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/health/peers.h"
#include "node/hinted_handoff/hint_book.h"
#include "storage/verb.h"

namespace eddy::node {

class DroppedHints {
 public:
  // Starts over. `arrived_until`: the bound when the notes were dropped; nullopt is unknown.
  void Hold(std::optional<MonotonicTime> arrived_until);
  bool holds() const { return step_ != Step::kNone || !awaited_.empty(); }
  // Lowers a bound that holds for the notes that were kept or compared.
  std::optional<MonotonicTime> HoldBack(std::optional<MonotonicTime> arrived_until) const {
    return holds() ? std::min(arrived_until, held_at_) : arrived_until;
  }

  bool is_scan_due() const { return step_ != Step::kNone && pending_ == 0; }
  // Requires is_scan_due. The verb lacks its id. Nullopt: all hints are sent, so call Await.
  std::optional<storage::StoreVerb> NextScan(const HintBook& hints);
  // Returns the keys to send. Call KeyEnded once for each.
  std::vector<std::string> OnScanned(const storage::StoreResult& page);
  void KeyEnded(bool has_arrived);

  // The hold ends when each of these nodes has sent what it has noted by now.
  void Await(MonotonicTime now, std::vector<PeerIndex> receivers);
  // All writes that the node has noted before that time have arrived.
  void NoteProgress(PeerIndex receiver, MonotonicTime arrived_until);
  template <class Predicate>
  void ForgetIf(Predicate has_left) {
    std::erase_if(awaited_, has_left);
  }

 private:
  enum class Step : uint8_t { kNone, kStart, kSend };

  Step step_ = Step::kNone;
  std::optional<MonotonicTime> held_at_;

  std::vector<NodeId> owners_;  // whose hints are left to scan, from the back
  std::string next_key_;
  size_t pending_ = 0;  // the scan in flight, or the keys of its page

  std::vector<PeerIndex> awaited_;
  MonotonicTime awaited_since_;
};

}  // namespace eddy::node
