// How much a store keeps for other nodes (Dynamo, section 4.6), by owner, and how much it may. The
// bound is what keeps a node that is away for weeks from filling the disks of those that stand in
// for it. Beyond it, fallback nodes refuse, and replicas keep notes (storage/hints/hint_note.h) of
// as many bytes again. Beyond that, only anti-entropy repairs the owner.
//
// Counted once when a directory is opened (storage/identity.h), and by the store with every batch
// that it has written from then on. Part of the store, on its thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "base/ids.h"

namespace eddy::storage {

struct HintUsage {
  uint64_t rows = 0;
  uint64_t bytes = 0;  // of keys and rows as they are stored
  // How much of the above is notes.
  uint64_t notes = 0;
  uint64_t note_bytes = 0;

  uint64_t value_bytes() const { return bytes - note_bytes; }
  friend bool operator==(const HintUsage&, const HintUsage&) = default;
};

class HintLedger {
 public:
  static constexpr uint64_t kBytesMaxDefault = uint64_t{1} << 30;

  explicit HintLedger(uint64_t bytes_max = kBytesMaxDefault, std::map<NodeId, HintUsage> usage = {})
      : bytes_max_(bytes_max), usage_(std::move(usage)) {}

  // By owner; those with no row are not there.
  const std::map<NodeId, HintUsage>& usage() const { return usage_; }
  uint64_t bytes_max() const { return bytes_max_; }
  // In this life of the store: the writes of hints that were refused for want of room, and those of
  // them that a replica has refused, so that no other node is asked.
  uint64_t refused() const { return refused_; }
  uint64_t dropped() const { return dropped_; }
  // Whether the rows that are kept for the owner leave out some of the writes that it has missed.
  bool HasDropped(NodeId owner) const {
    return dropped_for_.contains(owner) || (usage_.contains(owner) && !HasRoomForNote(owner));
  }

  // These do not see what the turn has staged, so a bound is exceeded by one turn at most.
  bool HasRoomForValue(NodeId owner) const { return UsageOf(owner).value_bytes() < bytes_max_; }
  bool HasRoomForNote(NodeId owner) const { return UsageOf(owner).note_bytes < bytes_max_; }
  void CountRefusal(NodeId owner, bool is_dropped) {
    ++refused_;
    if (!is_dropped) return;
    ++dropped_;
    if (usage_.contains(owner)) dropped_for_.insert(owner);
  }

  struct Row {
    size_t bytes = 0;  // 0: there is none
    bool is_note = false;
  };
  void Changed(NodeId owner, Row before, Row after) {
    HintUsage& usage = usage_[owner];
    Replace(&usage.rows, before.bytes > 0 ? 1 : 0, after.bytes > 0 ? 1 : 0);
    Replace(&usage.bytes, before.bytes, after.bytes);
    Replace(&usage.notes, before.is_note ? 1 : 0, after.is_note ? 1 : 0);
    Replace(&usage.note_bytes, before.is_note ? before.bytes : 0, after.is_note ? after.bytes : 0);
    // A corrupt note is not recognised when it goes.
    usage.notes = std::min(usage.notes, usage.rows);
    usage.note_bytes = std::min(usage.note_bytes, usage.bytes);
    if (usage.rows > 0) return;
    usage_.erase(owner);
    dropped_for_.erase(owner);
  }

 private:
  static void Replace(uint64_t* sum, uint64_t before, uint64_t after) {
    *sum = *sum + after - std::min(before, *sum + after);
  }
  HintUsage UsageOf(NodeId owner) const {
    const auto found = usage_.find(owner);
    return found == usage_.end() ? HintUsage() : found->second;
  }

  const uint64_t bytes_max_;
  std::map<NodeId, HintUsage> usage_;
  std::set<NodeId> dropped_for_;  // only owners in `usage_`
  uint64_t refused_ = 0;
  uint64_t dropped_ = 0;
};

}  // namespace eddy::storage
